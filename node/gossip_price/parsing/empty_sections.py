"""Treat a manifest section without entries as omitted, as the Kubernetes API server does.

Commenting out every line below `consensus:` or `limits:` leaves a key whose value is null. Other
nulls are kept and reported: an empty `interval:` or `pairs:` is more likely a lost value than a
request for the default.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, get_origin, get_type_hints, is_typeddict

from pydantic import BaseModel


def omit_empty_sections(value: object, form: type) -> object:
    """Return the input for a model or TypedDict without its null sections.

    Nested TypedDicts are included. Nested models call this function themselves.
    """
    if not isinstance(value, Mapping):
        return value
    sections = _list_sections(form)
    return {
        key: omit_empty_sections(item, sections[key]) if is_typeddict(sections.get(key)) else item
        for key, item in value.items()
        if item is not None or key not in sections
    }


@cache
def _list_sections(form: type) -> dict[str, Any]:
    """Return the types of the fields for which an empty value is equivalent to omission."""
    if not issubclass(form, BaseModel):
        hints = get_type_hints(form).items()
        return {
            name: hint
            for name, hint in hints
            if is_typeddict(hint) or get_origin(hint) in (dict, list)
        }
    sections = {}
    for name, field in form.model_fields.items():
        default = field.get_default(call_default_factory=True)
        if isinstance(default, BaseModel) or default in ({}, ()):
            sections[field.alias or name] = field.annotation
    return sections
