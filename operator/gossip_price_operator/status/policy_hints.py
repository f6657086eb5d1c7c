"""Name the field that opens a NetworkPolicy which may cause a failure.

A NetworkPolicy cannot follow a port that is remapped behind an IP address or an external name, and
a blocked connection looks like any other outage.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX, Condition, shorten

_DNS: Final = re.compile(r"name resolution|cannot resolve|Errno -3", re.IGNORECASE)
#: Depending on the network plugin, a policy drops packets or refuses the connection.
_BLOCKED: Final = re.compile(
    r"timeout|timed out|(response|respond) within|no answer|unreachable|cannot (connect|reach)"
    r"|Connect(ion)?Error|connection (refused|failed|attempts failed)|\bconnection:"
    # The status keeps only the end of a container's output, which may be a signer's advice.
    r"|check the URL and that it is running|network policy",
    re.IGNORECASE,
)
#: A process that exits while starting has connected to nothing but its signer.
_SIGNER: Final = re.compile(r"[Ss]igner|KMS|\bError: ")
_EXTRA: Final = "spec.access.extraEgress"


def add_policy_hints(
    network: str, spec: NetworkSpec, conditions: Iterable[Condition]
) -> list[Condition]:
    """Return the detailed conditions, with a hint on those that report a connection failure."""
    hinted = []
    for one in conditions:
        purpose = _find_purpose(spec, one)
        message = one.message
        if purpose is not None:
            message = _add_hint(message, network, names.network_policy(network, purpose), _EXTRA)
        hinted.append(replace(one, message=message))
    return hinted


def add_pusher_hints(
    network: str, spec: NetworkSpec, entries: Iterable[Mapping[str, Any]]
) -> list[dict[str, Any]]:
    """Return the entries of `status.pushers`, with a hint on those that cannot connect."""
    hinted = [dict(entry) for entry in entries]
    remote = {part.name for part in spec.pushers if _is_remote(part.signer_uri)}
    for entry in hinted:
        is_signer = entry["name"] in remote and _SIGNER.search(
            entry["reason"] + " " + entry["message"]
        )
        if spec.access.has_policies and (is_signer or entry["reason"] == "RpcUnavailable"):
            policy = names.pusher(network, entry["name"])
            field = "its extraEgress in spec.pushers"
            entry["message"] = _add_hint(entry["message"], network, policy, field)
    return hinted


def _find_purpose(spec: NetworkSpec, condition: Condition) -> str | None:
    """Return the purpose of the policy that governs the traffic that a condition is about."""
    if not spec.access.has_policies:
        return None
    if condition.reason == "SourcesFailing":
        return "sources"
    if condition.reason in ("NotReachable", "MigrationFailing"):
        # The managed database's Service remaps no port, so only DNS can be blocked.
        is_suspect = spec.postgres.managed is None or _DNS.search(condition.message)
        return "postgres" if is_suspect else None
    is_about_nodes = condition.type == "NodesReady" or condition.reason == "QuorumLost"
    has_signer = any(_is_remote(entry.signer_uri) for entry in spec.keys.existing)
    if is_about_nodes and has_signer and _SIGNER.search(condition.message):
        return "signers"
    return None


def _is_remote(signer: SignerUri | None) -> bool:
    return signer is not None and signer.is_remote


def _add_hint(message: str, network: str, policy: str, field: str) -> str:
    if _DNS.search(message):
        policy, port = names.network_policy(network, "dns"), "the DNS server's port"
        fix = f"if {port} is not 53 or 5353, set spec.access.networkPolicies to false"
    elif _BLOCKED.search(message):
        fix = f"if a Service or proxy remaps the port, add the target port to {field}"
    else:
        return message
    hint = f"; NetworkPolicy {policy} may block it: {fix}"
    return shorten(message, MESSAGE_LENGTH_MAX - len(hint)) + hint
