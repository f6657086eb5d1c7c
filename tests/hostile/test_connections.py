"""Below gossip: sockets that are not read, streams that are left, a muxer without its rules."""

from __future__ import annotations

import pytest

from hostile.attack_process import Attack
from hostile.hostile_network import HostileNetwork


@pytest.mark.long
def test_a_line_without_end_costs_no_memory(network: HostileNetwork) -> None:
    """60 connections without a key, before Noise; each sends 8 MB of its line."""
    endless = [
        Attack("send_endless_lines", {"announced": announced_mb << 20, "connections": 30})
        for announced_mb in (16, 500)
    ]
    network.attack("no key: lines of 16 and 500 MB before the handshake", *endless)


@pytest.mark.long
def test_who_ignores_the_window_costs_no_memory(network: HostileNetwork) -> None:
    beyond = Attack("ignore_window", {"megabytes": 600}, nodes=(1,))
    network.attack("a member: 600 MB past the muxer's window", beyond)


def test_who_never_reads_costs_no_memory(network: HostileNetwork) -> None:
    """Everybody has much to tell it: another one publishes 900 KB a second."""
    large = Attack("flood", {"kind": "large", "rate": 2}, nodes=(1,))
    network.attack("a member: never reads what it is sent", Attack("never_read"), large)


@pytest.mark.long
def test_who_reads_no_pongs_costs_no_memory(network: HostileNetwork) -> None:
    pings = Attack("ping_the_muxer", {"megabytes": 100})
    network.attack("a member: pings of the muxer without end, no pong read", pings)


@pytest.mark.parametrize(
    ("is_stranger", "half_negotiated"), [(False, False), (False, True), (True, False)], ids=str
)
@pytest.mark.long
def test_prices_flow_while_somebody_opens_streams_and_leaves_them(
    network: HostileNetwork, is_stranger: bool, half_negotiated: bool
) -> None:
    who = "a stranger" if is_stranger else "a member"
    manner = "half negotiated" if half_negotiated else "silent"
    left = Attack(
        "open_streams", {"rate": 2000, "half_negotiated": half_negotiated}, is_stranger=is_stranger
    )
    network.attack(f"{who}: 2,000 {manner} streams a second", left)


def test_prices_flow_while_members_talk_nonsense_at_every_protocol(
    network: HostileNetwork,
) -> None:
    """Two of them: who is cut off for one protocol could not try the others."""
    protocols = ("{own}/kad/1.0.0", "/ipfs/id/1.0.0", "/ipfs/id/push/1.0.0", "/ipfs/ping/1.0.0")
    network.attack(
        "two members: garbage and silence at every protocol",
        Attack("talk_nonsense", {"protocols": protocols}),
        Attack("talk_nonsense", {"protocols": ("{own}/sync/1.0.0", "/meshsub/1.1.0")}),
    )
