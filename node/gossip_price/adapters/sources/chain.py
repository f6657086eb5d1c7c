"""Read prices from an EVM chain over JSON-RPC: Uniswap v3 TWAPs and contract rates.

All calls of one attempt use the same block. The endpoint is trusted for their results, like an
exchange for its ticker.
"""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from collections.abc import Awaitable, Collection, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from itertools import count
from math import ceil
from typing import Final, TypeVar

import httpx

from gossip_price.adapters.rpc_errors import NOT_REPEATED, READ_ATTEMPTS, Cause, classify
from gossip_price.adapters.sources.client import GOOD, REQUESTS_MAX
from gossip_price.adapters.sources.credentials import hide_keys, read_credentials
from gossip_price.adapters.sources.fetch import fetch
from gossip_price.adapters.sources.late_requests import LateRequests
from gossip_price.adapters.sources.response import ParsedResponse, show
from gossip_price.adapters.sources.retries import TRANSIENT
from gossip_price.adapters.sources.schedule import Misfit, Observation, Timing, explain_slow
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.crypto import keccak256
from gossip_price.markets.chain_markets import (
    Chain,
    ChainMarket,
    ContractRate,
    UniswapV3,
    parse_word,
)
from gossip_price.markets.conversions import ARITHMETIC
from gossip_price.markets.sources import Source
from gossip_price.ports import Clock
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError, adjust, to_units

_QUANTITY: Final = re.compile(r"0x[0-9a-fA-F]{1,16}")
_WORDS: Final = re.compile(r"0x([0-9a-fA-F]{64}){1,64}")
#: A Uniswap v3 price is this number to the power of the tick.
_TICK_BASE: Final = Decimal("1.0001")
_TICK_MAX: Final = 887_272
_DECIMALS_MAX: Final = 36
#: HTTP statuses with which providers reject a key, which no retry corrects.
_UNAUTHORIZED: Final = (401, 402, 403)

_T = TypeVar("_T")


class _EndpointError(SourceError):
    """An error that the endpoint reported and that is not the contract's, so it may pass."""


