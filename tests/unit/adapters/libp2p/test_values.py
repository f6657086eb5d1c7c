"""Addresses, announcements, the gater, the peer store, and handshake and channel limits."""

from __future__ import annotations

import asyncio
import errno
import json
import socket
import subprocess
import sys

import pytest

from gossip_price.adapters.libp2p.addresses import (
    compute_announced,
    list_resolved,
    parse_bootstrap,
)
from gossip_price.adapters.libp2p.announcement import (
    Announcement,
    encode_announcement,
    parse_announcement,
)
from gossip_price.adapters.libp2p.base_host import PendingHandshakes
from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.config import LibP2pConfig
from gossip_price.adapters.libp2p.gater import BANS_MAX, Gater
from gossip_price.adapters.libp2p.peerstore import ADDRESSES_MAX, PEERS_MAX, PeerStore
from gossip_price.network.keys import compute_peer_id
from gossip_price.network.multiaddrs import Address, parse_multiaddr

PEER = compute_peer_id(b"\x01" * 32)
OTHER = compute_peer_id(b"\x02" * 32)


@pytest.mark.parametrize(
    "text",
    [
        "/ip4/127.0.0.1/tcp/4001",
        "/ip6/::1/tcp/0",
        "/dns4/bootstrap.prices.svc/tcp/4001",
        f"/dns/localhost/tcp/65535/p2p/{PEER}",
    ],
)
def test_multiaddress_round_trips(text: str) -> None:
    assert str(parse_multiaddr(text)) == text


@pytest.mark.parametrize(
    "text",
    [
        "",
        "127.0.0.1:4001",
        "/ip4/300.0.0.1/tcp/1",
        "/ip4/::1/tcp/1",
        "/ip4/127.0.0.1/udp/1/quic-v1",
        "/ip4/127.0.0.1/tcp/65536",
        "/ip4/127.0.0.1/tcp/4001/p2p/Qm",
        "/ip4/127.0.0.1/tcp/4001/ws",
        "/dns4/" + "a" * 300 + "/tcp/1",
    ],
)
def test_invalid_multiaddress_error_describes_expected_value(text: str) -> None:
    with pytest.raises(ValueError, match=r"an address such as|after /|a port from"):
        parse_multiaddr(text)


def test_rejects_bootstrap_address_without_peer_id() -> None:
    with pytest.raises(ValueError, match=r"has no peer ID; expected .* followed by /p2p/"):
        parse_bootstrap("/ip4/127.0.0.1/tcp/4001")


def test_wildcard_address_is_announced_as_dialable_address() -> None:
    # the case under test
    (announced,) = compute_announced([Address("ip4", "0.0.0.0", 4001)], [])  # noqa: S104
    assert not announced.is_unspecified
    assert announced.port == 4001


@pytest.mark.parametrize(
    ("routes", "hosts"),
    [
        ({"ip4": "192.0.2.7", "ip6": "2001:db8::7"}, ["192.0.2.7", "2001:db8::7"]),
        ({"ip4": "192.0.2.7"}, ["192.0.2.7"]),
        ({"ip6": "2001:db8::7"}, ["2001:db8::7"]),
        ({}, ["127.0.0.1", "::1"]),
    ],
)
def test_announces_the_wildcards_that_have_a_route(
    monkeypatch: pytest.MonkeyPatch, routes: dict[str, str], hosts: list[str]
) -> None:
    monkeypatch.setattr("gossip_price.adapters.libp2p.addresses.get_outgoing_host", routes.get)
    listening = map(parse_multiaddr, ("/ip4/0.0.0.0/tcp/1", "/ip6/::/tcp/1"))
    assert [address.host for address in compute_announced(listening, [])] == hosts


def test_announce_addresses_override_listen_addresses() -> None:
    given = parse_multiaddr("/dns4/node.example/tcp/4001")
    assert compute_announced([Address("ip4", "127.0.0.1", 1)], [given]) == [given]


def test_resolved_addresses_exclude_duplicates_and_scoped_ipv6() -> None:
    name = parse_multiaddr("/dns/boot/tcp/4001")
    results = [(2, "192.0.2.7"), (2, "192.0.2.7"), (10, "2001:db8::7"), (10, "fe80::1%eth0")]
    found = [str(each) for each in list_resolved(name, results)]
    assert found == ["/ip4/192.0.2.7/tcp/4001", "/ip6/2001:db8::7/tcp/4001"]


