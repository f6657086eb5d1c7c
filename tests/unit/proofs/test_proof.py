"""Verification of prices and database rows, its failure reasons, and trust in epochs."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import Any

import msgspec
import pytest

from gossip_price import crypto
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.proofs import proof
from gossip_price.proofs.handover import Handover
from gossip_price.proofs.leaders import order_leaders
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.proof import (
    EpochBook,
    Price,
    UndecidedError,
    UnprovenError,
    format_price,
    parse_price,
    read_row,
    verify_price,
    verify_row,
)
from gossip_price.proofs.types import PRICE_MAX, ClaimedRow, StoredRow, compute_price_id
from support.protocol.crafted import hand_over
from support.protocol.networks import PRICE, SampleNetwork, make_network

PAIRS = ("BTC-USD", "ETH-USD", "SHIB-USD", "SOL-USD")
#: The last pair has no price in this round.
PRICES = (64_000 * 10**18, PRICE, 12_000_000_100_000, 0)
NETWORK = make_network(4, pairs=PAIRS)
DOCUMENT = NETWORK.document
OTHER_NETWORK = make_network(4, pairs=PAIRS, seed="stranger")


def claim(row: StoredRow, /, **changes: Any) -> ClaimedRow:
    """Return the row as read from the database, with `changes` applied."""
    signatures = [{"signer": format_address(a), "signature": "0x" + s.hex()}
                  for a, s in row.signatures]  # fmt: skip
    claimed = ClaimedRow(
        id="0x" + row.id.hex(),
        price=format_price(row.price),
        first_signer=format_address(row.first_signer),
        signatures=json.dumps(signatures),
        pair=row.pair,
        round=row.report.round,
        epoch="0x" + row.report.epoch.hex(),
        prices="0x" + row.report.prices.hex(),
        proof=tuple("0x" + one.hex() for one in row.proof),
    )
    return msgspec.structs.replace(claimed, **changes)


def make_rows(members: tuple[int, ...] = (0, 1, 2), index: int = 0) -> tuple[StoredRow, ...]:
    return NETWORK.rows(NETWORK.signed(index, members=members, prices=PRICES))


ROWS = make_rows()
#: ETH-USD.
ROW = ROWS[1]
GOOD = read_row(claim(ROW))


def find_reason(price: Price, document: Document = DOCUMENT) -> str:
    with pytest.raises(UnprovenError) as caught:
        verify_price(price, document)
    return caught.value.reason


@pytest.mark.parametrize("members", [(0, 1, 2), (2, 1, 0, 3), (1, 2, 3)])
def test_quorum_of_signatures_in_any_order_proves_each_price(
    members: tuple[int, ...],
) -> None:
    rows = make_rows(members, 3)
    assert [row.pair for row in rows] == ["BTC-USD", "ETH-USD", "SHIB-USD"]
    for row in rows:
        signers = verify_row(claim(row), DOCUMENT)
        assert signers == tuple(sorted(DOCUMENT.addresses[member] for member in members))
        backward = msgspec.structs.replace(
            read_row(claim(row)), signatures=read_row(claim(row)).signatures[::-1]
        )
        assert verify_price(backward, DOCUMENT) == signers


def flip(position: int) -> Callable[[str], str]:
    def change(signature: str) -> str:
        raw = bytearray.fromhex(signature[2:])
        raw[position] ^= 1
        return "0x" + raw.hex()

    return change


def raise_s(signature: str) -> str:
    """Return the malleated form of the signature, with a high s."""
    raw = bytes.fromhex(signature[2:])
    s = crypto.CURVE_ORDER - int.from_bytes(raw[32:64], "big")
    return "0x" + (raw[:32] + s.to_bytes(32, "big") + bytes([raw[64] ^ 7])).hex()


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (flip(3), "bad_signature"),
        (flip(40), "bad_signature"),
        (flip(64), "bad_signature"),
        (raise_s, "bad_signature"),
        (lambda text: text[:-2] + "00", "bad_signature"),
        (lambda text: "0x" + "00" * 65, "bad_signature"),
        (lambda text: text[:-2], "malformed"),
        (lambda text: text + "00", "malformed"),
        (lambda text: text.upper(), "malformed"),
        (lambda text: text[2:] + "00", "malformed"),
        (lambda text: "0x" + "g" * 130, "malformed"),
        (lambda text: "", "malformed"),
    ],
)
def test_one_invalid_signature_fails_verification_despite_a_quorum(
    change: Callable[[str], str], reason: str
) -> None:
    price = read_row(claim(make_rows((0, 1, 2, 3))[0]))
    *good, (signer, signature) = price.signatures
    false = msgspec.structs.replace(price, signatures=(*good, (signer, change(signature))))
    assert find_reason(false) == reason


def test_high_s_transformation_is_its_own_inverse() -> None:
    # Guards the helper, so that the case above fails only because of its high s.
    signature = GOOD.signatures[0][1]
    assert raise_s(raise_s(signature)) == signature


def sign(member: int, network: SampleNetwork = NETWORK, index: int = 0) -> tuple[str, str]:
    """Return the address and signature of `member` of `network` over a report of NETWORK."""
    digest = NETWORK.compute_id(NETWORK.report(index, prices=PRICES))
    signature = crypto.sign(network.signing_secrets[member], digest)
    return network.document.members[member].address, "0x" + signature.hex()


@pytest.mark.parametrize(
    ("signatures", "reason"),
    [
        ([], "few_signers"),
        ([sign(0), sign(1)], "few_signers"),
        ([sign(0), sign(1), sign(1)], "repeated_signer"),
        ([sign(0), sign(1), (sign(1)[0].lower(), sign(1)[1])], "repeated_signer"),
        ([sign(0), sign(1), (sign(2)[0], sign(3)[1])], "bad_signature"),
        ([sign(0), sign(1), sign(2), sign(0, OTHER_NETWORK)], "unknown_signer"),
        ([sign(0), sign(1), sign(2), ("0x12", "0x" + "00" * 65)], "malformed"),
        ([sign(0), sign(1), sign(2, index=1)], "bad_signature"),
    ],
)
def test_signatures_must_be_from_distinct_members_over_this_report(
    signatures: list[tuple[str, str]], reason: str
) -> None:
    assert find_reason(msgspec.structs.replace(GOOD, signatures=signatures)) == reason


def sign_changed(price: Price, **report: Any) -> Price:
    """Change fields of the report, even to invalid values, and have all members sign it."""
    changed = msgspec.structs.replace(price.report, **report)
    digest = changed.compute_id(DOCUMENT.separator)
    leaf = compute_leaf(price.pair, price.price)
    return msgspec.structs.replace(
        price,
        id=compute_price_id(digest, leaf),
        report=changed,
        signatures=tuple(
            (member.address, "0x" + crypto.sign(secret, digest).hex())
            for member, secret in zip(DOCUMENT.members, NETWORK.signing_secrets, strict=True)
        ),
    )


def make_alone(pair: str, price: int) -> Price:
    """Return a signed price that is its report's only leaf, and therefore the root."""
    alone = msgspec.structs.replace(GOOD, pair=pair, price=price, proof=())
    return sign_changed(alone, prices=compute_leaf(pair, price))


