"""`gossip-price sources`: query each price source once and show which ones fail or deviate.

The command needs no running node and works in the node image. This matters because a source may be
reachable from one location and blocked from another.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import sys
import time
from collections.abc import Mapping, Sequence
from decimal import Context
from pathlib import Path
from typing import Any, Final

from gossip_price.adapters.network_file import read_network
from gossip_price.adapters.sources import SourceAnswer
from gossip_price.adapters.sources.cross_check import (
    TOLERANCE,
    Comparison,
    add_references,
    admit_references,
    compare,
    compare_derived,
)
from gossip_price.adapters.sources.schedule import Misfit, Timing
from gossip_price.adapters.sources.source_json import describe_sources
from gossip_price.adapters.sources.stream import SEPARATE_PAIRS_MAX
from gossip_price.cli.shared_options import add_pairs_option
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import (
    SourceSettings,
    find_unused_proxies,
    load_source_settings,
    read_raw_settings,
)
from gossip_price.legacy.documents import find_price_bounds
from gossip_price.markets.coverage import assign_pairs, list_requested_pairs, resolve_derived
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_policy import MAX_DEVIATION_BP, UNBOUNDED, PriceBounds
from gossip_price.markets.source_warnings import find_source_warnings
from gossip_price.network.bands import compute_confidence, find_bands, omit_edges
from gossip_price.network.disagreement import find_deviation_warnings
from gossip_price.network.document import DocumentError, NetworkFile
from gossip_price.parsing.problems import ProblemsError
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import SourcePrice

EXIT_OK: Final = 0
EXIT_SOURCE_PROBLEM: Final = 1
EXIT_CONFIGURATION: Final = 2

PAIR_DEFAULT: Final = "ETH-USD"
#: Time added to the request timeout to allow for work outside the request.
TIMEOUT_MARGIN_S: Final = 1
_DIGITS: Final = Context(prec=10)
_HEADINGS: Final = ("source", "market", "price", "deviation", "age", "latency", "")
#: Whether each column is numeric, and therefore right-aligned.
_IS_NUMBER: Final = (False, False, True, True, True, True, False)


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_pairs_option(
        parser, "to query", f"the pairs in -f or GP_NETWORK_FILE, otherwise {PAIR_DEFAULT}"
    )
    parser.add_argument(
        "-f",
        "--file",
        type=Path,
        metavar="FILE",
        help="PriceNetwork manifest with the sources, pairs and their limits (default: none)",
    )
    parser.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="YAML file of settings; GP_* environment variables override it (default: none)",
    )
    parser.add_argument(
        "--cross-check",
        action="store_true",
        help="also query all other built-in sources (presets), and exit with 1 if a configured"
        f" price is more than {TOLERANCE:.0%}% from the rest, a configured source fails, or there"
        " is nothing to compare with",
    )
    parser.add_argument(
        "--json", action="store_true", help="print one JSON object instead of tables"
    )
    parser.epilog = (
        "Queries the sources in the manifest or in GP_SOURCES as a node with the same settings"
        " would. If no source is configured, it queries all built-in sources (presets), and"
        " --cross-check compares the default source with the others. Exit codes: 0 all sources"
        " agree; 1 a source failed, deviates by more than 1% or is too slow for the interval, or a"
        " pair has no price; 2 the configuration is invalid and no source was queried."
    )


def run(options: argparse.Namespace) -> int:
    """Query the sources and print the results.

    Returns 0 if all sources agree, 1 if a source fails, deviates or is too slow or a pair has no
    price, and 2 if the configuration is invalid.
    """
    try:
        given, pairs = read_raw_settings(os.environ, options.config), options.pairs
        known: Sequence[str] = ()
        deviation_bp, timing = 0, None
        if options.file is not None:
            manifest = HostManifest(options.file, os.environ)
            given |= manifest.make_source_variables() | manifest.find_source_files(given)
            known, deviation_bp = manifest.spec.pairs, manifest.spec.price.max_deviation
            if manifest.spec.document_ref is None:
                timing = Timing.from_interval(manifest.spec.price.interval)
        settings = load_source_settings(given)
        configured = settings
        if options.cross_check:
            sources = add_references(settings.sources)
            bounds = settings.price_bounds and admit_references(settings.price_bounds)
            settings = settings.model_copy(
                update={"sources": sources, "min_sources": 1, "price_bounds": bounds}
            )
        elif "sources" not in settings.model_fields_set:
            settings = settings.model_copy(update={"sources": tuple(PRESETS.values())})
        network = _read_network(given.get("GP_NETWORK_FILE"), is_needed=not (pairs or known))
        known = known or (network.epochs[-1].pairs if network else (PAIR_DEFAULT,))
        deviation_bp = deviation_bp or (
            network.epochs[-1].max_deviation if network else MAX_DEVIATION_BP
        )
        timing = timing or (Timing.of(network.epochs[-1]) if network else None)
        pairs = _complete_bands(pairs or known, known)
        default_bounds = find_price_bounds(network) if options.file is None else {}
        prices, responses, described, found = asyncio.run(
            _query_sources(settings, pairs, default_bounds, deviation_bp, timing)
        )
    except (ProblemsError, DocumentError, OSError) as error:
        print(f"gossip-price sources: {error}", file=sys.stderr)
        return EXIT_CONFIGURATION
    units = {one.pair: one.price for one in prices}
    bands = {
        pair: (units[low], units[high], compute_confidence(units[pair], units[low], units[high]))
        for pair, (low, high) in find_bands(pairs).items()
        if units[pair]
    }
    if bands:
        described["bands"] = {
            pair: dict(zip(("low", "high", "confidence"), map(format_price, band), strict=True))
            for pair, band in bands.items()
        }
    listed = set(omit_edges(pairs))
    prices = tuple(one for one in prices if one.pair in listed)
    lines = _format(prices, bands, responses, int(time.time() * 1000))
    misfits = [found[one.name] for one in configured.sources if one.name in found]
    described["warnings"] = [
        *_list_warnings(configured, pairs, responses),
        *(one.message for one in misfits),
        *find_deviation_warnings(deviation_bp),
    ]
    lines += [f"warning: {one}" for one in described["warnings"]]
    is_ok = not any(map(_has_problem, responses)) and all(one.price for one in prices)
    if options.cross_check:
        comparisons = _cross_check(configured, settings, prices, responses)
        described = {**described, "crossCheck": [one._asdict() for one in comparisons]}
        lines += ["", *map(_format_comparison, comparisons)]
        is_ok = not any(one.problem for one in comparisons)
    print(json.dumps(described) if options.json else "\n".join(lines))
    if is_ok and not any(one.is_slow for one in misfits):
        return EXIT_OK
    if settings.read_source_proxy() is None and (unused := find_unused_proxies(os.environ)):
        print(f"gossip-price sources: {unused}", file=sys.stderr)
    return EXIT_SOURCE_PROBLEM


def _complete_bands(pairs: Sequence[str], known: Sequence[str]) -> tuple[str, ...]:
    """Add the rest of each `known` band that `pairs` name by its pair or by an edge."""
    bands = ((pair, *edges) for pair, edges in find_bands(known).items())
    named = set(pairs)
    rest = (one for band in bands if named.intersection(band) for one in band if one not in named)
    return (*pairs, *rest)


async def _query_sources(
    settings: SourceSettings,
    pairs: Sequence[str],
    default_bounds: Mapping[str, PriceBounds],
    max_deviation_bp: int = MAX_DEVIATION_BP,
    timing: Timing | None = None,
) -> tuple[tuple[SourcePrice, ...], tuple[SourceAnswer, ...], Any, dict[str, Misfit]]:
    """Return the prices, the responses, those in the API's format, and the misfits for `timing`."""
    source = make_price_source(settings, pairs, default_bounds)
    try:
        # `coinbase-exchange` gets two requests a second, even for pairs that a node would stream.
        requested = list_requested_pairs(pairs, settings.sources, settings.derived)
        sending_s = min(len(requested), SEPARATE_PAIRS_MAX) // 2
        deadline_s = settings.source_timeout_s + TIMEOUT_MARGIN_S + sending_s
        prices = await source.probe(pairs, deadline_s, max_deviation_bp)
        responses, described = source.describe(), dict(describe_sources(source))
        if timing and any((one.latency_ms or 0) > timing.deadline_s * 1_000 for one in responses):
            await source.probe(pairs, deadline_s)  # over open connections, as a node would
        return prices, responses, described, source.find_misfits(timing) if timing else {}
    finally:
        await source.aclose()


