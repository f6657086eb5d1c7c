"""Handle unquoted values that YAML 1.1 interprets differently from what the author meant.

PyYAML and kubectl both derive from YAML 1.1. If the intended value is certain, it is used.
Otherwise the value is reported, because a manifest must mean the same here as in a cluster.
"""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Final

from yaml import ScalarNode

from gossip_price.parsing.problems import GIVEN_LENGTH_MAX

#: The boolean fields of a PriceNetwork outside pod templates, where `yes` and `off` are clear.
BOOLEAN_FIELDS: Final = frozenset(
    {"band", "dropOutliers", "halted", "handoversOnly", "inverted", "invertible", "networkPolicies",
     "paused", "podMonitor", "publishEvidence", "rules", "simulated", "streams"}
)  # fmt: skip
#: The last step of the path of a mapping key, and of a list item.
KEY: Final = "<key>"
ITEM: Final = "[]"

_TAG: Final = "tag:yaml.org,2002:"
#: Kubernetes documents these file permissions in octal.
_FILE_MODES: Final = frozenset({"defaultMode", "mode"})
_POD_TEXT_FIELDS: Final = frozenset({"key", "name", "value"})
_POD_TEXT_MAPS: Final = frozenset({"annotations", "labels", "matchLabels", "nodeSelector"})
_SECRET_PATH: Final = re.compile(r"password|token|url|proxy|headers|query|\benv\b", re.IGNORECASE)
_LEADING_ZERO: Final = re.compile(r"[-+]?0[0-7_]+")
#: More than 64 bits: an address or a hash, which kubectl also keeps as text.
_LONG_HEX: Final = re.compile(r"0x[0-9a-fA-F]{17,}")


def correct_type(node: ScalarNode, path: tuple[str, ...]) -> None:
    """Give a scalar its intended type where PyYAML's choice would lose or change the value."""
    kind = node.tag.removeprefix(_TAG)
    text = node.value
    is_number = kind in ("int", "float")
    if (
        kind in ("timestamp", "value")
        or (is_number and (len(text) > GIVEN_LENGTH_MAX or _LONG_HEX.fullmatch(text)))
        or (kind == "float" and _loses_digits(text))
    ):
        node.tag = _TAG + "str"
    elif path[-1] in _FILE_MODES and not node.style and re.fullmatch(r"0o[0-7]{1,4}", text):
        node.tag = _TAG + "int"
        node.value = str(int(text, 8))


def find_ambiguity(node: ScalarNode, path: tuple[str, ...]) -> str | None:
    """Return how the scalar at `path` can be misread and what to write instead; else None."""
    kind = node.tag.removeprefix(_TAG)
    text = node.value
    if kind in ("int", "float") and ":" in text:
        reading = "a base-60 number"
        fix = f"write a duration with units ({_add_units(text)})"
    elif kind == "int" and _LEADING_ZERO.fullmatch(text) and path[-1] not in _FILE_MODES:
        octal, decimal = (int(text.replace("_", ""), base) for base in (8, 10))
        if octal == decimal:
            return None
        reading = f"octal, which is {octal}"
        fix = f"write {decimal} or {octal}"
    elif kind == "bool" and text.lower() not in ("true", "false") and not _takes_boolean(path):
        meaning = "true" if text.lower() in ("yes", "on") else "false"
        reading = f"the boolean {meaning}"
        fix = f"write {meaning} if you mean that"
    else:
        return None
    if _SECRET_PATH.search(".".join(path)):
        return "the value is ambiguous: YAML does not read it as text; put it in quotes"
    return f'{text} is ambiguous: YAML 1.1 reads it as {reading}; {fix}, or "{text}" for text'


def _loses_digits(text: str) -> bool:
    try:
        return Decimal(repr(float(text))) != Decimal(text)
    except (ValueError, ArithmeticError):
        return False


def _add_units(text: str) -> str:
    parts = [part.lstrip("0") or "0" for part in text.partition(".")[0].split(":")]
    choices = ("ms", "hm") if len(parts) == 2 else ("hms",)
    return " or ".join("".join(map(str.__add__, parts, units)) for units in choices)


def _takes_boolean(path: tuple[str, ...]) -> bool:
    if path[-1] in (KEY, ITEM):
        return False
    if "podTemplate" in path:
        return path[-1] not in _POD_TEXT_FIELDS and _POD_TEXT_MAPS.isdisjoint(path)
    if path[-3:-1] == ("managed", "parameters"):
        return True
    # A top-level value is a setting, and each setting checks its own type.
    return len(path) == 1 or path[-1] in BOOLEAN_FIELDS
