"""The peer store: known addresses and dial backoff for each peer.

Addresses are multiaddress strings without a peer ID. They come from signed announcements,
successful handshakes or persisted state. Unverified hints from the DHT and identify are kept
separately. Callers pass in the time and the random jitter.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Final

#: Maximum stored peers: up to 256 members, plus room for non-members in an open network.
PEERS_MAX: Final = 512
#: Maximum addresses per peer, which covers a rescheduled pod's current and previous addresses.
ADDRESSES_MAX: Final = 4
BACKOFF_FIRST_S: Final = 0.5


@dataclass
class _Entry:
    addresses: tuple[str, ...] = ()
    hints: tuple[str, ...] = ()
    delay_s: float = 0.0
    next_dial: float = 0.0


class PeerStore:
    """A bounded map from peer ID to addresses and dial backoff."""

    def __init__(
        self,
        known: Mapping[str, tuple[str, ...]],
        is_member: Callable[[str], bool] = lambda _peer: False,
    ) -> None:
        """Load the `known` addresses.

        Non-members are evicted before members, because an attacker can create any number of peer
        IDs.
        """
        self._is_member = is_member
        self._entries: dict[str, _Entry] = {}
        for peer, addresses in known.items():
            self.learn(peer, addresses, now=0.0)

    def learn(
        self, peer: str, addresses: Iterable[str], now: float, *, wait_s: float = 0.0
    ) -> bool:
        """Put `addresses` first in the peer's list and return whether the list changed.

        The current first address, normally the last one dialed successfully, stays first if
        `addresses` includes it. A new address resets the backoff and makes the peer due after
        `wait_s`. That delay lets one of two peers that discover each other dial first.
        """
        given = tuple(dict.fromkeys(addresses))[:ADDRESSES_MAX]
        entry = self._touch_entry(peer)
        first = [address for address in entry.addresses[:1] if address in given]
        merged = tuple(dict.fromkeys((*first, *given, *entry.addresses)))[:ADDRESSES_MAX]
        if not set(given) <= set(entry.addresses):
            entry.delay_s = 0.0
            entry.next_dial = now + wait_s
        changed = merged != entry.addresses
        entry.addresses = merged
        return changed

    def hint(self, peer: str, addresses: Iterable[str]) -> None:
        """Set a peer's unverified addresses, which are persisted only after a successful dial."""
        self._touch_entry(peer).hints = tuple(dict.fromkeys(addresses))[:ADDRESSES_MAX]

    def get_addresses(self, peer: str) -> tuple[str, ...]:
        """Return a peer's addresses in dial order, with unverified hints last."""
        entry = self._entries.get(peer, _Entry())
        return tuple(dict.fromkeys((*entry.addresses, *entry.hints)))

    def list_peers(self) -> list[str]:
        """Return all stored peer IDs, ordered by next dial time."""
        return sorted(self._entries, key=lambda peer: self._entries[peer].next_dial)

    def get_next_dial(self, peer: str) -> float:
        """Return the time at which the peer's backoff expires, on the same clock as `now`."""
        return self._entries[peer].next_dial

    def record_dial(
        self, peer: str, address: str | None, now: float, jitter: float, *, delay_max_s: float
    ) -> bool:
        """Record the result of a dial and return whether the peer's addresses changed.

        `address` is the address that worked, or None if the dial failed. A failure doubles the
        backoff up to `delay_max_s`, and `jitter` in [0, 1) schedules the retry at 50% to 100% of
        it.
        """
        entry = self._touch_entry(peer)
        if address is None:
            entry.delay_s = min(delay_max_s, 2 * max(entry.delay_s, BACKOFF_FIRST_S / 2))
            entry.next_dial = now + entry.delay_s * (0.5 + jitter / 2)
            return False
        entry.delay_s = 0.0
        entry.next_dial = now
        before = entry.addresses
        entry.addresses = tuple(dict.fromkeys((address, *entry.addresses)))[:ADDRESSES_MAX]
        return before != entry.addresses

    def snapshot(self) -> dict[str, tuple[str, ...]]:
        """Return the addresses to persist, by peer ID, without unverified hints."""
        return {peer: entry.addresses for peer, entry in self._entries.items() if entry.addresses}

    def _touch_entry(self, peer: str) -> _Entry:
        entry = self._entries.pop(peer, None) or _Entry()
        if len(self._entries) >= PEERS_MAX:
            others = (other for other in self._entries if not self._is_member(other))
            del self._entries[next(others, next(iter(self._entries)))]  # least recently updated
        self._entries[peer] = entry
        return entry
