"""Warnings for deprecated PriceNetwork fields, shared by the CLI and the operator."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.problems import Problem
from gossip_price.spec.parts import NetworkSpec, PairSpec

_MODE_WARNING: Final = "deprecated: every network agrees on one report per round; remove it"


def find_deprecations(spec: NetworkSpec) -> list[Problem]:
    """Return a warning for each deprecated field that `spec` uses."""
    return [Problem(path, None, message, is_sentence=True) for path, message in _find(spec)]


def _find(spec: NetworkSpec) -> Iterator[tuple[str, str]]:
    consensus = spec.consensus
    count = spec.nodes.count
    if consensus.mode is not None:
        yield "spec.consensus.mode", _MODE_WARNING
    threshold = consensus.compute_threshold(count)
    if consensus.minimum_signers not in (None, threshold):
        yield (
            "spec.consensus.minimumSigners",
            f"{consensus.minimum_signers} of {count} was allowed in mode EveryNode but is unsafe"
            f" now, so {threshold} is used; set it to {threshold} or remove it",
        )
    entries = (entry for entry in spec.pair_entries if isinstance(entry, PairSpec))
    if pairs := [entry.name for entry in entries if entry.decimals is not None]:
        yield (
            "spec.pairs[].decimals",
            "deprecated and ignored: all prices have 18 decimals; remove it from"
            f" {format_pairs(pairs)}",
        )
