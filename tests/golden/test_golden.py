"""Wire messages, digests and documents match the golden files byte for byte."""

from __future__ import annotations

import json
from typing import Any

import pytest

from golden.make_golden import DIRECTORY, REMEDY, describe_wire, make_all
from gossip_price import crypto
from gossip_price.core.wire import decode, encode
from gossip_price.network.document import Document, NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import format_address, parse_address
from gossip_price.proofs.handover import HANDOVER_TYPE
from gossip_price.proofs.merkle import compute_leaf, compute_root
from gossip_price.proofs.types import (
    Observation,
    Report,
    compute_price_id,
    make_price_tree,
    pack_prices,
)

VECTORS: dict[str, Any] = json.loads((DIRECTORY / "rounds.json").read_text())


def unhex(text: str) -> bytes:
    return bytes.fromhex(text.removeprefix("0x"))


SEPARATOR = crypto.compute_domain_separator("gossip-price", "1", unhex(VECTORS["networkId"]))
SECRETS = {key["address"]: unhex(key["secret"]) for key in VECTORS["keys"]}


def check_signatures(digest: bytes, signatures: list[dict[str, str]]) -> None:
    """Assert that we produce the same signatures and recover the expected signers."""
    for signed in signatures:
        signature = unhex(signed["signature"])
        assert crypto.sign(SECRETS[signed["signer"]], digest) == signature
        assert format_address(crypto.recover(digest, signature)) == signed["signer"]


@pytest.mark.parametrize("name", make_all())
def test_golden_files_match_current_code(name: str) -> None:
    assert make_all()[name] == (DIRECTORY / name).read_text(), REMEDY


@pytest.mark.parametrize("vector", VECTORS["rounds"], ids=lambda one: "+".join(one["pairs"]))
def test_rounds_match_independent_implementation(vector: dict[str, Any]) -> None:
    given = vector["report"]
    epoch = unhex(given["epoch"])
    round_ = given["round"]
    for observed in vector["observations"]:
        packed = pack_prices([int(price) for price in observed["prices"]])
        observation = Observation(epoch, round_, 0, packed, bytes(65))
        digest = observation.compute_digest(SEPARATOR)
        assert digest == unhex(observed["digest"])
        check_signatures(digest, [observed])

    report = Report(epoch, round_, unhex(given["prices"]))
    id_ = report.compute_id(SEPARATOR)
    assert id_ == unhex(given["id"])
    check_signatures(id_, given["signatures"])

    by_pair = {one["pair"]: int(one["price"]) for one in vector["prices"]}
    prices = pack_prices([by_pair.get(pair, 0) for pair in vector["pairs"]])
    tree = make_price_tree(tuple(vector["pairs"]), prices)
    assert tree.root == report.prices
    for one in vector["prices"]:
        leaf = compute_leaf(one["pair"], int(one["price"]))
        proof = tuple(unhex(hash_) for hash_ in one["proof"])
        assert leaf == unhex(one["leaf"])
        assert tree.make_proof(leaf) == proof
        assert compute_root(leaf, proof) == report.prices
        assert compute_price_id(id_, leaf) == unhex(one["id"])


def test_handover_matches_independent_implementation() -> None:
    given = VECTORS["handover"]
    digest = HANDOVER_TYPE.compute_digest(
        SEPARATOR,
        unhex(given["epoch"]),
        unhex(given["next"]),
        given["start"],
        [parse_address(signer) for signer in given["signers"]],
        given["minimumSigners"],
    )
    assert digest == unhex(given["digest"])
    check_signatures(digest, given["signatures"])


def test_golden_envelope_decodes_and_verifies() -> None:
    golden = json.loads((DIRECTORY / "wire.json").read_text())
    data = unhex(golden["envelope"])
    envelope = decode(data)
    assert encode(envelope) == data
    separator = unhex(golden["separator"])
    (observation,), (proposal,), (vote,) = envelope.observations, envelope.proposals, envelope.votes
    (receipt,), (heartbeat,) = envelope.receipts, envelope.heartbeats
    assert proposal.report.compute_id(separator).hex() == golden["report"]["id"]
    assert vote.report == proposal.report
    digests = [
        (observation.compute_digest(separator), observation.signature),
        (proposal.report.compute_id(separator), proposal.signatures[0].signature),
        (vote.report.compute_id(separator), vote.signature.signature),
        (receipt.compute_digest(separator), receipt.signature),
        (heartbeat.compute_digest(separator), heartbeat.signature),
    ]
    signers = [crypto.recover(digest, signature) for digest, signature in digests]
    assert signers == [crypto.get_address(unhex(key)) for key in golden["signingKeys"]]
    assert describe_wire() == golden


def test_golden_documents_parse_and_keep_their_hashes() -> None:
    for golden in json.loads((DIRECTORY / "documents.json").read_text()):
        document = Document.parse(golden["canonical"])
        assert document.canonical.decode() == golden["canonical"]
        assert "0x" + document.hash.hex() == golden["hash"]


def test_golden_network_file_parses() -> None:
    network = NetworkFile.parse((DIRECTORY / "network-file.json").read_text())
    assert EpochChain(network.epochs).newest.epoch == 2
    assert network.peers.listeners
