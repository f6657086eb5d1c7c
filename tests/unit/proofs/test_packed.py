"""The packed form of a report: lossless encoding and rejection of altered rows."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from gossip_price.proofs.packed import decode_cells, encode_cells, pack_report, unpack_report
from gossip_price.proofs.proof import UnprovenError
from gossip_price.proofs.types import PRICE_MAX
from support.protocol.networks import make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD", "SOL-USD"))
RECORD = NETWORK.record(NETWORK.signed(3, prices=(0, 2935_028 * 10**15, 7), observers=()))
PACKED = pack_report(RECORD)

ROUND_PRICES = st.builds(lambda m, e: m * 10**e, st.integers(0, 10**8), st.integers(0, 20))


@given(st.lists(st.integers(0, PRICE_MAX) | ROUND_PRICES, min_size=1, max_size=8))
def test_cells_are_lossless(prices):
    width, cells = encode_cells(prices)
    assert 2 <= width <= 13
    assert decode_cells(width, cells) == prices


def test_eight_digit_prices_take_five_bytes_at_any_magnitude():
    assert encode_cells([99_999_999, 12_345_678 * 10**20, 0])[0] == 5


def test_unpacking_returns_the_report():
    assert unpack_report(PACKED, NETWORK.document) == RECORD


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"round": PACKED.round + 15}, "bad_signature"),
        ({"round": PACKED.round + 1}, "round_misaligned"),
        ({"epoch": bytes(32)}, "wrong_epoch"),
        ({"root": bytes(32)}, "wrong_root"),
        ({"prices": PACKED.prices[:-1] + b"\x08"}, "wrong_root"),
        ({"prices": PACKED.prices[:-1] + b"\x00"}, "wrong_root"),
        ({"prices": PACKED.prices[:-1]}, "malformed"),
        ({"prices": bytes(len(PACKED.prices))}, "price_range"),
        ({"prices": b"\xff" * len(PACKED.prices)}, "price_range"),
        ({"width": 0, "prices": b""}, "malformed"),
        ({"signatures": b""}, "few_signers"),
        ({"signatures": PACKED.signatures[:132]}, "few_signers"),
        ({"signatures": PACKED.signatures[:66] * 3}, "repeated_signer"),
        ({"signatures": PACKED.signatures[:-1]}, "malformed"),
        ({"signatures": b"\x03" + PACKED.signatures[1:]}, "bad_signature"),
        ({"signatures": b"\x04" + PACKED.signatures[1:]}, "unknown_signer"),
    ],
)
def test_altered_row_is_rejected(changes, reason):
    with pytest.raises(UnprovenError) as caught:
        unpack_report(replace(PACKED, **changes), NETWORK.document)
    assert caught.value.reason == reason
