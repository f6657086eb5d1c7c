"""`gossip-price sources`: query each price source once and show which ones fail or deviate.

The command needs no running node and works in the node image. This matters because a source may be
reachable from one location and blocked from another.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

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
from gossip_price.cli.sources_output import (
    BandUnits,
    Pools,
    format_comparison,
    format_json,
    format_tables,
)
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import (
    SourceSettings,
    find_unused_proxies,
    load_source_settings,
    read_raw_settings,
)
from gossip_price.formats.pair_states import describe_idle, make_idle
from gossip_price.legacy.documents import find_price_bounds
from gossip_price.markets.coverage import list_requested_pairs, resolve_derived
from gossip_price.markets.gates import Gates, Idle, spread
from gossip_price.markets.plan import Plan
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_policy import MAX_DEVIATION_BP, UNBOUNDED, PriceBounds, Weights
from gossip_price.markets.source_warnings import SourceWarnings, find_source_warnings
from gossip_price.markets.sources import Source
from gossip_price.network.bands import compute_confidence, find_bands, omit_edges
from gossip_price.network.disagreement import find_deviation_warnings
from gossip_price.network.document import DocumentError, NetworkFile
from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.problems import ProblemsError
from gossip_price.pricing.combining import (
    Combination,
    ResultsBySource,
    Unpriced,
    explain_unavailable,
)
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import SourcePrice
from gossip_price.runtime.controls_watch import ControlsWatch

EXIT_OK: Final = 0
EXIT_SOURCE_PROBLEM: Final = 1
EXIT_CONFIGURATION: Final = 2

PAIR_DEFAULT: Final = "ETH-USD"
#: Time added to the request timeout to allow for work outside the request.
TIMEOUT_MARGIN_S: Final = 1


class _Query(NamedTuple):
    """What to query. `settings` are the `configured` ones with the presets that the command adds.

    `timing` is None if neither a manifest nor a network file gives the interval. `others` are the
    pairs of the manifest that `--pairs` omits.
    """

    configured: SourceSettings
    settings: SourceSettings
    pairs: Sequence[str]
    default_bounds: Mapping[str, PriceBounds] = {}
    max_deviation_bp: int = MAX_DEVIATION_BP
    timing: Timing | None = None
    others: Sequence[str] = ()
    gates: Gates = Gates()
    #: The time that decides which pairs are idle.
    now_s: int = 0

    @property
    def gated(self) -> dict[str, Idle]:
        return self.gates.find_idle(self.now_s)


class _Results(NamedTuple):
    """The outcome of a query. `described` has the responses in the API's format.

    `prices` include the edges of bands, and `misfits` has only configured sources.
    """

    prices: Sequence[SourcePrice]
    responses: Sequence[SourceAnswer]
    described: Mapping[str, Any]
    outcome: Combination
    misfits: Mapping[str, Misfit]
    pools: Pools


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
        " agree; 1 a source failed or deviates by more than 1%, a pair, component or conversion"
        " rate has no price, a pool's tokens are in the wrong order, or a pair has too few sources"
        " that are fast enough for the interval, unless the pair is halted or closed;"
        " 2 the configuration is invalid and no source was"
        " queried."
    )


def run(options: argparse.Namespace) -> int:
    """Query the sources and print the results.

    Returns 0 if all sources agree, 1 if a source fails or deviates or a price is missing, late or
    reversed, and 2 if the configuration is invalid.
    """
    try:
        query = _read_query(options)
        results = asyncio.run(_query_sources(query))
    except (ProblemsError, DocumentError, OSError) as error:
        print(f"gossip-price sources: {error}", file=sys.stderr)
        return EXIT_CONFIGURATION

    listed = set(omit_edges(query.pairs))
    prices = [one for one in results.prices if one.pair in listed]
    bands = _compute_bands(query.pairs, results.prices)
    late_pairs = _find_late_pairs(query, results)
    reversals = _list_reversals(query, results.pools)
    warnings = _list_warnings(query, results, late_pairs) + reversals
    outcome = results.outcome
    comparisons = None
    if options.cross_check:
        outcome = _combine_configured(query, outcome.by_source)
        comparisons = _cross_check(query, prices, results.responses, outcome)
    unneeded = outcome.unneeded
    unpriced = [one for one in outcome.list_unpriced() if one.pair not in unneeded]
    idle = make_idle(query.gates, spread(query.gated, outcome.plan), query.now_s, query.now_s)

    if options.json:
        print(
            format_json(
                results.described,
                bands,
                results.pools,
                unpriced,
                idle=idle,
                warnings=warnings,
                comparisons=comparisons,
            )
        )
    else:
        now_ms = int(time.time() * 1000)
        lines = format_tables(
            prices,
            bands,
            results.responses,
            results.pools,
            unpriced,
            expected_unlisted=_find_expected_unlisted(query, results.responses, unpriced),
            now_ms=now_ms,
        )
        lines += describe_idle(idle)
        lines += [f"warning: {one}" for one in warnings]
        if comparisons is not None:
            lines += ["", *map(format_comparison, comparisons)]
        print("\n".join(lines))

    if comparisons is None:
        is_ok = not any(_has_problem(one) for one in results.responses if one.pair not in unneeded)
    else:
        is_ok = not any(one.problem for one in comparisons if one.pair not in unneeded)
    if is_ok and not unpriced and not late_pairs and not reversals:
        return EXIT_OK
    if query.settings.read_source_proxy() is None and (unused := find_unused_proxies(os.environ)):
        print(f"gossip-price sources: {unused}", file=sys.stderr)
    return EXIT_SOURCE_PROBLEM


def _read_query(options: argparse.Namespace) -> _Query:
    """Read the settings. The options override the manifest, which overrides the network file."""
    given = read_raw_settings(os.environ, options.config)
    spec = None
    if options.file is not None:
        manifest = HostManifest(options.file, os.environ)
        given |= manifest.make_source_variables() | manifest.find_source_files(given)
        spec = manifest.spec
    configured = load_source_settings(given)
    network = _read_network(given.get("GP_NETWORK_FILE"), is_needed=not (options.pairs or spec))

    known_pairs: Sequence[str] = (PAIR_DEFAULT,)
    max_deviation_bp = MAX_DEVIATION_BP
    timing = None
    default_bounds = find_price_bounds(network)
    if network is not None:
        epoch = network.epochs[-1]
        known_pairs = epoch.pairs
        max_deviation_bp = epoch.max_deviation
        timing = Timing.of(epoch)
    if spec is not None:
        known_pairs = spec.pairs
        max_deviation_bp = spec.price.max_deviation
        default_bounds = {}
        if spec.document_ref is None:
            timing = Timing.from_interval(spec.price.interval)
    pairs = _complete_bands(options.pairs or known_pairs, known_pairs)
    manifest_pairs = spec.pairs if spec is not None and spec.names_pairs else ()
    return _Query(
        configured=configured,
        settings=_add_presets(configured, is_cross_check=options.cross_check),
        pairs=pairs,
        default_bounds=default_bounds,
        max_deviation_bp=max_deviation_bp,
        timing=timing,
        others=[pair for pair in manifest_pairs if pair not in pairs],
        gates=spec.gates if spec else _read_gates(given.get("GP_NETWORK_FILE")),
        now_s=int(time.time()),
    )


def _read_gates(network_file: str | None) -> Gates:
    """Return the gates that a node without a manifest has. Raises SettingsError."""
    if not network_file:
        return Gates()
    return ControlsWatch(Path(network_file), pricing="", max_edit_bp=None).controls.gates or Gates()


def _add_presets(configured: SourceSettings, *, is_cross_check: bool) -> SourceSettings:
    """Return the settings with every preset, for a cross-check or if no source is configured."""
    if is_cross_check:
        sources = add_references(configured.sources)
        bounds = configured.price_bounds and admit_references(configured.price_bounds)
        return configured.model_copy(
            update={"sources": sources, "min_sources": 1, "price_bounds": bounds}
        )
    if "sources" not in configured.model_fields_set:
        return configured.model_copy(update={"sources": tuple(PRESETS.values())})
    return configured


def _complete_bands(pairs: Sequence[str], known: Sequence[str]) -> tuple[str, ...]:
    """Add the rest of each `known` band that `pairs` name by its pair or by an edge."""
    bands = ((pair, *edges) for pair, edges in find_bands(known).items())
    named = set(pairs)
    rest = (one for band in bands if named.intersection(band) for one in band if one not in named)
    return (*pairs, *rest)


async def _query_sources(query: _Query) -> _Results:
    settings = query.settings
    timing = query.timing
    source = make_price_source(settings, query.pairs, query.default_bounds)
    try:
        # `coinbase-exchange` gets two requests a second, even for pairs that a node would stream.
        requested = list_requested_pairs(query.pairs, settings.sources, settings.derived)
        sending_s = min(len(requested), SEPARATE_PAIRS_MAX) // 2
        deadline_s = settings.source_timeout_s + TIMEOUT_MARGIN_S + sending_s
        prices = await source.probe(query.pairs, deadline_s, query.max_deviation_bp, query.gated)
        responses = source.describe()
        described = msgspec.to_builtins(describe_sources(source))
        outcome = source.outcome
        assert outcome is not None  # noqa: S101  # `probe` sets it
        pools = await source.describe_pools()
        misfits = {}
        if timing is not None:
            if any((one.latency_ms or 0) > timing.deadline_s * 1_000 for one in responses):
                # Measure again over open connections, as a node would.
                await source.probe(query.pairs, deadline_s)
            misfits = source.find_misfits(timing)
    finally:
        await source.aclose()
    names = (one.name for one in query.configured.sources)
    own_misfits = {name: misfits[name] for name in names if name in misfits}
    return _Results(prices, responses, described, outcome, own_misfits, pools)


def _compute_bands(pairs: Sequence[str], prices: Sequence[SourcePrice]) -> dict[str, BandUnits]:
    """Return the band of each pair that has one and is priced."""
    units = {one.pair: one.price for one in prices}
    bands = {}
    for pair, (low, high) in find_bands(pairs).items():
        if units[pair]:
            confidence = compute_confidence(units[pair], units[low], units[high])
            bands[pair] = BandUnits(units[low], units[high], confidence)
    return bands


def _find_late_pairs(query: _Query, results: _Results) -> list[str]:
    """Return the pairs that the configured sources price only with the help of a slow one."""
    slow = [name for name, misfit in results.misfits.items() if misfit.is_slow]
    if not slow:
        return []
    timely = {**results.outcome.by_source, **{name: {} for name in slow}}
    priced_in_time = set(_list_priced(query, timely))
    priced = _list_priced(query, results.outcome.by_source)
    return [pair for pair in priced if pair not in priced_in_time]


def _list_priced(query: _Query, by_source: ResultsBySource) -> list[str]:
    """Return the pairs that a node would price from these results."""
    outcome = _combine_configured(query, by_source)
    return [pair for pair in outcome.plan.pairs if outcome.has_price(pair)]


def _plan_configured(query: _Query, pairs: Sequence[str]) -> Plan:
    """Return the plan that a node would have for these pairs, without the added presets."""
    configured = query.configured
    bounds = query.default_bounds if configured.price_bounds is None else configured.price_bounds
    return Plan(pairs, configured.sources, configured.derived, configured.min_sources, bounds)


def _combine_configured(query: _Query, by_source: ResultsBySource) -> Combination:
    """Combine the results as a node would, without the added presets."""
    plan = _plan_configured(query, query.pairs)
    own = explain_unavailable(plan)
    for name, planned in plan.by_source.items():
        # A cross-check also asks the configured presets that a pair does not name.
        given = by_source[name]
        own[name] |= {pair: given[pair] for pair in planned.requested if pair in given}
    is_weighted = query.configured.weights is Weights.VOLUME
    return Combination(plan, own, is_weighted=is_weighted, gated=query.gated)


def _find_expected_unlisted(
    query: _Query, responses: Sequence[SourceAnswer], unpriced: Sequence[Unpriced]
) -> set[tuple[str, str]]:
    """Return each (source name, pair) that is `unlisted` and needs no action from the user."""
    plan = _plan_configured(query, query.pairs)
    configured = {source.name: source for source in plan.sources}
    without_price = {one.pair for one in unpriced}
    expected = set()
    for response in responses:
        if response.reason is not Reason.UNLISTED or response.pair in without_price:
            continue
        source = configured.get(response.source)
        if source is None or not _is_configured_for(source, response.pair, plan):
            expected.add((response.source, response.pair))
    return expected


def _is_configured_for(source: Source, pair: str, plan: Plan) -> bool:
    """Return whether the user has named `source` for `pair`, or has written its market's name."""
    if pair in source.named_by:
        return True
    if pair not in plan.by_source[source.name].requested:
        return False
    if source.is_custom:
        # A mistake in the URL or path can look like a missing market.
        return True
    market = source.find_market(pair).fill("{pair}")
    preset_market = PRESETS[source.name].find_market(pair).fill("{pair}")
    return market != preset_market


