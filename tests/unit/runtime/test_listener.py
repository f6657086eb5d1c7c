"""The readiness and source status of a node without a signing key."""

from __future__ import annotations

from gossip_price.api import make_app, make_source_routes
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now
from gossip_price.runtime.listener import NoSources, Reception
from support.api.api_node import connect
from support.protocol.networks import PAIR, make_network

DOCUMENT = make_network(4).document
MEMBER = DOCUMENT.members[0].peer_id
OTHER = "16Uiu2listener"


class Listener:
    """A `Reception` with settable peers and clock."""

    def __init__(self, *peers: str) -> None:
        self.peers = set(peers)
        self.mono_ms = 0
        self.delivered: list[str] = []
        reception = Reception(
            lambda: EpochChain([DOCUMENT]),
            lambda: self.peers,
            lambda: Now(DOCUMENT.start * 1000 + self.mono_ms, self.mono_ms),
        )
        self.find_problem = reception.find_problem
        self.receive = reception.watch(lambda author, _data: self.delivered.append(author))


def test_a_listener_is_ready_after_the_first_message_of_any_one_member() -> None:
    listener = Listener(MEMBER, OTHER)
    listener.receive(OTHER, b"")
    assert listener.find_problem() == "no message from a member has arrived yet"
    listener.receive(MEMBER, b"")
    assert (listener.find_problem(), listener.delivered) == (None, [OTHER, MEMBER])


def test_a_listener_with_only_other_listeners_as_peers_is_not_ready() -> None:
    listener = Listener(MEMBER, OTHER)
    listener.receive(MEMBER, b"")
    listener.peers.remove(MEMBER)
    assert "not connected to any member" in (listener.find_problem() or "")


def test_a_connected_listener_is_not_ready_after_three_quiet_heartbeat_intervals() -> None:
    listener = Listener(MEMBER)
    listener.receive(MEMBER, b"")
    listener.mono_ms = 180_000
    assert listener.find_problem() is None
    listener.mono_ms = 181_000
    assert listener.find_problem() == "no message from a member has arrived for 181 s"


async def test_the_sources_route_keeps_the_released_fields_and_says_that_it_has_no_status() -> None:
    client = connect(make_app(make_source_routes(None, lambda: [PAIR])))
    assert (await client.get(f"/api/v1/sources?pair={PAIR}")).json() == {
        "askedAt": None,
        "needed": 1,
        "answers": [],
        "counted": {},
        "warnings": [],
        "available": False,
    }


async def test_no_sources_gives_no_price() -> None:
    assert [one.price for one in await NoSources().observe([PAIR], 1, 2, 100)] == [0]
