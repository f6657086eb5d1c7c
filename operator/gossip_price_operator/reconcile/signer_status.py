"""Explain why a node with a signer does not start, from its container's last exit.

The operator never contacts a signer, so the node's own check is the only evidence. An unreachable
signer may recover, and is left to the NodesReady condition.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from gossip_price_operator.cluster.workloads import find_unknown_setting, get_number
from gossip_price_operator.model.conditions import make_printable, shorten
from gossip_price_operator.model.values import Inputs, Manifest, Wait

#: A node's exit code for an error that a restart cannot fix.
_MISCONFIGURED: Final = 2
_QUOTED_CHARS_MAX: Final = 500


def find_signer_waits(inputs: Inputs, pods: Iterable[Manifest]) -> Iterator[Wait]:
    """Yield a stall for each node that has a signer and exits because of its configuration."""
    for pod in pods:
        number = get_number(pod)
        entry = None if number is None else inputs.spec.keys.get(number)
        if entry is None or entry.signer is None or pod["metadata"].get("deletionTimestamp"):
            continue
        ended = _find_last_exit(pod)
        output = str(ended.get("message") or "").strip()
        if ended.get("exitCode") == _MISCONFIGURED and output and not find_unknown_setting(output):
            # Earlier lines are log entries.
            error = shorten(make_printable(output.splitlines()[-1]), _QUOTED_CHARS_MAX)
            message = (
                f"node {number} refuses to start: {error}; remedy: correct its signer, its Secret"
                " or its entry in spec.keys.existing"
            )
            yield Wait("SignerRefused", message, is_stalled=True)


def _find_last_exit(pod: Manifest) -> Mapping[str, Any]:
    """Return the last termination of the node's container, unless it has become ready since."""
    for container in (pod.get("status") or {}).get("containerStatuses") or ():
        if container.get("name") == "node" and not container.get("ready"):
            states = (container.get(name) or {} for name in ("state", "lastState"))
            return next((state["terminated"] for state in states if "terminated" in state), {})
    return {}