@pytest.mark.parametrize(
    ("price", "reason"),
    [
        (sign_changed(GOOD, epoch=OTHER_NETWORK.document.hash), "wrong_epoch"),
        (sign_changed(GOOD, round=NETWORK.round(0) + 1), "round_misaligned"),
        (sign_changed(GOOD, round=NETWORK.round(-1)), "epoch_not_started"),
        (sign_changed(GOOD, prices=bytes(32)), "wrong_root"),
        (make_alone("DOGE-USD", 1), "unknown_pair"),
        (make_alone("ETH-USD", 0), "price_range"),
        (make_alone("ETH-USD", PRICE_MAX + 1), "price_range"),
    ],
)
def test_rejects_a_signed_report_that_violates_its_epoch_document(
    price: Price, reason: str
) -> None:
    assert verify_price(make_alone("ETH-USD", PRICE_MAX), DOCUMENT)
    assert find_reason(price) == reason


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"price": PRICE + 1}, "wrong_root"),
        ({"pair": "BTC-USD"}, "wrong_root"),
        ({"pair": "SOL-USD", "price": 1}, "wrong_root"),
        ({"proof": ()}, "wrong_root"),
        ({"proof": GOOD.proof[::-1]}, "wrong_root"),
        ({"proof": (*GOOD.proof, bytes(32))}, "wrong_root"),
        ({"id": ROWS[0].id}, "wrong_id"),
        ({"id": NETWORK.compute_id(ROW.report)}, "wrong_id"),
    ],
)
def test_price_must_match_the_merkle_root_and_its_id(changes: dict[str, Any], reason: str) -> None:
    assert find_reason(msgspec.structs.replace(GOOD, **changes)) == reason


