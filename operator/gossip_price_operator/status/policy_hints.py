"""Name the field that opens a NetworkPolicy which may cause a failure.

A NetworkPolicy cannot follow a port that is remapped behind an IP address or an external name, and
a blocked connection looks like any other outage.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX, Cause, Condition, shorten

_EXTRA: Final = "spec.access.extraEgress"


def add_policy_hints(
    network: str, spec: NetworkSpec, conditions: Iterable[Condition]
) -> list[Condition]:
    """Return the detailed conditions, with a hint on those that report a connection failure."""
    hinted = []
    for one in conditions:
        purpose = _find_purpose(spec, one)
        policy = purpose and names.network_policy(network, purpose)
        hinted.append(_add_hint(one, network, policy, _EXTRA) if policy else one)
    return hinted


def add_pusher_hint(network: str, spec: NetworkSpec, name: str, state: Condition) -> Condition:
    """Return the state of the named pusher, with a hint if it cannot connect."""
    has_signer = any(part.name == name and _is_remote(part.signer_uri) for part in spec.pushers)
    is_suspect = state.reason == "RpcUnavailable" or (has_signer and Cause.SIGNER in state.cause)
    if not (spec.access.has_policies and is_suspect):
        return state
    return _add_hint(state, network, names.pusher(network, name), "its extraEgress in spec.pushers")


def _find_purpose(spec: NetworkSpec, condition: Condition) -> str | None:
    """Return the purpose of the policy that governs the traffic that a condition is about."""
    if not spec.access.has_policies:
        return None
    if condition.reason == "SourcesFailing":
        return "sources"
    if condition.reason in ("NotReachable", "MigrationFailing"):
        # The managed database's Service remaps no port, so only DNS can be blocked.
        is_suspect = spec.postgres.managed is None or Cause.DNS in condition.cause
        return "postgres" if is_suspect else None
    is_about_nodes = condition.type == "NodesReady" or condition.reason == "QuorumLost"
    has_signer = any(_is_remote(entry.signer_uri) for entry in spec.keys.existing)
    if is_about_nodes and has_signer and Cause.SIGNER in condition.cause:
        return "signers"
    return None


def _is_remote(signer: SignerUri | None) -> bool:
    return signer is not None and signer.is_remote


def _add_hint(condition: Condition, network: str, policy: str, field: str) -> Condition:
    if Cause.DNS in condition.cause:
        policy = names.network_policy(network, "dns")
        port = "the DNS server's port"
        fix = f"if {port} is not 53 or 5353, set spec.access.networkPolicies to false"
    elif Cause.BLOCKED in condition.cause:
        fix = f"if a Service or proxy remaps the port, add the target port to {field}"
    else:
        return condition
    hint = f"; NetworkPolicy {policy} may block the connection: {fix}"
    return replace(
        condition, message=shorten(condition.message, MESSAGE_LENGTH_MAX - len(hint)) + hint
    )
