"""Configuration errors that name the field, the rejected value and the expected value.

This module also converts pydantic validation errors to that form, for any model.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any, Final, get_args, get_type_hints, is_typeddict

from pydantic import BaseModel, ValidationError
from pydantic_core import ErrorDetails, PydanticCustomError

GIVEN_LENGTH_MAX: Final = 80
_WHOLE: Final = "whole"


@dataclass(frozen=True)
class Problem:
    """One validation error, printed as `path: got <given>, expected <allowed>`.

    `given` is the shortened repr of the value, or None if the value is missing or may be secret.
    `allowed` is a noun phrase that describes the valid values. If `is_sentence` is set, `allowed`
    is instead the complete message and is printed unchanged after the path.
    """

    path: str
    given: str | None
    allowed: str
    is_sentence: bool = False

    def __str__(self) -> str:
        """Return the error as one line."""
        given = "" if self.given is None else f"got {self.given}, "
        message = self.allowed if self.is_sentence else f"{given}expected {self.allowed}"
        return f"{self.path}: {message}" if self.path else message

    def within(self, place: str) -> Problem:
        """Return a copy whose path is prefixed with a location, such as a file name."""
        return replace(self, path=f"{place}: {self.path}" if self.path else place)


class ProblemsError(ValueError):
    """A configuration is invalid. `problems` lists every error that was found."""

    def __init__(self, problems: Iterable[Problem]) -> None:
        self.problems = tuple(problems)
        super().__init__("\n".join(str(problem) for problem in self.problems))


def make_hidden_error(allowed: str, *, is_sentence: bool = False) -> PydanticCustomError:
    """Return a validation error that omits the rejected value, which may be secret."""
    context = {"allowed": allowed, "is_sentence": is_sentence}
    return PydanticCustomError(_WHOLE, "{allowed}", context)


def show(value: object) -> str:
    """Return the repr of `value`, truncated to `GIVEN_LENGTH_MAX` characters."""
    text = repr(value)
    return text if len(text) <= GIVEN_LENGTH_MAX else text[: GIVEN_LENGTH_MAX - 1] + "…"


def suggest(name: str, known: Iterable[str]) -> str:
    """List the `known` names for an error message, and suggest the one closest to `name`."""
    names = sorted(known)
    near = difflib.get_close_matches(name, names, n=1, cutoff=0.6)
    hint = f"; did you mean {near[0]}?" if near else ""
    return f"one of {', '.join(names)}{hint}"


def collect_problems(error: ValidationError, model: type[BaseModel]) -> list[Problem]:
    """Convert a pydantic validation error for `model` to problems, preserving their order."""
    return [_explain(details, model) for details in error.errors(include_url=False)]


def _explain(details: ErrorDetails, model: type[BaseModel]) -> Problem:
    location = details["loc"]
    path = _format_path(location)
    kind = details["type"]
    if kind == "missing":
        return Problem(path, None, "required but not set", is_sentence=True)
    if kind == "extra_forbidden":
        known = _list_fields(_find_form(model, location[:-1]))
        message = f"unknown field; expected {suggest(str(location[-1]), known)}"
        return Problem(path, None, message, is_sentence=True)
    context: dict[str, Any] = details.get("ctx", {})
    if kind == _WHOLE:
        return Problem(path, None, context["allowed"], context["is_sentence"])
    given = "no value" if details["input"] is None else show(details["input"])
    if kind in ("model_type", "dict_type"):
        return Problem(path, given, "a mapping of `name: value` lines, or {}")
    if kind == "string_type" and isinstance(details["input"], int | float):
        return Problem(path, given, "a string; put the value in quotes")
    if kind == "value_error":
        return Problem(path, given, str(context["error"]))
    return Problem(path, given, _clean(details["msg"]))


def _clean(message: str) -> str:
    """Reword a pydantic message as a noun phrase that can follow "expected"."""
    for pattern, replacement in (
        (r"^Input should be (?=greater|less)", "a value "),
        (r"^Input should (be )?", ""),
        (r"^String should match", "a string that matches"),
        (r"^\w+ should have (.*?)( after validation.*)?$", r"\1"),
    ):
        message = re.sub(pattern, replacement, message)
    return message[:1].lower() + message[1:]


def _format_path(location: tuple[int | str, ...]) -> str:
    path = ""
    for step in location:
        path += f"[{step}]" if isinstance(step, int) else f".{step}" if path else step
    return path or "(whole)"


def get_field_names(model: type[BaseModel]) -> list[str]:
    """Return the field names of `model` as written in a file or in the environment."""
    return list(_list_fields(model))


def _list_fields(form: type) -> dict[str, Any]:
    """Return the field types of a model or TypedDict, keyed by external field name."""
    if issubclass(form, BaseModel):
        fields = form.model_fields.items()
        return {str(field.alias or name): field.annotation for name, field in fields}
    return get_type_hints(form)


def _find_form(form: type, location: tuple[int | str, ...]) -> type:
    """Return the innermost model or TypedDict along an error location."""
    for step in location:
        form = next(iter(_find_forms(_list_fields(form).get(str(step)))), form)
    return form


def _find_forms(annotation: Any) -> list[type]:
    if is_typeddict(annotation):
        return [annotation]
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [found for part in get_args(annotation) for found in _find_forms(part)]
