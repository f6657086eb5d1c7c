"""Read `halted` and `hours` from a manifest that may be invalid elsewhere.

The brake must work beside any other mistake, and no mistake may release it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import reduce
from typing import Any, Final, cast

from pydantic import ValidationError

from gossip_price.markets.gates import Gates, Idle, spread
from gossip_price.markets.hours import HoursSpec
from gossip_price.parsing.problems import ProblemsError
from gossip_price.parsing.strict_yaml import list_flagged
from gossip_price.spec.parse import SpecError, load_yaml
from gossip_price.spec.parts import ComponentSpec, NetworkSpec, PairSpec
from gossip_price.spec.price_rules import make_plan

_Model = type[PairSpec] | type[ComponentSpec]
_PATHS: Final[Mapping[_Model, tuple[str, ...]]] = {
    PairSpec: ("spec", "pairs"),
    ComponentSpec: ("spec", "price", "components"),
}


def find_idle_pairs(spec: NetworkSpec, time_s: int) -> dict[str, Idle]:
    """Return the pairs, components and rates of a valid spec that are idle at a Unix time."""
    own = spec.gates.find_idle(time_s)
    return spread(own, make_plan(spec)) if own else {}


def update_gates(gates: Gates, resource: Mapping[str, Any]) -> Gates:
    """Return the gates after an edit has led to this unvalidated PriceNetwork.

    Only a valid entry removes a setting. A pair whose entry is gone keeps its settings, because an
    epoch may still have it. Any value of `halted` other than false halts the pair.
    """
    hours = gates.list_hours()
    gated = gates.halted.union(hours)
    halted = set()
    resumed = set()
    for model, entry in _list_entries(resource):
        name = entry["name"]
        if entry.get("halted") is not None and entry["halted"] is not False:
            halted.add(name)
        if name in gated and _is_valid(model, entry):
            resumed.add(name)
            hours.pop(name, None)
        if entry.get("hours") is not None:
            with suppress(ValidationError):
                hours[name] = HoursSpec.model_validate(entry["hours"]).hours
    return Gates.of((gates.halted - resumed) | halted, hours)


def update_gates_from_text(gates: Gates, text: str | None) -> Gates:
    """Like `update_gates`, for the text of a file. One that cannot be loaded can only halt."""
    with suppress(SpecError):
        return update_gates(gates, load_yaml(text or ""))
    try:
        flagged = [list_flagged(text or "", path, "halted") for path in _PATHS.values()]
    except ProblemsError:
        return gates
    return Gates.of(gates.halted.union(*flagged), gates.list_hours())


def _list_entries(resource: Mapping[str, Any]) -> Iterator[tuple[_Model, Mapping[str, Any]]]:
    """Yield each entry that has a name, as a mapping."""
    for model, path in _PATHS.items():
        entries = reduce(_get, path, cast("object", resource))
        for entry in entries if isinstance(entries, list | tuple) else ():
            mapping = entry if isinstance(entry, Mapping) else {"name": entry}
            if isinstance(mapping.get("name"), str):
                yield model, mapping


def _get(section: object, key: str) -> object:
    return section.get(key) if isinstance(section, Mapping) else None


def _is_valid(model: _Model, entry: Mapping[str, Any]) -> bool:
    try:
        model.model_validate(entry)
    except ValidationError:
        return False
    return True
