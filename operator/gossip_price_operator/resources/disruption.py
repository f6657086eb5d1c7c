"""PodDisruptionBudgets that stop a drain from evicting more nodes than the quorum can spare."""

from __future__ import annotations

from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price_operator.model import names
from gossip_price_operator.model.rotation import count_retired, list_member_nodes
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata


def make_nodes_budget(inputs: Inputs, file: NetworkFile, now: int) -> Manifest:
    """Return the nodes' budget for the epochs that are active or pending at `now` (Unix seconds).

    The budget selects only members, so that a new node that cannot start does not use it up.
    Unready pods can always be evicted, so that a crash loop does not block a drain. A member
    whose key was replaced has no pod, but uses up a spare.
    """
    chain = EpochChain(file.epochs)
    live = chain.list_ahead(now)
    numbers = list(map(str, list_member_nodes(inputs, live)))
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": make_metadata(inputs, names.nodes(inputs.name), names.NODE),
        "spec": {
            "maxUnavailable": max(chain.count_spare(now) - count_retired(inputs, live), 0),
            "selector": {
                "matchLabels": names.make_selector(inputs.name, names.NODE),
                # `In` needs a non-empty list. Without local members, "none" selects no pod.
                "matchExpressions": [
                    {"key": names.NODE_LABEL, "operator": "In", "values": numbers or ["none"]}
                ],
            },
            "unhealthyPodEvictionPolicy": "AlwaysAllow",
        },
    }


def make_single_budget(inputs: Inputs, name: str, component: str) -> Manifest:
    """Return a budget that allows one pod of a component to be evicted at a time."""
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": make_metadata(inputs, name, component),
        "spec": {
            "maxUnavailable": 1,
            "selector": {"matchLabels": names.make_selector(inputs.name, component)},
            "unhealthyPodEvictionPolicy": "AlwaysAllow",
        },
    }
