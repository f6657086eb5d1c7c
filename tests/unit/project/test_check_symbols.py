"""The comparison of the presets' symbols with ccxt's tables."""

from __future__ import annotations

from pathlib import Path

from check_symbols import find_differences, read_table
from gossip_price.markets.presets import PRESETS


def test_only_entries_that_could_price_another_asset_are_reported(tmp_path: Path) -> None:
    table = {"UST": "USDT", "XCH": "XCHF", "WBT": "WBTC", "NEW": "Other", "OLD": "Gone", "A": "A"}
    module = tmp_path / "bitfinex.py"
    module.write_text(
        f"def describe(self):\n    return {{'id': self.id, 'commonCurrencies': {table}}}"
    )
    differences = find_differences(PRESETS["bitfinex"], read_table(module), ["OLD"])
    assert list(differences) == ["bitfinex: ccxt says that NEW is Other"]
