"""Fixtures for the pusher's tests."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

import pytest

from gossip_price.evm import rpc
from support.evm.push_world import PushWorld


@pytest.fixture(autouse=True)
def _skip_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    """A pause would take real time, during which a world's clock stands still."""
    monkeypatch.setattr(rpc, "_PAUSES_S", ())


@pytest.fixture
def make_world() -> Iterator[Callable[..., PushWorld]]:
    with ExitStack() as stack:
        yield lambda *given, **named: stack.enter_context(closing(PushWorld(*given, **named)))


@pytest.fixture
def world(make_world: Callable[..., PushWorld]) -> PushWorld:
    """A world with one pair, whose first price of 3000 is proven."""
    made = make_world()
    made.prove(3000)
    return made
