"""Whether the members stay a connected quorum without any one of them, by their heartbeats.

Both ends report a link, at different times, so they can disagree. The margin is a promise, and
counts a link only if the newer report has it. Naming a relay is an alarm, and gives every link the
benefit of the doubt. Heartbeats do not show links through listeners.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Final

from gossip_price.core.reachability import MemberPresence

#: How long a member may take to connect after a start. Peers dial it at least this often.
CONNECTING_MS: Final = 60_000

_Links = Mapping[bytes, Set[bytes]]


def can_spare_any(online: Sequence[MemberPresence], able: Set[bytes], quorum: int) -> bool:
    """Return whether a quorum of the members that are `able` to sign survives any one failure."""
    links = _list_confirmed_links(online)
    return all(len(_find_best_group(links, able, without=member)) >= quorum for member in links)


def find_relays(online: Sequence[MemberPresence], able: Set[bytes], quorum: int) -> list[bytes]:
    """Return the members without which enough others could sign, but not reach each other."""
    links = _list_possible_links(online)
    connected = _find_best_group(links, able)
    return [
        member
        for member in links
        if len(connected - {member}) >= quorum > len(_find_best_group(links, able, without=member))
    ]


def _list_confirmed_links(online: Sequence[MemberPresence]) -> _Links:
    by_address = {one.member: one for one in online}
    links: dict[bytes, set[bytes]] = {address: set() for address in by_address}
    for one in online:
        for address in one.connected & by_address.keys():
            if not _denies_link(by_address[address], one):
                links[one.member].add(address)
                links[address].add(one.member)
    return links


def _denies_link(peer: MemberPresence, claimant: MemberPresence) -> bool:
    """Return whether `peer` has reported no link to `claimant` since the claimant's heartbeat."""
    # A heartbeat from before an epoch change says nothing about a member that has joined since.
    if claimant.member in peer.connected or claimant.member not in peer.heard:
        return False
    return _get_received_ms(peer) >= _get_received_ms(claimant)


def _get_received_ms(presence: MemberPresence) -> int:
    return presence.received.mono_ms if presence.received else 0


def _list_possible_links(online: Sequence[MemberPresence]) -> _Links:
    links: dict[bytes, set[bytes]] = {one.member: set() for one in online}
    for one in online:
        is_connecting = one.clock_ms - one.boot < CONNECTING_MS
        peers = links.keys() if is_connecting else one.connected & links.keys()
        for address in peers:
            links[one.member].add(address)
            links[address].add(one.member)
    return links


def _find_best_group(links: _Links, able: Set[bytes], without: bytes | None = None) -> set[bytes]:
    """Return the largest set of `able` members that reach each other, if `without` has failed."""
    groups = (group.intersection(able) for group in _list_groups(links, without))
    return max(groups, key=len, default=set())


def _list_groups(links: _Links, without: bytes | None) -> Iterator[set[bytes]]:
    """Yield the connected components. A member that cannot sign still relays messages."""
    unvisited = {member for member in links if member != without}
    while unvisited:
        frontier = [unvisited.pop()]
        group = set(frontier)
        while frontier and unvisited:
            reached = unvisited.intersection(links[frontier.pop()])
            unvisited -= reached
            group |= reached
            frontier += reached
        yield group
