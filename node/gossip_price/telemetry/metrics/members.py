"""Per-member metrics for the active epoch, derived from heartbeats and connections.

The `member` label is an address from the roster, so non-members cannot create series. Each node
exports its own view, and the series of all nodes together form the connectivity matrix.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.core.reachability import (
    MemberPresence,
    compute_clock_offsets_ms,
    find_deaf,
    find_isolated,
    find_obstacles,
    is_present,
)
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.ports import Connection
from gossip_price.proofs.types import Now
from gossip_price.readmodel.live import Deviation
from gossip_price.telemetry.families import Family


def _gauge(name: str, description: str) -> Family:
    return Family("gauge", f"gossip_price_{name}", description, ("member",))


_INFO = Family(
    "info",
    "gossip_price_member_info",
    "The name that this node has for the member, with the value 1. Unnamed members have no series.",
    ("member", "name"),
)
_CONNECTED = _gauge(
    "member_connected", "Whether this node is connected to the member (1) or not (0)."
)
_PING = _gauge("member_ping_seconds", "Round-trip time of the last ping to the member.")
_PRESENT = _gauge(
    "member_present", "Whether this node is receiving the member's heartbeats (1) or not (0)."
)
_CAN_SIGN = _gauge(
    "member_can_sign", "Whether the member is online and able to sign (1) or not (0)."
)
_AGE = _gauge(
    "member_heartbeat_age_seconds", "Time since the member's last heartbeat was received."
)
_CLOCK = _gauge(
    "member_clock_offset_seconds",
    "Offset of the member's clock from the median; positive means ahead.",
)
_HEARD = Family(
    "counter",
    "gossip_price_member_messages_heard_total",
    "Messages received from the member.",
    ("member",),
)
_ISOLATED = _gauge(
    "member_isolated",
    "Whether most other members report receiving nothing from the member (1) or not (0).",
)
_DEAF = _gauge(
    "member_deaf",
    "Whether the member reports not receiving from peers that others can receive from (1)"
    " or not (0).",
)
_DEVIATION = _gauge(
    "member_deviation_ratio",
    "How far the member's observation was from the agreed price in the newest settled round, for"
    " its worst pair: -0.01 is 1% below. NaN if it observed no price.",
)
_OFF = _gauge(
    "member_rounds_off_in_a_row",
    "Consecutive rounds in which an observation by the member deviated by more than maxDeviation.",
)
_OWN_CLOCK = Family(
    "gauge",
    "gossip_price_clock_offset_seconds",
    "Offset of this node's clock from the median of online members; positive means ahead.",
)
_ONLINE = Family(
    "gauge",
    "gossip_price_members_present",
    "Number of online members, including this node if it is a member.",
)
_MARGIN = Family(
    "gauge",
    "gossip_price_quorum_margin",
    "Members that can sign, minus the quorum size. Below 0, no report can be proven.",
)
MEMBER_FAMILIES: Final = (
    _INFO,
    _CONNECTED,
    _PING,
    _PRESENT,
    _CAN_SIGN,
    _AGE,
    _CLOCK,
    _HEARD,
    _ISOLATED,
    _DEAF,
    _DEVIATION,
    _OFF,
    _OWN_CLOCK,
    _ONLINE,
    _MARGIN,
)
_UNOBSERVED: Final = Deviation("", math.nan, 0)


class MembersCollector(Collector):
    """Exports each member's connectivity, clock offset and price deviation as seen by this node.

    `get_document` returns the active epoch, and `describe` returns the members' heartbeat state.
    `get_deviations` returns each member's deviation from the prices of the newest settled round.
    `get_names` returns the members' names by address.
    """

    def __init__(
        self,
        now: Callable[[], Now],
        get_document: Callable[[], Document],
        describe: Callable[[Now], Sequence[MemberPresence]],
        get_connections: Callable[[], Iterable[Connection]],
        get_deviations: Callable[[], Mapping[bytes, Deviation]],
        *,
        get_names: Callable[[], Mapping[str, str]] = dict,
    ) -> None:
        self._now = now
        self._get_document = get_document
        self._describe = describe
        self._get_connections = get_connections
        self._get_deviations = get_deviations
        self._get_names = get_names

    def collect(self) -> Iterable[Metric]:
        """Yield the current per-member metrics and the quorum margin."""
        now = self._now()
        document = self._get_document()
        presences = self._describe(now)
        me = next((one.member for one in presences if one.is_me), None)
        yield self._show_names(document)
        yield from self._show_connections(document, me)
        yield from _show_presences(presences, now)
        deviations = dict.fromkeys(document.addresses, _UNOBSERVED) | dict(self._get_deviations())
        yield _show(_DEVIATION, {member: one.ratio for member, one in deviations.items()})
        yield _show(_OFF, {member: one.rounds_off for member, one in deviations.items()})
        offsets = compute_clock_offsets_ms(presences)
        others = {member: offset for member, offset in offsets.items() if member != me}
        yield _show(_CLOCK, {member: offset / 1_000 for member, offset in others.items()})
        if me is not None:
            yield _OWN_CLOCK.show(offsets.get(me, 0) / 1_000)
        online = sum(is_present(one) for one in presences)
        yield _ONLINE.show(online)
        obstacles = find_obstacles(presences, document)
        able = {one.member: is_present(one) and one.member not in obstacles for one in presences}
        yield _show(_CAN_SIGN, able)
        yield _MARGIN.show(sum(able.values()) - document.minimum_signers)

    def _show_names(self, document: Document) -> Metric:
        names = self._get_names()
        named = (member.address for member in document.members if member.address in names)
        return _INFO.show_all({(address, names[address]): 1 for address in named})

    def _show_connections(self, document: Document, me: bytes | None) -> Iterable[Metric]:
        connections = {one.peer: one for one in self._get_connections()}
        by_peer = {
            member.peer_id: address
            for member, address in zip(document.members, document.addresses, strict=True)
            if address != me
        }
        yield _show(_CONNECTED, {address: peer in connections for peer, address in by_peer.items()})
        pings = {
            by_peer[peer]: one.ping_ms / 1_000
            for peer, one in connections.items()
            if peer in by_peer and one.ping_ms is not None
        }
        yield _show(_PING, pings)


def _show_presences(presences: Sequence[MemberPresence], now: Now) -> Iterable[Metric]:
    others = [one for one in presences if not one.is_me]
    isolated = find_isolated(presences)
    deaf = find_deaf(presences)
    yield _show(_PRESENT, {one.member: is_present(one) for one in others})
    yield _show(
        _AGE,
        {
            one.member: (now.mono_ms - one.received.mono_ms) / 1_000
            for one in others
            if one.received is not None
        },
    )
    # Export only this node's row of the connectivity matrix.
    heard = next((one.heard for one in presences if one.is_me), {})
    yield _show(_HEARD, {one.member: heard.get(one.member, 0) for one in others})
    yield _show(_ISOLATED, {one.member: one.member in isolated for one in presences})
    yield _show(_DEAF, {one.member: one.member in deaf for one in presences})


def _show(family: Family, values: Mapping[bytes, float]) -> Metric:
    return family.show_all({(format_address(member),): value for member, value in values.items()})
