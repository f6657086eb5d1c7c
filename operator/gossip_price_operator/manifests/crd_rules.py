"""The CRD's CEL rules, for constraints that a schema cannot express.

Before Kubernetes 1.34, the cost estimate takes an integer-or-string field to be 3 MB long, whatever
its `maxLength`. Rules on such fields therefore avoid `matches` and `type(self) ==`, and those under
`pushers[]` scan the value at most once.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from gossip_price.network.document import MEMBER_PAIRS_MAX
from gossip_price.parsing.history_limits import (
    AGE_MAX_S,
    COMPACT_AFTER_MIN_S,
    EVIDENCE_MIN_BYTES,
    EVIDENCE_SIZE_ALLOWED,
    RETENTION_MIN_S,
    format_age,
)
from gossip_price.spec.ingress import EVIDENCE_NEEDS_MEMBERS
from gossip_price.spec.metadata import KEY_PATTERN, RESERVED_PATTERN
from gossip_price.spec.parse import NEEDS_BOOTSTRAP
from gossip_price.spec.pod_values import BYTES_ALLOWED, BYTES_MIN
from gossip_price.spec.postgres_parameters import FIXED
from gossip_price_operator.manifests.crd_access import ACCESS_RULES, READER_SECRET_RULE
from gossip_price_operator.manifests.crd_backup import BACKUP_RULES, MANAGED_RULE
from gossip_price_operator.manifests.crd_keys import KEY_RULES
from gossip_price_operator.manifests.crd_pushers import PUSHER_RULES
from gossip_price_operator.manifests.crd_unions import (
    Schema,
    make_unique_rule,
)

#: Spec fields whose values come from the epoch when `documentRef` is set.
DOCUMENT_FIELDS: Final = ("pairs", "price.interval", "price.maxDeviation", "consensus")


def _rule(rule: str, message: str) -> Schema:
    return {"rule": rule, "message": message}


_SIGNERS: Final = "has(self.consensus) && has(self.consensus.minimumSigners)"
#: Shrinking a volume or changing its class is reported by the operator instead of rejected here, so
#: that a mistake can be corrected before the volume exists.
_STORAGE_RULES: Final = [
    _rule(
        "isQuantity(self.size) && quantity(self.size).isGreaterThan(quantity('0'))",
        "size must be a positive Kubernetes quantity, such as 1Gi",
    ),
]
#: Since Kubernetes 1.30, a rule on a single field is skipped while its value is unchanged, so a
#: network that was admitted with such a value can still be edited.
_BYTES_RULE: Final = _rule(
    "[type(self) in [int] ? double(self) : quantity(self).asApproximateFloat()]"
    f".all(n, n == 0.0 || n >= {BYTES_MIN}.0)",
    f"must be {BYTES_ALLOWED}",
)
_MEMORY_RULE: Final = _rule(
    "type(self) in [int] || !self.endsWith('m')",
    "the suffix m means thousandths of a byte; use a memory quantity such as 384Mi",
)
_SIZE_RULE: Final = _rule(
    f"!isQuantity(self) || !quantity(self).isLessThan(quantity('{BYTES_MIN}'))",
    _BYTES_RULE["message"],
)
_VOLUMES: Final = ("nodes.storage", "postgres.managed.storage", "backup.storage")
#: Spec sections that share the same pod fields.
POD_PARTS: Final = (
    "nodes", "bootstrap", "postgres.managed", "migration", "backup", "pushers[]", "readReplicas",
)  # fmt: skip
_PERCENTAGE_RULE: Final = _rule(
    "type(self) in [int] || [double(self.replace('%', '').trim())].all(n, n > 0.0 && n <= 100.0)",
    "must be a percentage from 0.01% to 100%, or basis points from 1 to 10000",
)
_DURATION_RULE: Final = _rule(
    "type(self) in [int] || (self.endsWith('d') ? self == '1d' :"
    " self.endsWith('h') || self.endsWith('m') || self.endsWith('s') ?"
    " duration(self) >= duration('1s') && duration(self) <= duration('24h') :"
    " int(self) >= 1 && int(self) <= 86400)",
    "must be from 1s to 24h, as a duration such as 30s, 10m or 1h30m, or in whole seconds",
)
#: CEL: a derived pair is the inverse of its single part, or the cross rate of its two parts.
_IS_VALID_DERIVATION: Final = (
    "(size(self[pair]) == 1 ? pair == self[pair][0].split('-')[1] + '-' +"
    " self[pair][0].split('-')[0] : [0, 1].exists(i, [0, 1].exists(j,"
    " self[pair][0].split('-')[i] == self[pair][1].split('-')[j] && pair =="
    " self[pair][0].split('-')[1 - i] + '-' + self[pair][1].split('-')[1 - j])))"
)
#: CEL has no recursion, so the cycle check is unrolled to this length. The operator reports longer
#: cycles.
_CYCLE_LENGTH_MAX: Final = 4


def _make_cycle_check(pair: str = "pair", length: int = 1) -> str:
    """Return a CEL expression that is true if the variable `pair` leads back to the first pair."""
    part = f"part{length}"
    further = ""
    if length < _CYCLE_LENGTH_MAX:
        further = f" || ({part} in self && {_make_cycle_check(part, length + 1)})"
    return f"self[{pair}].exists({part}, {part} == pair{further})"


def _make_age_seconds(age: str) -> str:
    """Return a CEL expression for the seconds of `age`. CEL's `duration` has no unit for days."""
    return (
        f"({age}.contains('d') ? int({age}.split('d')[0]) * 86400 +"
        f" duration('0s' + {age}.split('d')[1]).getSeconds() : duration({age}).getSeconds())"
    )