def _list_warnings(query: _Query, results: _Results, late_pairs: Sequence[str]) -> list[str]:
    """Return the warnings about the user's settings, without the presets that the command adds."""
    configured = query.configured
    unlisted = results.outcome.find_unlisted()

    def review(pairs: Sequence[str]) -> SourceWarnings:
        return find_source_warnings(_plan_configured(query, pairs), unlisted)

    ambiguous, dependent, fragile = review(query.pairs)
    if query.others:
        # A node observes all pairs together, and may then lack a quote that this query has.
        together = review([*query.pairs, *query.others]).ambiguous
        ambiguous = [
            one if one in ambiguous else f"with all of the manifest's pairs, {one}"
            for one in together
        ]
    warnings = ambiguous + dependent + fragile
    warnings += (
        _explain_undated(source)
        for source in configured.sources
        if source.is_undated and source.stale_after_s is None
    )
    warnings += (misfit.message for misfit in results.misfits.values())
    if late_pairs:
        warnings.append(
            f"{format_pairs(late_pairs)}: too few sources respond in time for a price; add a faster"
            " source, or use longer rounds"
        )
    warnings += find_deviation_warnings(query.max_deviation_bp)
    return warnings


def _list_reversals(query: _Query, pools: Pools) -> list[str]:
    """Return a warning for each pool in which only the wrong token has the symbol of the base.

    Anyone can give a token any symbol, so a node makes no such check.
    """
    inverted = {source.name for source in query.settings.sources if source.inverted}
    warnings = []
    for (name, pair), pool in pools.items():
        symbol = pair.partition("-")[0]
        tokens = {"base": pool.base, "quote": pool.quote}
        fields = [field for field, token in tokens.items() if token.has_symbol(symbol)]
        wrong = "base" if name in inverted else "quote"
        if fields == [wrong]:
            cause = f"the pool's `{wrong}` has the symbol {symbol}"
            if name in inverted:
                cause += " and the source is `inverted`"
            warnings.append(
                f"{name} gives the reciprocal of {pair}, because {cause}; swap `base` and `quote`"
            )
    return warnings