def test_previously_verified_signatures_are_not_verified_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    recovered: list[bytes] = []

    def recover(digest: bytes, signature: bytes) -> bytes:
        recovered.append(signature)
        return crypto.recover(digest, signature)

    monkeypatch.setattr(proof, "_recover", recover)
    proof._verify_cached.cache_clear()
    signed = ROW.signatures
    signers = verify_row(claim(ROW), DOCUMENT, (signed[0], signed[2]))
    assert recovered == [signed[1][1]]
    assert signers == verify_row(claim(ROW), DOCUMENT)
    assert len(recovered) == 1 + 3
    assert all(verify_row(claim(row), DOCUMENT) == signers for row in ROWS)
    assert len(recovered) == 1 + 3


def test_a_verified_report_does_not_vouch_for_another_price() -> None:
    assert verify_price(GOOD, DOCUMENT)
    replace = msgspec.structs.replace
    other = read_row(claim(make_rows(index=1)[1]))
    assert find_reason(replace(GOOD, signatures=GOOD.signatures[:2])) == "few_signers"
    assert find_reason(replace(GOOD, id=other.id)) == "wrong_id"
    assert find_reason(replace(GOOD, proof=GOOD.proof[1:])) == "wrong_root"
    assert find_reason(replace(other, signatures=GOOD.signatures)) == "bad_signature"
    assert find_reason(GOOD, replace(DOCUMENT, faulty=True)) == "wrong_epoch"


def test_long_signature_text_is_parsed_but_not_cached() -> None:
    proof._parse_cached.cache_clear()
    assert proof.read_signatures(f"{claim(ROW).signatures:70000}") == GOOD.signatures
    assert proof._parse_cached.cache_info().currsize == 0


LEADERS = order_leaders(DOCUMENT, ROW.report.round)
NOT_FIRST = next(one for one in reversed(LEADERS) if one in dict(ROW.signatures))


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"id": "0x" + ROWS[0].id.hex()}, "wrong_id"),
        ({"id": ""}, "malformed"),
        ({"price": "2500.00000001"}, "wrong_root"),
        ({"price": "2500.0000000000000000001"}, "malformed"),
        ({"price": "-2500"}, "malformed"),
        ({"price": "2.5e3"}, "malformed"),
        ({"price": "NaN"}, "malformed"),
        ({"price": "Infinity"}, "malformed"),
        ({"price": None}, "malformed"),
        ({"first_signer": format_address(NOT_FIRST)}, "wrong_first_signer"),
        ({"first_signer": format_address(ROW.first_signer).lower()}, "wrong_first_signer"),
        ({"first_signer": None}, "wrong_first_signer"),
        ({"epoch": "0x" + OTHER_NETWORK.document.hash.hex()}, "wrong_epoch"),
        ({"epoch": None}, "malformed"),
        ({"round": NETWORK.round(1)}, "wrong_id"),
        ({"round": -NETWORK.round(1)}, "epoch_not_started"),
        ({"round": None}, "malformed"),
        ({"pair": "BTC-USD"}, "wrong_root"),
        ({"pair": None}, "malformed"),
        ({"prices": "0x" + bytes(32).hex()}, "wrong_root"),
        ({"prices": None}, "malformed"),
        ({"proof": None}, "malformed"),
        ({"proof": ("0x12",)}, "malformed"),
        ({"signatures": None}, "malformed"),
        ({"signatures": "{}"}, "malformed"),
        ({"signatures": "[" * 30_000}, "malformed"),
        ({"signatures": '[{"signer": 1, "signature": 2}]'}, "malformed"),
        ({"signatures": '[{"signer": "a", "signature": "b", "more": 1}]'}, "malformed"),
        ({"signatures": "[]"}, "few_signers"),
    ],
)
def test_rejects_a_row_with_any_verified_column_changed(
    changes: dict[str, Any], reason: str
) -> None:
    # NUMERIC may keep trailing zeros, so prices are compared by value.
    assert verify_row(claim(ROW, price="2500.000000000000000000"), DOCUMENT)
    with pytest.raises(UnprovenError) as caught:
        verify_row(claim(ROW, **changes), DOCUMENT)
    assert caught.value.reason == reason


