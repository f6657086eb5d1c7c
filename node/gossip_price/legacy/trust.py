"""Trust across the boundary between format 1 and format 2 epochs."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import NoReturn

from gossip_price.legacy.documents import Format1Document
from gossip_price.network.document import Document
from gossip_price.proofs.epoch_book import EpochBook
from gossip_price.proofs.errors import UndecidedError, UnprovenError
from gossip_price.proofs.handover import Handover

AnyDocument = Document | Format1Document
Epochs = dict[AnyDocument, Handover | None]
"""Unverified epochs of either format, each with its handover signatures if they are known."""


class MixedEpochBook(EpochBook):
    """An `EpochBook` that also holds format 1 epochs.

    Trust passes backward through `previous` hashes, across both formats. Format 1 has no
    handovers, so it passes forward only from the last format 1 epoch to its derived successor.
    """

    def __init__(
        self,
        epochs: Mapping[AnyDocument, Handover | None],
        trusted: Collection[bytes] | None = None,
    ) -> None:
        current = {one: signed for one, signed in epochs.items() if isinstance(one, Document)}
        self._format1 = {one.hash: one for one in epochs if isinstance(one, Format1Document)}
        ends = self._list_ends(trusted or ())
        # An unsigned format 1 successor is enough to doubt the derived one, but anyone can write
        # it, so the handovers that follow the derived epoch still count towards expiry.
        followed = set(map(_get_previous, self._format1.values()))
        derived = {one.successor.hash for one in ends if one.hash not in followed}
        doubted = {one.successor.hash for one in ends} - derived
        if trusted is not None:
            trusted = {*trusted, *derived}
        super().__init__(current, trusted)
        anchors = [*(trusted or ()), *map(_get_previous, self.list_trusted())]
        anchors += [key for key, one in self._format1.items() if one.successor.hash in anchors]
        self._trusted_format1 = self._walk_back(
            self._format1 if trusted is None and not current else anchors
        )
        approved = EpochBook(current, {*(trusted or ()), *doubted}) if doubted else self
        # A derived successor has a nominal start, which does not show that an epoch had ended.
        self._dated: list[AnyDocument] = [
            *(self._format1 if trusted is None else self._trusted_format1).values(),
            *(one for one in approved.list_approved() if _get_previous(one) not in self._format1),
        ]

    def __contains__(self, epoch: object) -> bool:
        return super().__contains__(epoch) or epoch in self._format1

    @property
    def newest_of_any_format(self) -> AnyDocument | None:
        """The known epoch that starts last, whether or not it is trusted."""
        return self.newest or max(self._format1.values(), key=lambda one: one.start, default=None)

    def require_trusted(self, epoch: bytes, round_: int) -> None:
        """Check that an epoch of either format is valid for a round. Raises as `find` does."""
        (self.find_format1 if epoch in self._format1 else self.find)(epoch, round_)

    def require_current(
        self, epoch: bytes, round_: int, now_s: float, max_age_s: float | None = None
    ) -> None:
        """Check that a round of either format is current. Raises as `find_current` does."""
        if epoch in self._format1:
            document = self.find_format1(epoch, round_)
            raise UnprovenError(
                "epoch_retired",
                f"epoch {document.epoch} has format 1, which has no handovers, so its prices can"
                " be verified only as history; upgrade the network",
            )
        self.find_current(epoch, round_, now_s, max_age_s)

    def find_format1(self, epoch: bytes, round_: int = 0) -> Format1Document:
        """Return the format 1 epoch with this hash. Raises the same errors as `find`."""
        document = self._format1.get(epoch)
        if document is None:
            raise UndecidedError(
                "unknown_epoch", f"format 1 epoch 0x{epoch.hex()} is missing; pass --network FILE"
            )
        name = f"format 1 epoch {document.epoch} (0x{epoch.hex()})"
        if epoch not in self._trusted_format1:
            chain: list[AnyDocument] = [
                *self._trusted_format1.values(),
                *(one for one in self.list_trusted() if _get_previous(one) not in self._format1),
            ]
            if any(one.epoch == document.epoch for one in chain):
                raise UnprovenError("epoch_foreign", f"{name} conflicts with the trusted epochs")
            raise UndecidedError(
                "epoch_untrusted",
                f"no trusted epoch leads to {name}; trust its hash or pass --network FILE",
            )
        if any(
            one.network_id == document.network_id
            and one.epoch > document.epoch + 1
            and one.start <= round_
            for one in self._dated
        ):
            raise UnprovenError("epoch_left", f"two epochs had replaced {name} by round {round_}")
        if document.protocol != 1:
            raise UndecidedError("unknown_protocol", f"{name} has protocol {document.protocol}")
        return document

    def _raise_untrusted(self, document: Document) -> NoReturn:
        # An outdated format 1 file yields a successor that never existed. It cannot contradict a
        # chain that left format 1 later.
        oldest = document
        while before := self._documents.get(_get_previous(oldest)):
            oldest = before
        endorsed = self.list_trusted()
        if endorsed and all(
            _get_previous(one) in self._format1
            and one.network_id == oldest.network_id
            and one.epoch < oldest.epoch
            for one in endorsed
        ):
            raise UndecidedError(
                "epoch_untrusted",
                f"no trusted epoch leads to epoch {document.epoch} (0x{document.hash.hex()});"
                " pass the members' current network file",
            )
        super()._raise_untrusted(document)

    def _list_ends(self, trusted: Collection[bytes]) -> list[Format1Document]:
        """Return the format 1 epochs in `trusted` that no trusted format 1 epoch follows."""
        chain = self._walk_back(trusted)
        followed = set(map(_get_previous, chain.values()))
        return [one for epoch, one in chain.items() if epoch not in followed]

    def _walk_back(self, anchors: Iterable[bytes]) -> dict[bytes, Format1Document]:
        found: dict[bytes, Format1Document] = {}
        for anchor in anchors:
            document = self._format1.get(anchor)
            while document is not None and document.hash not in found:
                found[document.hash] = document
                document = self._format1.get(_get_previous(document))
        return found


def _get_previous(document: AnyDocument) -> bytes:
    return bytes.fromhex(document.previous[2:])