def _explain_undated(source: Source) -> str:
    subject = f"{source.name} or its stream" if source.stream else source.name
    return (
        f"{subject} has no timestamp, book or volume, so it stops counting once its prices have not"
        " changed for an hour; set timePath, or set staleAfter above its longest quiet period, as"
        " in `staleAfter: 6h`, or `staleAfter: never` for a fixed peg"
    )


def _cross_check(
    query: _Query,
    prices: Sequence[SourcePrice],
    responses: Sequence[SourceAnswer],
    outcome: Combination,
) -> list[Comparison]:
    """Compare the configured sources, which gave `outcome`, with the presets that were added."""
    configured = query.configured
    extended = query.settings
    pairs = [one.pair for one in prices]
    derived = resolve_derived(extended.derived, extended.sources)
    names = [source.name for source in configured.sources]
    failures = {one.pair: one.detail for one in outcome.list_unpriced()}
    comparisons = []
    for pair in list_requested_pairs(pairs, (), derived):
        own = (configured.price_bounds or {}).get(pair, UNBOUNDED)
        comparisons.append(compare(pair, responses, own.sources or names, failures.get(pair, "")))
    direct: Sequence[SourceAnswer] = ()
    if computed := [pair for pair in pairs if pair in derived]:
        # A pair's own sources may be custom ones, which this query lacks.
        bounds = {
            pair: one._replace(sources=None) for pair, one in (extended.price_bounds or {}).items()
        }
        references = extended.model_copy(
            update={"sources": add_references(()), "derived": {}, "price_bounds": bounds}
        )
        direct_query = _Query(configured, references, computed)
        direct = asyncio.run(_query_sources(direct_query)).responses
    return compare_derived(prices, direct, comparisons, derived)


def _has_problem(response: SourceAnswer) -> bool:
    """Return whether a source failed or deviates. Not listing a pair is not a failure."""
    is_wrong = response.reason not in (None, Reason.UNLISTED, Reason.HALTED, Reason.CLOSED)
    return is_wrong or abs(response.deviation_bp or 0) > MAX_DEVIATION_BP


def _read_network(path: object, *, is_needed: bool) -> NetworkFile | None:
    """Read the network file, if one is set. An unusable file is an error only if it is needed."""
    try:
        return None if path is None else read_network(Path(str(path)))
    except (DocumentError, OSError):
        if is_needed:
            raise
        return None
