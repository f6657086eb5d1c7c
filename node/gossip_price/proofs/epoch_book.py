"""Which epochs a verifier trusts, and for which rounds (VERIFY-1, VERIFY-3 and EPOCH-5).

Fault model: the documents and handovers come from an attacker, who may hold every key of a retired
epoch. More input can therefore supply a missing link, but never undoes an expiry or a conflict.
Both are computed from all *approved* epochs: the trusted ones, and every branch that a quorum
signed from the newest trusted hash onwards. `static/verify-epochs.js` has the same rules.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping, MutableMapping
from typing import Final, NoReturn

from gossip_price.network.document import ZERO_HASH, Document
from gossip_price.network.epochs import is_link
from gossip_price.network.protocols import PROTOCOLS_KNOWN
from gossip_price.proofs.errors import UndecidedError, UnprovenError
from gossip_price.proofs.handover import Handover, count_handover_signers, is_handed_over
from gossip_price.proofs.notation import parse_hash
from gossip_price.proofs.types import ClaimedRow

#: How far a current price's round may be ahead of the verifier's clock.
AHEAD_MAX_S: Final = 30
#: Anyone can add invalid signatures to a handover, and each one takes time to check.
HANDOVER_SIGNATURES_MAX: Final = 1_024


class EpochBook:
    """The known epochs, and the subset that the verifier can trust.

    `epochs` maps each untrusted document found with the prices to the signatures for its successor,
    or to None if those are unavailable. Documents are indexed by the hash of their content.
    `trusted` holds epoch hashes that the verifier obtained independently.

    Trust extends backwards from a hash, because each document contains its predecessor's hash. It
    extends forwards from the newest trusted hash through each handover that a quorum has signed,
    up to the first conflict. If `trusted` is None, the oldest epoch is trusted and results are only
    relative to it.
    """

    def __init__(
        self,
        epochs: Mapping[Document, Handover | None],
        trusted: Collection[bytes] | None = None,
    ) -> None:
        self._documents = {document.hash: document for document in epochs}
        self._handovers = {document.hash: handover for document, handover in epochs.items()}
        self.is_relative = trusted is None
        self._anchors = tuple(self._list_oldest() if trusted is None else trusted)
        self._trusted: dict[bytes, Document] = {}
        for epoch in self._anchors:
            self._trust_backward(epoch)
        self._approved = dict(self._trusted)
        #: The result of `find_conflict` for each trusted epoch that has one.
        self._conflicts: dict[bytes, str] = {}
        self._follow_handovers()
        self._left_from: dict[bytes, float] = {}

    @property
    def newest(self) -> Document | None:
        """The known epoch with the latest start, whether or not it is trusted."""
        return max(self._documents.values(), key=_order, default=None)

    def __contains__(self, epoch: object) -> bool:
        return epoch in self._documents

    def find(self, epoch: bytes, round_: int = 0) -> Document:
        """Return the trusted document with this hash, which must still be valid at `round_`.

        Raises UnprovenError if the epoch is untrusted or two later epochs had started by `round_`.
        Raises its subclass UndecidedError if a missing document, missing signatures or a newer
        software version could change the result.
        """
        document = self._documents.get(epoch)
        if document is None:
            raise UndecidedError("unknown_epoch", f"the epoch with hash 0x{epoch.hex()} is missing")
        if epoch not in self._trusted:
            self._raise_untrusted(document)
        if epoch not in self._left_from:
            self._left_from[epoch] = self._find_start_after(document, 2)
        if round_ >= self._left_from[epoch]:
            raise UnprovenError(
                "epoch_left",
                f"epoch {document.epoch} is not valid for round {round_}, because two later epochs"
                " had started by then",
            )
        if document.protocol not in PROTOCOLS_KNOWN:
            raise UndecidedError(
                "unknown_protocol",
                f"epoch {document.epoch} uses protocol {document.protocol}, which this version does"
                " not support; upgrade gossip-price",
            )
        return document

    def find_current(
        self, epoch: bytes, round_: int, now_s: float, max_age_s: float | None = None
    ) -> Document:
        """Return the document as `find` does, if a price of `round_` is current at `now_s`.

        `max_age_s` defaults to `compute_age_max_s`. Raises as `find` does, or with the reason
        `epoch_conflict`, `epoch_retired`, `too_old` or `from_future`.
        """
        check_max_age(max_age_s)
        document = self.find(epoch, round_)
        for anchor in self._anchors:
            if anchor not in self:
                raise UndecidedError(
                    "epoch_untrusted",
                    f"the trusted epoch 0x{anchor.hex()} is missing, and it may have replaced epoch"
                    f" {document.epoch}",
                )
        for contested in self._conflicts:
            if self._documents[contested].network_id == document.network_id:
                self._raise_conflict(contested)
        end = self._find_start_after(document, 1)
        if max(now_s, round_) >= end:
            raise UnprovenError(
                "epoch_retired",
                f"epoch {document.epoch} was replaced at Unix time {end}, so its members no longer"
                " set the price; fetch a newer price",
            )
        _check_age(now_s - round_, document, max_age_s)
        return document

    def find_for(self, row: ClaimedRow) -> Document:
        """Return the trusted document of a database row's epoch. Raises the same as `find`."""
        try:
            epoch = parse_hash(row.epoch or "")
        except ValueError as error:
            raise UnprovenError("malformed", f"epoch: {error}") from error
        return self.find(epoch, row.round or 0)

    def list_documents(self) -> tuple[Document, ...]:
        """Return all known epochs, whether or not they are trusted."""
        return tuple(self._documents.values())

    def list_trusted(self) -> tuple[Document, ...]:
        """Return the trusted epochs."""
        return tuple(self._trusted.values())

    def list_approved(self) -> tuple[Document, ...]:
        """Return the trusted epochs and those on every quorum-signed branch after a conflict."""
        return tuple(self._approved.values())

    def _list_oldest(self) -> list[bytes]:
        """Return the only epoch without a known predecessor, or nothing if there are several."""
        oldest = [
            epoch
            for epoch, document in self._documents.items()
            if _get_previous(document) not in self._documents
        ]
        return oldest if len(oldest) == 1 else []

    def _trust_backward(self, epoch: bytes) -> None:
        """Trust an epoch and its predecessors, stopping at the first missing or invalid link."""
        after: Document | None = None
        while epoch not in self._trusted and (document := self._documents.get(epoch)) is not None:
            if after is not None and not is_link(document, after):
                return
            self._trusted[epoch] = document
            after = document
            epoch = _get_previous(document)

    def _follow_handovers(self) -> None:
        """Approve every quorum-signed branch, and trust the part that precedes any conflict.

        Handovers from before a trusted hash are not read, so that retired keys cannot deny service
        to a verifier that trusts a later epoch.
        """
        successors: dict[bytes, list[Document]] = {}
        for document in self._documents.values():
            successors.setdefault(_get_previous(document), []).append(document)
        by_number = sorted(self._trusted.values(), key=lambda one: one.epoch)
        last = {one.network_id: one.epoch for one in by_number}
        pending = [one for one in by_number if one.epoch == last[one.network_id]]
        while pending:
            document = pending.pop()
            signed = [
                after
                for after in successors.get(document.hash, ())
                if is_handed_over(document, after, self._handovers[document.hash] or ())
            ]
            linked = [after for after in signed if is_link(document, after)]
            self._approved |= {after.hash: after for after in linked}
            pending += linked
            if signed and document.hash in self._trusted:
                if conflict := find_conflict(document, signed):
                    self._conflicts[document.hash] = conflict
                else:
                    self._trusted[signed[0].hash] = signed[0]

    def _find_start_after(self, document: Document, steps: int) -> float:
        """Return the earliest start of an approved epoch at least `steps` later, or infinity."""
        return min(
            (
                later.start
                for later in self._approved.values()
                if later.network_id == document.network_id and later.epoch >= document.epoch + steps
            ),
            default=math.inf,
        )

    def _raise_conflict(self, epoch: bytes) -> NoReturn:
        raise UnprovenError(
            "epoch_conflict",
            f"{self._conflicts[epoch]}, so its keys are compromised; obtain the hash of the active"
            " epoch from the members and trust that",
        )

    def _raise_untrusted(self, document: Document) -> NoReturn:
        """Raise the error that explains why an epoch is untrusted.

        Walks back to the point where the epoch's chain meets the trusted chain or ends. The error
        is an UndecidedError if more data could still establish trust.
        """
        name = f"epoch {document.epoch} (0x{document.hash.hex()})"
        foreign = UnprovenError("epoch_foreign", f"{name} conflicts with the trusted epochs")

        def undecided(why: str) -> UndecidedError:
            return UndecidedError("epoch_untrusted", f"cannot establish trust in {name}: {why}")

        if not self._trusted:
            raise undecided(
                "several epochs have no known predecessor and no trusted hash was given"
                if self.is_relative
                else "the epoch with the trusted hash is missing"
            )
        gap = "the epochs between it and the trusted epoch are missing"
        numbers = {one.epoch for one in self._trusted.values()}
        while True:
            before = self._documents.get(_get_previous(document))
            if document.epoch in numbers or (before is None and document.epoch - 1 in numbers):
                raise foreign
            if before is None:
                missing = f"epoch {document.epoch - 1} ({document.previous}) is missing"
                raise undecided(gap if document.previous == ZERO_HASH else missing)
            if before.hash in self._trusted:
                break
            document = before
        if before.hash in self._conflicts:
            self._raise_conflict(before.hash)
        if before.epoch + 1 in numbers:
            raise foreign
        signers = count_handover_signers(before, document, self._handovers[before.hash] or ())
        if signers >= before.minimum_signers:
            raise undecided(gap)
        kind = UndecidedError if self._handovers[before.hash] is None else UnprovenError
        raise kind(
            "epoch_untrusted",
            f"{signers} members of epoch {before.epoch} signed the handover to epoch"
            f" {document.epoch} (0x{document.hash.hex()}), but {before.minimum_signers} are needed",
        )


