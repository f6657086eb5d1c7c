"""A format 1 network continues in a derived epoch."""

import json
from decimal import Decimal

import msgspec
import pytest

from compat.format1.recorded import EPOCH_1, EPOCH_2, NETWORK
from gossip_price.adapters.network_file import parse_documents, read_network
from gossip_price.cli import run
from gossip_price.legacy.documents import find_price_bounds, parse_network_file
from gossip_price.legacy.trust import MixedEpochBook
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.network.document import DocumentError
from gossip_price.network.planner import make_next
from gossip_price.proofs.proof import UndecidedError, UnprovenError
from gossip_price.spec.parts import ConsensusPart
from support.api.reserialised import rewrite

FILE = read_network(NETWORK)


def test_the_successor_keeps_the_members_and_network_id():
    (successor,) = FILE.epochs
    last = FILE.format1[-1]
    assert ["0x" + one.hash.hex() for one in FILE.format1] == [EPOCH_1, EPOCH_2]
    assert (successor.epoch, successor.previous) == (3, EPOCH_2)
    assert (successor.network_id, successor.members) == (last.network_id, last.members)
    assert successor.pairs == ("BTC-USD", "ETH-USD")


def test_the_derivation_never_changes():
    assert [one.successor.hash.hex() for one in FILE.format1] == [
        "c2514e5c49b21238f77e10d4e85246426ffe031bd07192065fd725b0cb65fa47",
        "b3a58f863aad4960f368972e7d6d47509505d11b511b660a3a60cbcaf9033ace",
    ]


@pytest.mark.parametrize(("given", "derived"), [(1, 3), (2, 3), (3, 3), (4, 4)])
def test_only_an_unsafe_threshold_is_raised(given, derived):
    document = msgspec.structs.replace(FILE.format1[0], mode="EveryNode", minimum_signers=given)
    assert document.successor.minimum_signers == derived


def test_explicit_bounds_are_kept():
    assert find_price_bounds(FILE) == {"ETH-USD": PriceBounds(Decimal("100.5"), Decimal(100_000))}


def test_network_next_keeps_the_format_1_epochs(data):
    path = data / "network.json"
    assert run(["network", "next", str(path), "--interval", "20s", "--proven"]) == 0
    assert json.loads(path.read_text())["epochs"][:2] == json.loads(NETWORK.read_text())["epochs"]
    assert [(one.epoch, one.interval) for one in read_network(path).epochs] == [(3, 10), (4, 20)]


def test_a_reserialised_file_has_the_same_epochs(tmp_path):
    text = json.dumps(json.loads(FILE.encode(), parse_int=float), sort_keys=True)
    (tmp_path / "network.json").write_text(text, encoding="utf-16")
    assert read_network(tmp_path / "network.json") == FILE


@pytest.mark.parametrize(
    ("position", "change", "message"),
    [
        (0, {"skew": 6}, "previous is not the hash of epoch 1"),
        (1, {"skew": 6}, "not the epoch derived from format 1 epoch 2"),
        (2, {"skew": 6}, "not the epoch derived from format 1 epoch 2"),
        (0, {"interval": 0}, "interval: got 0,"),
        (0, {"mode": "Other"}, "mode"),
        (0, {"minimumSigners": 0}, "minimumSigners"),
    ],
)
def test_an_edited_file_is_refused(position, change, message):
    fields = json.loads(FILE.encode())
    fields["epochs"][position] |= change
    with pytest.raises(DocumentError, match=message):
        parse_network_file(fields)


def test_trust_passes_forward_only_to_the_successor_of_the_last_epoch():
    first, last = FILE.format1
    rival = msgspec.structs.replace(last.successor, skew=6)
    epochs = dict.fromkeys([first, last, first.successor, last.successor, rival])
    assert MixedEpochBook(epochs, {last.hash}).list_trusted() == (last.successor,)
    assert MixedEpochBook(epochs, {first.hash}).list_trusted() == ()


def test_an_outdated_network_file_does_not_invalidate_later_epochs():
    first, last = FILE.format1
    rival = msgspec.structs.replace(first.successor, skew=6)
    epochs = dict.fromkeys([first, first.successor, last.successor, rival])
    book = MixedEpochBook(epochs, {first.hash, first.successor.hash})
    with pytest.raises(UndecidedError, match="current network file"):
        book.find(last.successor.hash)
    with pytest.raises(UnprovenError, match="epoch_foreign"):
        book.find(rival.hash)


def test_format_1_epochs_expire_when_the_successor_is_replaced():
    (successor,) = FILE.epochs
    later = make_next(successor, successor, now_s=successor.start + 1000)
    book = MixedEpochBook(dict.fromkeys([*FILE.format1, successor, later]), {later.hash})
    for document in FILE.format1:
        assert book.find_format1(document.hash, later.start - 1) == document
        with pytest.raises(UnprovenError, match="epoch_left"):
            book.find_format1(document.hash, later.start)


def test_a_format_1_epoch_planted_beside_a_chain_is_not_trusted():
    planted = msgspec.structs.replace(FILE.format1[0], minimum_signers=1)
    book = MixedEpochBook(dict.fromkeys([*FILE.format1, *FILE.epochs, planted]))
    with pytest.raises(UnprovenError, match="epoch_foreign"):
        book.find_format1(planted.hash)


def test_the_case_of_a_documents_keys_does_not_hide_its_format():
    document = rewrite(json.loads(NETWORK.read_text())["epochs"][0], key=str.upper)
    assert parse_documents(json.dumps(document))[0] == FILE.format1[0]


@pytest.mark.parametrize(("count", "faulty"), [(2, 0), (3, 0), (4, 1)])
def test_an_every_node_manifest_still_matches_its_network(count, faulty):
    old = FILE.format1[0]
    document = msgspec.structs.replace(
        old, mode="EveryNode", minimum_signers=1, faulty=faulty, members=old.members[:count]
    )
    consensus = ConsensusPart.model_validate({"mode": "EveryNode", "minimumSigners": 1})
    assert consensus.compute_threshold(count) == document.successor.minimum_signers
