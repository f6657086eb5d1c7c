"""A simulated price source that serves a random walk in Coinbase's exchange-rates format.

It is meant for offline use and tests; its prices are not market data. The walk is a stateless
function of seed, currency and second. All requests in the same second therefore get the same price,
from any process and across restarts.

Any currency can be requested as the base. A response lists rates for the built-in currencies and
for those named at startup or in the network file.
"""

from __future__ import annotations

import json
import math
import operator
import random
import re
import time
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from decimal import ROUND_HALF_EVEN, Decimal, localcontext
from functools import lru_cache
from pathlib import Path
from typing import Final

from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from gossip_price.adapters.network_file import read_network
from gossip_price.api.http.server import AppServer
from gossip_price.network.document import SYMBOL_PATTERN, DocumentError

#: The name of the source through which `up` reads this feed.
SOURCE_NAME: Final = "simulated"
_STARTS: Final = (
    "BTC=60000 ETH=3000 SOL=150 XRP=0.6 DOGE=0.15 ADA=0.45 AVAX=30 LINK=14 DOT=6 LTC=80 BCH=400"
    " UNI=8 AAVE=100 ATOM=7 XLM=0.11 ALGO=0.15 FIL=4.5 ICP=9 NEAR=5 APT=8 ARB=0.8 OP=1.8"
    " SHIB=0.000018 ETC=24 XTZ=0.8 CRV=0.35 GRT=0.2 SAND=0.35 MANA=0.35 SNX=2 COMP=50 ZEC=25"
    " DASH=28 HBAR=0.07 SUI=1 INJ=22 LDO=1.5 AXS=6 CHZ=0.07 USDC=1 USDT=1 EUR=1.1 GBP=1.25 CHF=1.12"
    " CAD=0.73 AUD=0.66 JPY=0.0067 KRW=0.00075 INR=0.012"
)
#: Starting USD prices of the built-in currencies. Other currencies derive one from their name.
DEFAULT_STARTS: Final[Mapping[str, Decimal]] = {
    currency: Decimal(start)
    for currency, _, start in (text.partition("=") for text in _STARTS.split())
}
#: Typical relative change of a price within an hour.
DEFAULT_VOLATILITY: Final = 0.005
_DOLLAR: Final = "USD"
#: The walk is a sum of noise layers, and these are the seconds between each layer's random points.
#: A layer's amplitude grows with the square root of its period, as in a true random walk. The
#: longest period bounds the total, so a price stays near its start even after years.
_PERIODS_S: Final = tuple(4 * 4**layer for layer in range(8))
#: Scales each layer so that their sum changes by about `volatility` per hour.
_LAYER_SHARE: Final = 0.6
#: Coinbase writes up to 16 decimals and drops trailing zeros.
_RATE_STEP: Final = Decimal(1).scaleb(-16)
_START: Final = re.compile(rf"({SYMBOL_PATTERN.pattern})-USD=([0-9]{{1,12}}(?:\.[0-9]{{1,12}})?)")

_Draw = Callable[[int, int], tuple[list[float], list[float]]]
"""Returns some currencies' heights in the layer with a period, at a point and at the next one."""


def parse_currencies(pairs: Sequence[str]) -> tuple[str, ...]:
    """Return the currencies of pairs such as ETH-USD."""
    return tuple(currency for pair in pairs for currency in pair.split("-"))


def _read_currencies(network_file: Path) -> tuple[str, ...]:
    """Return the currencies of every epoch. Raises OSError and DocumentError."""
    status = network_file.stat()
    return _read_currencies_once(network_file, (status.st_ino, status.st_size, status.st_ctime_ns))


@lru_cache(maxsize=1)
def _read_currencies_once(network_file: Path, _version: Hashable) -> tuple[str, ...]:
    """Read the file only if `_version`, which is just the cache's key, has changed."""
    epochs = read_network(network_file).epochs
    return parse_currencies(sorted({pair for epoch in epochs for pair in epoch.listed_pairs}))


