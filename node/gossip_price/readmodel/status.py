"""Builds the `/api/v1/status` response: a node's identity, epoch, peers and latest prices.

The format is defined in `network.status_response` and documented in docs/run/status.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import msgspec

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.sync.missed_rounds import COMPLETE, Completeness
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import (
    NO_ADDRESS,
    OUTLIER_AFTER_S,
    PEER_IDS_MAX,
    PROBLEM_CHARS_MAX,
    WITHHELD_DETAILS_MAX,
    Disagreement,
    EpochName,
    Role,
    Status,
    StatusDatabase,
    StatusDegraded,
    StatusEvidence,
    StatusGap,
    StatusIdle,
    StatusNetworkFile,
    StatusOutlier,
    StatusPeers,
    StatusPrice,
    StatusSources,
    StatusWithheld,
)
from gossip_price.network.transports import TransportName
from gossip_price.pricing.price_check import Wait, describe_wait
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import SourcePrice, compute_price_id
from gossip_price.readmodel.archive import FoundPrice, SettledReport
from gossip_price.readmodel.newest_prices import NewestPrices
from gossip_price.readmodel.price_age import compute_overdue_age_s

#: How long to report that another process started with this node's key. The duplicate stays silent
#: after it starts, so this node cannot tell whether it is still running.
DUPLICATE_REPORTED_S: Final = 3600


@dataclass(frozen=True)
class Self:
    """The identity of this node. `address` is in EIP-55 format, or None without a signing key."""

    is_bootstrap: bool
    peer_id: str
    address: str | None
    version: str
    transport: TransportName = TransportName.BUILTIN


class _Settled(NamedTuple):
    """A settled report: its round, ID, number of signers, and settle time in Unix seconds."""

    round: int
    id: bytes
    signers: int
    time: int


class StatusBoard:
    """Collects a node's status from diagnostic events and callbacks.

    It keeps the latest settled price of each pair. Settled prices are used instead of proven ones
    because their signer count is final, so nodes report the same values. `settled` provides the
    prices from before a restart.

    The callbacks run on every request. `get_seen` returns the latest results of the price sources,
    `get_queried_s` when that query started, `get_source_errors` the errors of the sources that
    failed for all pairs, `get_rejected` a rejected quote of each source, `find_degraded` the
    members' problems, `find_own_problems` those that only this node can see, and `get_disagreement`
    the pairs on which members disagree. `list_waits` and `list_unchecked` are those of
    `PriceGuard`, and `describe_idle` is `GateWatch.describe`. `wall_s` is the clock.
    """

    def __init__(
        self,
        me: Self,
        *,
        get_chain: Callable[[], EpochChain],
        get_peers: Callable[[], Collection[str]],
        find_problems: Callable[[], Mapping[str, str]],
        wall_s: Callable[[], int],
        settled: Iterable[FoundPrice] = (),
        get_seen: Callable[[], Collection[SourcePrice]] = tuple,
        get_source_errors: Callable[[], Mapping[str, str]] = dict,
        get_rejected: Callable[[], Mapping[str, str]] = dict,
        get_queried_s: Callable[[], int | None] = lambda: None,
        find_degraded: Callable[[], Iterable[StatusDegraded]] = tuple,
        get_disagreement: Callable[[], Disagreement | None] = lambda: None,
        list_outliers: Callable[[int], list[StatusOutlier]] = lambda _since_s: [],
        get_evidence: Callable[[], StatusEvidence | None] = lambda: None,
        describe_file: Callable[[], StatusNetworkFile | None] = lambda: None,
        describe_completeness: Callable[[], Completeness] = lambda: COMPLETE,
        find_own_problems: Callable[[], Iterable[tuple[str, str]]] = tuple,
        get_location: Callable[[], str | None] = lambda: None,
        list_waits: Callable[[], Mapping[str, Wait]] = dict,
        list_unchecked: Callable[[], list[str]] = list,
        describe_idle: Callable[[], Mapping[str, StatusIdle]] = dict,
    ) -> None:
        self._me = me
        self._get_chain = get_chain
        self._get_peers = get_peers
        self._find_problems = find_problems
        self._wall_s = wall_s
        self._get_seen = get_seen
        self._get_source_errors = get_source_errors
        self._get_rejected = get_rejected
        self._get_queried_s = get_queried_s
        self._find_degraded = find_degraded
        self._get_disagreement = get_disagreement
        self._list_outliers = list_outliers
        self._get_evidence = get_evidence
        self._describe_file = describe_file
        self._describe_completeness = describe_completeness
        self._find_own_problems = find_own_problems
        self._get_location = get_location
        self._list_waits = list_waits
        self._describe_idle = describe_idle
        self._list_unchecked = list_unchecked
        self._duplicate_seen_s: int | None = None
        self._prices: NewestPrices[_Settled] = NewestPrices(wall_s)
        #: The entries of the last response. Each costs three hashes, so they are made on request.
        self._described: dict[str, StatusPrice] = {}
        self._proven_epoch: Document | None = None
        self._store_up: bool | None = None
        self._store_id: str | None = None
        self._store_location: str | None = None
        self._store_problem: str | None = None
        self.restore(settled)

    def restore(self, settled: Iterable[FoundPrice]) -> None:
        """Add prices that settled before this process started, unless newer ones are known."""
        for found in settled:
            row = found.row
            signed_s = row.last_signed_ms // 1000 or row.report.round
            id_ = row.report.compute_id(found.document.separator)
            time = signed_s + found.document.settle
            self._prices.add(
                row.pair, row.price, _Settled(row.report.round, id_, len(row.signatures), time)
            )

    def observe(self, diagnostic: Diagnostic) -> None:
        """Update the status from a diagnostic event."""
        match diagnostic.kind:
            case DiagnosticKind.PROVEN:
                # Use the report's epoch, not its round: members on an outdated epoch can still
                # prove rounds after the next epoch has started.
                epoch = self._get_chain().find(diagnostic.epoch)
                known = self._proven_epoch
                if epoch is not None and (known is None or epoch.epoch > known.epoch):
                    self._proven_epoch = epoch
            case DiagnosticKind.SETTLED:
                document = self._get_chain().find(diagnostic.epoch)
                pairs = () if document is None else document.pairs
                settled = _Settled(
                    diagnostic.round, diagnostic.id, diagnostic.count, self._wall_s()
                )
                self._prices.add_report(pairs, diagnostic.prices, settled)
            case DiagnosticKind.STORE_UP | DiagnosticKind.STORE_DOWN:
                self._store_up = diagnostic.kind is DiagnosticKind.STORE_UP
                self._store_id = "0x" + diagnostic.id.hex() if self._store_up else None
                self._store_location = self._get_location() if self._store_up else None
                self._store_problem = (
                    None if self._store_up else diagnostic.reason[:PROBLEM_CHARS_MAX]
                )

            case DiagnosticKind.KEY_COPIED:
                self._duplicate_seen_s = self._wall_s()

    def replay(self, report: SettledReport) -> None:
        """Update the latest prices from a report in the journal."""
        record = report.record
        document = report.document
        time = (record.last_signed_ms // 1000 or report.round) + document.settle
        settled = _Settled(report.round, record.id, len(record.signed.signatures), time)
        self._prices.add_report(document.pairs, report.prices, settled)

    def _describe_prices(self, pairs: Iterable[str]) -> list[StatusPrice]:
        before = self._described
        self._described = {}
        for pair in pairs:
            if (found := self._prices.get(pair)) is None:
                continue
            price, settled = found
            described = before.get(pair)
            if described is None or described.round != settled.round:
                described = StatusPrice(
                    pair=pair,
                    price=format_price(price),
                    id="0x" + compute_price_id(settled.id, compute_leaf(pair, price)).hex(),
                    round=settled.round,
                    signers=settled.signers,
                    time=settled.time,
                )
            self._described[pair] = described
        return list(self._described.values())

    def describe(self) -> dict[str, Any]:
        """Return the status response as JSON-compatible values."""
        chain = self._get_chain()
        # A pair is still priced until the epoch that removes it starts.
        pairs = {*chain.get_current(self._wall_s()).listed_pairs, *chain.newest.listed_pairs}
        status = self.describe_without_prices()
        status.prices = self._describe_prices(sorted(pairs))
        status.sources.observations = {
            one.pair: format_price(one.price) for one in self._get_seen() if one.price
        }
        values: dict[str, Any] = msgspec.to_builtins(status)
        return values

    def find_price_rounds(self, pairs: Iterable[str]) -> dict[str, int]:
        """Return the round of the latest settled price, for each of the pairs that has one."""
        return {pair: found[1].round for pair in pairs if (found := self._prices.get(pair))}

    def list_idle(self) -> dict[str, StatusIdle]:
        """Return the pairs for which no price is due. One that is signed again has returned."""
        idle = dict(self._describe_idle())
        now_s = self._wall_s()
        document = self._get_chain().get_current(now_s)
        current_s = now_s - compute_overdue_age_s(document.interval, document.settle)
        for pair, round_ in self.find_price_rounds(idle).items():
            if idle[pair].state == "returning":
                if round_ > idle[pair].since - document.interval and round_ >= current_s:
                    del idle[pair]
            elif round_ > idle[pair].since and round_ == self._prices.round and round_ >= current_s:
                idle[pair] = msgspec.structs.replace(idle[pair], is_signed=True)
        return idle

    def list_withheld(self) -> dict[str, StatusWithheld]:
        """Return the prices that this node withholds."""
        interval_s = self._get_chain().get_current(self._wall_s()).interval
        withheld = {}
        for index, (pair, wait) in enumerate(sorted(self._list_waits().items())):
            withheld[pair] = described = make_withheld(wait)
            described.until = wait.find_end(interval_s)
            described.detail = describe_wait(pair, wait) if index < WITHHELD_DETAILS_MAX else None
        return withheld

    def list_own_problems(self) -> list[tuple[str, str]]:
        """Return the problems that only this node can see, each with its details."""
        return [*self._find_own_problems(), *self._find_duplicate()]

    def describe_without_prices(self) -> Status:
        """Return the status without its prices and observations, which are costly to format."""
        newest = self._get_chain().newest
        peers = sorted(self._get_peers())
        proven = self._proven_epoch
        completeness = self._describe_completeness()
        idle = self.list_idle()
        return Status(
            role=self._find_role(newest),
            address=self._me.address,
            peer_id=self._me.peer_id,
            version=self._me.version,
            transport=self._me.transport.value,
            epoch=_name_epoch(newest),
            proven_epoch=None if proven is None else _name_epoch(proven),
            peers=StatusPeers(
                connected=len(peers),
                members=sum(peer in newest.index_by_peer for peer in peers),
                ids=peers[:PEER_IDS_MAX],
            ),
            problems={
                name: text[:PROBLEM_CHARS_MAX] for name, text in self._find_problems().items()
            },
            prices=[],
            settled_round=self._prices.round,
            sources=self._describe_sources(newest, idle),
            database=StatusDatabase(
                reachable=self._store_up,
                problem=self._store_problem,
                store_id=self._store_id,
                location=self._store_location,
            ),
            degraded=self._describe_degraded(),
            disagreement=self._get_disagreement(),
            outliers=self._list_outliers(self._wall_s() - OUTLIER_AFTER_S),
            evidence=self._get_evidence(),
            network_file=self._describe_file(),
            catching_up_from=completeness.catching_up_from,
            gaps=[
                StatusGap(start=gap.start, end=gap.end, fetching=gap.is_fetching)
                for gap in completeness.list_all()
            ],
            idle=idle,
            withheld=self.list_withheld(),
            unchecked_edits=self._list_unchecked(),
        )

    def _describe_sources(self, newest: Document, idle: Mapping[str, StatusIdle]) -> StatusSources:
        """Count the priced pairs and each pair's sources, and explain one unpriced pair."""

        def rank(one: SourcePrice) -> tuple[bool, int]:
            # A pair that the other members still price shows what is wrong with this node.
            found = self._prices.get(one.pair)
            return one.pair in newest.pair_set, found[1].round if found else 0

        seen = self._get_seen()
        lacking = [one for one in seen if not one.price]
        failing = [one for one in lacking if one.pair not in idle]
        shown = max(failing, key=rank, default=None)
        problem = None
        if shown is not None:
            others = len(failing) - 1
            more = f" (and {others} more {'pair' if others == 1 else 'pairs'})" if others else ""
            message = f"{shown.pair}: {shown.detail or shown.reason}"
            problem = _shorten(message, PROBLEM_CHARS_MAX - len(more)) + more
        return StatusSources(
            priced=len(seen) - len(lacking) if seen else None,
            problem=problem,
            problem_pair=None if shown is None else shown.pair,
            start_time=self._get_queried_s(),
            counted={one.pair: len(one.sources) for one in seen},
            available=self._me.address is not None,
            failing={
                name: error[:PROBLEM_CHARS_MAX] for name, error in self._get_source_errors().items()
            },
            rejected={
                name: error[:PROBLEM_CHARS_MAX] for name, error in self._get_rejected().items()
            },
        )

    def _describe_degraded(self) -> list[StatusDegraded]:
        # A fork comes first, because no manifest may be edited until it is understood.
        degraded = list(self._find_degraded())
        me = self._me.address or NO_ADDRESS
        for problem, detail in self.list_own_problems():
            degraded.append(StatusDegraded(member=me, problem=problem, detail=detail))
        return degraded

    def _find_duplicate(self) -> Iterator[tuple[str, str]]:
        since_s = self._duplicate_seen_s
        if (
            since_s is None
            or self._me.address is None
            or self._wall_s() > since_s + DUPLICATE_REPORTED_S
        ):
            return
        problem = "runs twice: another process has started with its key; stop that one"
        yield problem, f"(at {format_s(since_s)})"

    def _find_role(self, newest: Document) -> Role:
        """Return this node's role. Membership can change with each epoch."""
        if self._me.is_bootstrap:
            return "bootstrap"
        is_member = any(member.address == self._me.address for member in newest.members)
        return "member" if is_member else "listener"


def make_withheld(wait: Wait) -> StatusWithheld:
    """Return the status of a running wait."""
    is_edit = wait.reason is Reason.EDIT
    return StatusWithheld(
        reason="edit" if is_edit else "jump",
        price=format_price(wait.first_price if is_edit else wait.price),
        proven=format_price(wait.proven),
        proven_age=(wait.proven_age_s or None) if is_edit else None,
    )


def _name_epoch(document: Document) -> EpochName:
    return EpochName(number=document.epoch, hash="0x" + document.hash.hex())


def _shorten(message: str, length_max: int) -> str:
    """Cut the middle of a long message, because it starts with the cause and ends with the fix."""
    if len(message) <= length_max:
        return message
    kept = length_max // 3
    return f"{message[: length_max - kept - 1]}…{message[-kept:]}"
