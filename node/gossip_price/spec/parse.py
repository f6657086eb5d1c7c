"""Parse and validate a PriceNetwork, the resource used by `gossip-price up` and Kubernetes.

Parsing returns a frozen, validated model or raises SpecError with every problem. The CLI and the
operator share this parser, so they accept the same manifests. It does not access keys, files or the
Kubernetes API. Operator-only fields such as `nodes.affinity` are passed through.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import Any, Final

from pydantic import ValidationError

from gossip_price.network.document import (
    MEMBER_PAIRS_MAX,
    ZERO_HASH,
    Document,
    Member,
    NetworkFile,
    Peers,
    compute_fallback_delay,
    compute_faulty_default,
    compute_minimum_signers,
    compute_skew,
)
from gossip_price.network.keys import parse_address
from gossip_price.network.pairs import format_pairs
from gossip_price.network.protocols import compute_protocol
from gossip_price.parsing.fields import Part
from gossip_price.parsing.go_settings import find_go_file
from gossip_price.parsing.problems import Problem, ProblemsError, collect_problems, show
from gossip_price.parsing.pyth_feeds import parse_pyth_feeds
from gossip_price.parsing.strict_yaml import load_resource
from gossip_price.spec.backup import NEEDS_MANAGED
from gossip_price.spec.band_rules import find_band_problems, find_named_edges
from gossip_price.spec.ingress import EVIDENCE_NEEDS_MEMBERS
from gossip_price.spec.keys import KeysPart
from gossip_price.spec.parts import (
    ConsensusPart,
    Mode,
    NetworkSpec,
    NodesPart,
    PriceNetwork,
    PricePart,
    get_name,
)
from gossip_price.spec.price_rules import COMPONENTS, check_prices
from gossip_price.spec.pushers import find_pusher_problems
from gossip_price.spec.serving import SECRET_NEEDS_MANAGED

API_VERSION: Final = "gossip-price.io/v1alpha1"
KIND: Final = "PriceNetwork"
#: A proven price is stored after this many settle periods, even if signatures are still arriving.
SETTLE_CAP_FACTOR: Final = 3
NEEDS_BOOTSTRAP: Final = (
    "bootstrap.replicas must be at least 1 unless documentRef or access.peers.bootstrap is set"
)
#: Fields that a supplied network file defines, and that are therefore rejected with documentRef. An
#: empty tuple means the whole section.
_DOCUMENT_FIELDS: Final[Mapping[str, tuple[str, ...]]] = {
    "price": ("interval", "maxDeviation"),
    "consensus": (),
}


class SpecError(ProblemsError):
    """A PriceNetwork is invalid. `problems` lists every error that was found."""


def find_unlisted(spec: NetworkSpec, epochs: Iterable[Document]) -> set[str]:
    """Return the pairs of these epochs that `spec.pairs` lacks, if the spec has that list."""
    if not spec.names_pairs:
        return set()
    return {pair for epoch in epochs for pair in epoch.listed_pairs}.difference(spec.listed_pairs)


def describe_unlisted(spec: NetworkSpec, epochs: Iterable[Document]) -> str | None:
    """Return a warning if epochs that come from elsewhere have pairs that `spec.pairs` lacks."""
    pairs = find_unlisted(spec, epochs)
    if not pairs:
        return None
    return (
        f"the network prices {format_pairs(sorted(pairs))}, which the manifest does not list, so"
        " per-pair limits may be missing; complete spec.pairs"
    )


def check_bands(spec: NetworkSpec) -> list[Problem]:
    """Return the errors in the names of bands, and of edges used as pairs."""
    banded = dict.fromkeys(spec.banded_pairs)
    derived = spec.price.derived
    found = {
        "spec.pairs": find_band_problems(spec.listed_pairs, banded, "set band: true in a manifest"),
        "spec.price.derived": find_named_edges(chain(derived, *derived.values()), banded),
    }
    for index, pusher in enumerate(spec.pushers):
        found[f"spec.pushers[{index}].pairs"] = find_named_edges(pusher.pairs, banded)
    if spec.api is not None:
        feeds = parse_pyth_feeds(spec.api.pyth_feeds or ())
        found["spec.api.pythFeeds"] = find_named_edges((feed.pair for feed in feeds), banded)
    return [Problem(path, None, one, is_sentence=True) for path in found for one in found[path]]


def parse_network(raw: object) -> PriceNetwork:
    """Validate a decoded PriceNetwork resource. Raises SpecError with every problem."""
    problems: list[Problem] = []
    network = None
    try:
        network = PriceNetwork.model_validate(raw)
    except ValidationError as error:
        problems += collect_problems(error, PriceNetwork)
    else:
        spec = network.spec
        problems += check_prices(spec)
        problems += find_pusher_problems(spec.pushers)
        if spec.backup is not None and spec.postgres.managed is None:
            problems.append(Problem("spec.backup", None, NEEDS_MANAGED, is_sentence=True))
        if not (spec.bootstrap.replicas or spec.document_ref or spec.access.peers.bootstrap):
            problems.append(Problem("spec", None, NEEDS_BOOTSTRAP, is_sentence=True))
        replicas = spec.read_replicas
        if replicas and replicas.database_secret_name and spec.postgres.managed is None:
            problems.append(Problem("spec", None, SECRET_NEEDS_MANAGED, is_sentence=True))
        if replicas and any(
            one and one.publish_evidence for one in (spec.ingress, spec.http_route)
        ):
            problems.append(Problem("spec", None, EVIDENCE_NEEDS_MEMBERS, is_sentence=True))
        problems += check_bands(spec)
    given = raw.get("spec") if isinstance(raw, Mapping) else None
    if isinstance(given, Mapping):
        problems += _find_contradictions(given)
    if problems or network is None:
        raise SpecError(problems)
    return network


def load_yaml(text: str) -> dict[str, Any]:
    """Decode a PriceNetwork file without validating it. Raises SpecError with the line number."""
    if API_VERSION not in text and (hint := find_go_file(text)):
        raise SpecError(hint)
    try:
        return load_resource(text, KIND)
    except ProblemsError as error:
        raise SpecError(error.problems) from None


def make_resource(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Wrap `spec` in a PriceNetwork resource named `local`."""
    return {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "metadata": {"name": "local"},
        "spec": dict(spec),
    }


