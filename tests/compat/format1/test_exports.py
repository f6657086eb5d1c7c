"""Prices exported from the release's API still verify."""

import json
from decimal import Decimal

import pytest

from compat.format1.recorded import EPOCH_1, EPOCH_2, NETWORK, PRICES, STORED_ROWS, verify
from gossip_price import verifier
from gossip_price.adapters.network_file import read_network

PRICE = json.loads(PRICES.read_text())["prices"][0]
REPORT = PRICE["report"]
SIGNATURES = PRICE["signatures"]
SUCCESSOR = read_network(NETWORK).epochs[0].hash.hex()


@pytest.mark.parametrize(
    "trust", [(), ("--network", NETWORK), ("--trust", EPOCH_2), ("--trust", SUCCESSOR)]
)
async def test_an_exported_page_verifies(trust, capsys):
    assert await verify(capsys, PRICES, *trust) == (0 if trust else 2, STORED_ROWS, set())


@pytest.mark.parametrize("trusted", [EPOCH_1, "0x" + "11" * 32])
async def test_an_earlier_or_unrelated_hash_is_not_enough(trusted, capsys):
    assert await verify(capsys, PRICES, "--trust", trusted) == (2, STORED_ROWS, {"epoch_untrusted"})


@pytest.mark.parametrize(
    "change",
    [
        {},
        {"price": 59671.67},
        {"price": "59671.6700"},
        {"time": REPORT["round"] * 1000, "observedAt": None},
        {"report": REPORT | {"price": 5967167.0, "proposer": REPORT["proposer"].lower()}},
    ],
)
def test_the_library_verifies_any_spelling(change):
    proven = verifier.verify(json.dumps(PRICE | change, sort_keys=True), trust=EPOCH_2)
    assert (proven.pair, proven.price, len(proven.signers)) == ("BTC-USD", Decimal("59671.67"), 4)
    assert proven.time.timestamp() == REPORT["round"]


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"price": "59671.68"}, "column_mismatch"),
        ({"pair": "ETH-USD"}, "column_mismatch"),
        ({"time": "2020-01-01T00:00:00Z"}, "column_mismatch"),
        ({"networkId": EPOCH_1}, "column_mismatch"),
        ({"price": "0.01", "report": REPORT | {"price": "1"}}, "wrong_id"),
        ({"report": REPORT | {"decimals": 3}}, "price_range"),
        ({"report": REPORT | {"pair": "SOL-USD"}}, "unknown_pair"),
        ({"report": REPORT | {"observedAt": 0}}, "round_misaligned"),
        ({"report": REPORT | {"observedAt": 0, "round": 0}}, "epoch_not_started"),
        ({"signatures": SIGNATURES[:2]}, "few_signers"),
        ({"signatures": SIGNATURES[:1] * 3}, "repeated_signer"),
        (
            {"signatures": [one for one in SIGNATURES if one["signer"] != REPORT["proposer"]]},
            "proposer_missing",
        ),
        ({"document": PRICE["document"] | {"minimumSigners": 1}}, "unknown_epoch"),
    ],
)
def test_an_altered_price_is_refused(change, reason):
    with pytest.raises(verifier.UnprovenError, match=reason):
        verifier.verify(PRICE | change, trust=EPOCH_2)


@pytest.mark.parametrize("change", [{"price": 59671.669999999991}, {"time": "yesterday"}])
async def test_lost_information_is_not_reported_as_an_invalid_price(change, tmp_path, capsys):
    (tmp_path / "price.json").write_text(json.dumps(PRICE | change))
    assert await verify(capsys, tmp_path / "price.json") == (2, None, set())
