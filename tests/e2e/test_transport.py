"""Changing `spec.transport` of a running network."""

from __future__ import annotations

import pytest

from e2e.network import Network, make_network
from e2e.rounds import check_no_round_lost, get_round
from e2e.watching import Watch

QUORUM = 3
BUILTIN = "builtin"
LIBRARY = "py-libp2p"


@pytest.mark.long
def test_changing_the_transport_keeps_the_quorum(main_network: Network) -> None:
    first = get_round()
    with Watch(main_network.count_ready_nodes, every_s=0.5) as ready:
        for choice, expected in (("Mixed", 2 * [LIBRARY, BUILTIN]), ("PyLibp2p", 4 * [LIBRARY])):
            main_network.apply(make_network(transport=choice))
            main_network.wait(deadline_s=600)
            assert main_network.read_transports() == expected
    assert min(count for _, count in ready.samples) >= QUORUM
    check_no_round_lost(main_network, "rounds during a change of transport", first)
