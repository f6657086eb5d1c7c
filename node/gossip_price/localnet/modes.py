"""The deprecated `--mode` option of `up`, `network new` and `simulate`."""

from __future__ import annotations

import argparse
from typing import Final

from gossip_price.spec.parts import Mode

_MODES: Final = {mode.value.lower(): mode.value for mode in Mode}


def add_mode(parser: argparse.ArgumentParser) -> None:
    """Add `--mode`, which ignores case and hyphens in its value."""
    parser.add_argument(
        "--mode",
        type=lambda text: _MODES.get(text.replace("-", "").lower(), text),
        choices=list(_MODES.values()),
        help="deprecated and ignored: every network agrees on one report per round",
    )
