"""Reads prices and epochs from a node's HTTP API, newest round first."""

from __future__ import annotations

import heapq
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from typing import Any, Final

import msgspec

from gossip_price.adapters.node_api import NodeError
from gossip_price.cli.export.completeness import CompletenessCheck
from gossip_price.cli.node_requests import BlockingNode
from gossip_price.cli.verify.result import Failure, UncheckableError, make_printable
from gossip_price.cli.verify.stored import Selection, Stored
from gossip_price.cli.verify.trust import Trust, require_trust
from gossip_price.formats import rfc3339
from gossip_price.formats.json_values import decode_json
from gossip_price.formats.price_json import read_epochs, read_price
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import Document
from gossip_price.system.user_files import JSON_BYTES_MAX

TIMEOUT_S: Final = 30.0
#: How often to send a request that the node answers with 429 or 503.
ATTEMPTS: Final = 5
_RETRY_MAX_S: Final = 30
#: How long to wait for a node that is catching up: without any progress, and in total. Fetched
#: reports settle in 30 s by default.
CATCH_UP_WAIT_S: Final = 45
CATCH_UP_TOTAL_S: Final = 600
_PAGE_PRICES: Final = 500
_PAGE_PRICES_MIN: Final = 10
#: A page may be empty because its rows were invalid, but a node must not do that forever.
_EMPTY_PAGES_MAX: Final = 1_000
_USE_DATABASE: Final = "retry later, export a shorter range with --since, or use --database"


class _Page(msgspec.Struct):
    prices: list[dict[str, Any]]
    next: str | None = None
    unproven: int = 0


@contextmanager
def open_node(url: str, trust: Trust, selection: Selection | None = None) -> Iterator[NodeReader]:
    """Read a node's epochs, and check that it can serve `selection`. Raises UncheckableError.

    The check ends after the block, which has to read all selected prices.
    """
    headers = {"prefer": "include-future, include-edges"}  # every row of the database
    try:
        node = BlockingNode(url, TIMEOUT_S, JSON_BYTES_MAX, headers)
    except ValueError as error:
        raise UncheckableError(str(error)) from None
    with closing(node):
        reader = NodeReader(node, trust, selection)
        yield reader
        reader.finish()


class NodeReader:
    """One node's unverified prices. Its methods raise UncheckableError if the node fails."""

    def __init__(self, node: BlockingNode, trust: Trust, selection: Selection | None) -> None:
        self._node = node
        self.place = node.origin
        with self._parsing():
            self.epochs: Epochs = dict(read_epochs(self._get("epochs", {})).items())
        self._check = None if selection is None else self._wait_for_rounds(selection)
        self.book = trust.open_book(self.epochs)
        require_trust(self.book, trust.hashes, "this node")

    def find_last_round(self, selection: Selection) -> int:
        """Return the earliest round that `read` can reach."""
        start = min((one.start for one in self.epochs), default=0)
        return max(start, selection.first or 0)

    def read(self, selection: Selection) -> Iterator[Stored | Failure]:
        """Yield the selected prices, newest round first."""
        pairs: list[str | None] = [*sorted(selection.pairs)] or [None]
        limit = max(_PAGE_PRICES_MIN, _PAGE_PRICES // len(pairs))
        streams = [self._read_pair(selection, pair, limit) for pair in pairs]
        for round_, price in heapq.merge(*streams, key=lambda one: -one[0]):
            if self._check is not None and not isinstance(price, Failure):
                self._check.take_round(int(round_))
            yield price

    def finish(self) -> None:
        """Fail or warn if `read` may have missed prices."""
        if self._check is not None:
            self._check.finish()

    def _wait_for_rounds(self, selection: Selection) -> CompletenessCheck:
        """Wait for a node that is catching up, and return the check of what it then serves."""
        read_status = partial(self._get, "status", {}, if_absent=b"{}")
        documents = [one for one in self.epochs if isinstance(one, Document)]
        with self._parsing():
            check = CompletenessCheck(read_status, self.place, documents, selection)
            if check.is_fetching():
                # Fail before the wait if the oldest rounds need a database that the node lacks.
                first = self.find_last_round(selection)
                oldest = {"limit": 1, "from": _format_time(first), "to": _format_time(first + 1)}
                self._get("prices", oldest, if_absent=b"{}")
            check.wait(CATCH_UP_WAIT_S, CATCH_UP_TOTAL_S)
        return check

    def _read_pair(
        self, selection: Selection, pair: str | None, limit: int
    ) -> Iterator[tuple[float, Stored | Failure]]:
        first, before, _ = selection
        if first is not None and _format_time(first) is None:
            return  # No price is later than the year 9999.
        query: dict[str, Any] = {"pair": pair, "limit": limit}
        query |= {"from": _format_time(first), "to": _format_time(before)}
        position: tuple[float, bytes] = (float("inf") if before is None else before, b"")
        empty = 0
        while empty < _EMPTY_PAGES_MAX:
            with self._parsing():
                page = msgspec.convert(decode_json(self._get("prices", query)), _Page)
                prices = [read_price(one) for one in page.prices]
            if page.unproven:
                detail = f"the node omitted {page.unproven} invalid rows of its database"
                cursor = make_printable(query.get("cursor", "")).partition("-")[0]
                rows = f"rows up to round {cursor}" if cursor else "rows of the newest page"
                yield position[0], Failure(rows, "unproven", detail, False, page.unproven)
            for given in prices:
                price = given.price
                key = (price.report.round, price.id)
                if key >= position or key[0] < (first or 0) or pair not in (None, price.pair):
                    raise UncheckableError(
                        f"{self.place} returned a price that is out of order or was not requested;"
                        " use another node, or --database"
                    )
                position = key
                yield key[0], given
            if page.next is None:
                return
            query["cursor"] = page.next
            empty = 0 if prices else empty + 1
        raise UncheckableError(f"{self.place} returned {empty} empty pages; {_USE_DATABASE}")

    def _get(self, route: str, query: dict[str, Any], if_absent: bytes = b"") -> bytes:
        query = {name: value for name, value in query.items() if value is not None}
        attempt = 0
        while True:
            attempt += 1
            try:
                return self._node.get(route, query)
            except NodeError as error:
                if if_absent and error.status in (403, 404):
                    return if_absent  # A proxy may publish only the prices and the epochs.
                if error.status not in (429, 503) or attempt == ATTEMPTS:
                    raise UncheckableError(self._node.explain(error, _USE_DATABASE)) from None
                time.sleep(min(error.retry_after_s or attempt, _RETRY_MAX_S))

    @contextmanager
    def _parsing(self) -> Iterator[None]:
        try:
            yield
        except (ValueError, msgspec.ValidationError) as error:
            raise UncheckableError(
                f"{self.place} did not return a valid gossip-price response:"
                f" {self._node.describe(error)}"
            ) from error


def _format_time(round_: int | None) -> str | None:
    return None if round_ is None else rfc3339.format_s(round_)
