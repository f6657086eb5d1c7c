"""Recognise the refusal of an admission policy, and name the field that may satisfy it."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final

from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX, Condition, shorten

#: How the API server reports the refusal of an admission policy, built in or in a webhook.
DENIED: Final = re.compile(r"ValidatingAdmissionPolicy '|admission webhook \S+ denied")
METADATA_HINT: Final = "labels and annotations that a policy requires go in spec.inheritedMetadata"


def add_admission_hint(condition: Condition) -> Condition:
    """Return the condition, with a hint if it reports that a policy refused an object or pod."""
    if not DENIED.search(condition.message):
        return condition
    hint = f"; {METADATA_HINT}"
    length_max = MESSAGE_LENGTH_MAX - len(hint)
    message = shorten(condition.message, length_max)
    return condition if hint in message else replace(condition, message=message + hint)
