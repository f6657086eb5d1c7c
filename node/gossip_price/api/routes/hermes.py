"""The routes of Pyth's Hermes service under `/hermes`, for the pairs that have a band.

Error details begin with Hermes' own messages, which some clients look for.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import chain, pairwise
from typing import Final, cast

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route
from starlette.types import Scope

from gossip_price.api.http.body_cache import BodyCache, Built
from gossip_price.api.http.cacheable import CURRENT, FINAL, encode_body, make_body, respond
from gossip_price.api.http.pacing import park
from gossip_price.api.http.parameters import Parameters, format_pairs, get_feed_ids, get_unix_time
from gossip_price.api.http.problems import ProblemError
from gossip_price.api.http.streaming import Stream
from gossip_price.api.routes.hermes_updates import UpdateFormat, make_quote
from gossip_price.api.routes.price_fanout import Subscriber
from gossip_price.api.routes.price_list import CALL_PRICES_MAX, PriceOptions
from gossip_price.api.routes.price_stream import PriceStream
from gossip_price.api.routes.prices import PAGE_CACHE_BYTES, make_database_error
from gossip_price.network.document import Document
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed
from gossip_price.readmodel.archive import (
    Archive,
    FoundPrice,
    InvalidRowError,
    OlderUnavailableError,
    Position,
    ProvenSearch,
)
from gossip_price.readmodel.archive.proven import SETTLED_MAX

#: Maximum IDs in a request. They take half of the limit on the request line and headers.
IDS_MAX: Final = CALL_PRICES_MAX
#: How long `latest` waits for an epoch's first report. hermes-client times out after 5 s.
EPOCH_WAIT_S: Final = 4.0
#: An epoch that has no report at this age has an outage, so requests no longer wait.
NEW_EPOCH_S: Final = 30
#: How long a proxy that counts whole seconds may reuse a current response.
_PROXY_REUSE_S: Final = 2
_IGNORE: Final = "ignore_invalid_price_ids"
#: The last two change nothing: a stream is ordered, and each round has a time of its own.
_FLAGS: Final = ("parsed", _IGNORE, "allow_unordered", "benchmarks_only")


def make_hermes_routes(
    archive: Archive, overrides: Sequence[PythFeed] = (), grid_s: int | None = None
) -> list[BaseRoute]:
    """Return the routes under `/hermes/v2`. `overrides` replace the default feeds of pairs.

    `grid_s` is the grid of the consumers' PullFeed, to which a requested time is rounded up.
    """
    hermes = _Hermes(archive, tuple(overrides), grid_s)
    return [
        Route("/hermes/v2/price_feeds", hermes.list_feeds, methods=["GET"]),
        Route("/hermes/v2/updates/price/latest", hermes.get_latest, methods=["GET"]),
        Route("/hermes/v2/updates/price/stream", hermes, methods=["GET"]),
        Route("/hermes/v2/updates/price/{time}", hermes.get_at, methods=["GET"]),
    ]


class _Hermes(PriceStream):
    """The handlers of the routes. The object itself is the ASGI app of the stream."""

    def __init__(
        self, archive: Archive, overrides: tuple[PythFeed, ...], grid_s: int | None
    ) -> None:
        super().__init__(archive)
        self._overrides = overrides
        self._grid_s = grid_s
        self._cache = BodyCache(PAGE_CACHE_BYTES)

    async def list_feeds(self, request: Request) -> Response:
        parameters = Parameters(request, ("query", "asset_type"), ignores_others=True)
        query = (parameters.get_text("query") or "").lower().replace("-", "/")
        is_crypto = (parameters.get_text("asset_type") or "crypto").lower() == "crypto"

        async def build() -> Built:
            documents = self._archive.get_documents()
            ahead = tuple(one for one in documents if not self._proven.has_ended(one))
            listed = []
            for feed in _index_feeds(ahead, self._overrides).values():
                attributes = _describe_feed(feed)
                if is_crypto and query in attributes["symbol"].lower():
                    listed.append({"id": feed.id.hex(), "attributes": attributes})
                await asyncio.sleep(0)
            return Built(await encode_body(listed))

        return await self._respond_cached(request, build)

    async def get_latest(self, request: Request) -> Response:
        # Pacing pauses requests when a round starts, so an epoch may end in the middle of one.
        epoch = self._proven.get_epoch()
        try:
            response = await self._respond_latest(request, epoch)
            if not self._proven.has_ended(epoch):
                return response
        except ProblemError:
            if not self._proven.has_ended(epoch):
                raise
        return await self._respond_latest(request, self._proven.get_epoch())

    async def _respond_latest(self, request: Request, epoch: Document) -> Response:
        wanted, is_lenient = self._read_format(request)
        if not is_lenient:
            _refuse_removed(wanted.pairs, self._archive.get_documents(), epoch.start)
        has_bands = [pair in epoch.bands for pair in wanted.pairs]
        if self._is_starting(epoch) and (any(has_bands) if is_lenient else all(has_bands)):
            park(request.scope)
            await self._proven.wait_for_report(epoch, EPOCH_WAIT_S)
        is_ending = self._proven.get_epoch(_PROXY_REUSE_S).epoch > epoch.epoch
        caching = "no-store" if is_ending or self._is_starting(epoch) else CURRENT

        async def build() -> Built:
            prices, search = await self._find_latest(wanted)
            if missing := [pair for pair in wanted.pairs if pair not in prices]:
                if search.error is not None and not (is_lenient and prices):
                    raise make_database_error(search.error)
                if not is_lenient:
                    raise _make_missing_error(missing, "no recent round of the active epoch has")
            return Built(await make_body((await wanted.encode(prices.values()),)))

        return await self._respond_cached(request, build, caching)

    def _is_starting(self, epoch: Document) -> bool:
        age_s = self._proven.wall_ms() // 1000 - epoch.start
        return 0 <= age_s < NEW_EPOCH_S and not self._proven.has_report(epoch)

    async def get_at(self, request: Request) -> Response:
        time_s = get_unix_time(request)
        wanted, _ = self._read_format(request)
        prices = []
        try:
            round_ = await self._find_round(time_s)
            _refuse_removed(wanted.pairs, self._archive.get_documents(), round_)
            for feed in wanted.feeds:
                found = await self._archive.find_in_round(feed.pair, round_)
                if (price := _choose(feed, found)) is None:
                    raise _make_missing_error([feed.pair], f"round {round_} does not have")
                prices.append(price)
        except (OlderUnavailableError, InvalidRowError) as error:
            raise make_database_error(error) from error
        is_final = bool(prices) and all(price.is_stored for price in prices)
        body = await make_body((await wanted.encode(prices),))
        return await respond(request, body, FINAL if is_final else CURRENT)

    async def _find_round(self, time_s: int) -> int:
        """Return the round that serves a time. Raises ProblemError or OlderUnavailableError."""
        if self._grid_s:
            time_s += -time_s % self._grid_s
        round_ = await self._archive.epochs.find_first_round(time_s)
        if round_ is None:
            raise OlderUnavailableError("cannot read the epoch of that time from the database")
        if self._grid_s and round_ != time_s:
            raise ProblemError(
                404,
                f"Update data not found: no round starts at {time_s}, the first multiple of"
                f" GP_PYTH_GRID ({self._grid_s} s) from that time, so it has no unique price; the"
                " network's interval must divide the grid",
            )
        if round_ * 1000 > self._proven.wall_ms():
            raise ProblemError(404, f"Update data not found: round {round_} has not started")
        return round_

    def _read_request(self, request: Request) -> tuple[list[str] | None, PriceOptions]:
        wanted, _ = self._read_format(request)
        return wanted.pairs, PriceOptions(has_calldata=False, is_brief=True, hermes=wanted)

    async def _send_current(
        self, scope: Scope, stream: Stream, _pairs: list[str], options: PriceOptions
    ) -> Subscriber:
        """Send the latest prices at once, because Pyth's pusher exits after 5 s without one."""
        wanted = cast("UpdateFormat", options.hermes)

        async def search() -> tuple[bytes, Position]:
            number = self._proven.number
            prices, _ = await self._find_latest(wanted)
            position = Position(number, {pair: price.rank for pair, price in prices.items()})
            return await wanted.encode(prices.values(), is_event=True), position

        event, position = await self._share(scope, (wanted,), search)
        await stream.write(event)
        return Subscriber(stream, options, position)

    def _read_format(self, request: Request) -> tuple[UpdateFormat, bool]:
        """Return what a request asks for, and whether it ignores invalid IDs."""
        parameters = Parameters(request, ("encoding", *_FLAGS), ignores_others=True)
        flags = {name: parameters.get_choice(name, ("true", "false")) for name in _FLAGS}
        encoding = parameters.get_choice("encoding", ("hex", "base64")) or "hex"
        ids = get_feed_ids(request, IDS_MAX)
        is_lenient = flags[_IGNORE] == "true"
        known = _index_feeds(tuple(self._archive.get_documents()), self._overrides)
        if not is_lenient and (unknown := [f"0x{id_.hex()}" for id_ in ids if id_ not in known]):
            fix = "they are unknown or were removed; /hermes/v2/price_feeds lists the current ones"
            raise ProblemError(404, f"Price ids not found: {format_pairs(unknown)}; {fix}")
        feeds = tuple(known[id_] for id_ in ids if id_ in known)
        return UpdateFormat(feeds, encoding, flags["parsed"] != "false"), is_lenient

    async def _find_latest(
        self, wanted: UpdateFormat
    ) -> tuple[dict[str, FoundPrice], ProvenSearch]:
        """Return each feed's newest price that the contract accepts, and the search behind them.

        If the newest has no band, an earlier round serves under its own time. Hermes also serves a
        feed's last update, and Pyth's pusher exits on an error.
        """
        search = ProvenSearch(self._archive, wanted.pairs)
        prices = {}
        await search.run()
        reports = self._proven.reports[:SETTLED_MAX]
        for feed in wanted.feeds:
            newest = [search.prices[feed.pair]] if feed.pair in search.prices else []
            earlier = (one.make_price(feed.pair) for one in reports if one.get_price(feed.pair))
            live = (
                one for one in chain(newest, earlier) if not self._proven.has_ended(one.document)
            )
            if (price := _choose(feed, live)) is not None:
                prices[feed.pair] = price
            await asyncio.sleep(0)
        return prices, search

    async def _respond_cached(
        self, request: Request, build: Callable[[], Awaitable[Built]], caching: str = CURRENT
    ) -> Response:
        query = request.scope["path"].encode() + b"?" + request.scope["query_string"]
        built = await self._cache.get(query, self._archive.get_version(), build)
        return await respond(request, built.body, caching)


