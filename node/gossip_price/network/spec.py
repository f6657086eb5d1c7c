"""The PriceNetwork resource: one file for `gossip-price up` and for Kubernetes. Pure.

A mapping comes in and a frozen, checked value comes out, or SpecError with every problem in it.
Node and operator share this reader, so that what one accepts the other does. It knows nothing
of keys, files or Kubernetes' API; what the operator alone uses (`nodes.affinity` …) is passed
on as it was given.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, TypeVar

from pydantic import ValidationError

from gossip_price.network.conversions import find_unconverted
from gossip_price.network.document import (
    MEMBER_PAIRS_MAX,
    PROTOCOL_VERSION,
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
from gossip_price.network.go_settings import find_go_file
from gossip_price.network.keys import parse_address
from gossip_price.network.price_bounds import BOUNDED_PAIRS_MAX
from gossip_price.network.problems import Problem, ProblemsError, collect_problems, show
from gossip_price.network.source_mapping import format_sources
from gossip_price.network.spec_parts import (
    ConsensusPart,
    KeysPart,
    Mode,
    NetworkSpec,
    NodesPart,
    PriceNetwork,
    PricePart,
    Weights,
)
from gossip_price.network.spec_values import Part
from gossip_price.network.strict_yaml import load_resource

API_VERSION: Final = "gossip-price.io/v1alpha1"
KIND: Final = "PriceNetwork"
#: A proven price is stored after this many settle times even while new signers arrive.
SETTLE_CAP_FACTOR: Final = 3
#: What a supplied document decides; beside a documentRef these fields would only contradict it.
_DOCUMENT_FIELDS: Final[Mapping[str, tuple[str, ...]]] = {
    "pairs": (),
    "price": ("interval", "maxDeviation"),
    "consensus": (),
}

_P = TypeVar("_P", bound=Part)


class SpecError(ProblemsError):
    """A PriceNetwork that cannot be used; `problems` holds every reason."""


def parse_network(raw: object) -> PriceNetwork:
    """Read a decoded PriceNetwork resource. Raises SpecError with every problem."""
    problems: list[Problem] = []
    network = None
    try:
        network = PriceNetwork.model_validate(raw)
    except ValidationError as error:
        problems += collect_problems(error, PriceNetwork)
    else:
        spec = network.spec
        # The pairs of a supplied document are for the nodes to look at.
        pairs = spec.pairs if spec.document_ref is None else ()
        if problem := find_unconverted(pairs, spec.price.sources, spec.price.derived):
            problems.append(Problem("spec.price.sources", None, problem, is_sentence=True))
        if (bounded := len(spec.price_bounds)) > BOUNDED_PAIRS_MAX:
            allowed = f"minPrice or maxPrice on at most {BOUNDED_PAIRS_MAX} pairs"
            problems.append(Problem("spec.pairs", f"{bounded} pairs with bounds", allowed))
    given = raw.get("spec") if isinstance(raw, Mapping) else None
    if isinstance(given, Mapping):
        problems += _find_contradictions(given)
    if problems or network is None:
        raise SpecError(problems)
    return network


def parse_yaml(text: str) -> PriceNetwork:
    """Parse the one PriceNetwork in a YAML or JSON file. Raises SpecError."""
    return parse_network(load_yaml(text))


def load_yaml(text: str) -> dict[str, Any]:
    """Decode such a file without judging its fields. Raises SpecError, which names the line."""
    if API_VERSION not in text and (hint := find_go_file(text)):
        raise SpecError(hint)
    try:
        return load_resource(text, KIND)
    except ProblemsError as error:
        raise SpecError(error.problems) from None


def make_resource(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return the decoded resource of a network on this machine with this spec."""
    return {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "metadata": {"name": "local"},
        "spec": dict(spec),
    }


