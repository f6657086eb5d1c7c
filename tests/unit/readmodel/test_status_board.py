"""The `sources` and `degraded` fields of the status response."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import StatusDegraded
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.status import DUPLICATE_REPORTED_S, Self, StatusBoard
from support.protocol.networks import START, make_network

DOCUMENT = make_network(4).document
ME = DOCUMENT.members[0].address


def make_board(now: list[int], **more: Any) -> StatusBoard:
    return StatusBoard(
        Self(False, "16Uiu2", ME, "1"),
        get_chain=lambda: EpochChain([DOCUMENT]),
        get_peers=tuple,
        find_problems=dict,
        wall_s=lambda: now[0],
        **more,
    )


@pytest.mark.parametrize(
    ("seen", "sources"),
    [
        ([], {"priced": None, "problem": None, "problemPair": None, "counted": {}}),
        (
            [SourcePrice("A-USD", 7, sources=("kraken", "okx"))],
            {"priced": 1, "problem": None, "problemPair": None, "counted": {"A-USD": 2}},
        ),
        (
            [SourcePrice("A-USD", 0, reason="timeout", detail="kraken: no answer"),
             SourcePrice("B-USD", 7, sources=("okx",))],
            {"priced": 1, "problem": "A-USD: kraken: no answer", "problemPair": "A-USD",
             "counted": {"A-USD": 0, "B-USD": 1}},
        ),
    ],
)  # fmt: skip
def test_summarises_source_results(seen: list[SourcePrice], sources: dict[str, Any]) -> None:
    described = make_board([START], get_seen=lambda: seen).describe()["sources"]
    assert described.pop("observations").keys() == {one.pair for one in seen if one.price}
    assert described == sources | {
        "available": True,
        "failing": {},
        "rejected": {},
        "startTime": None,
    }


def test_long_problem_keeps_its_cause_and_its_fix() -> None:
    seen = [SourcePrice("A-USD", 0, reason="http", detail=f"cause {'x' * 900} fix")]
    problem = make_board([START], get_seen=lambda: seen).describe()["sources"]["problem"]
    assert (problem[:12], problem[-3:], len(problem)) == ("A-USD: cause", "fix", 500)


def test_explains_only_first_of_many_unpriced_pairs() -> None:
    seen = [SourcePrice(f"C{n}-USD", 0, reason="http", detail="x" * 900) for n in range(200)]
    sources = make_board([START], get_seen=lambda: seen).describe()["sources"]
    assert sources["priced"] == 0
    assert sources["problem"].startswith("C0-USD: xxx")
    assert sources["problem"].endswith("(and 199 more pairs)")
    assert len(sources["problem"]) == 500


def test_duplicate_instance_is_reported_for_an_hour() -> None:
    now = [START]
    other = {"member": "0x1", "problem": "is silent", "detail": "for 60 s"}
    board = make_board(now, find_degraded=lambda: [StatusDegraded(**other)])
    assert board.describe()["degraded"] == [other]
    board.observe(Diagnostic(DiagnosticKind.KEY_COPIED))
    (first, copied) = board.describe()["degraded"]
    assert (first, copied["member"]) == (other, ME)
    assert copied["problem"].startswith("runs twice")
    now[0] += DUPLICATE_REPORTED_S + 1
    assert board.describe()["degraded"] == [other]
