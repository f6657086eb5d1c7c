"""The trusted epochs, built from the epoch lists of untrusted nodes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from typing import Annotated, Any, Final

import msgspec

from gossip_price.adapters.node_api import NodeError
from gossip_price.client.errors import ClientError
from gossip_price.client.lists import parse_list, read_integer
from gossip_price.crypto import keccak256
from gossip_price.network.document import MEMBERS_MAX, Document
from gossip_price.network.epochs import is_link
from gossip_price.proofs.epoch_book import EpochBook, find_conflict
from gossip_price.proofs.handover import HANDOVER_TYPE
from gossip_price.proofs.proof import parse_hash, recover_signer
from gossip_price.verifier import UnprovenError

EPOCHS_MAX: Final = 10_000
#: An honest node lists one successor of an epoch. The limit bounds the signature checks.
_SUCCESSORS_MAX: Final = 4
#: An honest node lists one valid signature per signer. The limit bounds the checks of others.
_SURPLUS_SIGNATURES_MAX: Final = 8


class SignatureJson(msgspec.Struct, frozen=True):
    """An unverified signature."""

    signer: str
    signature: str


Signatures = Annotated[tuple[SignatureJson, ...], msgspec.Meta(max_length=MEMBERS_MAX)]


class _Entry(msgspec.Struct, frozen=True):
    hash: str
    document: dict[str, Any]
    handover: Signatures | None = None


class TrustedChain:
    """The epoch with the hash `trust`, its predecessors, and the successors that quorums signed.

    Rivals that branch off before the pinned epoch are ignored, and later ones are a conflict.
    Only linked documents are parsed and kept, and each handover is verified once.
    """

    def __init__(self, trust: str) -> None:
        self.trust = trust
        #: The trusted epoch and its successors. Empty until a node or the saved state has it.
        self.documents: list[Document] = []
        self._earlier: list[Document] = []
        self._pinned = 0
        #: The position of the earliest epoch whose handovers conflict, and the conflict.
        self._fork: tuple[int, str] | None = None
        self._book: EpochBook | None = None

    @property
    def book(self) -> EpochBook:
        """The book for verifying prices. Raises ClientError if handovers conflict."""
        self.check_conflict()
        if self._book is None:
            known = dict.fromkeys([*self._earlier, *self.documents])
            self._book = EpochBook(known, [self.documents[-1].hash])
        return self._book

    def get_built_book(self) -> EpochBook | None:
        """Return `book` if it is built and undisputed. Any thread may call this."""
        return self._book if self._fork is None else None

    @property
    def tip(self) -> bytes:
        """The hash of the last epoch, or nothing. After it changes, a list can prove more."""
        return self.documents[-1].hash if self.documents else b""

    def list_live(self, now_s: float) -> list[Document]:
        """Return the active epoch, followed by those that are announced."""
        known = [*self._earlier, *self.documents]
        return known[max(0, sum(one.start <= now_s for one in known) - 1) :]

    def check_conflict(self) -> None:
        """Raise ClientError if a quorum signed two successors of an epoch, or an invalid one."""
        if self._fork is not None:
            raise ClientError(
                "epoch_conflict",
                f"{self._fork[1]}; obtain the hash of the active epoch from the members and trust"
                " that",
            )

    def pin(self) -> None:
        """Pin the newest undisputed epoch."""
        self._pinned = self._fork[0] if self._fork else max(0, len(self.documents) - 1)

    def list_pinned(self) -> list[Document]:
        """Return the epochs from the trusted one to the pinned one."""
        return self.documents[: self._pinned + 1]

    def restore(self, saved: Sequence[Document]) -> None:
        """Pin the epochs that were saved, possibly by another process."""
        for position, (ours, theirs) in enumerate(zip(self.list_pinned(), saved, strict=False)):
            if ours.hash != theirs.hash:
                self._note_conflict(position - 1, [ours, theirs])
                return
        if len(saved) <= len(self.list_pinned()):
            return
        self._pinned = len(saved) - 1
        if self.documents[: len(saved)] != list(saved):
            self.documents = list(saved)
            self._book = None
            self._fork = None
        elif self._fork is not None and self._fork[0] < self._pinned:
            self._fork = None

    def merge(self, body: bytes) -> None:
        """Add what a response of /api/v1/epochs proves. Raises UnprovenError if it is unusable."""
        items = parse_list(body, "epochs", EPOCHS_MAX)
        by_hash: dict[str, list[_Entry]] = defaultdict(list)
        successors: dict[str, list[_Entry]] = defaultdict(list)
        try:
            for entry in msgspec.convert(items, list[_Entry]):
                by_hash[entry.hash].append(entry)
                successors[msgspec.convert(entry.document.get("previous"), str)].append(entry)
            self._extend_backward(by_hash)
            self._extend_forward(by_hash, successors)
        except (msgspec.MsgspecError, ValueError, RecursionError) as error:
            raise NodeError(f"invalid list of epochs: {error}") from None
        if not any(format_hash(one) in by_hash for one in (*self._earlier, *self.documents)):
            raise UnprovenError(
                "epoch_untrusted",
                "the node does not list the trusted epoch; check the trusted hash and the node's"
                " URL",
            )

    def _extend_backward(self, by_hash: dict[str, list[_Entry]]) -> None:
        if not self.documents:
            if self.trust not in by_hash:
                return
            self.documents.append(_read_copies(by_hash[self.trust]))
        while copies := by_hash.get((oldest := (self._earlier or self.documents)[0]).previous):
            if not is_link(before := _read_copies(copies), oldest):
                return
            self._earlier.insert(0, before)
            self._book = None

    def _extend_forward(
        self, by_hash: dict[str, list[_Entry]], successors: dict[str, list[_Entry]]
    ) -> None:
        position = self._pinned
        while position < (self._fork[0] if self._fork else len(self.documents)):
            document = self.documents[position]
            copies = by_hash.get(format_hash(document), ())
            handover = {signed for one in copies for signed in one.handover or ()}
            candidates = successors.get(format_hash(document), ())
            if max(len(candidates), len(handover) / len(document.members)) > _SUCCESSORS_MAX:
                raise ValueError(f"epoch {document.epoch} has too many successors or signatures")
            known = self.documents[position + 1 : position + 2]
            # All candidates are read before any is followed, so that their order does not matter.
            signed = {
                one.hash: _read_copies([one])
                for one in candidates
                if one.hash not in map(format_hash, known)
                and _is_handed_over(document, one, handover)
            }
            if signed:
                if self._note_conflict(position, [*known, *signed.values()]):
                    return
                self.documents += signed.values()
                self._book = None
            position += 1

    def _note_conflict(self, position: int, signed: Sequence[Document]) -> bool:
        """Return whether an epoch's signed successors conflict, and record it if so."""
        if conflict := find_conflict(self.documents[position], signed):
            self._fork = (position, conflict)
        return bool(conflict)


