"""Diagnostic events about a report combine the report's fields with those of the event."""

from __future__ import annotations

import msgspec

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.quorum import Tally
from gossip_price.core.step import StepEffects
from gossip_price.proofs.leaders import order_leaders
from gossip_price.proofs.types import Now
from support.protocol.networks import PRICE, make_network

NETWORK = make_network(4)
DOCUMENT = NETWORK.document
SIGNED = NETWORK.signed(2, members=(1, 2))
ID = NETWORK.compute_id(SIGNED.report)


def make_tally() -> Tally:
    tally = Tally(ID, SIGNED.report, DOCUMENT)
    for signature in SIGNED.signatures:
        tally.merge(signature.member, signature.signature, Now(0, 0))
    return tally


def test_report_diagnostic_includes_all_known_report_fields() -> None:
    effects = StepEffects()
    tally = make_tally()
    effects.emit_report_diagnostic(DiagnosticKind.COSIGNED, tally)
    tally.learn_prices(SIGNED, Now(0, 0))
    effects.emit_report_diagnostic(
        DiagnosticKind.STORED, tally, member=b"m", count=4, ms=7, reason="why", author="peer"
    )
    leaders = order_leaders(DOCUMENT, SIGNED.report.round)
    cosigned = Diagnostic(
        DiagnosticKind.COSIGNED,
        epoch=DOCUMENT.hash,
        round=SIGNED.report.round,
        id=ID,
        proposer=next(one for one in leaders if one in DOCUMENT.addresses[1:3]),
        count=2,
        needed=3,
    )
    stored = msgspec.structs.replace(
        cosigned,
        kind=DiagnosticKind.STORED,
        prices=(PRICE,),
        member=b"m",
        count=4,
        ms=7,
        reason="why",
        author="peer",
    )
    assert effects.take() == [cosigned, stored]
    assert effects.take() == []