def parse_start(text: str) -> tuple[str, Decimal]:
    """Parse a --start value such as `ETH-USD=3000` into (ETH, 3000). Raises ValueError."""
    match = _START.fullmatch(text)
    if match is None or not Decimal(match.group(2)) or match.group(1) == _DOLLAR:
        raise ValueError(
            f"--start: got {text[:60]!r}, expected CURRENCY-USD=PRICE, e.g. ETH-USD=3000"
        )
    return match.group(1), Decimal(match.group(2))


class Walk:
    """A deterministic random walk of USD prices, computed from seed, currency and second.

    Every set of rates includes the currencies in `starts` and `listed`. `volatility` is the typical
    relative change per hour; a value outside 0 to 1 raises ValueError.
    """

    def __init__(
        self,
        starts: Mapping[str, Decimal] = DEFAULT_STARTS,
        *,
        listed: Iterable[str] = (),
        seed: int = 0,
        volatility: float = DEFAULT_VOLATILITY,
    ) -> None:
        if not 0 <= volatility <= 1:
            raise ValueError(
                f"volatility: got {volatility}, expected 0 to 1 (1 means 100% per hour)"
            )
        self._starts = {**starts, _DOLLAR: Decimal(1)}
        self._seed = seed
        self._volatility = volatility
        self._set_listed({*self._starts, *listed})

    def _set_listed(self, currencies: Iterable[str]) -> None:
        self._listed = tuple(sorted(currencies))
        self._listed_starts = [float(self._get_start(currency)) for currency in self._listed]
        #: Each layer's heights for the listed currencies, at the two points last used.
        self._heights: dict[int, dict[int, list[float]]] = {}
        #: The second for which the listed currencies' values were last computed, and those values.
        self._values: tuple[int, list[Decimal]] | None = None

    def add_listed(self, currencies: Iterable[str]) -> None:
        """Include these currencies in every set of rates from now on. Other rates stay the same."""
        listed = {*self._listed, *currencies}
        if len(listed) > len(self._listed):
            self._set_listed(listed)

    def compute_value(self, currency: str, unix_s: int) -> Decimal:
        """Return the currency's USD price at `unix_s`, to 8 significant digits."""
        start = self._get_start(currency)
        if currency == _DOLLAR:
            return start

        def draw(period_s: int, point: int) -> tuple[list[float], list[float]]:
            before, after = (self._draw([currency], period_s, one) for one in (point, point + 1))
            return before, after

        return self._compute_values([float(start)], draw, unix_s)[0]

    def compute_rate(self, base: str, quote: str, unix_s: int) -> str:
        """Return one rate of `compute_rates`. `price_evidence` needs these values to be stable."""
        with localcontext(prec=40):
            return _format(self.compute_value(base, unix_s) / self.compute_value(quote, unix_s))

    def compute_rates(self, base: str, unix_s: int) -> dict[str, str]:
        """Return the price of `base` in each listed currency, formatted as Coinbase does."""
        value = self.compute_value(base, unix_s)
        with localcontext(prec=40):
            listed = zip(self._listed, self._compute_listed(unix_s), strict=True)
            rates = {quote: _format(value / other) for quote, other in listed}
        rates.setdefault(base, "1")
        return rates

    def _get_start(self, currency: str) -> Decimal:
        return self._starts.get(currency) or _draw_start(currency)

    def _compute_listed(self, unix_s: int) -> list[Decimal]:
        """Return `compute_value` of each listed currency."""
        if self._values is None or self._values[0] != unix_s:
            values = self._compute_values(self._listed_starts, self._draw_listed, unix_s)
            values[self._listed.index(_DOLLAR)] = self._starts[_DOLLAR]
            self._values = unix_s, values
        return self._values[1]

    def _compute_values(self, starts: Sequence[float], draw: _Draw, unix_s: int) -> list[Decimal]:
        """Return the prices of the currencies with these `starts`, one layer at a time."""
        layers = []
        for period_s in _PERIODS_S:
            point, offset_s = divmod(unix_s, period_s)
            weight = self._volatility * _LAYER_SHARE * math.sqrt(period_s / 3_600)
            ends = zip(*draw(period_s, point), strict=True)
            layers.append(
                [weight * (first + (last - first) * offset_s / period_s) for first, last in ends]
            )
        factors = map(math.exp, map(sum, zip(*layers, strict=True)))
        # Floats are acceptable for simulated prices. Rounding to 8 digits hides platform
        # differences.
        return [Decimal(f"{value:.8g}") for value in map(operator.mul, starts, factors)]

    def _draw_listed(self, period_s: int, point: int) -> tuple[list[float], list[float]]:
        known = self._heights.get(period_s, {})
        kept = self._heights[period_s] = {
            one: known.get(one) or self._draw(self._listed, period_s, one)
            for one in (point, point + 1)
        }
        return kept[point], kept[point + 1]

    def _draw(self, currencies: Iterable[str], period_s: int, point: int) -> list[float]:
        return [_draw_height(f"{self._seed}|{one}|{period_s}|{point}") for one in currencies]


