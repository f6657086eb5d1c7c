"""More input can supply a missing link, but never overturns any other refusal."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import pytest
from msgspec.structs import replace

from compat.format1.recorded import NETWORK
from gossip_price.adapters.network_file import read_network
from gossip_price.formats.export_rows import read_epochs_cell
from gossip_price.formats.price_json import read_epochs
from gossip_price.legacy.documents import Format1Document, list_format1
from gossip_price.legacy.trust import Epochs, MixedEpochBook
from gossip_price.proofs.proof import UnprovenError
from support.protocol.crafted import hand_over
from support.protocol.networks import SampleNetwork, make_network
from support.verification.rotation import (
    CHAIN,
    EPOCHS,
    NOW,
    OLD,
    hash_of,
    list_link,
    make_entry,
    make_rival,
    sign_price,
)
from support.verification.verifiers import ACCEPTED, Question, ask_javascript, ask_python

HONEST = CHAIN[:4]
RIVALS = [(before, make_rival(before, rounds)) for before in HONEST for rounds in (1, 10**4)]
RIVALS += [(after, make_rival(after, 2)) for _, after in RIVALS[:4]]
RIVALS += [
    (before, make_rival(before, 2, epoch=number)) for before in HONEST[1:3] for number in (2, 9)
]
NETWORKS = HONEST + [after for _, after in RIVALS[:4]]
#: What an attacker can add: signed rivals, their parts, and duplicates that lack the handover.
EXTRA = [list_link(*link) for link in RIVALS]
EXTRA += [[entry] for link in EXTRA[:4] for entry in link]
EXTRA += [[make_entry(one, handover=empty)] for one in HONEST for empty in (None, [])]
LINKS = [list_link(*link) for link in pairwise(HONEST)]
PRICES = [sign_price(one, at) for one in NETWORKS for at in (one.round(0), one.round(9), NOW)]


def draw_pairs(seed: int) -> Iterator[tuple[list[Question], list[Question]]]:
    """Yield the same questions with an epoch list and with a shuffled superset of it."""
    rng = random.Random(seed)  # noqa: S311  # reproducible test data
    while True:
        parts = [link for link in LINKS if rng.random() < 0.85] + rng.sample(
            EXTRA, rng.randrange(3)
        )
        fewer = [entry for part in parts for entry in part]
        more = fewer + [entry for part in rng.sample(EXTRA + LINKS, 3) for entry in part]
        rng.shuffle(more)
        trust = hash_of(rng.choice([OLD, *HONEST[:3]]))
        asked = [
            (price, rng.choice((None, price["report"]["round"] + 20)))
            for price in rng.sample(PRICES, 8)
        ]
        yield (
            [Question(price, trust, fewer, now) for price, now in asked],
            [Question(price, trust, more, now) for price, now in asked],
        )


@pytest.mark.slow
def test_more_input_overturns_no_refusal() -> None:
    seen = set()
    for _, (fewer, more) in zip(range(80), draw_pairs(1), strict=False):
        for before, after in zip(fewer, more, strict=True):
            seen.add(answer := ask_python(before))
            if answer not in (ACCEPTED, "epoch_untrusted"):
                assert ask_python(after) != ACCEPTED, answer
    assert seen >= {ACCEPTED, "epoch_left", "epoch_retired", "epoch_conflict", "epoch_foreign"}


@pytest.mark.slow
def test_javascript_decides_as_python_does(tmp_path: Path) -> None:
    drawn = zip(range(3), draw_pairs(2), strict=False)
    questions = [one for _, (fewer, more) in drawn for one in fewer + more]
    assert ask_javascript(questions, tmp_path) == [ask_python(one) for one in questions]


def test_a_duplicate_in_an_epochs_cell_keeps_the_handover() -> None:
    cell = read_epochs_cell(json.dumps([*EPOCHS, make_entry(OLD)]))
    assert cell[OLD.document] == read_epochs(json.dumps({"epochs": EPOCHS}))[OLD.document]


FORMAT1 = list_format1(read_network(NETWORK))


def follow_format1(last: Format1Document) -> Format1Document:
    return replace(
        last,
        epoch=last.epoch + 1,
        previous="0x" + last.hash.hex(),
        start=last.start + last.interval,
    )


def test_an_unsigned_format_1_successor_does_not_hide_signed_handovers() -> None:
    keys = make_network(4)
    last = replace(FORMAT1[-1], members=keys.document.members, faulty=1, minimum_signers=3)
    derived = SampleNetwork(last.successor, keys.signing_secrets, ())
    later = make_rival(derived, 10)
    epochs: Epochs = {
        last: None,
        derived.document: hand_over(derived, later, range(3)),
        later.document: None,
    }
    for known in (epochs, epochs | {follow_format1(last): None}):
        with pytest.raises(UnprovenError, match="epoch_left"):
            MixedEpochBook(known, {last.hash}).find_format1(last.hash, later.document.start)


def test_a_derived_successor_does_not_hide_later_format_1_epochs() -> None:
    first = FORMAT1[0]
    third = follow_format1(FORMAT1[1])
    epochs: Epochs = dict.fromkeys([*FORMAT1, third])
    for known in (epochs, epochs | {first.successor: None}):
        with pytest.raises(UnprovenError, match="epoch_left"):
            MixedEpochBook(known).find_format1(first.hash, third.start)