def test_announcement_round_trips() -> None:
    address = parse_multiaddr("/ip4/192.0.2.7/tcp/4001")
    announcement = parse_announcement(encode_announcement([address], [PEER]))
    assert announcement == Announcement((str(address),), frozenset({PEER}))


def make_announcement(addresses: list[object], hears: list[object] | None = None) -> bytes:
    return json.dumps({"addresses": addresses, "hears": hears or []}).encode()


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\xff",
        b"{}",
        b"[]",
        b"[1]",
        b"[" * 1500,
        make_announcement(["/ip4/0.0.0.0/tcp/1"]),
        make_announcement(["/ip4/192.0.2.7/tcp/0"]),
        make_announcement([f"/ip4/192.0.2.7/tcp/1/p2p/{PEER}"]),
        make_announcement(["/ip4/192.0.2.7/tcp/1"] * 9),
        make_announcement(["/ip4/192.0.2.7/tcp/1", 7]),
        make_announcement(["/ip4/192.0.2.7/tcp/1"], hears=[7]),
        make_announcement(["/ip4/192.0.2.7/tcp/1"], hears=[PEER] * 257),
        make_announcement(["/ip4/192.0.2.7/tcp/1", " " * 16_384]),
    ],
)
def test_invalid_announcement_parses_to_none(data: bytes) -> None:
    assert parse_announcement(data) is None


def test_private_network_admits_only_members_and_bootstrap_nodes() -> None:
    gater = Gater(frozenset({"member"}), frozenset({"boot"}), open_access=False)
    assert [gater.is_admitted(peer, 0) for peer in ("member", "boot", "who")] == [1, 1, 0]
    gater.replace(frozenset({"who"}))
    assert [gater.is_admitted(peer, 0) for peer in ("member", "boot", "who")] == [0, 1, 1]


def test_ban_applies_in_open_network_until_it_expires() -> None:
    gater = Gater(frozenset(), frozenset(), open_access=True)
    gater.ban("peer", until=300.0, now=0.0)
    assert not gater.is_admitted("peer", 299.0)
    assert gater.is_admitted("peer", 300.0)


def test_full_ban_list_evicts_earliest_expiry() -> None:
    gater = Gater(frozenset(), frozenset(), open_access=True)
    for number in range(BANS_MAX + 1):
        gater.ban(str(number), until=300.0 + number, now=0.0)
    assert not gater.is_banned("0", 1.0)
    assert gater.is_banned("1", 1.0)


def test_backoff_doubles_up_to_maximum_and_resets_on_new_address() -> None:
    store = PeerStore({PEER: ("/ip4/192.0.2.7/tcp/1",)})
    waits = []
    now = 0.0
    for _ in range(6):
        store.record_dial(PEER, None, now, jitter=1.0, delay_max_s=5.0)
        waits.append(store.get_next_dial(PEER) - now)
        now += waits[-1]
    assert waits == [0.5, 1.0, 2.0, 4.0, 5.0, 5.0]
    assert store.learn(PEER, ["/ip4/192.0.2.8/tcp/1"], now - 4.9)
    assert store.get_next_dial(PEER) == now - 4.9


def test_working_address_comes_first_and_old_addresses_are_evicted() -> None:
    store = PeerStore({})
    for number in range(ADDRESSES_MAX + 1):
        store.learn(PEER, [f"/ip4/192.0.2.{number}/tcp/1"], 0.0)
    assert len(store.get_addresses(PEER)) == ADDRESSES_MAX
    assert store.record_dial(PEER, "/ip4/192.0.2.2/tcp/1", 0.0, 0.0, delay_max_s=1)
    assert store.get_addresses(PEER)[0] == "/ip4/192.0.2.2/tcp/1"


def test_working_address_stays_first_while_peer_announces_it() -> None:
    pod, balancer, next_balancer = (f"/ip4/192.0.2.{number}/tcp/1" for number in (1, 2, 3))
    store = PeerStore({PEER: (pod, balancer)})
    store.record_dial(PEER, balancer, 0.0, 0.0, delay_max_s=1)
    assert not store.learn(PEER, [pod, balancer], 0.0)
    assert store.get_addresses(PEER) == (balancer, pod)
    assert store.learn(PEER, [pod, next_balancer], 0.0)
    assert store.get_addresses(PEER) == (pod, next_balancer, balancer)