@pytest.mark.parametrize("column", ["id", "epoch", "prices", "proof", "price", "pair", "round"])
def test_malformed_row_names_its_column(column: str) -> None:
    with pytest.raises(UnprovenError) as caught:
        read_row(claim(ROW, **{column: "0x" if column == "id" else None}))
    assert caught.value.detail.startswith(f"{column}: ")


@pytest.mark.parametrize(
    ("price", "text"),
    [
        (2_935_028_250_000_000_000_000, "2935.02825"),
        (12_000_000_100_000, "0.0000120000001"),
        (1, "0.000000000000000001"),
        (100 * 10**18, "100"),
        (PRICE_MAX, "79228162514.264337593543950335"),
    ],
)
def test_price_text_round_trips_with_all_digits(price: int, text: str) -> None:
    assert format_price(price) == text
    assert parse_price(text) == price


# --- epochs -----------------------------------------------------------------------------------

FIRST = NETWORK
SECOND = FIRST.follow(start_index=10, members=5)
THIRD = SECOND.follow(start_index=10, members=4)
#: An alternative successor of the second epoch that has no handover signatures.
FORGED = SECOND.follow(start_index=11, members=4)
CHAIN = (FIRST, SECOND, THIRD)
DOCUMENTS = [network.document for network in CHAIN]
HASHES = [document.hash for document in DOCUMENTS]


HANDOVERS = {
    HASHES[0]: hand_over(FIRST, SECOND, (0, 1, 2)),
    HASHES[1]: hand_over(SECOND, THIRD, (0, 1, 2, 4)),
}


def with_handovers(
    documents: list[Document], handovers: Mapping[bytes, Handover] | None = None
) -> dict[Document, Handover | None]:
    return {document: (handovers or {}).get(document.hash) for document in documents}


def find_trusted(book: EpochBook) -> list[int]:
    trusted = book.list_trusted()
    return [number for number, one in enumerate(DOCUMENTS, 1) if one in trusted]


@pytest.mark.parametrize(
    ("known", "trusted", "expected"),
    [
        (DOCUMENTS, HASHES[:1], [1]),
        (DOCUMENTS, HASHES[1:2], [1, 2]),
        (DOCUMENTS, HASHES[2:], [1, 2, 3]),
        (DOCUMENTS[::-1], HASHES[1:2], [1, 2]),
        (DOCUMENTS, [OTHER_NETWORK.document.hash], []),
        (DOCUMENTS, [], []),
        ([DOCUMENTS[0], DOCUMENTS[2]], HASHES[2:], [3]),  # the chain has a gap
        ([], HASHES, []),
    ],
)
def test_trusted_hash_covers_its_epoch_and_all_earlier_ones(
    known: list[Document], trusted: list[bytes], expected: list[int]
) -> None:
    assert find_trusted(EpochBook(with_handovers(known), trusted)) == expected


@pytest.mark.parametrize(
    ("handovers", "expected"),
    [
        (HANDOVERS, [1, 2, 3]),
        ({HASHES[0]: HANDOVERS[HASHES[0]]}, [1, 2]),
        ({HASHES[1]: HANDOVERS[HASHES[1]]}, [1]),
        (HANDOVERS | {HASHES[0]: hand_over(FIRST, SECOND, (0, 1))}, [1]),
        (HANDOVERS | {HASHES[0]: hand_over(FIRST, SECOND, (0, 1, 1))}, [1]),
        (HANDOVERS | {HASHES[0]: hand_over(FIRST, THIRD, (0, 1, 2))}, [1]),
        (HANDOVERS | {HASHES[0]: hand_over(OTHER_NETWORK, SECOND, (0, 1, 2))}, [1]),
        # An invalid signature does not invalidate a handover that has a quorum.
        (HANDOVERS | {HASHES[0]: ((b"", b""), *HANDOVERS[HASHES[0]])}, [1, 2, 3]),
    ],
)
def test_handover_quorum_extends_trust_to_the_next_epoch(
    handovers: dict[bytes, Handover], expected: list[int]
) -> None:
    assert find_trusted(EpochBook(with_handovers(DOCUMENTS, handovers), HASHES[:1])) == expected
    # Without a trusted hash, the oldest epoch is the root of trust.
    assert find_trusted(EpochBook(with_handovers(DOCUMENTS, handovers))) == expected


