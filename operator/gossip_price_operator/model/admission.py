"""Name the field that may satisfy an admission policy."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX, Cause, Condition, shorten

METADATA_HINT: Final = "labels and annotations that a policy requires go in spec.inheritedMetadata"


def add_admission_hint(condition: Condition) -> Condition:
    """Return the condition, with a hint if it reports that a policy refused an object or pod."""
    if Cause.DENIED not in condition.cause:
        return condition
    hint = f"; {METADATA_HINT}"
    message = shorten(condition.message, MESSAGE_LENGTH_MAX - len(hint))
    # The remedy of a failed write has the hint already, unless a long error displaces it.
    return condition if hint in message else replace(condition, message=message + hint)
