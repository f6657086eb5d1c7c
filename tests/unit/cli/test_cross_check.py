"""`gossip-price sources --cross-check`, with the real presets and canned responses."""

from __future__ import annotations

import json

import pytest

from gossip_price.adapters.sources import cross_check
from gossip_price.cli import run
from support.sources.exchanges import Exchanges


@pytest.fixture
def prices(monkeypatch: pytest.MonkeyPatch) -> dict[str, float]:
    """The price of ABC-USD by exchange. All other exchanges are unreachable."""
    prices: dict[str, float] = {}

    def reply(url) -> object:
        name = url.host.split(".")[-2]
        if name not in prices:
            return 451, "restricted location"
        price = prices[name]
        if url.params.get("currency") == "USD":
            return {"data": {"currency": "USD", "rates": {"ABC": prices.get("USD-ABC")}}}
        return {
            "coinbase": {"data": {"currency": "ABC", "rates": {"USD": price}}},
            "kraken": {"result": {"ABCUSD": {"c": [price]}}},
            "bitfinex": [["tABCUSD", price, 9, price, 9, 0, 0, price, 9]],
        }[name]

    Exchanges(monkeypatch).reply = reply
    # Without USDT venues, no conversion rate is needed.
    presets = {name: cross_check.PRESETS[name] for name in ("coinbase", "kraken", "bitfinex")}
    monkeypatch.setattr(cross_check, "PRESETS", presets)
    monkeypatch.delenv("GP_SOURCES", raising=False)
    return prices


@pytest.mark.parametrize(
    ("given", "code", "verdict"),
    [
        ({"coinbase": 100, "kraken": 101, "bitfinex": 99}, 0, "3 sources agree"),
        ({"coinbase": 100, "kraken": 101}, 0, "2 sources agree"),
        ({"coinbase": 0.175, "kraken": 100, "bitfinex": 100}, 1, "FAILED: coinbase: more than 2%"),
        ({"coinbase": 100, "kraken": 100, "bitfinex": 103}, 0, "2 sources agree; do not add bitf"),
        ({"coinbase": 100, "kraken": 103}, 1, "FAILED: coinbase, kraken: more than 2%"),
        ({"kraken": 100, "bitfinex": 100}, 1, "FAILED: coinbase: no usable price"),
        ({"coinbase": 100}, 1, "FAILED: no other source has a price"),
    ],
)
def test_default_source_is_compared_with_the_other_presets(
    prices: dict, capsys: pytest.CaptureFixture[str], given: dict, code: int, verdict: str
) -> None:
    prices |= given
    assert run(["sources", "--cross-check", "--pair", "ABC-USD"]) == code
    assert capsys.readouterr().out.splitlines()[-1].startswith(f"cross-check ABC-USD: {verdict}")


@pytest.mark.slow
def test_json_checks_the_components_of_a_derived_pair(
    prices: dict, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    prices |= {"coinbase": 100, "kraken": 50, "bitfinex": 100}
    monkeypatch.setenv("GP_SOURCES", "kraken")
    monkeypatch.setenv("GP_DERIVED", '{"USD-ABC": "ABC-USD"}')
    assert run(["sources", "--cross-check", "--json", "--pair", "USD-ABC"]) == 1
    shown = json.loads(capsys.readouterr().out)
    assert shown["warnings"] == []
    (check,) = shown["crossCheck"]
    assert (check["pair"], check["compared"], check["far"]) == ("ABC-USD", 3, ["kraken"])


def test_pair_that_only_other_presets_provide_fails(
    prices: dict, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    prices |= {"coinbase": 100, "bitfinex": 100}
    monkeypatch.setenv("GP_SOURCES", '[{"name": "kraken", "exclude": ["ABC"]}]')
    assert run(["sources", "--cross-check", "--pair", "ABC-USD"]) == 1
    assert "no configured source provides this pair" in capsys.readouterr().out


def test_pair_with_fewer_sources_than_the_minimum_fails(
    prices: dict, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    prices |= {"coinbase": 100, "kraken": 100, "bitfinex": 100}
    monkeypatch.setenv("GP_SOURCES", '["coinbase", {"name": "kraken", "exclude": ["ABC"]}]')
    monkeypatch.setenv("GP_MINSOURCES", "2")
    assert run(["sources", "--cross-check", "--pair", "ABC-USD"]) == 1
    assert "the configured sources give no price: 1 of 2 required" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("listed", "code", "verdict"),
    [
        (0.01, 0, "cross-check USD-ABC: 2 sources agree"),
        (0.02, 1, "cross-check USD-ABC: FAILED: (derived), coinbase: more than 2%"),
        (None, 1, "cross-check ABC-USD: FAILED: no other source"),
    ],
)
def test_listed_price_of_a_derived_pair_confirms_its_component(
    prices: dict,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    listed: float | None,
    code: int,
    verdict: str,
) -> None:
    prices |= {"coinbase": 100, "USD-ABC": listed}
    monkeypatch.setenv("GP_DERIVED", '{"USD-ABC": "ABC-USD"}')
    assert run(["sources", "--cross-check", "--pair", "USD-ABC"]) == code
    assert capsys.readouterr().out.splitlines()[-1].startswith(verdict)


def test_presets_outside_a_pairs_own_sources_are_references(prices, capsys, monkeypatch) -> None:
    prices |= {"coinbase": 0.175, "kraken": 100, "bitfinex": 100}
    monkeypatch.setenv("GP_SOURCES", "coinbase,kraken")
    monkeypatch.setenv("GP_PRICE_BOUNDS", '{"ABC-USD": {"sources": ["kraken"]}}')
    assert run(["sources", "--cross-check", "--pair", "ABC-USD"]) == 0
    assert "2 sources agree; do not add coinbase" in capsys.readouterr().out
