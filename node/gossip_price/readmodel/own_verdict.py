"""Applies the rules of `gossip-price status` to this node, for its routes and its metrics."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from typing import Final

import msgspec

from gossip_price.formats.responses.network import NetworkFault, Verdict
from gossip_price.readmodel.overview import ROUNDS_EXAMINED, Network, Overview, Rounds
from gossip_price.readmodel.status import StatusBoard
from gossip_price.readmodel.verdict import find_faults

#: How long a verdict is reused, which bounds its cost however many dashboards are open.
VERDICT_CACHE_S: Final = 1.0


class OwnVerdict:
    """Computes this node's faults on request.

    `read_network` returns the body of `/api/v1/network`. `describe_rounds` returns the response of
    `/api/v1/rounds` for a pair and a limit, and is None on a bootstrap node.
    """

    def __init__(
        self,
        read_network: Callable[[], bytes],
        status: StatusBoard,
        describe_rounds: Callable[[str, int], object] | None = None,
        mono_s: Callable[[], float] = time.monotonic,
    ) -> None:
        self._read_network = read_network
        self._status = status
        self._describe_rounds = describe_rounds
        self._mono_s = mono_s
        self._verdict = Verdict([])
        self._fresh_until_s = -math.inf

    def list_faults(self) -> list[NetworkFault]:
        """Return the faults, with the texts that may be published."""
        return self.find().faults

    def find(self) -> Verdict:
        """Return those faults, and the states of the pairs from which they follow."""
        if self._mono_s() >= self._fresh_until_s:
            overview = self._make_overview()
            faults = [
                NetworkFault(
                    kind=one.kind,
                    member=one.member,
                    text=one.public_text or one.text,
                    pairs=list(one.pairs),
                    missing=list(one.missing),
                )
                for one in find_faults(overview)
            ]
            self._verdict = Verdict(faults, overview.status.idle, overview.status.withheld)
            self._fresh_until_s = self._mono_s() + VERDICT_CACHE_S
        return self._verdict

    def _make_overview(self) -> Overview:
        network = msgspec.json.decode(self._read_network(), type=Network)
        overview = Overview(
            network=network,
            status=self._status.describe_without_prices(),
            priced=self._status.find_price_rounds(network.pairs),
            own_problems=frozenset(problem for problem, _ in self._status.list_own_problems()),
        )
        if self._describe_rounds is None:
            return overview
        response = self._describe_rounds(overview.find_stalest_pair(), ROUNDS_EXAMINED)
        rounds = msgspec.convert(response, Rounds, from_attributes=True).rounds
        return msgspec.structs.replace(overview, rounds=rounds)
