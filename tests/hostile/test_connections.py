"""Attacks below the gossip layer: unread sockets, abandoned streams and Yamux violations."""

from __future__ import annotations

import pytest

from hostile.attack_process import Attack
from hostile.hostile_network import HostileNetwork


@pytest.mark.long
def test_oversized_multistream_messages_do_not_grow_memory(network: HostileNetwork) -> None:
    """Each of 60 unauthenticated connections sends 8 MB before the Noise handshake."""
    endless = [
        Attack("send_endless_lines", {"announced": announced_mb << 20, "connections": 30})
        for announced_mb in (16, 500)
    ]
    network.attack("unauthenticated: 16 and 500 MB multistream messages", *endless)


@pytest.mark.long
def test_data_beyond_the_receive_window_does_not_grow_memory(network: HostileNetwork) -> None:
    beyond = Attack("ignore_window", {"megabytes": 600}, nodes=(1, 2))
    network.attack("a member: 600 MB beyond the Yamux window", beyond)


def test_peer_that_never_reads_does_not_grow_memory(network: HostileNetwork) -> None:
    """A second attacker publishes two 900 KB messages a second, so there is much to forward."""
    large = Attack("flood", {"kind": "large", "rate": 2}, nodes=(1,))
    network.attack("a member: never reads from its socket", Attack("never_read"), large)


@pytest.mark.long
def test_unread_ping_responses_do_not_grow_memory(network: HostileNetwork) -> None:
    pings = Attack("ping_the_muxer", {"megabytes": 100})
    network.attack("a member: Yamux ping flood, responses unread", pings)


@pytest.mark.parametrize(
    ("is_non_member", "half_negotiated"), [(False, False), (False, True), (True, False)], ids=str
)
@pytest.mark.long
def test_prices_flow_while_peer_opens_and_abandons_streams(
    network: HostileNetwork, is_non_member: bool, half_negotiated: bool
) -> None:
    attacker = "a non-member" if is_non_member else "a member"
    manner = "half negotiated" if half_negotiated else "silent"
    left = Attack(
        "open_streams",
        {"rate": 2000, "half_negotiated": half_negotiated},
        is_non_member=is_non_member,
    )
    network.attack(f"{attacker}: 2,000 {manner} streams a second", left)


def test_prices_flow_while_members_send_garbage_on_every_protocol(
    network: HostileNetwork,
) -> None:
    """Two attackers are needed, because a ban on one protocol would end the other attempts."""
    protocols = ("{own}/kad/1.0.0", "/ipfs/id/1.0.0", "/ipfs/id/push/1.0.0", "/ipfs/ping/1.0.0")
    network.attack(
        "two members: garbage and stalled input on every protocol",
        Attack("talk_nonsense", {"protocols": protocols}),
        Attack("talk_nonsense", {"protocols": ("{own}/sync/1.0.0", "/meshsub/1.1.0")}),
    )
