"""The table of manifest fields that configure a node.

The operator, `up` and `node -f` all make their GP_* variables from it. The operator also reads from
it which image a field needs, and which variables decide a pair's price.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from pydantic.alias_generators import to_snake

from gossip_price.markets.coverage import assign_pairs, list_requested_pairs, resolve_derived
from gossip_price.markets.price_bounds import format_bounds, format_limits
from gossip_price.markets.price_policy import Weights
from gossip_price.markets.source_mapping import format_source, format_sources
from gossip_price.parsing.history_limits import format_age
from gossip_price.spec.parts import NetworkSpec, PairSpec, PricePart
from gossip_price.spec.pushers import PusherPart


class Setting(NamedTuple):
    """A field of `spec`, and the variable that carries it.

    `format` returns the variable's text, or nothing for a value that needs no variable. `since` is
    the first version that accepts the field, unless all do. `parts` has that version for fields
    within the value.
    """

    field: str
    variable: str
    format: Callable[[Any], str] = str
    since: str | None = None
    affects_prices: bool = False
    parts: Mapping[str, str] = {}


Table = tuple[Setting, ...]

# Adding a variable or changing their order restarts the pods, so a default needs no variable.

#: For nodes that query sources. The caller adds the paths of the proxy's Secret and of the CA.
PRICING: Final[Table] = (
    Setting(
        "price.sources",
        "GP_SOURCES",
        format_sources,
        affects_prices=True,
        parts=dict.fromkeys(("maxAge", "pollInterval", "staleAfter", "scale", "inverted"), "0.2.0")
        | dict.fromkeys(("chain.markets.call.result", "chain.markets.call.timeResult"), "0.2.0")
        | {"urlKey": "0.7.0"},
    ),
    Setting("price.minSources", "GP_MINSOURCES", affects_prices=True),
    Setting(
        "price.derived",
        "GP_DERIVED",
        lambda derived: json.dumps(derived) if derived else "",
        affects_prices=True,
    ),
    Setting(
        "price.weights",
        "GP_WEIGHTS",
        lambda weights: "" if weights is Weights.EQUAL else weights.value,
        affects_prices=True,
    ),
    Setting("price.streams", "GP_STREAMS", lambda streams: "" if streams else "false"),
    Setting("price.proxy.url", "GP_SOURCE_PROXY"),
    Setting(
        "pairs",
        "GP_PRICE_BOUNDS",
        lambda bounds: format_bounds(bounds) if bounds else "",
        affects_prices=True,
        parts=dict.fromkeys(("minSources", "minVolume", "outlierLimit"), "0.2.0")
        | dict.fromkeys(("dropOutliers", "maxSpread", "bandFloor"), "0.2.0")
        | {"sources": "0.3.0"},
    ),
)
#: For nodes that sign.
STORAGE: Final[Table] = (
    Setting("history.compactAfter", "GP_COMPACT_AFTER", format_age),
    Setting("history.retention", "GP_RETENTION", format_age),
    Setting("nodes.evidenceSize", "GP_EVIDENCE_MAX_SIZE", since="0.3.0"),
)
#: For all nodes that serve the API, including read replicas.
SERVING: Final[Table] = (
    Setting("api.trustedProxies", "GP_TRUSTEDPROXIES", ",".join, since="0.2.0"),
    Setting("api.rateLimit", "GP_RATELIMIT", since="0.2.0"),
    Setting("api.maxStreams", "GP_MAXSTREAMS", since="0.2.0"),
    Setting("api.pythFeeds", "GP_PYTH_FEEDS", ",".join, since="0.2.0"),
    Setting("api.pythGrid", "GP_PYTH_GRID", since="0.3.0"),
)
SETTINGS: Final[Table] = PRICING + STORAGE + SERVING
#: The first version with each later field of a pusher, which takes options instead of variables.
PUSHER_VERSIONS: Final = {
    "largeMoveMaxFee": "0.2.0",
    "largeMove": "0.2.0",
    "handoversOnly": "0.3.0",
    "retiredPairs": "0.3.0",
    "thresholds": "0.7.0",
}
#: The first version with each preset that 0.1.0 lacks.
PRESET_VERSIONS: Final[Mapping[str, str]] = {}
_PARTIAL_SOURCES_VERSION: Final = "0.6.0"

_INDEX: Final = re.compile(r"\[\d+\]")


def make_variables(spec: NetworkSpec, table: Table) -> dict[str, str]:
    """Return the variables of the table's fields that are set, in the table's order."""
    values = ((one, _read(spec, one.field)) for one in table)
    texts = {one.variable: one.format(value) for one, value in values if value is not None}
    return {name: text for name, text in texts.items() if text}


def make_price_variables(price: PricePart) -> dict[str, str]:
    """Return the variables of a `price` section alone."""
    return make_variables(NetworkSpec.model_construct(price=price), PRICING)


def find_versions(spec: NetworkSpec, table: Table = SETTINGS) -> dict[str, str]:
    """Return the first version of each field that is set and that earlier ones reject, by path."""
    versions = {}
    for one in table:
        if one.since and make_variables(spec, (one,)):
            versions[f"spec.{one.field}"] = one.since
        for index, entry in enumerate(_list_entries(spec, one.field) if one.parts else ()):
            for part in _list_paths(entry):
                if since := one.parts.get(_INDEX.sub("", part)):
                    versions[f"spec.{one.field}[{index}].{part}"] = since
        if one.field == "price.sources":
            versions |= _find_preset_versions(spec)
            versions |= dict.fromkeys(_list_partial_sources(spec), _PARTIAL_SOURCES_VERSION)
    return versions


def find_pusher_versions(part: PusherPart) -> dict[str, str]:
    """Like `find_versions`, for the fields of a pusher."""
    return {name: since for name, since in PUSHER_VERSIONS.items() if getattr(part, to_snake(name))}


def _find_preset_versions(spec: NetworkSpec) -> dict[str, str]:
    versions = {}
    for index, source in enumerate(spec.price.sources):
        since = PRESET_VERSIONS.get(source.name)
        if since and "url" not in format_source(source):  # a custom source may have the same name
            versions[f"spec.price.sources[{index}] (the preset {source.name})"] = since
    return versions


def _list_partial_sources(spec: NetworkSpec) -> Iterator[str]:
    """Yield the sources that cannot tell all pairs apart, unless the other pairs' lists omit them.

    Earlier nodes take no quote from such a source, or take its price for that of another pair.
    """
    sources = assign_pairs(spec.price.sources, spec.price_bounds)
    pairs = spec.listed_pairs if spec.names_pairs else ()
    requested = list_requested_pairs(pairs, (), resolve_derived(spec.price.derived, sources))
    for index, source in enumerate(sources):
        if source.list_missing_placeholders(set(requested) - source.unassigned):
            yield f"spec.price.sources[{index}] (a source that can serve only some of the pairs)"


def _read(spec: NetworkSpec, field: str) -> Any:
    """Return the value of a field, or None if it or its section is omitted."""
    if field == "pairs":
        return spec.price_bounds  # the names reach the nodes in an epoch
    value: Any = spec
    for name in field.split("."):
        value = None if value is None else getattr(value, to_snake(name))
    return value


def _list_entries(spec: NetworkSpec, field: str) -> list[dict[str, Any]]:
    """Return the fields that a node gets for each pair or source."""
    if field == "pairs":
        return [
            format_limits(one.bounds) if isinstance(one, PairSpec) else {}
            for one in spec.pair_entries
        ]
    return list(map(format_source, _read(spec, field)))


def _list_paths(value: object, path: str = "") -> Iterator[str]:
    """Yield the path of every value within JSON values."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from _list_paths(inner, f"{path}.{name}" if path else name)
    elif isinstance(value, list):
        for index, inner in enumerate(value):
            yield from _list_paths(inner, f"{path}[{index}]")
    yield path
