"""Prometheus metrics of the pusher."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.evm.fees import ETHER
from gossip_price.pusher.loop import PushLoop
from gossip_price.pusher.status import PROBLEMS, WARNINGS
from gossip_price.telemetry.families import Family

_BALANCE: Final = Family(
    "gauge", "gossip_price_push_balance_ether", "Balance of the pusher's wallet, in ether."
)
_LEFT: Final = Family(
    "gauge",
    "gossip_price_push_updates_left",
    "Estimated number of updates the wallet can still pay for at the maximum fee, or +Inf while"
    " updates cost nothing.",
)
_AGE: Final = Family(
    "gauge",
    "gossip_price_push_price_age_seconds",
    "Age of the pair's price in the contract, as last read, or NaN if none is known. It is the"
    " greater of the round's age and the age that consumers see by block time.",
    ("pair",),
)
_AGE_MAX: Final = Family(
    "gauge",
    "gossip_price_push_price_age_max_seconds",
    "Age above which any price in the contract is considered stale: twice the sum of the longest"
    " heartbeat and the round interval.",
)
_PAIR_AGE_MAX: Final = Family(
    "gauge",
    "gossip_price_push_pair_age_max_seconds",
    "Age above which the pair's price in the contract is considered stale: twice the sum of the"
    " pair's heartbeat and the round interval, or +Inf while the pair is halted or closed.",
    ("pair",),
)
_EMPTY: Final = Family(
    "gauge",
    "gossip_price_push_pairs_never_pushed",
    "Number of served pairs that have no price in the contract.",
)
_PROBLEM: Final = Family(
    "gauge",
    "gossip_price_push_problem",
    "1 while this problem keeps the pusher from serving one or more pairs, otherwise 0.",
    ("reason",),
)
_WARNING: Final = Family(
    "gauge", "gossip_price_push_warning", "1 while this warning applies, otherwise 0.", ("reason",)
)
_VERSION: Final = Family(
    "gauge",
    "gossip_price_push_contract_version",
    "Version of the PriceNetwork contract. Version 1 does not revoke retired keys.",
)
_TRANSACTIONS: Final = Family(
    "counter",
    "gossip_price_push_transactions_total",
    "Finished transactions: `succeeded`, `reverted`, or `unknown` if the nonce was used without a"
    " receipt.",
    ("outcome",),
)
_SPENT: Final = Family(
    "counter", "gossip_price_push_spent_ether_total", "Fees paid for mined transactions, in ether."
)
FAMILIES: Final = (
    *(_AGE, _AGE_MAX, _PAIR_AGE_MAX, _BALANCE, _LEFT, _EMPTY),
    *(_PROBLEM, _WARNING, _VERSION, _TRANSACTIONS, _SPENT),
)


class PushMetrics(Collector):
    """Collects one pusher's metrics. A value that has not been read yet is NaN.

    Price ages are computed at scrape time, so they keep increasing while the nodes or the chain are
    unreachable.
    """

    def __init__(self, loop: PushLoop) -> None:
        self._loop = loop

    def collect(self) -> Iterator[Metric]:
        """Yield the current values."""
        pusher = self._loop.pusher
        status = self._loop.status
        answers = pusher.on_chain
        balance = pusher.balance
        ages: dict[tuple[str, ...], float] = {
            (pair,): age_s for pair, age_s in pusher.measure_ages(answers).items()
        }
        pairs = answers or pusher.pairs
        unknown = {(pair,): math.nan for pair in pairs}
        yield _AGE.show_all(unknown | ages)
        yield _AGE_MAX.show(pusher.compute_age_max())
        limits: dict[tuple[str, ...], float] = {
            (pair,): math.inf if pair in pusher.idle_pairs else pusher.compute_age_max(pair)
            for pair in pairs
        }
        yield _PAIR_AGE_MAX.show_all(limits)
        yield _BALANCE.show(math.nan if balance is None else balance / ETHER)
        yield _LEFT.show(math.nan if balance is None else pusher.count_updates(balance))
        yield _EMPTY.show(len(answers) - len(ages) if answers else math.nan)
        yield _PROBLEM.show_all(_flag(PROBLEMS, status.problems))
        yield _WARNING.show_all(_flag(WARNINGS, status.warnings))
        yield _VERSION.show(pusher.contract.version or math.nan)
        yield _TRANSACTIONS.show_all({(name,): n for name, n in pusher.sender.outcomes.items()})
        yield _SPENT.show(pusher.sender.spent / ETHER)


def _flag(reasons: Mapping[str, str], found: Mapping[str, str]) -> dict[tuple[str, ...], float]:
    return {(reason,): reason in found for reason in reasons}