def format_hash(document: Document) -> str:
    """Return an epoch's hash as the API writes it."""
    return "0x" + document.hash.hex()


def _read_document(entry: _Entry) -> Document:
    return Document.parse({name: read_integer(value) for name, value in entry.document.items()})


def _read_copies(copies: Sequence[_Entry]) -> Document:
    """Return the document of the entries that claim one hash. All of them must match it."""
    if len(copies) > _SUCCESSORS_MAX:
        raise ValueError("an epoch is listed too often")
    for entry in copies:
        document = _read_document(entry)
        if format_hash(document) != entry.hash:
            raise ValueError(f"the content of epoch {document.epoch} does not match its hash")
    return document


def _is_handed_over(document: Document, entry: _Entry, handover: set[SignatureJson]) -> bool:
    """Return whether a quorum signed the hash that `entry` claims. Raises ValueError."""
    following = _read_document(entry)
    terms = (following.start, following.addresses, following.minimum_signers)
    digest = keccak256(
        HANDOVER_TYPE.make_preimage(
            document.separator, document.hash, parse_hash(entry.hash), *terms
        )
    )
    signers = set()
    for checked, one in enumerate(handover, 1):
        with suppress(UnprovenError):
            address = recover_signer(digest, one.signer, one.signature)
            if address in document.index_by_address:
                signers.add(address)
        if checked - len(signers) > _SURPLUS_SIGNATURES_MAX:
            raise ValueError(f"epoch {document.epoch} has too many invalid signatures")
    return len(signers) >= document.minimum_signers