class ChainClient:
    """Queries one JSON-RPC endpoint. Its arguments and attributes match those of `SourceClient`."""

    def __init__(
        self,
        source: Source,
        chain: Chain,
        client: httpx.AsyncClient,
        *,
        max_age_s: float,
        timeout_s: float,
        clock: Clock,
    ) -> None:
        self.source = source
        self.requests: Counter[str] = Counter()
        self.latency_ms = 0
        self.streamed: set[str] = set()
        self._chain = chain
        self._client = client
        self._late = LateRequests()
        self._max_age_s = source.get_max_age_ms(max_age_s) // 1_000
        self._timeout_s = timeout_s
        self._clock = clock
        self._throttle = Throttle(None, clock)
        self._slots = asyncio.Semaphore(REQUESTS_MAX)
        #: How often a request is repeated at once. A lasting error must not multiply the retries.
        self._repeats = 0
        #: The markets of the last query.
        self._markets: Mapping[str, ChainMarket] = {}
        #: For each checked pool, the decimals of the base token and the quote token.
        self._decimals: dict[UniswapV3, list[int]] = {}

    async def aclose(self) -> None:
        """Cancel late requests and close the HTTP client."""
        await self._late.aclose()
        await self._client.aclose()

    async def query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], observation: Observation
    ) -> None:
        """Read the markets of `pairs` and add each result to `results` as it arrives."""
        self._markets = markets = {
            pair: market
            for pair in pairs
            if (market := self._chain.find_market(self.source.find_market(pair).fill("{pair}")))
        }
        for attempt in count(1):
            sent_ms = self._clock.now().mono_ms
            self._repeats = READ_ATTEMPTS - 1 if attempt == 1 else 0
            failed = await self._query_once(markets, results) if markets else []
            pause_s = self._throttle.get_pause_s()
            if not await observation.retries.wait(failed, attempt, sent_ms, pause_s):
                return
            markets = {pair: markets[pair] for pair in failed}

    def find_misfit(self, timing: Timing, _rates: Collection[str]) -> Misfit | None:
        """Return a warning if reading the block and then the markets takes too long for a round."""
        calls = sum(2 if one.uniswap_v3 else 1 for one in self._markets.values())
        needed_s = (1 + ceil(calls / REQUESTS_MAX)) * self._throttle.get_latency_s()
        return explain_slow(self.source, timing) if needed_s > timing.deadline_s else None

    async def _query_once(
        self, markets: Mapping[str, ChainMarket], results: dict[str, QuoteResult]
    ) -> list[str]:
        """Read the markets, and return the pairs whose failure is worth a retry."""
        start_ms = self._clock.now().mono_ms
        failed: list[str] = []
        try:
            block, block_s = await self._read_head()
        except SourceError as error:
            results.update(dict.fromkeys(markets, error))
            return list(markets) if _may_pass(error) or error.reason == "rpc" else failed

        async def read(pair: str, market: ChainMarket) -> None:
            try:
                price, time_s = await self._read_price(market, block, block_s)
                price = adjust(price, self.source.scale, is_inverted=self.source.inverted)
                to_units(price)
                results[pair] = Quote(price, time_s * 1_000)
            except SourceError as error:
                results[pair] = error
                if _may_pass(error):
                    failed.append(pair)

        await asyncio.gather(*(read(pair, market) for pair, market in markets.items()))
        self.latency_ms = self._clock.now().mono_ms - start_ms
        return failed

    async def _read_head(self) -> tuple[str, int]:
        """Return the latest block's number and Unix time, after checking the chain id and age."""
        chain, head = await _gather(
            self._request("eth_chainId"), self._request("eth_getBlockByNumber", "latest", False)
        )
        if (chain_id := _read_quantity(chain, "result")) != self._chain.id:
            detail = f"the endpoint serves chain {chain_id}, not {self._chain.id}; correct the url"
            raise SourceError("wrong_chain", detail)
        number, time_s = (_read_quantity(head, "result", key) for key in ("number", "timestamp"))
        age_s, limit_s = self._clock.now().wall_ms // 1_000 - time_s, self._chain.max_block_age
        if age_s > limit_s:
            detail = f"the latest block is {age_s} s old; maxBlockAge is {limit_s} s"
            raise SourceError("stale", detail)
        if age_s < -limit_s:
            raise SourceError("ahead", f"the latest block is dated {-age_s} s in the future")
        return hex(number), time_s

    async def _read_price(
        self, market: ChainMarket, block: str, block_s: int
    ) -> tuple[Decimal, int]:
        """Return a market's price and its Unix time."""
        if market.uniswap_v3 is not None:
            return await self._read_twap(market.uniswap_v3, block), block_s
        assert market.call is not None  # noqa: S101  # the model requires one of the two
        return await self._read_rate(market.call, block, block_s)

    async def _read_rate(self, rate: ContractRate, block: str, block_s: int) -> tuple[Decimal, int]:
        arguments = map(parse_word, rate.arguments)
        words = await self._call(block, rate.address, rate.function, *arguments)
        if max(rate.result or 0, rate.time_result or 0) >= len(words):
            detail = f"{rate.function} has only {len(words)} results; check result and timeResult"
            raise SourceError("rpc", detail)
        value = words[rate.result or 0]
        if not value:
            raise SourceError("zero", f"{rate.function} returned 0")
        if value >> 255:
            raise SourceError("negative", f"{rate.function} returned {value - 2**256}")
        price = ARITHMETIC.scaleb(Decimal(value), -rate.decimals)
        if rate.time_result is None:
            return price, block_s
        time_s = words[rate.time_result]
        if time_s > block_s:
            detail = f"{rate.function} returned a time after the block's; check timeResult"
            raise SourceError("ahead", detail)
        if (age_s := self._clock.now().wall_ms // 1_000 - time_s) > self._max_age_s:
            detail = f"the rate is {age_s} s old; the source's maxAge is {self._max_age_s} s"
            raise SourceError("stale", detail)
        return price, time_s

    async def _read_twap(self, twap: UniswapV3, block: str) -> Decimal:
        (base, quote), (current,), observed = await _gather(
            # The first check of many pools may not fit in a short round.
            self._late.run(self._check_pool(twap, block)),
            self._call(block, twap.pool, "liquidity()", words=1),
            # The argument is the array [window, 0], and the results are two arrays of two values.
            self._call(block, twap.pool, "observe(uint32[])", 32, 2, twap.window, 0, words=8),
        )
        _, _, _, tick_before, tick_now, _, inverse_before, inverse_now = observed
        # Both accumulators wrap by design: int56 for ticks, uint160 for seconds per liquidity.
        ticks = (tick_now - tick_before + 2**55) % 2**56 - 2**55
        mean = (twap.window << 128) // max(1, (inverse_now - inverse_before) % 2**160)
        # The pool counts an empty period as liquidity 1, so a mean of 1 is not liquidity.
        liquidity, needed = min(current, mean if mean > 1 else 0), parse_word(twap.min_liquidity)
        if liquidity < needed:
            detail = f"the pool's liquidity is {liquidity}; minLiquidity is {needed}"
            raise SourceError("illiquid", detail)
        tick = ARITHMETIC.divide(Decimal(ticks), Decimal(twap.window))
        if abs(tick) > _TICK_MAX:
            raise SourceError("out_of_range", f"the mean tick {tick:.0f} is not a valid tick")
        # A tick prices the token with the lower address in the other token.
        is_base_first = int(twap.base, 16) < int(twap.quote, 16)
        price = ARITHMETIC.power(_TICK_BASE, tick if is_base_first else -tick)
        return ARITHMETIC.scaleb(price, base - quote)

    async def _check_pool(self, twap: UniswapV3, block: str) -> list[int]:
        """Check the pool's tokens once, and return the decimals of the base and the quote."""
        if twap not in self._decimals:
            _, (base,), (quote,) = await _gather(
                self._check_tokens(twap, block),
                self._call(block, twap.base, "decimals()", words=1),
                self._call(block, twap.quote, "decimals()", words=1),
            )
            if max(base, quote) > _DECIMALS_MAX:
                raise SourceError("out_of_range", f"a token has more than {_DECIMALS_MAX} decimals")
            self._decimals[twap] = [base, quote]
        return self._decimals[twap]

    async def _check_tokens(self, twap: UniswapV3, block: str) -> list[int]:
        calls = (self._call(block, twap.pool, one, words=1) for one in ("token0()", "token1()"))
        tokens = [token for (token,) in await _gather(*calls)]
        if tokens != sorted(int(token, 16) for token in (twap.base, twap.quote)):
            found = " and ".join(f"0x{token:040x}" for token in tokens)
            raise SourceError("wrong_pair", f"the pool trades {found}; correct base and quote")
        return tokens

    async def _call(
        self, block: str, address: str, function: str, *arguments: int, words: int = 0
    ) -> list[int]:
        """Call a view function and return its result as 32-byte words: `words` of them, if set."""
        data = keccak256(function.encode())[:4] + b"".join(one.to_bytes(32) for one in arguments)
        try:
            response = await self._request(
                "eth_call", {"to": address, "data": f"0x{data.hex()}"}, block
            )
        except SourceError as error:
            hint = (
                "; the pool has too few observations for the window, so shorten `window` or call"
                " the pool's increaseObservationCardinalityNext"
            ) * ("OLD" in error.detail)
            raise type(error)(error.reason, f"{function}: {error.detail}{hint}") from None
        result = response.find_text(("result",))
        if not _WORDS.fullmatch(result) or (words and len(result) != 2 + 64 * words):
            detail = f"{function} at {address} returned no valid result; check the address"
            raise (SourceError if result else _EndpointError)("rpc", detail)
        return [int(result[at : at + 64], 16) for at in range(2, len(result), 64)]

    async def _request(self, method: str, *parameters: object) -> ParsedResponse:
        """Send one JSON-RPC request. Raises `SourceError` without any credential in its text."""
        async with self._slots:
            for _ in range(self._repeats):
                with suppress(_EndpointError):
                    response = await self._late.run(self._send(method, parameters))
                    path = ("result", "number") if method == "eth_getBlockByNumber" else ("result",)
                    if response.find_text(path) not in ("", "0x"):
                        return response
            return await self._late.run(self._send(method, parameters))

    async def _send(self, method: str, parameters: Sequence[object]) -> ParsedResponse:
        headers, query = read_credentials(self.source.headers), read_credentials(self.source.query)
        payload = {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}
        if self._throttle.get_pause_s():
            raise SourceError(self._throttle.pause_error.reason, self._throttle.pause_error.detail)
        outcome, start_ms = "timeout", self._clock.now().mono_ms
        try:
            body, _ = await fetch(
                self._client,
                self.source.url,
                self._timeout_s,
                headers=headers,
                query=query,
                payload=payload,
            )
            response = _parse(body)
            outcome = GOOD
        except SourceError as error:
            outcome = error.reason
            keys = [*headers.values(), *query.values()]
            detail = hide_keys(error.detail, [self.source.url], keys)
            # Some providers send their JSON-RPC errors with a 4xx status.
            is_rpc = outcome == "http_4xx" and error.status not in _UNAUTHORIZED
            kind = _choose_error(classify(None, error.detail)) if is_rpc else type(error)
            hidden = kind(outcome, detail, retry_after_s=error.retry_after_s)
            raise self._throttle.record_failure(hidden) from None
        finally:
            self.requests[outcome] += 1
        self._throttle.latencies_ms.append(self._clock.now().mono_ms - start_ms)
        if method == "eth_call":  # providers often throttle only the expensive calls
            self._throttle.record_success()
        return response


async def _gather(*calls: Awaitable[_T]) -> list[_T]:
    """Make calls concurrently. If several fail, raise the error of the first in this order."""
    results = []
    for result in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result
        results.append(result)
    return results


def _may_pass(error: SourceError) -> bool:
    return error.reason in TRANSIENT or isinstance(error, _EndpointError)


def _choose_error(cause: Cause) -> type[SourceError]:
    return SourceError if cause in NOT_REPEATED else _EndpointError


def _parse(body: bytes) -> ParsedResponse:
    response = ParsedResponse(body)
    code, message, data = (
        response.find_text(("error", key)) for key in ("code", "message", "data")
    )
    message = message or response.find_text(("error",))
    if not (code or message):
        return response
    cause = classify(code, f"{message} {data}")
    reason = "throttled" if cause is Cause.RATE_LIMITED else "rpc"
    raise _choose_error(cause)(reason, f"JSON-RPC error {show(message)}")


def _read_quantity(response: ParsedResponse, *path: str) -> int:
    text = response.find_text(path)
    if not _QUANTITY.fullmatch(text):
        raise SourceError(
            "rpc", f"{'.'.join(path)} is not a hex number; check that url is JSON-RPC"
        )
    return int(text, 16)