def test_hint_is_persisted_only_after_successful_dial() -> None:
    store = PeerStore({})
    store.hint(PEER, ["/ip4/192.0.2.7/tcp/1"])
    assert store.get_addresses(PEER) == ("/ip4/192.0.2.7/tcp/1",)
    assert store.snapshot() == {}
    store.record_dial(PEER, "/ip4/192.0.2.7/tcp/1", 0.0, 0.0, delay_max_s=1)
    assert store.snapshot() == {PEER: ("/ip4/192.0.2.7/tcp/1",)}


def test_full_peer_store_evicts_oldest_peer() -> None:
    store = PeerStore({})
    for number in range(PEERS_MAX + 5):
        store.learn(str(number), ["/ip4/192.0.2.7/tcp/1"], 0.0)
    assert len(store.snapshot()) == PEERS_MAX
    assert "0" not in store.snapshot()


def test_handshake_limit_evicts_oldest_from_busiest_ip_address() -> None:
    pending = PendingHandshakes(per_ip=2, total=3)
    scopes = [Channel() for _ in range(5)]
    assert pending.enter("loris", scopes[0]) is None
    assert pending.enter("loris", scopes[1]) is None
    assert pending.enter("loris", scopes[2]) is scopes[0]
    assert pending.enter("member", scopes[3]) is None
    assert pending.enter("other", scopes[4]) is scopes[1]
    pending.leave("loris", scopes[2])
    pending.leave("loris", scopes[2])


def test_config_repr_omits_identity_key() -> None:
    config = LibP2pConfig(b"\xab" * 32, ("/ip4/127.0.0.1/tcp/0",), bytes(32))
    assert "abab" not in repr(config)
    assert r"\xab" not in repr(config)
    assert OTHER not in repr(config)


@pytest.mark.slow
def test_node_imports_neither_trio_nor_the_libp2p_package() -> None:
    """Importing them would add 80 MB to every process and a second to its startup."""
    listed = subprocess.run(
        [sys.executable, "-c", "import sys, gossip_price.runtime.member; print(*sys.modules)"],
        check=True,
        capture_output=True,
        text=True,
    ).stdout.split()
    assert "gossip_price.adapters.libp2p.transport" in listed
    assert not {"trio", "libp2p", "aioquic"} & set(listed)


def test_non_members_do_not_evict_members_from_peer_store() -> None:
    store = PeerStore({PEER: ("/ip4/192.0.2.7/tcp/1",)}, is_member=PEER.__eq__)
    for number in range(PEERS_MAX + 5):
        store.hint(str(number), ["/ip4/192.0.2.7/tcp/1"])
    assert store.get_addresses(PEER)
    assert len(store.list_peers()) == PEERS_MAX


def test_process_suspension_is_not_charged_to_the_peer() -> None:
    class Socket(asyncio.Transport):
        is_paused = False

        def is_reading(self) -> bool:
            return True

        def pause_reading(self) -> None:
            self.is_paused = True

    channel = Channel()
    ours = Socket()
    channel.connection_made(ours)
    channel.charge(3600.0)
    assert not ours.is_paused


def test_announces_loopback_when_route_lookup_fails(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def refuse(*_arguments: object) -> None:
        raise OSError(errno.EMFILE, "too many open files")

    monkeypatch.setattr(socket, "socket", refuse)
    # the case under test
    (announced,) = compute_announced([Address("ip4", "0.0.0.0", 4001)], [])  # noqa: S104
    assert announced.host == "127.0.0.1"


@pytest.mark.parametrize(
    ("address", "host"),
    [("192.0.2.7", "192.0.2.7"), ("2001:db8::7", "2001:db8::/64"), ("fe80::7%eth0", "fe80::/64")],
)
def test_ipv6_peers_are_grouped_by_64_bit_prefix(address: str, host: str) -> None:
    channel = Channel()
    channel.connection_made(asyncio.Transport({"peername": (address, 4001)}))
    assert channel.host == host
