"""Which changes count as breaks. live/test_snapshots.py tries them on a real source tree."""

from __future__ import annotations

import argparse
from typing import Any

import pytest

from compat.python_surface import describe_export, describe_parser
from compat.schema_surface import describe_input, describe_output
from compat.surface import find_breaks

TEXT = {"type": "string"}
NULLABLE = {"anyOf": [TEXT, {"type": "null"}]}


async def get_later(self: object, a: object) -> None:
    pass


def record(*required: str, **properties: Any) -> Any:
    return {"type": "object", "required": required, "properties": properties}


@pytest.mark.parametrize(
    ("old", "new", "breaks_input", "breaks_output"),
    [
        (record(a=TEXT), record(), True, True),
        (record(a=TEXT), record(a=TEXT, b=TEXT), False, False),
        (record(a=TEXT), record("a", a=TEXT), True, False),
        (record("a", a=TEXT), record(a=TEXT), False, True),
        (record(), record(a=record("b", b=TEXT)), False, False),
        (TEXT, NULLABLE, False, True),
        (NULLABLE, TEXT, True, False),
        (TEXT, TEXT | {"enum": ["a"]}, True, False),
        ({"enum": ["a", "b"]}, {"enum": ["a"]}, True, True),
    ],
)
def test_schema_changes(old: Any, new: Any, breaks_input: bool, breaks_output: bool) -> None:
    for describe, expected in ((describe_input, breaks_input), (describe_output, breaks_output)):
        assert bool(find_breaks(set(describe("x", old)), set(describe("x", new)))) == expected


@pytest.mark.parametrize(
    ("new", "is_break"),
    [
        (lambda a, b=0, c=0: None, False),
        (lambda a=0, b=0: None, False),
        (lambda a: None, True),
        (lambda a, b: None, True),
        (lambda a, c=0, b=0: None, True),
        (lambda a, *, b=0: None, True),
    ],
)
def test_signature_changes(new: Any, is_break: bool) -> None:
    old = set(describe_export("f", lambda a, b=0: None))
    assert bool(find_breaks(old, set(describe_export("f", new)))) == is_break


@pytest.mark.parametrize(
    ("members", "is_break"),
    [
        ({"get": lambda self, a: None, "put": lambda self, b: None}, False),
        ({"get": lambda self, a, b: None}, True),
        ({"get": get_later}, True),
        ({}, True),
    ],
)
def test_method_changes(members: dict[str, Any], is_break: bool) -> None:
    old = set(describe_export("C", type("C", (), {"get": lambda self, a: None})))
    assert bool(find_breaks(old, set(describe_export("C", type("C", (), members))))) == is_break


def test_new_flag_is_a_break_only_if_a_released_command_requires_it() -> None:
    parser = argparse.ArgumentParser()
    released = set(describe_parser("x", parser))
    parser.add_argument("--optional")
    parser.add_argument("--needed", required=True)
    parser.add_subparsers().add_parser("new").add_argument("--key", required=True)
    assert find_breaks(released, set(describe_parser("x", parser))) == ["x ! requires --needed"]
