"""Tracks each member's deviation from the agreed prices, to reveal faulty price sources."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

from gossip_price.core.observations import list_deviating, unpack_listed
from gossip_price.network.document import Document
from gossip_price.readmodel.live.rounds import RoundSeen


class Deviation(NamedTuple):
    """A member's largest deviation from an agreed price, and the pair it occurred in.

    `ratio` is signed, so 0.05 means 5% above the agreed price. `rounds_off` counts the consecutive
    rounds in which one of the member's prices exceeded the network's `maxDeviation`.
    """

    pair: str
    ratio: float
    rounds_off: int


class Deviations:
    """The members' deviations in the latest settled round, by address.

    Members that observed no price in that round are omitted.
    """

    def __init__(self) -> None:
        self._round = 0
        self._rounds_off: dict[bytes, int] = {}
        #: The result, or the function that computes it when it is first needed.
        self._found: Mapping[bytes, Deviation] | Callable[[], Mapping[bytes, Deviation]] = {}

    @property
    def by_member(self) -> Mapping[bytes, Deviation]:
        """Each member's largest deviation."""
        if callable(self._found):
            self._found = self._found()
        return self._found

    def drop_after(self, last: int) -> None:
        """Forget a round that starts after `last`, so that earlier ones are compared again."""
        if self._round > last:
            self._round = 0
            self._rounds_off = {}
            self._found = {}

    def compare(self, seen: RoundSeen, prices: bytes) -> None:
        """Compare a settled round's observations with its agreed `prices`.

        All observations have arrived by the time a round settles. The call has no effect unless the
        round is newer than the last one compared.
        """
        if seen.start <= self._round:
            return
        self._round = seen.start
        document = seen.document
        observations = dict(seen.observations)
        agreed = unpack_listed(document, prices)
        self._rounds_off = {
            member: self._rounds_off.get(member, 0) + 1
            for member, packed in observations.items()
            if packed != prices
            and list_deviating(unpack_listed(document, packed), agreed, document.max_deviation)
        }
        self._found = partial(_find_all, document, observations, prices, self._rounds_off)


def _find_all(
    document: Document,
    observations: Mapping[bytes, bytes],
    prices: bytes,
    rounds_off: Mapping[bytes, int],
) -> dict[bytes, Deviation]:
    agreed = unpack_listed(document, prices)
    found = {}
    for member, packed in observations.items():
        observed = unpack_listed(document, packed)
        # A price beyond the deviation comes first, even if a tiny price is relatively further off.
        places = list_deviating(observed, agreed, document.max_deviation) or range(len(agreed))
        distances = [
            (abs(observed[place] - agreed[place]) / agreed[place], place)
            for place in places
            if observed[place] and agreed[place]
        ]
        if distances:
            _, place = max(distances)
            ratio = observed[place] / agreed[place] - 1
            found[member] = Deviation(
                document.listed_pairs[place], ratio, rounds_off.get(member, 0)
            )
    return found