def merge_overrides(resource: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of `resource` with `overrides` applied by path (`spec.price.interval`).

    Nothing is validated. If a path runs through a value that is not a mapping, the override is
    skipped, so that the parser reports the invalid value.
    """
    merged = dict(resource)
    for path, value in overrides.items():
        _set_path(merged, path.split("."), value)
    return merged


def _set_path(mapping: dict[str, Any], path: Sequence[str], value: object) -> None:
    step, *rest = path
    if not rest:
        mapping[step] = value
        return
    existing = mapping.get(step)
    if existing is None or isinstance(existing, Mapping):
        mapping[step] = dict(existing or {})
        _set_path(mapping[step], rest, value)


def _find_contradictions(spec: Mapping[str, Any]) -> list[Problem]:
    """Return the errors that involve several fields, skipping sections that are invalid."""
    nodes = _try(NodesPart, spec.get("nodes"))
    consensus = _try(ConsensusPart, spec.get("consensus"))
    price = _try(PricePart, spec.get("price"))
    keys = _try(KeysPart, spec.get("keys"))
    problems: list[Problem] = []
    if nodes and consensus and spec.get("documentRef") is None:
        problems += _find_quorum_problems(nodes.count, consensus)
    if price:
        if price.min_sources > len(price.sources):
            problems.append(
                Problem(
                    "spec.price.minSources",
                    str(price.min_sources),
                    f"at most the number of sources ({len(price.sources)})",
                )
            )
        names = [source.name for source in price.sources]
        problems += _find_repeated("spec.price.sources", names)
        problems += _find_repeated(COMPONENTS, list(map(get_name, price.components)))
    if isinstance(pairs := spec.get("pairs"), list | tuple):
        given = [pair.get("name") if isinstance(pair, Mapping) else pair for pair in pairs]
        problems += _find_repeated("spec.pairs", [name for name in given if isinstance(name, str)])
        if nodes:
            bands = sum(isinstance(pair, Mapping) and pair.get("band") is True for pair in pairs)
            problems += _find_size_problems(nodes.count, len(pairs), bands)
    if keys:
        numbers = [secret.node for secret in keys.existing]
        problems += _find_repeated("spec.keys.existing", numbers)
    if spec.get("documentRef") is not None:
        problems += _find_document_conflicts(spec)
    return problems


def _find_quorum_problems(count: int, consensus: ConsensusPart) -> Iterable[Problem]:
    faulty = compute_faulty_default(count)
    least = (count + faulty) // 2 + 1
    minimum = consensus.minimum_signers
    path = "spec.consensus.minimumSigners"
    if minimum is None:
        derived = compute_minimum_signers(count, faulty)
        if derived > count:
            yield Problem(
                "spec.nodes.count",
                str(count),
                f"at least {derived}, the default of consensus.minimumSigners; to run with fewer"
                f" members, set that field to {count} (as an option, --minimum-signers {count})",
            )
    elif minimum > count:
        yield Problem(path, str(minimum), f"at most nodes.count ({count})")
    elif minimum < least and consensus.mode is not Mode.EVERY_NODE:
        yield Problem(
            path,
            str(minimum),
            f"at least {least}: twice the threshold must exceed {count} nodes + {faulty} faulty,"
            f" or two conflicting reports could be proven in one round (2·{minimum} ="
            f" {2 * minimum} ≤ {count + faulty})",
        )


def _find_size_problems(count: int, pairs: int, bands: int) -> Iterable[Problem]:
    # The field's own length limit rejects longer lists.
    if pairs <= MEMBER_PAIRS_MAX < count * (pairs + 2 * bands):
        yield Problem(
            "spec.pairs",
            f"{pairs + 2 * bands} pairs" + " (a band counts as two more pairs)" * (bands > 0),
            f"at most {MEMBER_PAIRS_MAX // count} for {count} nodes, because one message holds at"
            f" most {MEMBER_PAIRS_MAX} prices",
        )


def _find_repeated(path: str, values: Sequence[str | int]) -> list[Problem]:
    repeated = sorted((value for value, count in Counter(values).items() if count > 1), key=str)
    return [Problem(path, f"{show(value)} more than once", "unique entries") for value in repeated]


def _find_document_conflicts(spec: Mapping[str, Any]) -> Iterable[Problem]:
    for part, fields in _DOCUMENT_FIELDS.items():
        given = spec.get(part)
        if given is None:
            continue
        within = given if isinstance(given, Mapping) else {}
        paths = [f"{part}.{field}" for field in fields if field in within] if fields else [part]
        for path in paths:
            message = "must not be set with documentRef, whose network file defines it; remove it"
            yield Problem(f"spec.{path}", None, message, is_sentence=True)


def _try[P: Part](model: type[P], raw: object) -> P | None:
    try:
        return model.model_validate({} if raw is None else raw)
    except ValidationError:
        return None


def make_document(
    spec: NetworkSpec, members: Iterable[Member], *, network_id: bytes, start: int
) -> Document:
    """Return the first epoch of a network with these members.

    `network_id` is 32 random bytes. `start` (Unix seconds) is rounded down to a round boundary. The
    default threshold is computed from `members`, which may exceed `nodes.count` if several
    organisations share the network. Raises DocumentError.
    """
    roster = sorted(members, key=lambda member: parse_address(member.address))
    faulty = compute_faulty_default(len(roster))
    interval = spec.price.interval
    consensus = spec.consensus
    return Document(
        protocol=compute_protocol(spec.pairs),
        network_id="0x" + network_id.hex(),
        epoch=1,
        previous=ZERO_HASH,
        start=start - start % interval,
        interval=interval,
        minimum_signers=consensus.compute_threshold(len(roster)),
        faulty=faulty,
        fallback_delay=compute_fallback_delay(interval),
        skew=compute_skew(interval),
        settle=consensus.settle,
        settle_cap=SETTLE_CAP_FACTOR * consensus.settle,
        max_deviation=spec.price.max_deviation,
        pairs=tuple(sorted(spec.pairs)),
        members=tuple(roster),
    )


def make_network_file(
    spec: NetworkSpec, members: Iterable[Member], *, network_id: bytes, start: int
) -> NetworkFile:
    """Return a new network's file, with its first epoch (see `make_document`) and its peers.

    Raises DocumentError.
    """
    peers = spec.access.peers
    return NetworkFile(
        epochs=(make_document(spec, members, network_id=network_id, start=start),),
        peers=Peers(bootstrap=peers.bootstrap, admitted=peers.admitted, listeners=peers.listeners),
    )
