"""The `inheritedMetadata` section of the PriceNetwork spec."""

from __future__ import annotations

import re
from typing import Annotated, Final

from pydantic import AfterValidator, Field, StrictStr

from gossip_price.parsing.fields import Part
from gossip_price.parsing.problems import make_hidden_error, show

_WORD: Final = "[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?"
_LABEL: Final = "[a-z0-9]([-a-z0-9]*[a-z0-9])?"
KEY_PATTERN: Final = f"^({_LABEL}([.]{_LABEL})*/)?{_WORD}$"
_PREFIX_LENGTH_MAX: Final = 253
_WORD_ALLOWED: Final = (
    "at most 63 letters, digits, dashes, underscores and dots, with a letter or digit at both ends"
)
#: Keys that the operator or Kubernetes sets. They would break a selector, a Service or the binding
#: of a volume, let `kubectl apply --prune` delete the keys, or be reverted forever.
RESERVED_PATTERN: Final = (
    "^((gossip-price[.]io"
    "|(apps|applyset|batch|deployment|pv|statefulset|volume|volume[.]beta)[.]kubernetes[.]io)/.*"
    "|kubectl[.]kubernetes[.]io/last-applied-configuration"
    "|service[.]kubernetes[.]io/(headless|service-proxy-name)"
    "|app[.]kubernetes[.]io/(name|instance|component|part-of|managed-by)"
    "|argocd[.]argoproj[.]io/(compare|sync)-options|kustomize[.]toolkit[.]fluxcd[.]io/prune"
    "|controller-revision-hash|controller-uid|job-name|pod-template-hash)$"
)
_ENTRIES_MAX: Final = 64
#: Kubernetes allows 256 KiB for all annotations of an object, and others need room too.
_BYTES_MAX: Final = 64 * 1024


def _check_entries(entries: dict[str, str]) -> dict[str, str]:
    for key in entries:
        if len(key.rpartition("/")[0]) > _PREFIX_LENGTH_MAX or not re.fullmatch(KEY_PATTERN, key):
            problem = f"must be an optional DNS name and a slash, and then {_WORD_ALLOWED}"
            raise make_hidden_error(f"the key {show(key)} {problem}", is_sentence=True)
        if re.fullmatch(RESERVED_PATTERN, key):
            problem = "is set by the operator or by Kubernetes; remove it"
            raise make_hidden_error(f"the key {key} {problem}", is_sentence=True)
    size = sum(len((key + value).encode(errors="replace")) for key, value in entries.items())
    if size > _BYTES_MAX:
        raise make_hidden_error(f"at most {_BYTES_MAX} bytes of keys and values; found {size}")
    return entries


def _check_label_value(value: str) -> str:
    if value and not re.fullmatch(_WORD, value):
        raise ValueError(_WORD_ALLOWED)
    return value


_LabelValue = Annotated[
    StrictStr,
    AfterValidator(_check_label_value),
    Field(json_schema_extra={"pattern": f"^({_WORD})?$", "maxLength": 63}),
]


class InheritedMetadata(Part):
    """Labels and annotations for all objects that the operator generates."""

    labels: Annotated[
        dict[StrictStr, _LabelValue], Field(max_length=_ENTRIES_MAX), AfterValidator(_check_entries)
    ] = Field(default_factory=dict, description=f"Labels to add, at most {_ENTRIES_MAX}.")
    annotations: Annotated[
        dict[StrictStr, StrictStr], Field(max_length=_ENTRIES_MAX), AfterValidator(_check_entries)
    ] = Field(
        default_factory=dict,
        description=f"Annotations to add, at most {_ENTRIES_MAX} in {_BYTES_MAX // 1024} KiB.",
    )