def _list_warnings(
    configured: SourceSettings, pairs: Sequence[str], responses: Sequence[SourceAnswer]
) -> list[str]:
    """Return the warnings about the user's settings, without the presets that the command adds."""
    bounds = configured.price_bounds or {}
    dependent, fragile = find_source_warnings(
        pairs,
        assign_pairs(configured.sources, bounds),
        resolve_derived(configured.derived, configured.sources),
        min_sources=configured.min_sources,
        bounds=bounds,
        unlisted={(one.source, one.pair) for one in responses if one.reason == "unlisted"},
        quoted={(one.source, one.pair) for one in responses if one.price},
    )
    return dependent + fragile


def _cross_check(
    configured: SourceSettings,
    extended: SourceSettings,
    prices: Sequence[SourcePrice],
    responses: Sequence[SourceAnswer],
) -> list[Comparison]:
    """Compare the configured sources with those that `extended` adds to them."""
    pairs = [one.pair for one in prices]
    derived = resolve_derived(extended.derived, extended.sources)
    names = [source.name for source in configured.sources]
    comparisons = []
    for pair in list_requested_pairs(pairs, (), derived):
        on_chain = any(one.find_chain_market(pair) for one in configured.sources)
        needed = 1 if on_chain and pair not in pairs else configured.min_sources
        own = (configured.price_bounds or {}).get(pair, UNBOUNDED)
        comparisons.append(
            compare(pair, responses, own.sources or names, own.min_sources or needed)
        )
    direct: Sequence[SourceAnswer] = ()
    if computed := [pair for pair in pairs if pair in derived]:
        # A pair's own sources may be custom ones, which this query lacks.
        bounds = {
            pair: one._replace(sources=None) for pair, one in (extended.price_bounds or {}).items()
        }
        references = extended.model_copy(
            update={"sources": add_references(()), "derived": {}, "price_bounds": bounds}
        )
        _, direct, *_ = asyncio.run(_query_sources(references, computed, {}))
    return compare_derived(prices, direct, comparisons, derived)


