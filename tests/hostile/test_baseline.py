"""What the others are compared with."""

from __future__ import annotations

import pytest

from hostile.hostile_network import ATTACK_S, HostileNetwork


@pytest.mark.long
def test_every_round_is_stored_while_nobody_attacks(network: HostileNetwork) -> None:
    with network.measured("nobody attacks"):
        network.run_for(ATTACK_S)