def lay_over(resource: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    """Return a decoded resource with `overrides`, by path (`spec.price.interval`), laid over it.

    Nothing of `resource` is judged: where it is wrong on an override's way, it stays as it is,
    so that its reader says so.
    """
    laid = dict(resource)
    for path, value in overrides.items():
        _lay(laid, path.split("."), value)
    return laid


def _lay(mapping: dict[str, Any], path: Sequence[str], value: object) -> None:
    step, *rest = path
    if not rest:
        mapping[step] = value
        return
    held = mapping.get(step)
    if held is None or isinstance(held, Mapping):
        mapping[step] = dict(held or {})
        _lay(mapping[step], rest, value)


def _find_contradictions(spec: Mapping[str, Any]) -> list[Problem]:
    """Return what no field can know alone. Parts that are themselves wrong are left aside."""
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
    if isinstance(pairs := spec.get("pairs"), list | tuple):
        given = [pair.get("name") if isinstance(pair, Mapping) else pair for pair in pairs]
        problems += _find_repeated("spec.pairs", [name for name in given if isinstance(name, str)])
        if nodes:
            problems += _find_size_problems(nodes.count, len(pairs))
    if keys:
        numbers = [secret.node for secret in keys.existing]
        problems += _find_repeated("spec.keys.existing", numbers)
    if spec.get("documentRef") is not None:
        problems += _find_document_conflicts(spec)
    return problems


def make_price_variables(price: PricePart) -> dict[str, str]:
    """Return what a node is told of its price sources, as its GP_* variables.

    But for the first two what has its default is left out: another variable is another pod. Secrets
    and ConfigMaps are not here: a node knows files, and who mounts them says where.
    """
    variables = {
        "GP_SOURCES": format_sources(price.sources),
        "GP_MINSOURCES": str(price.min_sources),
    }
    if price.derived:
        variables["GP_DERIVED"] = json.dumps(price.derived)
    if price.weights is not Weights.EQUAL:
        variables["GP_WEIGHTS"] = price.weights.value
    if not price.streams:
        variables["GP_STREAMS"] = "false"
    if price.proxy is not None and price.proxy.url is not None:
        variables["GP_SOURCE_PROXY"] = price.proxy.url
    return variables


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
                f"at least {derived}, which sign where consensus.minimumSigners is left out",
            )
    elif minimum > count:
        yield Problem(path, str(minimum), f"at most nodes.count ({count})")
    elif minimum < least and consensus.mode is not Mode.EVERY_NODE:
        yield Problem(
            path,
            str(minimum),
            f"at least {least}: twice the signers must exceed {count} nodes + {faulty}"
            f" that may lie, else two reports of one round could both be proven"
            f" (2·{minimum} = {2 * minimum} ≤ {count + faulty})",
        )


def _find_size_problems(count: int, pairs: int) -> Iterable[Problem]:
    if pairs <= MEMBER_PAIRS_MAX < count * pairs:  # more than that the field itself refuses
        yield Problem(
            "spec.pairs",
            f"{pairs} pairs",
            f"at most {MEMBER_PAIRS_MAX // count} for {count} nodes: {MEMBER_PAIRS_MAX} prices in"
            " all, which still fit into one message",
        )


def _find_repeated(path: str, values: Sequence[str | int]) -> list[Problem]:
    repeated = sorted((value for value, count in Counter(values).items() if count > 1), key=str)
    return [Problem(path, show(value), "each only once") for value in repeated]


def _find_document_conflicts(spec: Mapping[str, Any]) -> Iterable[Problem]:
    for part, fields in _DOCUMENT_FIELDS.items():
        given = spec.get(part)
        if given is None:
            continue
        within = given if isinstance(given, Mapping) else {}
        paths = [f"{part}.{field}" for field in fields if field in within] if fields else [part]
        for path in paths:
            yield Problem(f"spec.{path}", None, "nothing beside documentRef: the document says it")


def _try(model: type[_P], raw: object) -> _P | None:
    try:
        return model.model_validate({} if raw is None else raw)
    except ValidationError:
        return None


def make_document(
    spec: NetworkSpec, members: Iterable[Member], *, network_id: bytes, start: int
) -> Document:
    """Return the first epoch of a network with these members.

    `network_id` are 32 random bytes; `start` (Unix seconds) is rounded down to a round. The
    threshold left out is derived for the members given, which may be more than `nodes.count`
    where organisations share a network. Raises DocumentError.
    """
    roster = sorted(members, key=lambda member: parse_address(member.address))
    faulty = compute_faulty_default(len(roster))
    interval, consensus = spec.price.interval, spec.consensus
    return Document(
        protocol=PROTOCOL_VERSION,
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
    """Return the file of a new network: its first epoch (see make_document) and its peers.

    Raises DocumentError.
    """
    peers = spec.access.peers
    return NetworkFile(
        epochs=(make_document(spec, members, network_id=network_id, start=start),),
        peers=Peers(bootstrap=peers.bootstrap, admitted=peers.admitted, listeners=peers.listeners),
    )
