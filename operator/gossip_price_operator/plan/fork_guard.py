"""Keep the operator from creating a rival of an epoch that a restored network has forgotten.

The nodes look for such an epoch in the database and verify its handover (HAND-4).
"""

from __future__ import annotations

from gossip_price.network.document import Document
from gossip_price.network.epochs import RUNBOOK
from gossip_price.spec.object_names import FORCE_HANDOVER
from gossip_price_operator.model.conditions import format_nodes
from gossip_price_operator.model.values import Observed, Wait
from gossip_price_operator.plan.desired import Desired


def find_outdated_wait(observed: Observed) -> Wait | None:
    """Return a stall if the database has an epoch that the recorded network file lacks."""
    newest = observed.file.epochs[-1].epoch if observed.file else 0
    found = {n: one.superseded for n, one in observed.health.items() if one.superseded}
    # A node that has yet to load the newest epoch may find that very epoch in the database.
    if not (numbers := sorted(found.keys() - observed.find_late(newest))):
        return None
    message = (
        f"{format_nodes(numbers)}: the database has a quorum's handover from epoch"
        f" {found[numbers[0]]} to one that the network file lacks, so no epoch is created; remedy:"
        f" add the missing epochs as {RUNBOOK} describes"
    )
    return Wait("EpochsOutdated", message, is_stalled=True)


def find_unread_wait(desired: Desired, observed: Observed, newest: Document) -> Wait | None:
    """Return a wait until one node has looked for such an epoch, unless none can start."""
    if observed.health:
        is_unread = all(one.awaits_database for one in observed.health.values())
    else:
        nodes = (observed.nodes.get(number) for number in desired.numbers)
        is_unread = any(one is None or not (one.is_ready or one.problem) for one in nodes)
    message = (
        "the next epoch will be created once a node has checked that the database has no later"
        " epoch; if the database is gone for good, set the annotation"
        f" {FORCE_HANDOVER}=0x{newest.hash.hex()}"
    )
    return Wait("DatabaseNotRead", message) if is_unread else None
