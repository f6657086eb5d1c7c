"""Finds the pairs that have left the network while the contract still returns their last price.

A contract cannot list its pairs, and providers limit searches of its logs. The names therefore come
from authentic epochs, which a node can withhold but not forge, and from the user's selection.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from gossip_price.evm.state import Answer
from gossip_price.network.document import PAIR_PATTERN, Document
from gossip_price.pusher.lineage import Lineage
from gossip_price.pusher.status import Status, list_names


class RemovedPairs:
    """Remembers the pairs of every epoch seen, so that a node cannot withdraw one.

    `selected` are the pairs that the user named, and `retired` those whose feeds may freeze.
    """

    def __init__(self, selected: Collection[str], retired: Collection[str]) -> None:
        self.retired = frozenset(retired)
        self._known = set(filter(PAIR_PATTERN.fullmatch, selected))
        self._epochs: set[int] = set()
        self._active: Document | None = None
        #: The pairs to look up in the contract: known, but neither active nor retired.
        self.names: tuple[str, ...] = ()

    def learn(self, lineage: Lineage, active: Document) -> bool:
        """Record the epochs up to the `active` one, and return whether `names` has changed."""
        for document in lineage.documents:
            if document.epoch <= active.epoch and document.epoch not in self._epochs:
                self._epochs.add(document.epoch)
                self._known.update(document.listed_pairs)
        before = self.names
        self._active = active
        self.names = tuple(sorted(self._known - active.pair_set - self.retired))
        return self.names != before

    def find_frozen(self, answers: Mapping[str, Answer]) -> dict[str, Answer]:
        """Return the stored prices of the removed pairs that are not retired."""
        stored = (pair for pair in self.names if pair in answers and answers[pair].round)
        return {pair: answers[pair] for pair in stored}

    def check(self, answers: Mapping[str, Answer], status: Status, *, is_partial: bool) -> None:
        """Add warnings to `status`. `is_partial` means that a node lacks its oldest epochs."""
        if (active := self._active) is None:
            return
        if frozen := self.find_frozen(answers):
            status.add(
                "pair_removed",
                f"epoch {active.epoch} no longer has {list_names(frozen)}, but the contract keeps"
                " returning the last price; restore the pair, or move its consumers and then add"
                " it to --retired-pairs",
            )
        if early := sorted(self.retired & active.pair_set):
            status.add(
                "retired_pair_active",
                f"epoch {active.epoch} still has {list_names(early)}, whose removal will raise no"
                " alert; remove the pair from the network or from --retired-pairs",
            )
        # A gap alone proves nothing: the nodes never list a network's epochs of format 1.
        if is_partial and len(self._epochs) < active.epoch:
            status.add(
                "epochs_missing",
                "the nodes lack old epochs, so the frozen feed of a pair removed long ago may"
                " go unreported; check the nodes' database",
            )
