"""Reads a network's database from outside the cluster through a port-forward."""

from __future__ import annotations

import asyncio
import base64
import json
from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final
from urllib.parse import urlsplit

import asyncpg

from e2e.cluster import Cluster
from e2e.port_forward import PortForward
from e2e.waiting import eventually

#: Errors that are expected while the database pod restarts.
_TRANSIENT_ERRORS: Final = (OSError, asyncpg.PostgresError, asyncpg.InterfaceError, TimeoutError)
_QUERY_TIMEOUT_S: Final = 10.0


@dataclass(frozen=True)
class StoredPrice:
    """A row of the `prices` table."""

    id: str
    pair: str
    round: int
    price: Decimal
    epoch: str
    #: The signed Merkle root of all prices in the round.
    prices: str
    signers: frozenset[str]
    #: The prices that members observed for this pair. Members without a price are omitted.
    observed: tuple[Decimal, ...]
    #: Insertion time in Unix seconds, according to the database's clock.
    created: float


class Database:
    """Reads stored prices. The Secret `secret_name` contains the in-cluster database URL."""

    def __init__(
        self, cluster: Cluster, namespace: str, service: str, secret_name: str, key: str = "url"
    ) -> None:
        self._cluster = cluster
        self._namespace = namespace
        self._secret_name = secret_name
        self._key = key
        self._forward = PortForward(cluster, namespace, f"svc/{service}", 5432)

    def get_url(self) -> str:
        """Return the database URL for the local end of the port-forward.

        Raises ConnectionError if the port-forward cannot be opened.
        """
        secret = self._cluster.api.get("secrets", self._secret_name, self._namespace)
        inside = urlsplit(base64.b64decode(secret["data"][self._key]).decode())
        port = self._forward.open()
        netloc = f"{inside.username}:{inside.password}@127.0.0.1:{port}"
        return inside._replace(netloc=netloc).geturl()

    def close(self) -> None:
        """Close the port-forward."""
        self._forward.close()

    def try_read(self) -> list[StoredPrice] | None:
        """Return all prices ordered by round, or None if the database is unavailable."""
        rows = self._try_fetch(_PRICES)
        return None if rows is None else [_read(row) for row in rows]

    def read(self, deadline_s: float = 120) -> list[StoredPrice]:
        """Return all prices ordered by round, retrying until the database is available."""
        found = eventually(
            "the database is available", lambda: _boxed(self.try_read()), deadline_s=deadline_s
        )
        prices: list[StoredPrice] = found[0]
        return prices

    def wait_for_price(self, *, after: int = 0, deadline_s: float = 180) -> StoredPrice:
        """Wait for a stored price whose round is later than `after` (Unix seconds)."""

        def poll() -> StoredPrice | None:
            found = (price for price in self.try_read() or () if price.round > after)
            return next(found, None)

        return eventually(f"a price of a round after {after} is stored", poll, deadline_s)

    def _try_fetch(self, statement: str) -> list[Any] | None:
        try:
            return asyncio.run(_fetch(self.get_url(), statement))
        except _TRANSIENT_ERRORS:
            # The kubectl process can outlive the pod that it forwards to.
            self._forward.close()
            return None


_PRICES: Final = """
SELECT id, pair, round, price, epoch, prices, sign_data, observed,
       extract(epoch FROM created_time)::float8 AS created
FROM prices ORDER BY round, pair, id
"""


async def _fetch(url: str, statement: str) -> list[Any]:
    async with asyncio.timeout(_QUERY_TIMEOUT_S):
        connection = await asyncpg.connect(url)
        try:
            return list(await connection.fetch(statement))
        finally:
            connection.terminate()


def _read(row: Any) -> StoredPrice:
    same = ("id", "pair", "round", "price", "epoch", "prices", "created")
    seen = (one["price"] for one in json.loads(row["observed"] or "[]"))
    return StoredPrice(
        **{name: row[name] for name in same},
        signers=frozenset(one["signer"] for one in json.loads(row["sign_data"])),
        observed=tuple(Decimal(price) for price in seen if price is not None),
    )


def _boxed(found: Any) -> list[Any] | None:
    """Wrap a result in a list, so that `eventually` accepts an empty result."""
    return None if found is None else [found]


def check_one_report_per_round(prices: Iterable[StoredPrice]) -> None:
    """Assert that each round has one report and at most one price per pair."""
    reports: dict[int, tuple[str, str]] = {}
    pairs: set[tuple[int, str]] = set()
    for price in prices:
        report = (price.epoch, price.prices)
        assert reports.setdefault(price.round, report) == report, f"two reports in {price.round}"
        assert (price.round, price.pair) not in pairs, f"two prices of {price.pair}, {price.round}"
        pairs.add((price.round, price.pair))
