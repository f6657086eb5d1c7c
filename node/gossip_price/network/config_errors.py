"""Configuration errors that name the field, the rejected value and the expected value."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final

GIVEN_LENGTH_MAX: Final = 80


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

    def __reduce__(self) -> tuple[object, ...]:
        """Pickle the problems, not the message."""
        return type(self), (self.problems,)


def show(value: object) -> str:
    """Return the repr of `value`, truncated to `GIVEN_LENGTH_MAX` characters."""
    text = repr(value)
    return text if len(text) <= GIVEN_LENGTH_MAX else text[: GIVEN_LENGTH_MAX - 1] + "…"
