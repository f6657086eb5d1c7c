"""The JSON form of price source results, shared by the API and `gossip-price sources --json`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from gossip_price.adapters.sources import HttpPriceSource, SourceAnswer
from gossip_price.formats.rfc3339 import format_ms
from gossip_price.proofs.proof import format_price


def describe_sources(source: HttpPriceSource, pair: str | None = None) -> Mapping[str, Any]:
    """Return each source's latest results as JSON values, optionally for one pair only."""
    return {
        "askedAt": _format_time(source.observed_ms),
        "needed": source.get_min_sources(pair),
        "answers": [_describe(answer) for answer in source.describe(pair)],
        "counted": {one.pair: len(one.sources) for one in source.seen if pair in (None, one.pair)},
        "warnings": source.warnings,
    }


def describe_together(sources: Sequence[HttpPriceSource], pair: str | None) -> Mapping[str, Any]:
    """Like `describe_sources`, for several sets of settings that each price some of the pairs."""
    parts = [describe_sources(source, pair) for source in sources]
    first, *others = [part for part in parts if part["counted"]] or parts[:1]
    merged = dict(first)
    for part in others:
        for field in ("answers", "warnings"):
            merged[field] = [*merged[field], *part[field]]
        merged["counted"] = merged["counted"] | part["counted"]
    return merged


def _describe(answer: SourceAnswer) -> dict[str, Any]:
    has_price = answer.price > 0
    return {
        "source": answer.source,
        "pair": answer.pair,
        "market": answer.market,
        "price": format_price(answer.price) if has_price else None,
        "ratio": None if answer.deviation_bp is None else answer.deviation_bp / 10_000,
        "time": _format_time(answer.time_ms),
        "latencyMs": answer.latency_ms if has_price else None,
        "reason": answer.reason or None,
        "detail": answer.detail or None,
        "failingSince": _format_time(answer.since_ms),
    }


def _format_time(ms: int | None) -> str | None:
    return None if ms is None else format_ms(ms)