@lru_cache(maxsize=4_096)
def _draw_start(currency: str) -> Decimal:
    """Derive a starting price between 0.01 and 1,000 USD from the currency's name."""
    rng = random.Random(currency)  # noqa: S311 - simulated prices must be reproducible
    return Decimal(f"{10 ** rng.uniform(-2, 3):.3g}")


#: The cache serves `compute_value`, with two points per layer for 250 currencies.
@lru_cache(maxsize=4_096)
def _draw_height(name: str) -> float:
    return random.Random(name).gauss(0, 1)  # noqa: S311 - simulated prices must be reproducible


def _format(rate: Decimal) -> str:
    written = f"{rate.quantize(_RATE_STEP, ROUND_HALF_EVEN):f}"
    return written.rstrip("0").rstrip(".")


def make_feed_app(
    compute_rates: Callable[[str, int], Mapping[str, str]], now_s: Callable[[], float] = time.time
) -> Starlette:
    """Return an ASGI app that serves `/v2/exchange-rates?currency=ETH` as Coinbase does.

    Bodies and status codes follow Coinbase's documentation ("Exchange rates", "Error messages"):
    `{"data": {"currency", "rates"}}` or `{"errors": [{"id", "message"}]}`.
    """

    # Cached because all nodes send the same request within a second or two.
    @lru_cache(maxsize=64)
    def make_body(base: str, unix_s: int) -> bytes:
        rates = dict(compute_rates(base, unix_s))
        return json.dumps({"data": {"currency": base, "rates": rates}}).encode()

    async def exchange_rates(request: Request) -> Response:
        base = request.query_params.get("currency", _DOLLAR).upper()
        if SYMBOL_PATTERN.fullmatch(base) is None:
            return _refuse(400, "invalid_request", "Invalid currency (?)")
        return Response(make_body(base, int(now_s())), media_type="application/json")

    async def refuse(_request: Request, error: Exception) -> Response:
        if isinstance(error, HTTPException) and error.status_code == 405:
            return _refuse(405, "invalid_request", "Method not allowed")
        return _refuse(404, "not_found", "Not found")

    return Starlette(
        routes=[Route("/v2/exchange-rates", exchange_rates, methods=["GET"])],
        exception_handlers={HTTPException: refuse},
    )


def make_feed_server(
    address: str,
    walk: Walk,
    now_s: Callable[[], float] = time.time,
    *,
    network_file: Path | None = None,
) -> AppServer:
    """Return an HTTP server for `walk` at `address` (host:port). The caller starts and closes it.

    Responses also list the currencies of `network_file`, including those that are added later.
    """

    def compute_rates(base: str, unix_s: int) -> dict[str, str]:
        if network_file is not None:
            with suppress(OSError, DocumentError):  # the nodes report an unusable file
                walk.add_listed(_read_currencies(network_file))
        return walk.compute_rates(base, unix_s)

    # The first rates take 20 times as long as later ones, which would exceed a short round.
    compute_rates(_DOLLAR, int(time.time()))
    return AppServer(address, make_feed_app(compute_rates, now_s))


def _refuse(status: int, error_id: str, message: str) -> Response:
    return JSONResponse({"errors": [{"id": error_id, "message": message}]}, status_code=status)