def find_conflict(document: Document, signed: Collection[Document]) -> str | None:
    """Return why the successors that a quorum of `document` has `signed` are refused, or None.

    A successor is followed only if it is the only one and its link is valid (VERIFY-1). The
    verifier, the client and the pusher all decide by this function.
    """
    names = [f"0x{one.hash.hex()}" for one in sorted(signed, key=_order)]
    opening = f"a quorum of epoch {document.epoch} signed a handover to"
    if len(names) > 1:
        return f"{opening} both {names[0]} and {names[1]}"
    if not all(is_link(document, one) for one in signed):
        return f"{opening} {names[0]}, which cannot follow it"
    return None


def merge_epochs[D](
    known: MutableMapping[D, Handover | None], found: Mapping[D, Handover | None]
) -> None:
    """Add the documents and handover signatures in `found` to `known`, and lose none.

    Use this wherever a document can occur twice: replacing its entry could erase a handover.
    """
    for document, handover in found.items():
        handovers = [one for one in (known.get(document), handover) if one is not None]
        known[document] = tuple(dict.fromkeys(sum(handovers, ()))) if handovers else None


def check_max_age(max_age_s: object) -> None:
    """Raise ValueError unless this is None or a number of seconds. NaN would accept any age."""
    if max_age_s is None:
        return
    if isinstance(max_age_s, bool) or not isinstance(max_age_s, int | float) or not max_age_s >= 0:
        raise ValueError(f"max_age: expected 0 or more seconds, got {max_age_s!r}")


def compute_age_max_s(interval_s: int) -> int:
    """Return the age above which clients refuse a price by default. It allows one lost round."""
    return 2 * interval_s + 60


def _check_age(age_s: float, document: Document, max_age_s: float | None) -> None:
    limit_s = compute_age_max_s(document.interval) if max_age_s is None else max_age_s
    if not age_s <= limit_s:
        raise UnprovenError(
            "too_old",
            f"the round began {age_s:.1f} s ago, and the maximum age is {limit_s:.10g} s; fetch a"
            " newer price, and check this host's clock",
        )
    if -age_s > AHEAD_MAX_S:
        raise UnprovenError(
            "from_future",
            f"the round begins in {-age_s:.1f} s, and at most {AHEAD_MAX_S} s are allowed; check"
            " this host's clock",
        )


def _order(document: Document) -> tuple[int, int, bytes]:
    return document.start, document.epoch, document.hash


def _get_previous(document: Document) -> bytes:
    return bytes.fromhex(document.previous[2:])
