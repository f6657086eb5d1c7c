"""Metrics for the active epoch's parameters, from which alerts derive their thresholds."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import StatusNetworkFile
from gossip_price.telemetry.families import Family

_EPOCH = Family("gauge", "gossip_price_epoch", "Number of the active epoch.")
_EPOCH_NEWEST = Family(
    "gauge",
    "gossip_price_epoch_newest",
    "Number of the newest known epoch, which may not have started yet.",
)
_OUTDATED = Family(
    "gauge",
    "gossip_price_network_file_outdated",
    "Whether the members or the database show this node to be behind or on another branch (1).",
)
_MEMBERS = Family("gauge", "gossip_price_members", "Number of members in the active epoch.")
_IS_MEMBER = Family(
    "gauge",
    "gossip_price_is_member",
    "Whether this node is a member of the active epoch (1) or a listener (0).",
)
_MINIMUM_SIGNERS = Family(
    "gauge", "gossip_price_minimum_signers", "Number of signatures required for a quorum."
)
_INTERVAL = Family("gauge", "gossip_price_interval_seconds", "Duration of a round.")
_EXPECTED_SINCE = Family(
    "gauge",
    "gossip_price_rounds_expected_since_timestamp_seconds",
    "Time from which prices are expected: the later of the process start and the epoch start.",
)
_SETTLE_CAP = Family(
    "gauge",
    "gossip_price_settle_cap_seconds",
    "Maximum time between a report being proven and being settled.",
)
_SKEW = Family("gauge", "gossip_price_skew_seconds", "Maximum allowed clock skew between members.")
_MAX_DEVIATION = Family(
    "gauge",
    "gossip_price_max_deviation_ratio",
    "Maximum relative difference between an observation and the agreed price (maxDeviation).",
)
EPOCH_FAMILIES: Final = (
    _EPOCH,
    _EPOCH_NEWEST,
    _OUTDATED,
    _MEMBERS,
    _IS_MEMBER,
    _MINIMUM_SIGNERS,
    _INTERVAL,
    _EXPECTED_SINCE,
    _SETTLE_CAP,
    _SKEW,
    _MAX_DEVIATION,
)


class EpochCollector(Collector):
    """Exports the active epoch's parameters and whether this node is a member.

    `me` is this node's 20-byte address, and `wall_s` returns the time in Unix seconds.
    """

    def __init__(
        self,
        get_chain: Callable[[], EpochChain],
        me: bytes,
        wall_s: Callable[[], int],
        describe_file: Callable[[], StatusNetworkFile | None] = lambda: None,
    ) -> None:
        self._describe_file = describe_file
        self._get_chain = get_chain
        self._me = me
        self._wall_s = wall_s
        self._started_s = wall_s()

    def collect(self) -> Iterable[Metric]:
        """Yield the metrics of the epoch that is active now."""
        chain = self._get_chain()
        # A start time from a clock that was ahead would silence the alerts on missing prices.
        self._started_s = min(self._started_s, self._wall_s())
        document = chain.get_current(self._wall_s())
        yield _EPOCH.show(document.epoch)
        yield _EPOCH_NEWEST.show(chain.newest.epoch)
        yield _OUTDATED.show(bool((file := self._describe_file()) and file.problem))
        yield _MEMBERS.show(len(document.members))
        yield _IS_MEMBER.show(self._me in document.index_by_address)
        yield _MINIMUM_SIGNERS.show(document.minimum_signers)
        yield _INTERVAL.show(document.interval)
        yield _EXPECTED_SINCE.show(max(self._started_s, document.start))
        yield _SETTLE_CAP.show(document.settle_cap)
        yield _SKEW.show(document.skew)
        yield _MAX_DEVIATION.show(document.max_deviation / 10_000)
