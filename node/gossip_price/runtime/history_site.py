"""Wires the candle, pair and UDF routes of a member or listener."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from starlette.routing import BaseRoute

from gossip_price.adapters.postgres.history import PostgresHistory
from gossip_price.adapters.postgres.summaries import PostgresSummaries
from gossip_price.api.routes.candles import make_candle_routes
from gossip_price.api.routes.pairs import make_pair_routes
from gossip_price.api.routes.udf import make_udf_routes
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import Observer
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.archive import FoundPrice
from gossip_price.readmodel.candles import Charts, PairBoard, Point, PriceWindow
from gossip_price.readmodel.candles.window import NewestReports


class HistorySite:
    """The routes that serve unsigned summaries of prices, and the observer that feeds them.

    `newest` are the pairs' latest prices from before the restart. `get_seen` returns the latest
    results of the price sources, and `wall_ms` is the clock.
    """

    def __init__(
        self,
        journal: NewestReports,
        history: PostgresHistory,
        newest: Iterable[FoundPrice],
        *,
        get_chain: Callable[[], EpochChain],
        get_seen: Callable[[], Collection[SourcePrice]],
        wall_ms: Callable[[], int],
    ) -> None:
        def wall_s() -> int:
            return wall_ms() // 1000

        def list_pairs() -> list[str]:
            return sorted({pair for one in get_chain().documents for pair in one.pairs})

        window = self._window = PriceWindow(journal, _to_points(newest), get_chain, wall_s)
        stored = PostgresSummaries(history)
        charts = Charts(window, stored.read_candles)
        board = PairBoard(
            window, stored.read_first_prices, get_chain=get_chain, get_seen=get_seen, wall_s=wall_s
        )
        self.observe: Observer = window.observe
        self.replay = window.replay
        self.routes: tuple[BaseRoute, ...] = (
            *make_candle_routes(charts, list_pairs),
            *make_pair_routes(board),
            *make_udf_routes(charts, list_pairs, wall_s),
        )

    def restore(self, newest: Iterable[FoundPrice]) -> None:
        """Add prices that settled before this process started, unless newer ones are known."""
        self._window.add_latest(_to_points(newest))


def _to_points(prices: Iterable[FoundPrice]) -> dict[str, Point]:
    return {one.row.pair: Point(one.row.report.round, one.row.price) for one in prices}
