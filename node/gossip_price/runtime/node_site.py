"""Wires the read models and HTTP routes of a member or listener."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence

from starlette.routing import BaseRoute

from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.postgres.history import PostgresHistory
from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.api import (
    NetworkFacts,
    NetworkPage,
    make_docs_routes,
    make_event_routes,
    make_evidence_routes,
    make_hermes_routes,
    make_monitor_routes,
    make_network_routes,
    make_page_routes,
    make_price_routes,
    make_round_routes,
    make_source_routes,
    make_status_routes,
)
from gossip_price.core.events import RestoredState
from gossip_price.core.machine import Machine
from gossip_price.formats.pair_states import describe_idle
from gossip_price.parsing.api_limits import STREAMS_DEFAULT
from gossip_price.parsing.pyth_feeds import PythFeed
from gossip_price.ports import Observer
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.agreement import Agreement
from gossip_price.readmodel.alerts import find_alerts
from gossip_price.readmodel.archive import (
    Archive,
    Gaps,
    LatestSearch,
    ProvenPrices,
    RecentPrices,
    Replay,
)
from gossip_price.readmodel.last_proven import LastProven
from gossip_price.readmodel.live import EventRing, Jumps, LiveBoard, PresenceWatch
from gossip_price.readmodel.own_verdict import OwnVerdict
from gossip_price.runtime.evidence_site import EvidenceSite
from gossip_price.runtime.history_site import HistorySite
from gossip_price.runtime.site import NodeContext, gather, make_status, read_wall_ms


class NodeSite:
    """The read models and HTTP routes of a member or listener. Call `aclose` at shutdown.

    `database_url` returns the current Postgres URL, and always fails unless `has_database`.
    `restored` is the state loaded from the journal at startup. `get_sources` returns the sources of
    the latest observation. It and `evidence` are None without a signing key, and `is_simulated`
    then says whether the members' prices are simulated, if that is known. `get_failing_since` is
    that of `SourceSwitch`, and `get_withheld` returns `PriceGuard.withheld`.
    """

    def __init__(
        self,
        context: NodeContext,
        *,
        machine: Machine,
        journal: SqliteJournal,
        restored: RestoredState,
        database_url: Callable[[], str],
        get_sources: Callable[[], Sequence[HttpPriceSource]] | None,
        get_failing_since: Callable[[], Mapping[str, float]] = dict,
        get_withheld: Callable[[], Mapping[str, SourcePrice]] = dict,
        has_database: bool = True,
        is_simulated: bool | None = None,
        first_epoch: int = 1,
        streams_max: int = STREAMS_DEFAULT,
        pyth_feeds: Sequence[PythFeed] = (),
        pyth_grid_s: int | None = None,
        evidence: EvidenceSite | None = None,
    ) -> None:
        get_chain = context.get_chain
        find_settled = machine.find_settled
        self._events = EventRing(read_wall_ms())
        self._history = PostgresHistory(database_url, has_database=has_database)
        recent = RecentPrices(
            journal,
            restored,
            get_chain=get_chain,
            find_settled=find_settled,
            wall_ms=read_wall_ms,
        )
        self._proven = ProvenPrices(
            restored.proven,
            get_chain=get_chain,
            find_proven=machine.find_proven,
            wall_ms=read_wall_ms,
            streams_max=streams_max,
        )
        live = LiveBoard(
            self._events, get_chain=get_chain, find_settled=find_settled, wall_ms=read_wall_ms
        )
        self.get_deviations = live.get_deviations
        self._presence = PresenceWatch(
            live.publish_network_change, count_changes=lambda: machine.presence_changes
        )
        newest = recent.list_latest(get_chain().newest.pairs)
        self.last_proven = LastProven(get_chain, lambda: read_wall_ms() // 1000)
        self.last_proven.restore(recent, restored.proven)
        jumps = Jumps(self.last_proven.get_prices, get_chain, lambda: read_wall_ms() / 1000)
        self.get_jumps = jumps.get_counts

        def list_alerts() -> list[str]:
            withheld = get_withheld().values()
            alerts = find_alerts(withheld, jumps, get_failing_since(), read_wall_ms() / 1000)
            return [*describe_idle(self._status.list_idle(), "halted"), *alerts]

        def get_seen() -> Collection[SourcePrice]:
            sources = () if get_sources is None else get_sources()
            return [price for source in sources for price in source.seen]

        summaries = self._summaries = HistorySite(
            journal,
            self._history,
            newest,
            get_chain=get_chain,
            get_seen=get_seen,
            wall_ms=read_wall_ms,
        )
        agreement = Agreement(get_chain, read_wall_ms)
        self.is_agreeing = agreement.is_agreeing

        def gather_all() -> NetworkFacts:
            return gather(
                context,
                machine,
                live.get_deviations(),
                is_simulated=is_simulated if get_sources is None else get_sources()[0].simulated,
                disagreement=live.get_disagreement(),
            )

        network = NetworkPage(gather_all)
        self.describe_file = network.describe_file
        status = self._status = make_status(
            context,
            newest,
            get_seen=get_seen,
            get_source_errors=lambda: get_sources()[0].get_errors() if get_sources else {},
            get_rejected=lambda: get_sources()[0].describe_rejected() if get_sources else {},
            get_queried_s=lambda: get_sources()[0].queried_s if get_sources else None,
            find_degraded=network.find_degraded,
            get_disagreement=live.get_disagreement,
            evidence=evidence,
            describe_file=network.describe_file,
            describe_completeness=network.describe_completeness,
        )
        verdict = OwnVerdict(network.read, status, live.describe_rounds)
        self.list_faults = verdict.list_faults
        self.list_idle = status.list_idle
        views = (self._proven.replay, status.replay, summaries.replay, self.last_proven.replay)
        self._replay = Replay(recent, views, get_chain)
        select_stored = self._history.select_stored if has_database else None
        gaps = Gaps(restored, select_stored, get_chain=get_chain, wall_ms=read_wall_ms)
        self._archive = Archive(
            recent,
            self._proven,
            self._history,
            gaps,
            get_chain=get_chain,
            get_handover=machine.get_handover,
            first_epoch=first_epoch,
        )

        self.observers: tuple[Observer, ...] = (
            self._proven.observe,
            status.observe,
            recent.observe,
            gaps.observe,
            live.observe,
            jumps.observe,  # needs the previous prices, so it precedes the next one
            self.last_proven.observe,
            summaries.observe,
            agreement.observe,
            *([evidence.observe] if evidence else []),
        )
        self.routes: tuple[BaseRoute, ...] = (
            *make_status_routes(status.describe),
            *make_price_routes(self._archive),
            *make_hermes_routes(self._archive, pyth_feeds, pyth_grid_s),
            *summaries.routes,
            *make_round_routes(live),
            *make_event_routes(self._events, live.list_pairs),
            *make_source_routes(get_sources, live.list_pairs),
            *make_evidence_routes(
                evidence.recorder if evidence else None,
                get_chain,
                read_wall_ms,
                network.describe_file,
                get_names=context.get_names,
            ),
            *make_network_routes(network, verdict.find),
            *make_monitor_routes(self.list_faults, list_alerts),
            *make_docs_routes(context.get_first_pair, read_wall_ms),
            *make_page_routes(),
        )

    async def restore_latest(self) -> None:
        """Show the database's latest prices in the status and `/pairs`, if it is available.

        With a new journal, both would otherwise be empty until a round settles.
        """
        search = LatestSearch(self._archive, self._archive.get_documents()[-1].pairs)
        await search.run()
        self._status.restore(search.prices.values())
        self._summaries.restore(search.prices.values())

    def take_dropped(self, round_: int) -> None:
        """Serve a round from the database, because the journal has dropped its damaged report."""
        self._archive.gaps.take_dropped(round_)

    def take_connection(self) -> None:
        """Tell the event streams of an opened or closed connection, without waiting for a poll."""
        self._presence.check_soon()

    def poll(self) -> None:
        """Follow presence and the clock, which change without a diagnostic event.

        Call this periodically.
        """
        self._presence.check()
        self._replay.check()

    async def aclose(self) -> None:
        """End the event streams and close the database connections."""
        self._events.close()
        self._proven.close()
        await self._history.aclose()
