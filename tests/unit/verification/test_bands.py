"""The Python, command-line and JavaScript verifiers check a price's band in the same way."""

from decimal import Decimal
from itertools import combinations

import pytest

from gossip_price.formats.price_json import make_price
from gossip_price.network.bands import find_bands, name_edges, omit_edges
from gossip_price.proofs.merkle import compute_leaf, hash_pair
from gossip_price.proofs.types import Report, compute_price_id
from gossip_price.verifier import Band, PriceFormatError, verify
from support.client.scripted_nodes import attach_bands, get_hash, list_banded
from support.client.vectors import sign_digest
from support.protocol.networks import make_network
from support.verification import verifiers
from support.verification.verifiers import ACCEPTED, Question

NETWORK = make_network(4, pairs=(*list_banded("BTC-USD", "ETH-USD"), "SOL-USD"))
TRUST = get_hash(NETWORK)


def sign(index, high):
    amounts = tuple(one * 10**17 for one in (1000, high, 975, 1000, high, 975, 1000))
    rows = NETWORK.rows(NETWORK.signed(index, prices=amounts))
    return attach_bands([make_price(row, NETWORK.document) for row in rows], NETWORK.document)


def sign_band(low, high):
    """Return ETH-USD with edges that a quorum has signed, although they may be out of range."""
    names = ("ETH-USD", *name_edges("ETH-USD"))
    dollars = (100, low, high)
    leaves = [compute_leaf(name, one * 10**18) for name, one in zip(names, dollars, strict=True)]
    edges = hash_pair(*leaves[1:])
    report = Report(NETWORK.document.hash, NETWORK.round(0), hash_pair(leaves[0], edges))
    digest = NETWORK.compute_id(report)
    price, first, second = ("0x" + one.hex() for one in leaves)
    return ETH | {
        "id": "0x" + compute_price_id(digest, leaves[0]).hex(),
        "report": ETH["report"] | {"prices": "0x" + report.prices.hex()},
        "proof": ["0x" + edges.hex()],
        "signatures": sign_digest(digest, NETWORK),
        "band": {
            "low": {"price": str(low), "proof": [second, price]},
            "high": {"price": str(high), "proof": [first, price]},
        },
    }


PRICES = sign(0, 1020)
LATER = sign(1, 1040)
ETH = PRICES["ETH-USD"]
BAND = ETH["band"] | {"confidence": "2.5"}
LOW = BAND["low"]
HIGH = BAND["high"]
CASES = [
    (ETH | {"band": band}, result)
    for band, result in [
        (BAND, ACCEPTED),
        (None, ACCEPTED),
        (BAND | {"confidence": None}, ACCEPTED),
        ({"Low": LOW | {"price": 97.5}, "High": HIGH, "Confidence": "25e-1"}, ACCEPTED),
        (BAND | {"low": LOW | {"proof": [one[2:].upper() for one in LOW["proof"]]}}, ACCEPTED),
        (BAND | {"confidence": "2"}, "wrong_band"),
        ({"low": LOW | {"price": "98"}, "high": HIGH}, "wrong_band"),
        (BAND | {"high": HIGH | {"price": "101"}}, "wrong_band"),
        (BAND | {"low": HIGH, "high": LOW}, "wrong_band"),
        (PRICES["BTC-USD"]["band"], "wrong_band"),
        (LATER["ETH-USD"]["band"], "wrong_band"),
        (BAND | {"low": LOW | {"price": 97.50000000000001}}, "rounded_price"),
        (BAND | {"confidence": 2.5000000001}, "rounded_price"),
    ]
] + [
    (sign_band(99, 101), ACCEPTED),
    (sign_band(0, 101), "wrong_band"),
    (sign_band(99, 8 * 10**10), "wrong_band"),
    (PRICES["SOL-USD"] | {"band": BAND}, "wrong_band"),
    (ETH | {"band": BAND | {"confidence": "2"}, "time": "soon"}, "wrong_band"),
]
MALFORMED = [
    ETH | {"band": band}
    for band in (
        {},
        [],
        False,
        {"low": LOW},
        BAND | {"confidence": "small"},
        BAND | {"low": {"price": "97.5"}},
        BAND | {"low": LOW | {"price": "-1"}},
        BAND | {"high": HIGH | {"proof": [TRUST] * 17}},
    )
]


def test_verifiers_agree(tmp_path):
    for now in (None, NETWORK.round(1)):
        questions = [Question(price, TRUST, [], now) for price, _ in CASES]
        expected = [result for _, result in CASES]
        assert [verifiers.ask_python(one) for one in questions] == expected
    assert [verifiers.ask_command(one, tmp_path) for one in questions] == expected
    questions += [Question(price, TRUST, []) for price in MALFORMED]
    expected += ["malformed"] * len(MALFORMED)
    assert verifiers.ask_javascript(questions, tmp_path) == expected
    for price in MALFORMED:
        with pytest.raises(PriceFormatError, match="band"):
            verify(price, TRUST)


def test_python_returns_the_band_beside_the_four_items():
    proven = verify(ETH, TRUST)
    assert proven.band == Band(Decimal("97.5"), Decimal(102), Decimal("2.5"))
    assert len(proven) == 4
    assert verify(ETH | {"band": None}, TRUST).band is None


def test_javascript_returns_the_band_and_names_edges_as_python_does(tmp_path):
    low, high = name_edges("ETH-USD")
    names = ["ETH-FLOW", "ETH-USD", low, high, *name_edges(low)]
    lists = [list(one)[::-1] for size in range(7) for one in combinations(names, size)]
    script = """
    import { readFileSync } from "node:fs";
    import { findBands, omitEdges } from "./verify-bands.js";
    import { verifyPrice } from "./verify.js";
    const [prices, lists] = JSON.parse(readFileSync(0, "utf8"));
    const named = lists.map((one) => [Object.fromEntries(findBands(one)), omitEdges(one)]);
    console.log(JSON.stringify([prices.map((one) => verifyPrice(one).band), named]));
    """
    bands, named = verifiers.run_javascript(script, [[ETH, PRICES["SOL-USD"]], lists], tmp_path)
    assert bands == [{"low": "97.5", "high": "102", "confidence": "2.5"}, None]
    assert named == [
        [{pair: edges._asdict() for pair, edges in find_bands(one).items()}, [*omit_edges(one)]]
        for one in lists
    ]
