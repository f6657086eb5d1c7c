"""Context managers that temporarily patch attributes to inject a mutant."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any


@contextmanager
def changed(owner: Any, name: str, value: object) -> Iterator[None]:
    """Temporarily replace an attribute that is defined directly on `owner`."""
    before = owner.__dict__[name]
    setattr(owner, name, value)
    try:
        yield
    finally:
        setattr(owner, name, before)


@contextmanager
def change_all(*changes: AbstractContextManager[None]) -> Iterator[None]:
    """Apply several patches together."""
    with ExitStack() as stack:
        for change in changes:
            stack.enter_context(change)
        yield
