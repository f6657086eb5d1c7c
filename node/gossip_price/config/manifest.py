"""Reads a PriceNetwork manifest outside Kubernetes, and compares it with an epoch."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping
from itertools import chain
from pathlib import Path
from typing import Any

from gossip_price.markets.source_keys import list_refusals
from gossip_price.network.document import MEMBERS_MAX, Document
from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.durations import format_duration
from gossip_price.parsing.problems import Problem
from gossip_price.spec.deprecations import find_deprecations
from gossip_price.spec.parse import (
    SpecError,
    load_yaml,
    merge_overrides,
    parse_network,
)
from gossip_price.spec.parts import NetworkSpec
from gossip_price.spec.price_rules import (
    find_unpriced,
    find_unused_components,
    make_source_problems,
    review_sources,
)
from gossip_price.spec.pushers import warn_of_local_pushers
from gossip_price.spec.resource_warnings import find_resource_warnings
from gossip_price.spec.serving import warn_of_local_replicas
from gossip_price.system.user_files import YAML_BYTES_MAX, UserFileError, read_text


def read_resource(path: Path) -> dict[str, Any]:
    """Decode a PriceNetwork manifest without validating its fields.

    Raises SpecError, with the file's path in the message.
    """
    try:
        return load_yaml(read_text(path, limit=YAML_BYTES_MAX))
    except SpecError as error:
        problems = error.problems
        raise SpecError(problem.within(str(path)) for problem in problems) from None
    except UserFileError as error:
        reason = error.reason
    message = (
        f"cannot be read ({reason}); pass a PriceNetwork manifest such as examples/network.yaml"
    )
    raise SpecError([Problem(f"-f {path}", None, message, is_sentence=True)])


def parse_shared(resource: Mapping[str, Any], path: Path, *, review: bool = True) -> NetworkSpec:
    """Validate the manifest from `path` of a network whose file lists the members.

    Prints its warnings. Raises SpecError, with the path in the message.
    """
    try:
        spec = parse_network(_assume_enough_nodes(resource)).spec
    except SpecError as error:
        raise SpecError(problem.within(str(path)) for problem in error.problems) from None
    print_warnings(spec, lambda problem: problem.within(str(path)), review=review)
    return spec


def _assume_enough_nodes(resource: Mapping[str, Any]) -> Mapping[str, Any]:
    """Keep a threshold without `nodes.count` from being checked against the default count."""
    match resource:
        case {"spec": {"nodes": {"count": _}}}:
            pass
        case {"spec": {"consensus": {"minimumSigners": int(count)}}} if 0 < count <= MEMBERS_MAX:
            return merge_overrides(resource, {"spec.nodes.count": count})
    return resource


def print_warnings(
    spec: NetworkSpec, locate: Callable[[Problem], Problem], *, review: bool = True
) -> None:
    """Print a valid spec's warnings to stderr, with those of `review_sources` if `review` is true.

    `locate` attributes each one to a file or an option.
    """
    local = (*warn_of_local_pushers(spec.pushers), *warn_of_local_replicas(spec.read_replicas))
    weaknesses = chain(*review_sources(spec)) if review else ()
    refusals = list_refusals(spec.price.sources)
    sources = (
        *find_unpriced(spec),
        *find_unused_components(spec),
        *make_source_problems(chain(refusals, weaknesses)),
    )
    for warning in (*find_deprecations(spec), *sources, *local, *find_resource_warnings(spec)):
        print(f"gossip-price: warning: {locate(warning)}", file=sys.stderr)


def compare_fields(wanted: NetworkSpec, existing: Document) -> Iterator[tuple[str, str]]:
    """Yield the path and a description of each field that differs."""
    count = wanted.nodes.count
    consensus = wanted.consensus
    for path, name, requested, actual in (
        ("spec.nodes.count", "nodes", count, len(existing.members)),
        (
            "spec.price.interval",
            "interval",
            format_duration(wanted.price.interval),
            format_duration(existing.interval),
        ),
        (
            "spec.consensus.settle",
            "settle",
            format_duration(consensus.settle),
            format_duration(existing.settle),
        ),
        (
            "spec.consensus.minimumSigners",
            "minimum signers",
            consensus.compute_threshold(count),
            existing.minimum_signers,
        ),
        (
            "spec.price.maxDeviation",
            "max deviation",
            f"{wanted.price.max_deviation / 100:g}%",
            f"{existing.max_deviation / 100:g}%",
        ),
        ("spec.pairs", "pairs", tuple(sorted(wanted.pairs)), existing.pairs),
    ):
        if requested != actual:
            shown = [
                format_pairs(one) if isinstance(one, tuple) else one for one in (requested, actual)
            ]
            yield path, f"{name}: {shown[0]} requested, but the existing network has {shown[1]}"