def _has_problem(response: SourceAnswer) -> bool:
    """Return whether a source failed or deviates. Not listing a pair is not a failure."""
    is_wrong = response.reason not in ("", "unlisted")
    return is_wrong or abs(response.deviation_bp or 0) > MAX_DEVIATION_BP


def _format(
    prices: Sequence[SourcePrice],
    bands: Mapping[str, tuple[int, int, int]],
    responses: Sequence[SourceAnswer],
    now_ms: int,
) -> list[str]:
    """Return the output lines: for each pair, its price, its band and a table of sources."""
    lines = []
    shown = {one.pair: one for one in prices}
    for pair in dict.fromkeys([*shown, *(one.pair for one in responses)]):
        aggregate = shown.get(pair)
        if aggregate is None:
            lines.append(f"{pair}  (used to calculate other pairs)")
        elif aggregate.price:
            count = len(aggregate.sources)
            lines.append(
                f"{pair}  {_shorten(aggregate.price)}  from {count} source{'s' * (count > 1)}"
            )
            if pair in bands:
                low, high, confidence = bands[pair]
                share = confidence / aggregate.price
                lines[-1] += f"  band {_shorten(low)} to {_shorten(high)}, confidence {share:.2%}"
        elif any(one.pair == pair for one in responses):
            lines.append(f"{pair}  NO PRICE: {aggregate.reason}")
        else:  # a derived pair has no rows that explain it
            lines.append(f"{pair}  NO PRICE: {aggregate.reason}: {aggregate.detail}")
        rows = [_make_row(one, now_ms) for one in responses if one.pair == pair]
        lines += [f"  {line}" for line in _align([_HEADINGS, *rows])] if rows else []
        lines.append("")
    return lines[:-1]


def _format_comparison(one: Comparison) -> str:
    verdict = f"FAILED: {one.problem}"
    if not one.problem:
        verdict = f"{one.compared - len(one.far)} sources agree"
        verdict += f"; do not add {', '.join(one.far)}, whose price differs" if one.far else ""
    return f"cross-check {one.pair}: {verdict}"


def _make_row(response: SourceAnswer, now_ms: int) -> tuple[str, ...]:
    # Flag with text instead of colour, which pipes drop and some users cannot distinguish.
    mark = "DEVIATES" if abs(response.deviation_bp or 0) > MAX_DEVIATION_BP else ""
    problem = f"{response.reason}: {response.detail}" if response.reason else ""
    return (
        response.source,
        response.market,
        _shorten(response.price) if response.price else "-",
        "-" if response.deviation_bp is None else f"{response.deviation_bp / 10_000:+.2%}",
        "-" if response.time_ms is None else f"{max(0, now_ms - response.time_ms) / 1000:.0f} s",
        f"{response.latency_ms} ms" if response.price else "-",
        f"{mark} {problem}".strip(),
    )


def _shorten(price: int) -> str:
    """Format a price with at most 10 significant digits."""
    return f"{_DIGITS.create_decimal(format_price(price)).normalize():f}"


def _align(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    columns = list(zip(widths, _IS_NUMBER, strict=True))
    return [
        "  ".join(
            cell.rjust(width) if is_number else cell.ljust(width)
            for cell, (width, is_number) in zip(row, columns, strict=True)
        ).rstrip()
        for row in rows
    ]


def _read_network(path: object, *, is_needed: bool) -> NetworkFile | None:
    """Read the network file, if one is set. An unusable file is an error only if it is needed."""
    try:
        return None if path is None else read_network(Path(str(path)))
    except (DocumentError, OSError):
        if is_needed:
            raise
        return None
