"""Reads prices and epochs from a node's HTTP API, newest round first."""

from __future__ import annotations

import heapq
import math
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from typing import Any, Final

import msgspec

from gossip_price.adapters.node_api import NodeError
from gossip_price.cli.export.missing_rounds import MissingRounds
from gossip_price.cli.node_requests import BlockingNode
from gossip_price.cli.verify.result import Failure, UncheckableError, make_printable
from gossip_price.cli.verify.stored import Selection, Stored
from gossip_price.cli.verify.trust import Trust, require_trust
from gossip_price.formats import rfc3339
from gossip_price.formats.json_values import decode_json
from gossip_price.formats.price_json import read_epochs, read_price
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import INTEGER_MAX, Document
from gossip_price.network.status_response import Status, make_status_decoder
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
_STATUS: Final = make_status_decoder(
    ("networkFile.problem", "networkFile.missedFrom", "catchingUpFrom", "gaps")
)
_REACH: Final = make_status_decoder(("peers.members", "settledRound"))


class _Page(msgspec.Struct):
    prices: list[dict[str, Any]]
    next: str | None = None
    unproven: int = 0


@contextmanager
def open_node(url: str, trust: Trust, selection: Selection | None = None) -> Iterator[NodeReader]:
    """Read a node's epochs, and check that it can serve `selection`. Raises UncheckableError.

    After the block, it warns of the selected rounds that may be missing.
    """
    headers = {"prefer": "include-future, include-edges"}  # every row of the database
    try:
        node = BlockingNode(url, TIMEOUT_S, JSON_BYTES_MAX, headers)
    except ValueError as error:
        raise UncheckableError(str(error)) from None
    with closing(node):
        reader = NodeReader(node, trust, selection)
        yield reader
        reader.warn_of_missing_rounds()


class NodeReader:
    """One node's unverified prices. Its methods raise UncheckableError if the node fails."""

    def __init__(self, node: BlockingNode, trust: Trust, selection: Selection | None) -> None:
        self._node = node
        self.place = node.origin
        with self._parsing():
            self.epochs: Epochs = dict(read_epochs(self._get("epochs", {})).items())
        self._documents = [one for one in self.epochs if isinstance(one, Document)]
        self._missing: MissingRounds | None = None
        if selection is not None:
            gaps = self._wait_for_rounds(selection)
            self._missing = MissingRounds(gaps, self._documents, selection)
        self.book = trust.open_book(self.epochs)
        require_trust(self.book, trust.hashes, "this node")

    def find_last_round(self, selection: Selection) -> int | None:
        """Return the earliest round that `read` can reach."""
        start = min((one.start for one in self.epochs), default=0)
        return max(start, selection.first or 0)

    def read(self, selection: Selection) -> Iterator[Stored | Failure]:
        """Yield the selected prices, newest round first."""
        pairs: list[str | None] = [*sorted(selection.pairs)] or [None]
        limit = max(_PAGE_PRICES_MIN, _PAGE_PRICES // len(pairs))
        streams = [self._read_pair(selection, pair, limit) for pair in pairs]
        for round_, price in heapq.merge(*streams, key=lambda one: -one[0]):
            if self._missing is not None and not isinstance(price, Failure):
                self._missing.take_round(int(round_))
            yield price

    def warn_of_missing_rounds(self) -> None:
        """Name the periods in which `read` may have missed prices."""
        periods = [] if self._missing is None else self._missing.list_periods()
        for period in periods:
            print(f"warning: {self.place} may lack {_describe_rounds(period)}", file=sys.stderr)
        if periods:
            print(
                "warning: the node cannot confirm that the network had no price then; to check,"
                " export that time from another member",
                file=sys.stderr,
            )

    def _wait_for_rounds(self, selection: Selection) -> list[range]:
        """Wait while the node fetches selected rounds, and return the periods left in doubt."""
        end = math.ceil(time.time()) if selection.before is None else selection.before
        wanted = range(selection.first or 0, end)
        fetching: list[range] = []
        unchanged_s = 0
        for second in range(CATCH_UP_TOTAL_S):
            body = self._get("status", {}, if_absent=b"{}")
            with self._parsing():
                status = _STATUS.decode(body)
            self._require_current(status, selection)
            previous = fetching
            fetching = _clip(_list_fetching(status), wanted)
            if not fetching:
                return _clip(self._list_doubtful(status), wanted)
            unchanged_s = unchanged_s + 1 if fetching == previous else 0
            if unchanged_s == CATCH_UP_WAIT_S:
                break
            if second == 1:
                print(f"waiting for {self.place} to catch up", file=sys.stderr)
            time.sleep(1)

        first = min(period.start for period in fetching)
        if status.gaps is None and self._may_have_stopped(body, status.catching_up_from or 0):
            doubt = f"may lack the rounds from {_format_time(first)} on"
            warning = f"{self.place} reaches no quorum and {doubt}, unless the network has stopped"
            print(f"warning: {warning}", file=sys.stderr)
            return _clip(self._list_doubtful(status), range(wanted.start, first))
        lacking = range(first, max(period.stop for period in fetching))
        raise UncheckableError(
            f"{self.place} is still catching up on {_describe_rounds(lacking)}, so the export would"
            " be incomplete; retry later, use another node, or exclude them with --since or --until"
        )

    def _list_doubtful(self, status: Status) -> list[range]:
        """Return the periods in which a round that the node lacks may have had a price."""
        if status.gaps is not None:
            return [range(gap.start, gap.end) for gap in status.gaps]
        # The node is older than 0.6.0, or a proxy hides its status. Any settled round is in doubt.
        settling_s = max((one.voting_window + one.settle_cap for one in self._documents), default=0)
        return [range(int(time.time()) - settling_s)]

    def _may_have_stopped(self, status_body: bytes, round_: int) -> bool:
        """Return whether the network may have had no quorum since a round, as 0.5.0 sees it."""
        with self._parsing():
            status = _REACH.decode(status_body)
            newest = max(self.epochs, key=lambda document: document.epoch)
        has_later_price = (status.settled_round or 0) > round_
        return not has_later_price and status.peers.members + 1 < newest.minimum_signers

    def _require_current(self, status: Status, selection: Selection) -> None:
        """Fail if the node's network file keeps it from knowing all the selected rounds."""
        file = status.network_file
        first = None if file is None else file.missed_from
        if file and first is not None and (selection.before is None or selection.before > first):
            raise UncheckableError(
                f"{self.place} may lack the rounds from {_format_time(first)} on, so use another"
                f" node, or --until with that time; {make_printable(file.problem or '')}"
            )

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


def _list_fetching(status: Status) -> list[range]:
    """Return the periods that a node is catching up on."""
    if status.gaps is not None:
        return [range(gap.start, gap.end) for gap in status.gaps if gap.fetching]
    first = status.catching_up_from  # 0.5.0 says only where they begin.
    return [] if first is None else [range(first, INTEGER_MAX)]


def _clip(periods: Iterable[range], wanted: range) -> list[range]:
    clipped = (range(max(one.start, wanted.start), min(one.stop, wanted.stop)) for one in periods)
    return [period for period in clipped if period]


def _describe_rounds(period: range) -> str:
    return f"the rounds from {_format_time(period.start)} until {_format_time(period.stop)}"


def _format_time(round_: int | None) -> str | None:
    return None if round_ is None else rfc3339.format_s(round_)
