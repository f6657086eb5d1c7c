"""The admission rules of `spec.access`, the routes and `spec.readReplicas`."""

from __future__ import annotations

from typing import Final

from gossip_price.spec.access import READER_FORM, READER_TOO_WIDE
from gossip_price.spec.ingress import HOST_ALLOWED, HOST_PATTERN
from gossip_price.spec.serving import SECRET_NEEDS_MANAGED
from gossip_price_operator.manifests.crd_unions import Schema


def _is_narrow(selector: str) -> str:
    fields = (f"self.{selector}.{name}" for name in ("matchLabels", "matchExpressions"))
    return "(" + " || ".join(f"(has({field}) && size({field}) > 0)" for field in fields) + ")"


#: The rule for the whole spec.
READER_SECRET_RULE: Final[Schema] = {
    "rule": "!has(self.readReplicas) || !has(self.readReplicas.databaseSecretName) ||"
    " has(self.postgres.managed)",
    "message": SECRET_NEEDS_MANAGED,
}
#: CEL rules by field path within the spec.
ACCESS_RULES: Final[dict[str, list[Schema]]] = {
    "access.databaseReaders[]": [
        {
            "rule": "has(self.ipBlock) != (has(self.namespaceSelector) || has(self.podSelector))",
            "message": READER_FORM,
        },
        {
            "rule": f"has(self.namespaceSelector) ? {_is_narrow('namespaceSelector')} :"
            f" !has(self.podSelector) || {_is_narrow('podSelector')}",
            "message": READER_TOO_WIDE,
        },
    ],
    **{
        f"{part}.host": [
            {"rule": f"self.matches('{HOST_PATTERN}')", "message": f"must be {HOST_ALLOWED}"}
        ]
        for part in ("ingress", "httpRoute")
    },
}
