"""The candle, pair and UDF routes with a real journal, and a plain computation to compare with."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.postgres.history import PostgresHistory
from gossip_price.api import make_app
from gossip_price.core.events import DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import StoreUnavailableError
from gossip_price.proofs.types import SignedReport, SourcePrice
from gossip_price.runtime.history_site import HistorySite
from support.api.api_node import connect, make_diagnostic
from support.protocol.networks import SampleNetwork

_MINUTES = {"1m": 1, "5m": 5, "15m": 15, "30m": 30, "1h": 60, "4h": 240, "1d": 1440}


class SummaryNode:
    """A node's summary routes. While `url` is None, it has no database. Set `wall_s` at will."""

    def __init__(self, networks: list[SampleNetwork], directory: Path, url: str | None) -> None:
        self._networks = {one.document.hash: one for one in networks}
        self._chain = EpochChain(one.document for one in networks)
        self.url = url
        self.wall_s = self._chain.newest.start
        self.seen: tuple[SourcePrice, ...] = ()
        self._journal = SqliteJournal(
            directory / "journal.db",
            address=self._chain.newest.addresses[0],
            chain=self._chain,
            now_ms=0,
        )
        self.history = PostgresHistory(self._get_url)
        self.restart()

    def restart(self) -> None:
        """Discard everything but the journal and the database."""
        self._site = HistorySite(
            self._journal,
            self.history,
            (),
            get_chain=lambda: self._chain,
            get_seen=lambda: self.seen,
            wall_ms=lambda: self.wall_s * 1000,
        )
        self.client = connect(make_app(self._site.routes))

    def settle(self, *reports: SignedReport) -> None:
        """Journal and settle these reports without storing them."""
        self._journal.write([self._networks[one.report.epoch].record(one) for one in reports])
        for one in reports:
            network = self._networks[one.report.epoch]
            self.wall_s = max(self.wall_s, one.report.round)
            self._site.observe(make_diagnostic(DiagnosticKind.SETTLED, network, one))

    async def get(self, path: str, **parameters: str | int) -> Any:
        """Return the body of a successful request to an API path. `begin` is sent as `from`."""
        query = {"from" if name == "begin" else name: one for name, one in parameters.items()}
        response = await self.client.get(f"/api/v1/{path}", params=query)
        assert response.status_code == 200, response.text
        return response.json(parse_float=Decimal)

    async def aclose(self) -> None:
        """Close the database connections and the journal."""
        await self.history.aclose()
        self._journal.close()

    def _get_url(self) -> str:
        if self.url is None:
            raise StoreUnavailableError("no database is configured")
        return self.url


def format_time(unix_s: int) -> str:
    """Format Unix seconds as the API does."""
    return datetime.fromtimestamp(unix_s, UTC).isoformat().replace("+00:00", "Z")


def format_units(price: int) -> str:
    """Format a price in units of 10^-18 as the API does."""
    return f"{price // 10**18}.{price % 10**18:018}".rstrip("0").rstrip(".")


def compute_candles(points: Iterable[tuple[int, int]], resolution: str) -> list[dict[str, Any]]:
    """Compute the API's candles from (round, price) tuples, using none of the product's code."""
    periods: dict[datetime, list[tuple[int, int]]] = {}
    for point in sorted(points):
        periods.setdefault(_find_start(point[0], resolution), []).append(point)
    return [
        {
            "time": format_time(int(start.timestamp())),
            "open": format_units(group[0][1]),
            "high": format_units(max(price for _, price in group)),
            "low": format_units(min(price for _, price in group)),
            "close": format_units(group[-1][1]),
            "count": len({round_ for round_, _ in group}),
        }
        for start, group in periods.items()
    ]


def _find_start(round_: int, resolution: str) -> datetime:
    moment = datetime.fromtimestamp(round_, UTC)
    day = moment.replace(hour=0, minute=0, second=0)
    if resolution == "1M":
        return day.replace(day=1)
    if resolution == "1w":
        return day - timedelta(days=day.weekday())
    length = timedelta(minutes=_MINUTES[resolution])
    return day + (moment - day) // length * length
