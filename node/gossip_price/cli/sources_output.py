"""The output of `gossip-price sources`, as tables or as JSON."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final, NamedTuple

import msgspec

from gossip_price.adapters.sources import SourceAnswer
from gossip_price.adapters.sources.cross_check import Comparison
from gossip_price.adapters.sources.pools.description import PoolDescription, Token
from gossip_price.adapters.sources.response import show
from gossip_price.markets.chain_markets import NATIVE
from gossip_price.markets.price_policy import MAX_DEVIATION_BP, shorten
from gossip_price.markets.table import Role
from gossip_price.network.status_response import StatusIdle
from gossip_price.pricing.combining import Unpriced
from gossip_price.pricing.pool_median import SAMPLES, describe_depth
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import SourcePrice

_HEADINGS: Final = ("source", "market", "price", "deviation", "age", "latency", "")
#: Whether each column is numeric, and therefore right-aligned.
_IS_NUMBER: Final = (False, False, True, True, True, True, False)

Pools = Mapping[tuple[str, str], PoolDescription]
"""The descriptions of pools, by source name and pair."""


class BandUnits(NamedTuple):
    """A band in units of 10^-18."""

    low: int
    high: int
    confidence: int


def format_json(
    described: Mapping[str, Any],
    bands: Mapping[str, BandUnits],
    pools: Pools,
    unpriced: Sequence[Unpriced],
    *,
    idle: Mapping[str, StatusIdle],
    warnings: Sequence[str],
    comparisons: Sequence[Comparison] | None,
) -> str:
    """Return the responses in the API's format, with the command's own findings."""
    output = dict(described)
    if bands:
        output["bands"] = {
            pair: {name: format_price(units) for name, units in band._asdict().items()}
            for pair, band in bands.items()
        }
    if pools:
        output["pools"] = [_encode_pool(*key, pool) for key, pool in pools.items()]
    output["unpriced"] = [one._asdict() for one in unpriced]
    if idle:
        output["idle"] = msgspec.to_builtins(idle)
    output["warnings"] = warnings
    if comparisons is not None:
        output["crossCheck"] = [one._asdict() for one in comparisons]
    return json.dumps(output)


def format_tables(
    prices: Sequence[SourcePrice],
    bands: Mapping[str, BandUnits],
    responses: Sequence[SourceAnswer],
    pools: Pools,
    unpriced: Sequence[Unpriced],
    *,
    expected_unlisted: Collection[tuple[str, str]],
    now_ms: int,
) -> list[str]:
    """Return the output lines: each pair's price and band, a table of sources, and its pools.

    The responses in `expected_unlisted`, by source name and pair, share one line below the table.
    """
    lines = []
    shown = {one.pair: one for one in prices}
    inputs = [one.pair for one in responses] + [one.pair for one in unpriced]
    for pair in dict.fromkeys([*shown, *inputs]):
        aggregate = shown.get(pair)
        pair_responses = [one for one in responses if one.pair == pair]
        if aggregate is None:
            lines.append(f"{pair}  (used to calculate other pairs)")
        elif aggregate.price:
            count = len(aggregate.sources)
            lines.append(
                f"{pair}  {_format_units(aggregate.price)}  from {count} source{'s' * (count > 1)}"
            )
            if pair in bands:
                low, high, confidence = bands[pair]
                share = confidence / aggregate.price
                lines[-1] += (
                    f"  band {_format_units(low)} to {_format_units(high)}, confidence {share:.2%}"
                )
        elif _is_explained(pair_responses):
            lines.append(f"{pair}  NO PRICE: {aggregate.reason}")
        else:
            lines.append(f"{pair}  NO PRICE: {aggregate.reason}: {aggregate.detail}")
        lines += (
            f"  NO PRICE as a {one.role}: {one.reason}: {one.detail}"
            for one in unpriced
            if one.pair == pair and one.role is not Role.PAIR
        )
        lines += _format_responses(pair_responses, expected_unlisted, now_ms)
        for (source, priced), pool in pools.items():
            if priced == pair:
                lines += _format_pool(source, pool)
        lines.append("")
    return lines[:-1]


def format_comparison(one: Comparison) -> str:
    """Return the line with a pair's result of the cross-check."""
    verdict = f"FAILED: {one.problem}"
    if not one.problem:
        verdict = f"{one.compared - len(one.far)} sources agree"
        verdict += f"; do not add {', '.join(one.far)}, whose price differs" if one.far else ""
    return f"cross-check {one.pair}: {verdict}"


