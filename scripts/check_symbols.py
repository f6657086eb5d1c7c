"""Compare the presets' symbols with ccxt's: `python scripts/check_symbols.py CCXT_DIRECTORY`.

ccxt's `commonCurrencies` table maps an exchange's symbol to the usual one. Each entry must be
matched by an alias or a conflict in `markets/preset_symbols.py`, or be listed with a reason in
ccxt_ignored.json. The tables are parsed from ccxt's source, so ccxt needs no dependencies.
"""

from __future__ import annotations

import ast
import json
import sys
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Final

from gossip_price.markets.presets import PRESETS
from gossip_price.markets.sources import Source

_IGNORED: Final = Path(__file__).with_name("ccxt_ignored.json")
#: ccxt's module for each preset, where the names differ.
_MODULES: Final = {"coinbase-exchange": "coinbaseexchange"}


def read_table(module: Path) -> dict[str, str]:
    """Return the `commonCurrencies` table of a ccxt exchange module, or {} if it has none."""
    for node in ast.walk(ast.parse(module.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Dict):
            for key, value in zip(node.keys, node.values, strict=True):
                if isinstance(key, ast.Constant) and key.value == "commonCurrencies":
                    return dict(ast.literal_eval(value))
    return {}


def find_differences(
    source: Source, table: Mapping[str, str], ignored: Collection[str]
) -> Iterator[str]:
    """Yield each entry of ccxt's table that `source` does not account for."""
    spellings = {ours: theirs.split("|") for ours, theirs in source.aliases}
    conflicts = dict(source.listing.conflicts)
    for theirs, usual in table.items():
        if theirs == usual or theirs in ignored or theirs in spellings.get(usual, ()):
            continue
        # A symbol that the preset never requests cannot be mistaken for another asset.
        if theirs not in conflicts and theirs in spellings.get(theirs, (theirs,)):
            yield f"{source.name}: ccxt says that {theirs} is {usual}"


def main(directory: Path) -> int:
    """Print the differences, and return 1 if there are any."""
    ignored = json.loads(_IGNORED.read_text(encoding="utf-8"))
    differences: list[str] = []
    entries = 0
    for name, source in PRESETS.items():
        if not source.listing.needs_id:
            table = read_table(directory / f"{_MODULES.get(name, name)}.py")
            entries += len(table)
            differences += find_differences(source, table, ignored.get(name, ()))
    if not entries:
        differences.append("no commonCurrencies table was found; has ccxt changed its format?")
    print("\n".join(differences) or f"all {entries} of ccxt's entries are accounted for")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