def _make_age_rule(minimum_s: int, example: str) -> Schema:
    seconds = _make_age_seconds("self")
    return _rule(
        f"self.matches('^([0-9]+[dhms])+$') && {seconds} >= {minimum_s} &&"
        f" {seconds} <= {AGE_MAX_S}",
        f"must be from {format_age(minimum_s)} to {format_age(AGE_MAX_S)}, with a unit (d, h, m"
        f" for minutes, or s), such as {example}; omit the field to turn it off",
    )


_METADATA_RULES: Final = [
    _rule(
        f"self.all(key, key.matches('{KEY_PATTERN}'))", "keys must be like team or example.com/team"
    ),
    _rule(
        f"!self.exists(key, key.matches('{RESERVED_PATTERN}'))",
        "must not have a key that the operator or Kubernetes sets",
    ),
]
#: CEL reaches a mapping with untyped values only through `dyn`, and cannot afford to iterate it.
#: The operator reports these names in upper case.
_PARAMETER_RULES: Final = [
    _rule(
        f"!has(dyn(self).parameters) || !{list(fixed)}.exists(one, one in dyn(self).parameters)",
        f"cannot set {', '.join(fixed)}: {reason}",
    )
    for reason, fixed in FIXED.items()
]

#: CEL rules by field path within the spec. The empty path is the spec itself.
RULES: Final[Mapping[str, list[Schema]]] = {
    "": [
        _rule(
            f"!({_SIGNERS}) || self.consensus.minimumSigners <= self.nodes.count",
            "consensus.minimumSigners must be at most nodes.count",
        ),
        _rule(
            f"!({_SIGNERS}) ||"
            " (has(self.consensus.mode) && self.consensus.mode == 'EveryNode') ||"
            " 2 * self.consensus.minimumSigners > self.nodes.count + (self.nodes.count - 1) / 3",
            "consensus.minimumSigners is unsafe: twice its value must exceed nodes.count +"
            " (nodes.count - 1) / 3, or Byzantine members could get two reports proven in one"
            " round; raise it, or omit it to use the smallest safe value",
        ),
        _rule(
            f"has(self.documentRef) || ({_SIGNERS}) || self.nodes.count >= 3",
            "nodes.count must be at least 3 unless consensus.minimumSigners or documentRef is set",
        ),
        _rule(
            "!has(dyn(self).pairs) ||"
            f" self.nodes.count * size(dyn(self).pairs) <= {MEMBER_PAIRS_MAX}",
            f"pairs must have at most {MEMBER_PAIRS_MAX} / nodes.count entries, to fit into one"
            " message",
        ),
        _rule(
            "self.bootstrap.replicas > 0 || has(self.documentRef) ||"
            " size(self.access.peers.bootstrap) > 0",
            NEEDS_BOOTSTRAP,
        ),
        make_unique_rule("pairs"),
        MANAGED_RULE,
        READER_SECRET_RULE,
        _rule(
            "!has(self.readReplicas) || !(self.?ingress.?publishEvidence.orValue(false) ||"
            " self.?httpRoute.?publishEvidence.orValue(false))",
            EVIDENCE_NEEDS_MEMBERS,
        ),
        *(
            _rule(
                f"!has(self.documentRef) || !has(dyn(self).{path})",
                f"{path} cannot be combined with documentRef, whose network file defines it",
            )
            for path in DOCUMENT_FIELDS
            if path != "pairs"  # allowed, because it also gives the pairs' rules
        ),
    ],
    "price": [
        _rule(
            "self.minSources <= size(dyn(self).sources)",
            "minSources must be at most the number of sources",
        ),
        make_unique_rule("sources"),
    ],
    "price.derived": [
        _rule(
            f"self.all(pair, {_IS_VALID_DERIVATION})",
            "a derived pair's parts must convert its base to its quote, as in ETH-BTC:"
            " [ETH-USD, BTC-USD] or USD-ETH: [ETH-USD]",
        ),
        _rule(
            f"!self.exists(pair, {_make_cycle_check()})",
            "derived pairs must not form a cycle",
        ),
    ],
    "price.proxy": [
        _rule(
            "has(self.url) != has(self.secret) && has(self.secret) == has(self.port)",
            "set either url, or both secret and port",
        )
    ],
    "postgres": [
        _rule(
            "[has(self.managed), has(self.external), has(self.cloudNativePG)]"
            ".filter(given, given).size() == 1",
            "set exactly one of managed, external, cloudNativePG",
        )
    ],
    **{
        f"{part}.resources.{given}.ephemeral-storage": [_BYTES_RULE]
        for part in POD_PARTS
        for given in ("requests", "limits")
    },
    **{
        f"{part}.resources.{given}.memory": [_BYTES_RULE, _MEMORY_RULE]
        for part in POD_PARTS
        for given in ("requests", "limits")
    },
    **dict.fromkeys(_VOLUMES, _STORAGE_RULES),
    **{f"{volume}.size": [_SIZE_RULE] for volume in _VOLUMES},
    "nodes.evidenceSize": [
        _rule(
            f"type(self) in [int] ? self == 0 || self >= {EVIDENCE_MIN_BYTES} : isQuantity(self) &&"
            " (quantity(self).compareTo(quantity('0')) == 0 ||"
            f" !quantity(self).isLessThan(quantity('{EVIDENCE_MIN_BYTES}')))",
            f"must be {EVIDENCE_SIZE_ALLOWED}",
        )
    ],
    "nodes.expose": [
        _rule(
            "!has(self.host) || self.type == 'NodePort'",
            "host requires type NodePort, because each load balancer has its own address",
        )
    ],
    "price.interval": [_DURATION_RULE],
    "price.maxDeviation": [_PERCENTAGE_RULE],
    "price.maxRolloutChange": [_PERCENTAGE_RULE],
    "consensus.settle": [_DURATION_RULE],
    "history": [
        _rule(
            "!has(self.retention) || !has(self.compactAfter) ||"
            " ![self.retention, self.compactAfter].all(age, age.matches('^([0-9]+[dhms])+$')) ||"
            f" {_make_age_seconds('self.retention')} > {_make_age_seconds('self.compactAfter')}",
            "retention must be more than compactAfter; check whether the two values are swapped",
        )
    ],
    "api.pythGrid": [_DURATION_RULE],
    "history.compactAfter": [_make_age_rule(COMPACT_AFTER_MIN_S, "6h")],
    "history.retention": [_make_age_rule(RETENTION_MIN_S, "365d")],
    "inheritedMetadata.labels": _METADATA_RULES,
    "inheritedMetadata.annotations": _METADATA_RULES,
    "postgres.managed": _PARAMETER_RULES,
    **KEY_RULES,
    **ACCESS_RULES,
    **BACKUP_RULES,
    **PUSHER_RULES,
    **{f"pushers[].{name}": [_DURATION_RULE] for name in ("heartbeat", "standby", "pollInterval")},
    "pushers[].thresholds[].heartbeat": [_DURATION_RULE],
}
NAME_RULE: Final = _rule(
    "size(self) <= 63 && self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
    "must start with a letter and have at most 63 characters of a-z, 0-9 and inner dashes, because"
    " it is used in labels and Service names; for example, use price-1inch instead of 1inch-usd",
)
