"""The age of the stalest price follows the worst pair of the active epoch."""

from __future__ import annotations

import math

import msgspec

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.network.planner import make_next
from gossip_price.readmodel.last_proven import LastProven
from gossip_price.telemetry.metrics import PriceAgeCollector
from gossip_price.telemetry.metrics.pairs import PAIRS_SHOWN_MAX
from support.protocol.networks import PRICE, make_network

PAIRS = tuple(f"C{number:04}-USD" for number in range(PAIRS_SHOWN_MAX + 1))
FIRST = make_network(4, pairs=PAIRS).document
SECOND = make_next(FIRST, msgspec.structs.replace(FIRST, pairs=PAIRS[:-1]), now_s=FIRST.start + 99)
CHAIN = EpochChain([FIRST, SECOND])


def read(collector: PriceAgeCollector) -> float:
    (metric,) = collector.collect()
    return metric.samples[0].value


def test_age_is_that_of_the_worst_pair_until_the_pair_is_removed() -> None:
    now = FIRST.start + 50
    proven = LastProven(lambda: CHAIN, lambda: now)
    collector = PriceAgeCollector(lambda: CHAIN, proven.find_round, lambda: now)

    def prove(after_s: int, last_price: int) -> float:
        prices = (PRICE,) * PAIRS_SHOWN_MAX + (last_price,)
        round_ = FIRST.start + after_s
        proven.observe(Diagnostic(DiagnosticKind.PROVEN, FIRST.hash, round_, prices=prices))
        return read(collector)

    assert prove(10, 0) == math.inf, "the last pair has never had a price"
    assert prove(20, PRICE) == 30
    assert prove(40, 0) == 30
    assert prove(15, PRICE) == 30, "a late report is no newer"
    assert prove(86_400, PRICE) == 30, "a round from a wrong clock hides nothing"
    now = SECOND.start
    assert read(collector) == SECOND.start - FIRST.start - 40