def test_conflicting_handovers_make_neither_successor_trusted() -> None:
    both = hand_over(SECOND, THIRD, (0, 1, 2, 3)) + hand_over(SECOND, FORGED, (0, 1, 2, 4))
    book = EpochBook(
        with_handovers([*DOCUMENTS, FORGED.document], HANDOVERS | {HASHES[1]: both}), HASHES[:1]
    )
    assert find_trusted(book) == [1, 2]


@pytest.mark.parametrize(
    ("known", "trusted", "handovers", "queried", "reason", "is_undecided"),
    [
        # The handover is unknown, and --epochs could supply it.
        (DOCUMENTS, HASHES[:1], {}, 1, "epoch_untrusted", True),
        # The handover is known and lacks a quorum.
        (DOCUMENTS, HASHES[:1], {HASHES[0]: ()}, 1, "epoch_untrusted", False),
        (DOCUMENTS, HASHES[:1], {HASHES[0]: ()}, 2, "epoch_untrusted", False),
        # No known chain links the epoch to the trusted hash.
        ([DOCUMENTS[0]], HASHES[2:], {}, 0, "epoch_untrusted", True),
        ([DOCUMENTS[0], DOCUMENTS[2]], HASHES[2:], {}, 0, "epoch_untrusted", True),
        ([DOCUMENTS[0], DOCUMENTS[2]], HASHES[:1], {}, 2, "epoch_untrusted", True),
        (DOCUMENTS[:1], HASHES[:1], {}, 2, "unknown_epoch", True),
        # Other documents are trusted for these epoch numbers.
        ([*DOCUMENTS, FORGED.document], HASHES[2:], {}, 3, "epoch_foreign", False),
        ([*DOCUMENTS, OTHER_NETWORK.document], HASHES[2:], {}, 4, "epoch_foreign", False),
        # There are two first epochs and no trusted hash to choose between them.
        ([*DOCUMENTS, OTHER_NETWORK.document], None, HANDOVERS, 0, "epoch_untrusted", True),
    ],
)
def test_distinguishes_invalid_epochs_from_undecidable_ones(
    known: list[Document],
    trusted: list[bytes] | None,
    handovers: dict[bytes, Handover],
    queried: int,
    reason: str,
    is_undecided: bool,
) -> None:
    epoch = [*HASHES, FORGED.document.hash, OTHER_NETWORK.document.hash][queried]
    with pytest.raises(UnprovenError) as caught:
        EpochBook(with_handovers(known, handovers), trusted).find(epoch)
    assert caught.value.reason == reason
    assert isinstance(caught.value, UndecidedError) == is_undecided


def test_invalid_link_does_not_extend_trust_to_earlier_epochs() -> None:
    # This document has the first epoch as its predecessor but skips an epoch number.
    skipping = msgspec.structs.replace(SECOND.document, epoch=3)
    book = EpochBook(with_handovers([FIRST.document, skipping]), [skipping.hash])
    assert book.list_trusted() == (skipping,)


def test_retired_epoch_proves_no_later_round() -> None:
    book = EpochBook(with_handovers(DOCUMENTS), HASHES[2:])
    start = DOCUMENTS[2].start
    assert book.find(HASHES[0], start - 1) == DOCUMENTS[0]
    with pytest.raises(UnprovenError, match="epoch_left"):
        book.find(HASHES[0], start)


def test_epoch_with_an_unknown_protocol_is_undecidable() -> None:
    document = msgspec.structs.replace(DOCUMENT, protocol=3)
    with pytest.raises(UndecidedError, match="unknown_protocol: epoch 1 uses protocol 3"):
        EpochBook(with_handovers([document])).find(document.hash)
