"""Runs every test once for each transport."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest

from gossip_price.network.transports import TransportName
from interop.go_peer import PROGRAMS
from interop.peers import Peers


@pytest.fixture(params=[name.value for name in TransportName])
def transport(request: pytest.FixtureRequest) -> str:
    assert (PROGRAMS / "gopeer").exists(), "the Go peer is not built; run `make test-interop`"
    return str(request.param)


@pytest.fixture
async def peers(transport: str) -> AsyncIterator[Peers]:
    async with Peers(transport) as started:
        yield started
