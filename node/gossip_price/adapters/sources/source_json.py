"""The JSON form of price source results, shared by the API and `gossip-price sources --json`."""

from __future__ import annotations

from collections.abc import Sequence

from gossip_price.adapters.sources import HttpPriceSource, SourceAnswer
from gossip_price.formats.responses import sources as responses
from gossip_price.formats.rfc3339 import format_ms
from gossip_price.proofs.proof import format_price


def describe_sources(source: HttpPriceSource, pair: str | None = None) -> responses.SourceAnswers:
    """Return each source's latest results, optionally for one pair only."""
    return responses.SourceAnswers(
        asked_at=_format_time(source.observed_ms),
        needed=source.get_min_sources(pair),
        answers=[_describe(answer) for answer in source.describe(pair)],
        counted={one.pair: len(one.sources) for one in source.seen if pair in (None, one.pair)},
        warnings=list(source.warnings),
    )


def describe_together(
    sources: Sequence[HttpPriceSource], pair: str | None
) -> responses.SourceAnswers:
    """Like `describe_sources`, for several sets of settings that each price some of the pairs."""
    parts = [describe_sources(source, pair) for source in sources]
    merged, *others = [part for part in parts if part.counted] or parts[:1]
    for part in others:
        merged.answers += part.answers
        merged.warnings = (merged.warnings or []) + (part.warnings or [])
        merged.counted = (merged.counted or {}) | (part.counted or {})
    return merged


def _describe(answer: SourceAnswer) -> responses.SourceAnswer:
    has_price = answer.price > 0
    return responses.SourceAnswer(
        source=answer.source,
        pair=answer.pair,
        market=answer.market,
        price=format_price(answer.price) if has_price else None,
        ratio=None if answer.deviation_bp is None else answer.deviation_bp / 10_000,
        time=_format_time(answer.time_ms),
        latency_ms=answer.latency_ms if has_price else None,
        reason=answer.reason,
        detail=answer.detail or None,
        failing_since=_format_time(answer.since_ms),
    )


def _format_time(ms: int | None) -> str | None:
    return None if ms is None else format_ms(ms)
