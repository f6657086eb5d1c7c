"""A round's evidence as it is stored, and its conversion to the API's response for one pair."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from functools import cache
from typing import Final

import msgspec
from msgspec import Raw, Struct, field

from gossip_price.formats.evidence import (
    DETAIL_CHARS_MAX,
    NOTICE,
    Evidence,
    EvidenceMember,
    EvidenceObservation,
    EvidenceQuote,
    EvidenceStep,
)
from gossip_price.formats.explanation import summarise
from gossip_price.formats.member_labels import MemberLabels
from gossip_price.formats.rfc3339 import format_ms
from gossip_price.markets.conversions import ARITHMETIC
from gossip_price.network.bands import compute_confidence
from gossip_price.network.document import Document
from gossip_price.pricing.quotes import HIGHEST, LOWEST, to_units
from gossip_price.pricing.trace import Step, is_rate
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import PRICE_BYTES

#: Enough of a report's id to tell the reports of one round apart.
ID_BYTES: Final = 8


class Entry(Struct, array_like=True):
    """What a member learned about a round between two writes. A new field goes last.

    Entries are only added, so a restart during a round overwrites nothing. Members are indices and
    prices are packed. `report`, `prices` and the observers in `used` are the proven report's.
    Each of the `steps` is decoded only if a request needs it.
    """

    epoch: bytes
    member: int
    steps: dict[str, Raw] = field(default_factory=dict)
    observations: dict[int, bytes] = field(default_factory=dict)
    used: list[int] = field(default_factory=list)
    votes: list[tuple[int, bytes]] = field(default_factory=list)
    report: bytes = b""
    prices: bytes = b""
    lost: str = ""


def merge(entries: Sequence[Entry]) -> Entry:
    """Combine a round's entries. If it ran in two epochs, the proven or the later one counts."""
    main = next((one for one in entries if one.report), entries[-1])
    merged = Entry(main.epoch, main.member, used=main.used, report=main.report, prices=main.prices)
    for one in entries:
        if one.epoch == main.epoch:
            merged.steps = merged.steps or one.steps
            merged.observations = one.observations | merged.observations
            merged.votes += one.votes
            merged.lost = merged.lost or one.lost
    merged.observations |= main.observations
    return merged


def describe_round(
    entry: Entry,
    document: Document,
    round_: int,
    pair: str,
    names: Mapping[str, str],
    *,
    is_outdated: bool = False,
) -> Evidence:
    """Return the evidence for one of the document's listed pairs. `names` are by address."""

    def pick(packed: bytes, name: str = pair) -> int:
        start = document.pairs.index(name) * PRICE_BYTES
        return int.from_bytes(packed[start : start + PRICE_BYTES])

    price = pick(entry.prices)
    edges = document.bands.get(pair, ())
    band = [price, *(pick(entry.prices, edge) for edge in edges)]
    unproven = "lost" if entry.lost else "open"
    evidence = Evidence(
        notice=NOTICE,
        summary="",
        network_id=document.network_id,
        member=entry.member,
        members=len(document.members),
        pair=pair,
        round=round_,
        interval=document.interval,
        needed=document.minimum_signers,
        max_deviation=document.max_deviation,
        outcome="priced" if price else "unpriced" if entry.report else unproven,
        reason=None if entry.report else entry.lost or None,
        price=_format_units(price),
        confidence=format_price(compute_confidence(*band)) if edges and all(band) else None,
        signers=sorted({member for member, id_ in entry.votes if entry.report in (b"", id_)}),
        observations=[
            EvidenceObservation(
                member=member,
                price=_format_units(pick(packed)),
                used=member in entry.used if entry.used else None,
                band=[_format_units(pick(packed, edge)) for edge in edges],
            )
            for member, packed in sorted(entry.observations.items())
        ],
        steps=list(_describe_steps(entry.steps, pair)),
        outdated=is_outdated,
        roster=[
            EvidenceMember(member.address, names.get(member.address)) for member in document.members
        ],
    )
    evidence.summary = summarise([evidence], MemberLabels())
    evidence.named_summary = summarise([evidence], MemberLabels(evidence))
    return evidence


def _describe_steps(steps: Mapping[str, Raw], pair: str) -> Iterator[EvidenceStep]:
    @cache
    def decode(key: str) -> Step:
        return msgspec.msgpack.decode(steps[key], type=Step)

    keys = [pair]
    for key in filter(steps.__contains__, keys):
        step = decode(key)
        keys += [one for one in step.inputs.values() if one not in keys]
        rates = {name: decode(one).price for name, one in step.inputs.items() if one in steps}
        yield EvidenceStep(
            pair=step.pair,
            role="price" if key == pair else "rate" if is_rate(key) else "component",
            price=_format_price(step.price),
            reason=step.reason or None,
            detail=step.detail[:DETAIL_CHARS_MAX] or None,
            quotes=[_describe_quote(step, name, rates) for name in step.sources],
        )


def _describe_quote(step: Step, name: str, rates: Mapping[str, Decimal | None]) -> EvidenceQuote:
    reason, detail = step.faults.get(name, (None, ""))
    described = EvidenceQuote(
        source=name,
        counted=name in step.counted,
        rate=step.rates.get(name),
        reason=reason,
        detail=detail[:DETAIL_CHARS_MAX] or None,
    )
    if quote := step.quotes[step.sources.index(name)]:
        described.quoted = _format_price(quote.price)
        rate = rates.get(described.rate or "")
        converted = rate and ARITHMETIC.multiply(quote.price, rate)
        described.price = _format_price(converted) if described.rate else described.quoted
        described.bid, described.ask, described.last, described.volume = (
            None if number is None else f"{number:.40g}"
            for number in (*(quote.book or (None, None)), quote.last, quote.volume)
        )
        described.time = None if quote.time_ms is None else format_ms(quote.time_ms)
        described.inverted = quote.is_inverted
    return described


def _format_price(price: Decimal | None) -> str | None:
    return format_price(to_units(price)) if price and LOWEST <= price <= HIGHEST else None


def _format_units(price: int) -> str | None:
    return format_price(price) if price else None
