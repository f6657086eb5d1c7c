"""docs/guides/own-api.md, with real nodes and presets. A proxy imitates the exchanges and API."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from decimal import Decimal

import pytest

from support.localnet.guide import Organisation, serve_network
from support.manual import read_block
from support.sources.exchange_proxy import serve_exchanges

GUIDE = "guides/own-api.md"
#: The exchanges list another token with the same symbol.
MARKET = {"BTC": 104_000, "ETH": 3_000, "ACME": 55}


def respond():
    body = json.loads(read_block(GUIDE, "Describe the API", language="json"))
    body["data"]["updated_at"] = datetime.now(UTC).isoformat()
    return body


def read_response(index):
    return json.loads(read_block(GUIDE, "Add more sources", index, language="json"))


APIS = {
    "api.acme.example": respond,
    "api.vendor.example": lambda: read_response(0),
    "api.dexscreener.com": lambda: read_response(1),
}


@pytest.fixture
def user(tmp_path):
    with serve_exchanges(tmp_path, MARKET, APIS) as variables:
        user = Organisation("acme", tmp_path, variables)
        edits = {"spec:\n": "spec:\n  consensus: {settle: 1s}\n"}
        manifest = read_block(GUIDE, "Describe the API", edits=edits, language="yaml")
        (user.directory / "acme.yaml").write_text(manifest)
        yield user


@pytest.mark.slow
@pytest.mark.long
def test_token_is_stored_beside_two_pairs_from_exchanges(user):
    lines = user.run(read_block(GUIDE, "Check the price")).splitlines()
    shown = read_block(GUIDE, "Check the price", language="text").splitlines()
    assert [line for line in lines if line[:1].strip()] == [line for line in shown if line != "…"]

    with serve_network(user, GUIDE) as wait_for_price:
        for pair, price in {"ACME-USD": "0.4217", "BTC-USD": 104_000, "ETH-USD": 3_000}.items():
            assert wait_for_price(pair) == Decimal(price)


@pytest.mark.slow
def test_further_sources_count_only_for_the_token(user):
    sources, entry = (read_block(GUIDE, "Add more sources", at, language="yaml") for at in (0, 1))
    path = user.directory / "acme.yaml"
    lines = path.read_text().splitlines(keepends=True)
    path.write_text(
        "".join(entry if "name: ACME-USD" in line else line for line in lines) + sources
    )
    output = user.run(read_block(GUIDE, "Add more sources"))
    assert read_block(GUIDE, "Add more sources", language="text") in output
    assert "ETH-USD  3000  from 3 sources" in output
    assert "warning" not in output
