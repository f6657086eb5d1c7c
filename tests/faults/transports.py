"""The transport parameter of the fault and adversarial tests.

A test that requests `transport` runs three times. The mixed network exercises both transports on
every commit, and the networks with a single transport are marked `long`.
"""

from __future__ import annotations

import pytest

from gossip_price.network.transports import TransportChoice


@pytest.fixture(
    scope="session",
    params=[
        pytest.param(TransportChoice.MIXED, id="mixed"),
        pytest.param(TransportChoice.BUILTIN, id="builtin", marks=pytest.mark.long),
        pytest.param(TransportChoice.PY_LIBP2P, id="py-libp2p", marks=pytest.mark.long),
    ],
)
def transport(request: pytest.FixtureRequest) -> TransportChoice:
    """The transports of the network under test."""
    choice: TransportChoice = request.param
    return choice
