"""The verifiers, the client and the pusher trust the same epochs."""

from __future__ import annotations

import json
from pathlib import Path
from typing import NamedTuple

import pytest

from gossip_price.client import ClientError
from gossip_price.client.chain import TrustedChain
from gossip_price.evm.calldata import hash_terms
from gossip_price.formats.price_json import read_epochs
from gossip_price.proofs.handover import compute_handover_digest
from gossip_price.pusher.lineage import LineageTracker, NodeEpochs
from support.client.vectors import sign_digest
from support.protocol.networks import SampleNetwork
from support.verification.rotation import (
    NEW,
    OLD,
    Json,
    hash_of,
    list_invalid_successors,
    list_link,
    make_entry,
    make_rival,
    sign_price,
)
from support.verification.verifiers import ACCEPTED, Question, ask_javascript, ask_python

CONFLICT = "epoch_conflict"
UNTRUSTED = "epoch_untrusted"
VALID = make_rival(OLD, 2)
RIVAL = make_rival(OLD, 3)
INVALID = list_invalid_successors(OLD, NEW)
BY_NON_MEMBERS = sign_digest(compute_handover_digest(OLD.document, VALID.document), NEW)


class Case(NamedTuple):
    """Whether trust in the epoch `trusted` extends to `asked`."""

    verdict: str
    epochs: list[Json]
    asked: SampleNetwork = VALID
    trusted: SampleNetwork = OLD

    def make_question(self) -> Question:
        price = sign_price(self.asked, self.asked.round(0))
        return Question(price, hash_of(self.trusted), self.epochs)


CASES = {
    "one valid successor": Case(ACCEPTED, list_link(OLD, VALID)),
    "an unsigned rival": Case(ACCEPTED, [*list_link(OLD, VALID), make_entry(INVALID["start"])]),
    "no handover": Case(UNTRUSTED, [make_entry(OLD), make_entry(VALID)]),
    "signed by non-members": Case(
        UNTRUSTED, [make_entry(OLD, handover=BY_NON_MEMBERS), make_entry(VALID)]
    ),
    "two valid successors": Case(CONFLICT, list_link(OLD, VALID) + list_link(OLD, RIVAL)),
    "an invalid rival": Case(CONFLICT, list_link(OLD, VALID) + list_link(OLD, INVALID["start"])),
    **{
        f"invalid {name}": Case(CONFLICT, list_link(OLD, one), one) for name, one in INVALID.items()
    },
    "a valid predecessor": Case(ACCEPTED, list_link(OLD, VALID), OLD, VALID),
    "an invalid predecessor": Case(
        UNTRUSTED, list_link(OLD, INVALID["start"]), OLD, INVALID["start"]
    ),
}
EXPECTED = {name: case.verdict for name, case in CASES.items()}


def ask_client(case: Case) -> str:
    chain = TrustedChain(hash_of(case.trusted))
    chain.merge(json.dumps({"epochs": case.epochs}).encode())
    try:
        chain.check_conflict()
    except ClientError as error:
        return error.reason
    return ACCEPTED if case.asked.document in chain.list_live(0) else UNTRUSTED


def ask_pusher(case: Case) -> str:
    view = NodeEpochs(read_epochs(json.dumps({"epochs": case.epochs}).encode()))
    lineage = LineageTracker().trace(hash_terms(case.trusted.document), [view])
    assert lineage is not None
    is_trusted = case.asked.document in lineage.documents
    assert bool(lineage.handover) == (is_trusted and case.trusted is OLD)
    return CONFLICT if lineage.conflict else ACCEPTED if is_trusted else UNTRUSTED


@pytest.mark.parametrize("name", CASES)
def test_python(name: str) -> None:
    case = CASES[name]
    verdicts = ask_python(case.make_question()), ask_client(case), ask_pusher(case)
    assert verdicts == (case.verdict,) * 3


def test_javascript(tmp_path: Path) -> None:
    answers = ask_javascript([case.make_question() for case in CASES.values()], tmp_path)
    assert dict(zip(CASES, answers, strict=True)) == EXPECTED