def _format_responses(
    responses: Sequence[SourceAnswer], expected_unlisted: Collection[tuple[str, str]], now_ms: int
) -> list[str]:
    rows = []
    folded = []
    for response in responses:
        if (response.source, response.pair) in expected_unlisted:
            folded.append(response.source)
        else:
            rows.append(_make_row(response, now_ms))
    lines = _align([_HEADINGS, *rows]) if rows else []
    if folded:
        lines.append(f"unlisted: {', '.join(folded)}")
    return [f"  {line}" for line in lines]


def _format_pool(source: str, pool: PoolDescription) -> list[str]:
    base, quote = map(_format_token, (pool.base, pool.quote))
    lines = [
        f"  {source} reads a pool of the kind {pool.kind}",
        f"    tokens     base {base}, quote {quote}",
    ]
    if samples := pool.samples:
        depth = describe_depth(samples.typical.depth)
        lines += [
            f"    liquidity  {samples.typical.liquidity}, {depth}",
            f"    samples    {shorten(samples.low)} to {shorten(samples.high)},"
            f" {samples.counted} of {SAMPLES} count",
        ]
    return lines


def _format_token(token: Token) -> str:
    if token.address == NATIVE:
        return "the native coin"
    return show(token.symbol) if token.symbol else f"{token.address} (no symbol)"


def _encode_pool(source: str, pair: str, pool: PoolDescription) -> dict[str, object]:
    samples = pool.samples and {
        "liquidity": str(pool.samples.typical.liquidity),
        "quoteTokens": shorten(pool.samples.typical.depth),
        "low": shorten(pool.samples.low),
        "high": shorten(pool.samples.high),
        "counted": pool.samples.counted,
    }
    return {
        "source": source,
        "pair": pair,
        "kind": pool.kind,
        "base": pool.base._asdict(),
        "quote": pool.quote._asdict(),
        "samples": samples,
    }


def _is_explained(responses: Sequence[SourceAnswer]) -> bool:
    """Return whether a pair's rows show why it has no price. A derived pair has none."""
    return bool(responses) and all(one.reason for one in responses)


def _make_row(response: SourceAnswer, now_ms: int) -> tuple[str, ...]:
    # Flag with text instead of colour, which pipes drop and some users cannot distinguish.
    mark = "DEVIATES" if abs(response.deviation_bp or 0) > MAX_DEVIATION_BP else ""
    problem = f"{response.reason}: {response.detail}" if response.reason else ""
    return (
        response.source,
        response.market,
        _format_units(response.price) if response.price else "-",
        "-" if response.deviation_bp is None else f"{response.deviation_bp / 10_000:+.2%}",
        "-" if response.time_ms is None else f"{max(0, now_ms - response.time_ms) / 1000:.0f} s",
        f"{response.latency_ms} ms" if response.price else "-",
        f"{mark} {problem}".strip(),
    )


def _format_units(price: int) -> str:
    """Format a price with at most 10 significant digits."""
    return shorten(Decimal(format_price(price)))


def _align(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    columns = list(zip(widths, _IS_NUMBER, strict=True))
    return [
        "  ".join(
            cell.rjust(width) if is_number else cell.ljust(width)
            for cell, (width, is_number) in zip(row, columns, strict=True)
        ).rstrip()
        for row in rows
    ]
