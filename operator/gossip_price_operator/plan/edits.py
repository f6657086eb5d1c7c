"""Collect what the updated nodes report about their own check of an edit.

Each member withholds a price that an edit has moved too far. A new member cannot, because it has
neither the earlier settings nor, in an outage, the last price.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from decimal import Decimal

from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import StatusWithheld
from gossip_price_operator.model.rotation import list_member_nodes
from gossip_price_operator.model.values import Observed
from gossip_price_operator.plan.desired import Desired, group_nodes


@dataclass(frozen=True)
class Edits:
    """The edits of pairs that are staying, and that the user has not confirmed."""

    #: Whether any updated member has reported.
    is_known: bool = False
    #: The withheld prices, by pair and node.
    withheld: Mapping[str, Mapping[int, StatusWithheld]] = field(default_factory=dict)
    #: For each pair that has had no price since an edit, how many members may not check it.
    unchecked: Mapping[str, int] = field(default_factory=dict)
    #: Whether no member with a last price has reported, although a silent one may have an edit.
    is_hidden: bool = False

    def rank_withheld(self) -> list[tuple[Decimal, str, int]]:
        """Return the factor, pair and node of each withheld price, the furthest moved first."""
        ranked = []
        for pair, nodes in self.withheld.items():
            for node, withheld in nodes.items():
                low, high = sorted((Decimal(withheld.price), Decimal(withheld.proven)))
                ranked.append((high / low, pair, node))
        return sorted(ranked, key=lambda entry: (-entry[0], entry[1:]))

    def list_at_risk(self, newcomers: int, members: int) -> list[str]:
        """Return the pairs whose first price most of the future `members` would sign unchecked."""
        return sorted(
            pair for pair, count in self.unchecked.items() if 2 * (count + newcomers) > members
        )


def find_edits(desired: Desired, observed: Observed, now: int) -> Edits:
    """Read the reports of the updated nodes that are ready, and thus run the wanted settings."""
    if observed.file is None:
        return Edits()
    _, _, updated = group_nodes(desired, observed)
    ready = filter(observed.is_up, updated)
    reports = {node: observed.health[node] for node in ready if node in observed.health}
    epoch = EpochChain(observed.file.epochs).get_current(now)
    all_members = set(list_member_nodes(desired.inputs, [epoch]))
    # During a key rotation, a member's node is briefly in no epoch.
    all_members |= {node for node, identity in desired.inputs.nodes.items() if identity.retired}
    members = all_members & reports.keys()
    staying = set(desired.list_pairs(observed.file))

    withheld: dict[str, dict[int, StatusWithheld]] = {}
    awaiting: Counter[str] = Counter()
    for node, health in reports.items():
        for pair in staying.intersection(health.withheld_edits):
            if pair not in desired.confirmed:
                withheld.setdefault(pair, {})[node] = health.withheld_edits[pair]
        if node in members:
            awaiting.update(staying & health.unchecked_edits)

    unchecked = {}
    for pair, count in awaiting.items():
        has_price = any(pair in health.observations for health in reports.values())
        if not has_price and pair not in desired.confirmed:
            unchecked[pair] = len(all_members) - count
    is_covered = members == all_members or any(reports[node].prices for node in members)
    return Edits(bool(members), withheld, unchecked, is_hidden=not is_covered)