@lru_cache(maxsize=4)
def _index_feeds(
    documents: tuple[Document, ...], overrides: tuple[PythFeed, ...]
) -> Mapping[bytes, PythFeed]:
    """Return the feed of each pair that has a band in one of the epochs, by ID."""
    given = {feed.pair: feed for feed in overrides}
    pairs = sorted({pair for document in documents for pair in document.bands})
    return {feed.id: feed for feed in (given.get(pair) or make_pyth_feed(pair) for pair in pairs)}


def _describe_feed(feed: PythFeed) -> dict[str, str]:
    base, quote = feed.pair.split("-")
    return {
        "asset_type": "Crypto",
        "base": base,
        "decimals": str(feed.decimals),
        "display_symbol": f"{base}/{quote}",
        "pair": feed.pair,
        "quote_currency": quote,
        "symbol": f"Crypto.{base}/{quote}",
    }


def _choose(feed: PythFeed, prices: Iterable[FoundPrice]) -> FoundPrice | None:
    return next((price for price in prices if make_quote(feed, price)), None)


def _refuse_removed(pairs: Iterable[str], documents: Sequence[Document], time_s: int) -> None:
    """Raise ProblemError if a pair's last epoch with a band had ended by `time_s`."""
    for pair in pairs:
        for later, earlier in pairwise(reversed(documents)):
            if pair in later.bands:
                break
            if pair in earlier.bands and later.start <= time_s:
                what = f"the band of {pair}" if pair in later.pairs else pair
                cause = f"{what} was removed in epoch {later.epoch}; omit its ID from the request"
                raise ProblemError(404, f"Update data not found: {cause}")


def _make_missing_error(pairs: Sequence[str], subject: str) -> ProblemError:
    what = f"a price of {format_pairs(pairs)} with a band that fits the feed's decimals"
    return ProblemError(404, f"Update data not found: {subject} {what}")
