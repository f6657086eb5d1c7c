"""JSON round trips of prices and epochs, and rejection of malformed input."""

from __future__ import annotations

import json
from typing import Any

import pytest

from gossip_price.formats.price_json import (
    PriceFormatError,
    make_observed,
    make_price,
    read_epochs,
    read_observed,
    read_price,
)
from gossip_price.proofs.proof import verify_price
from support.api.response_json import make_epochs
from support.protocol.crafted import hand_over
from support.protocol.networks import PRICE, make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
ROWS = NETWORK.rows(NETWORK.signed(2, prices=(64_000 * 10**18, PRICE)))
PRICE_JSON = make_price(ROWS[1], NETWORK.document)


def test_price_round_trips_through_json() -> None:
    assert list(PRICE_JSON) == [
        "id", "pair", "price", "time", "networkId", "report", "proof", "signatures", "observed",
        "document", "local",
    ]  # fmt: skip
    assert PRICE_JSON["price"] == "2500"
    assert PRICE_JSON["time"] == "2027-01-16T00:00:30Z"
    assert PRICE_JSON["observed"][0] == {
        "member": NETWORK.document.members[0].address,
        "price": "2500",
    }
    for raw in (PRICE_JSON, json.dumps(PRICE_JSON), json.dumps(PRICE_JSON).encode()):
        given = read_price(raw)
        assert given.document == NETWORK.document
        assert (given.price.id, given.price.report) == (ROWS[1].id, ROWS[1].report)
        assert len(verify_price(given.price, NETWORK.document)) == 3


def test_observations_round_trip_through_json() -> None:
    observed = tuple((address, index) for index, address in enumerate(NETWORK.document.addresses))
    made = make_observed(observed)
    assert made[0]["price"] is None
    assert read_observed(json.dumps(made)) == observed
    for text in (None, "", "{", "7", "[7]", '[{"member": "0x1", "price": "1"}]'):
        assert read_observed(text) is None


def test_epochs_round_trip_through_json() -> None:
    following = NETWORK.follow(start_index=4)
    handover = hand_over(NETWORK, following, (0, 1, 2))
    epochs = {following.document: (), NETWORK.document: handover}
    made = make_epochs(epochs)
    assert [epoch["document"]["epoch"] for epoch in made["epochs"]] == [1, 2]
    assert read_epochs(json.dumps(made).encode()) == epochs
    made["epochs"][0]["hash"] = made["epochs"][1]["hash"]
    with pytest.raises(
        PriceFormatError, match=r"epochs\[0\].hash: does not match the epoch's hash 0x"
    ):
        read_epochs(json.dumps(made).encode())


@pytest.mark.parametrize(
    ("path", "value", "names"),
    [
        (("id",), "0x12", "id"),
        (("id",), None, "id"),
        (("pair",), "", "pair"),
        (("pair",), "\x1b[2JETH", "pair"),
        (("price",), True, "price"),
        (("price",), "2,500", "price"),
        (("price",), "-1", "price"),
        (("price",), "0.0000000000000000001", "price"),
        (("price",), "1" * 12, "price"),
        (("networkId",), "0x" + "00" * 32, "networkId"),
        (("networkId",), "0x" + "AA" * 32, "networkId"),
        (("report",), [], "report"),
        (("report", "epoch"), "x", "report.epoch"),
        (("report", "round"), -1, "report.round"),
        (("report", "prices"), "0x", "report.prices"),
        (("report", "more"), 1, "report"),
        (("proof",), ["0x"], "proof"),
        (("proof",), ["0x" + "00" * 32] * 17, "proof"),
        (("signatures",), {}, "signatures"),
        (("signatures", 0, "signature"), 5, "signatures[0].signature"),
        (("document", "interval"), 7, "document"),
        (("document",), "x", "document"),
    ],
)
def test_malformed_price_error_names_the_field(
    path: tuple[str | int, ...], value: Any, names: str
) -> None:
    mapping: Any = json.loads(json.dumps(PRICE_JSON))
    place = mapping
    for step in path[:-1]:
        place = place[step]
    place[path[-1]] = value
    with pytest.raises(PriceFormatError) as caught:
        read_price(mapping)
    assert names in str(caught.value).replace("$.", "").replace("[...]", "[0]")
