"""Names and labels of the Kubernetes objects that both the operator and the backup commands use.

Each name is the network's name plus a suffix, at most 63 characters in total. A longer name is
truncated and gets a hash of the full network name, so that long names with a common prefix stay
distinct.
"""

from __future__ import annotations

import hashlib
from typing import Final

GROUP: Final = "gossip-price.io"
#: The field manager of every server-side apply.
FIELD_MANAGER: Final = "gossip-price-operator"

NAME_LENGTH_MAX: Final = 63
#: A StatefulSet labels its pods with `<name>-<10 characters>`, and labels allow 63 characters. A
#: CronJob's name has the same limit.
STATEFUL_SET_LENGTH_MAX: Final = 52
_HASH_LENGTH: Final = 8

#: The operator's own container in the pod of a migration.
MIGRATION_CONTAINER: Final = "migrate"

INSTANCE: Final = "app.kubernetes.io/instance"
COMPONENT: Final = "app.kubernetes.io/component"
MANAGED_BY: Final = "app.kubernetes.io/managed-by"
#: Annotation with the peer ID, on an identity Secret and on its node's Deployment.
PEER_ID: Final = f"{GROUP}/peer-id"
#: Annotation on a PriceNetwork whose database is about to be restored. It delays the first dump
#: and the report of a lost database.
RESTORING: Final = f"{GROUP}/restoring"
#: Annotation on a PriceNetwork with the store ID that was last restored, a space and a unique text.
RESTORED: Final = f"{GROUP}/restored"
#: Annotation on a PriceNetwork with the comma-separated codes of the losses that a user accepts.
ACKNOWLEDGE_LOSS: Final = f"{GROUP}/acknowledge-loss"
#: Annotation on a PriceNetwork that sets the nodes' GP_FORCE_HANDOVER.
FORCE_HANDOVER: Final = f"{GROUP}/force-handover"
#: Annotation on the epoch ConfigMaps that records which database and volumes hold the history.
HISTORY: Final = f"{GROUP}/history"


def make_name(network: str, suffix: str, length_max: int = NAME_LENGTH_MAX) -> str:
    """Return `<network>-<suffix>`, truncated and hashed if it exceeds `length_max` characters."""
    name = f"{network}-{suffix}"
    if len(name) <= length_max:
        return name
    digest = hashlib.sha256(network.encode()).hexdigest()[:_HASH_LENGTH]
    kept = network[: length_max - len(suffix) - _HASH_LENGTH - 2].rstrip("-")
    return f"{kept}-{digest}-{suffix}"


def node(network: str, number: int) -> str:
    """Return the name of a node's Deployment, identity Secret and journal volume."""
    return make_name(network, f"node-{number}")


def bootstrap(network: str) -> str:
    """Return the name of the bootstrap's StatefulSet, Service and ServiceAccount."""
    return make_name(network, "bootstrap", STATEFUL_SET_LENGTH_MAX)


def bootstrap_identity(network: str, ordinal: int) -> str:
    """Return the name of a bootstrap pod and of its identity Secret."""
    return f"{bootstrap(network)}-{ordinal}"


def postgres(network: str) -> str:
    """Return the name of the managed database's StatefulSet, Service, Secret and volume."""
    return make_name(network, "postgres", STATEFUL_SET_LENGTH_MAX)


def network_file(network: str) -> str:
    """Return the name of the ConfigMap that the nodes watch."""
    return make_name(network, "network")


def epochs_record(network: str) -> str:
    """Return the name of the epoch record, an unmounted ConfigMap that holds every epoch."""
    return make_name(network, "epochs")


def backup(network: str) -> str:
    """Return the name of the CronJob and the volume of scheduled dumps."""
    return make_name(network, "backup", STATEFUL_SET_LENGTH_MAX)
