"""Decide whether a live object differs from its rendered manifest.

An object is applied when its applied-hash annotation does not match the rendered manifest, or when
a rendered field has drifted. A difference that remains right after an apply comes from the API
server or a webhook and is tolerated, because applying again would cause a hot loop.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Any, Final

from gossip_price.parsing.quantities import parse_exact_quantity
from gossip_price_operator.model.names import (
    FIELD_MANAGER,
    GROUP,
    MANAGED_BY,
    REQUESTED_IMAGE,
    TEMPLATE_HASH,
)
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.resources.keys import IDENTITY_KEY
from gossip_price_operator.resources.metadata import compute_hash

#: Annotation on every applied object that holds the hash of its rendered manifest.
APPLIED_HASH: Final = f"{GROUP}/applied-hash"
_ABSENT: Final = "\0absent"
#: Maximum number of differing fields named in a log line.
_FIELDS_LOGGED_MAX: Final = 3


def add_applied_hash(rendered: Manifest, digest: str) -> Manifest:
    """Return a copy of the manifest with `digest` in its applied-hash annotation.

    A workload also records its image. Neither annotation is rendered, so their absence is no drift.
    """
    metadata = dict(rendered["metadata"])
    annotations = {**metadata.get("annotations", {}), APPLIED_HASH: digest}
    if TEMPLATE_HASH in annotations:
        pod = rendered["spec"]["template"]["spec"]
        annotations[REQUESTED_IMAGE] = pod["containers"][0]["image"]
    return {**rendered, "metadata": {**metadata, "annotations": annotations}}


def compute_shape(rendered: Manifest, live: Mapping[str, Any]) -> str:
    """Return a hash of the live object's values for the fields that `rendered` sets."""
    return compute_hash(_project(rendered, live))


def must_apply(
    rendered: Manifest, digest: str, live: Mapping[str, Any] | None, known_shape: str | None
) -> bool:
    """Return whether the live object is missing, outdated or drifted from `rendered`.

    `digest` is the hash of `rendered`. `known_shape` is the result of `compute_shape` right after
    the last apply, or None if it is unknown.
    """
    if live is None or _get_applied_hash(live) != digest:
        return True
    return is_drifted(rendered, live, known_shape)


def is_drifted(rendered: Manifest, live: Mapping[str, Any], known_shape: str | None) -> bool:
    """Return whether a rendered field of the live object changed after the last apply."""
    return not matches_rendered(live, rendered) and compute_shape(rendered, live) != known_shape


def explain(rendered: Manifest, digest: str, live: Mapping[str, Any] | None) -> str:
    """Return the reason for an apply, naming the differing fields and any other writer."""
    if live is None:
        return "it did not exist"
    fields = ", ".join(islice(_find_differences(live, rendered), _FIELDS_LOGGED_MAX))
    known = _get_applied_hash(live)
    if known is None:
        return "adopted because the operator had not applied it before"
    if known == digest:
        return f"{find_other_manager(live) or 'another client'} had changed {fields}"
    return f"new desired value for {fields}" if fields else "some fields are no longer desired"


def find_other_manager(live: Mapping[str, Any] | None) -> str:
    """Return the most recent field manager other than this operator, or "" if there is none."""
    entries = ((live or {}).get("metadata") or {}).get("managedFields") or ()
    others = [entry for entry in entries if entry.get("manager") != FIELD_MANAGER]
    if not others:
        return ""
    return str(max(others, key=lambda entry: str(entry.get("time", ""))).get("manager", ""))


def _find_differences(live: Any, rendered: Any, path: str = "") -> Iterator[str]:
    """Yield the path of each field that differs from `rendered`, without its value."""
    if matches_rendered(live, rendered):
        return
    if isinstance(live, Mapping) and isinstance(rendered, Mapping):
        for key, value in rendered.items():
            if key != TEMPLATE_HASH:  # the hash only duplicates differences in the template
                yield from _find_differences(live.get(key), value, f"{path}.{key}")
    elif isinstance(live, list) and isinstance(rendered, list) and len(live) == len(rendered):
        for at, (has, wants) in enumerate(zip(live, rendered, strict=True)):
            yield from _find_differences(has, wants, f"{path}[{at}]")
    else:
        yield path.removeprefix(".")


def _get_applied_hash(live: Mapping[str, Any]) -> str | None:
    annotations: Mapping[str, str] = live.get("metadata", {}).get("annotations") or {}
    return annotations.get(APPLIED_HASH)


def is_ours(live: Mapping[str, Any]) -> bool:
    """Return whether the operator may manage an existing object.

    That is the case if the operator is one of its field managers, if it has the operator's
    managed-by label (a restored backup loses its field managers), or if it is a Secret with an
    identity key (which may have been recreated by hand).
    """
    metadata = live.get("metadata", {})
    if live.get("kind") == "Secret" and IDENTITY_KEY in (live.get("data") or {}):
        return True
    managers = metadata.get("managedFields") or ()
    is_labelled = (metadata.get("labels") or {}).get(MANAGED_BY) == FIELD_MANAGER
    return is_labelled or any(entry.get("manager") == FIELD_MANAGER for entry in managers)


def _project(wanted: object, live: object) -> object:
    """Return `live` restricted to the keys of `wanted`. Lists of unequal length stay whole."""
    if isinstance(wanted, Mapping) and isinstance(live, Mapping):
        return {key: _project(value, live.get(key, _ABSENT)) for key, value in wanted.items()}
    if isinstance(wanted, list | tuple) and isinstance(live, list | tuple):
        if len(wanted) == len(live):
            return [_project(ours, theirs) for ours, theirs in zip(wanted, live, strict=True)]
        return list(live)
    return live


# --- Comparing live and rendered objects ---

# The API server adds defaults and other controllers add fields, so only rendered fields are
# compared: mappings key by key, and lists element by element.


def matches_rendered(live: Any, rendered: Any) -> bool:
    """Return whether `live` has every value in `rendered`, ignoring additional fields.

    Empty and zero values match a missing field because the API server drops them. Quantities are
    compared numerically, since "1024Mi" is returned as "1Gi".
    """
    if live == rendered:
        return True  # fast path for the common case
    if isinstance(rendered, dict):
        if not isinstance(live, dict):
            return live is None and not rendered
        return all(matches_rendered(live.get(key), value) for key, value in rendered.items())
    if isinstance(rendered, list | tuple):
        if not isinstance(live, list | tuple):
            return live is None and not rendered
        pairs = zip(live, rendered, strict=False)
        return len(live) == len(rendered) and all(
            matches_rendered(has, wants) for has, wants in pairs
        )
    if live is None:
        return not rendered  # the API server omits "", false and 0
    return _is_same_quantity(live, rendered)


def _is_same_quantity(left: object, right: object) -> bool:
    try:
        return parse_exact_quantity(str(left)) == parse_exact_quantity(str(right))
    except (ValueError, ArithmeticError):
        return False
