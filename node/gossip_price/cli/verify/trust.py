"""The epochs and trusted hashes given by --epochs, --trust and --network."""

from __future__ import annotations

import argparse
import io
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import Final, NamedTuple

from gossip_price.cli.verify.result import UncheckableError
from gossip_price.formats.export_rows import ExportError, read_epochs_cell
from gossip_price.formats.json_values import read_hex
from gossip_price.formats.price_json import PriceFormatError, read_epochs
from gossip_price.formats.records import Record, open_records, read_text_records
from gossip_price.legacy.trust import Epochs, MixedEpochBook
from gossip_price.network.document import DocumentError, NetworkFile
from gossip_price.proofs.epoch_book import HANDOVER_SIGNATURES_MAX, merge_epochs
from gossip_price.proofs.proof import UnprovenError
from gossip_price.system.user_files import JSON_BYTES_MAX, UserFileError, read_stream, read_text

EPOCHS_MAX: Final = 10_000


class Trust(NamedTuple):
    """The epochs that the user supplied, and the hashes that the user trusts (None if unset)."""

    epochs: Epochs
    hashes: set[bytes] | None

    def open_book(self, found: Epochs) -> MixedEpochBook:
        """Merge the user's epochs and handover signatures with those `found` with the prices."""
        merged = dict(self.epochs)
        merge_epochs(merged, found)
        return MixedEpochBook(merged, self.hashes)


class EpochsFile:
    """The file that --epochs names, which can be tried in several formats even if it is a pipe.

    Raises UncheckableError if it is not a regular file and cannot be read.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self._option = f"--epochs {name}"
        self._piped_text: str | None = None
        with _reading(self._option):
            if not Path(name).is_file():  # a pipe can be read only once
                self._piped_text = read_text(name, limit=JSON_BYTES_MAX)

    def read_saved(self) -> Epochs:
        """Read it as an export or a response of /api/v1/epochs. Raises UncheckableError."""
        with _reading(self._option):
            with self._open_records() as records:
                exported = _read_exported(records)
            return exported or dict(read_epochs(self._read_text()).items())

    def read_network(self) -> NetworkFile:
        """Read it as a network file. Raises DocumentError and OSError."""
        # Every worker imports this module, and needs neither network files nor their asyncio.
        from gossip_price.adapters.network_file import decode_network  # noqa: PLC0415  # see above

        return decode_network(self._read_text())

    def is_network_file(self) -> bool:
        """Return whether `read_network` succeeds."""
        try:
            self.read_network()
        except (DocumentError, OSError):
            return False
        return True

    def _read_text(self) -> str:
        if self._piped_text is None:
            return read_text(self._name, limit=JSON_BYTES_MAX)
        return self._piped_text

    def _open_records(self) -> AbstractContextManager[Iterator[Record]]:
        if self._piped_text is None:
            return open_records(self._name)
        chunks = read_stream(io.BytesIO(self._piped_text.encode()))
        return nullcontext(read_text_records(chunks))


def add_trust_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that `read_trust` reads."""
    trust = parser.add_mutually_exclusive_group()
    trust.add_argument(
        "--network",
        metavar="FILE",
        help="trust the epochs in this network file; a file with a single epoch also works"
        " (default: see below)",
    )
    trust.add_argument(
        "--trust",
        metavar="HASH",
        help="trusted hash: the hash of an epoch, obtained from the members; earlier epochs are"
        " then trusted too, as are later ones whose handover a quorum signed (default: see below)",
    )
    parser.add_argument(
        "--epochs",
        action="append",
        metavar="FILE",
        help="read more epochs and their handover signatures from this file, which is an export or"
        " the response of /api/v1/epochs; they are checked against --trust or --network"
        " (repeatable; default: none)",
    )


def read_trust(options: argparse.Namespace) -> Trust:
    """Read --epochs, --trust and --network and the files they name. Raises UncheckableError."""
    epochs: Epochs = {}
    for name in options.epochs or ():
        merge_epochs(epochs, read_saved_epochs(name))
    if options.trust is not None:
        with _reading("--trust"):
            return Trust(epochs, {read_hex(options.trust, 32)})
    if options.network is None:
        return Trust(epochs, None)
    # Every worker imports this module, and needs neither network files nor their asyncio.
    from gossip_price.adapters.network_file import parse_documents  # noqa: PLC0415  # see above

    with _reading(f"--network {options.network}"):
        documents = parse_documents(read_text(options.network, limit=JSON_BYTES_MAX))
    return Trust(dict.fromkeys(documents) | epochs, {document.hash for document in documents})


def read_saved_epochs(name: str) -> Epochs:
    """Read an export or a response of /api/v1/epochs. Raises UncheckableError."""
    file = EpochsFile(name)
    try:
        return file.read_saved()
    except UncheckableError:
        if not file.is_network_file():
            raise
    raise UncheckableError(
        f"--epochs {name}: this is a network file, which has no handover signatures; pass an"
        " export, or the response that `curl NODE_URL/api/v1/epochs > epochs.json` saves"
    )


def collect_epochs(found: Epochs, epochs: Epochs) -> None:
    """Merge `epochs` into those `found` in one file so far. Raises PriceFormatError at a limit."""
    merge_epochs(found, epochs)
    if len(found) > EPOCHS_MAX:
        raise PriceFormatError(f"more than {EPOCHS_MAX} epochs; split the input")
    if any(len(found[one] or ()) > HANDOVER_SIGNATURES_MAX for one in epochs):
        raise PriceFormatError(
            f"a handover has more than {HANDOVER_SIGNATURES_MAX} signatures; keep the epochs as"
            " they were exported"
        )


def _read_exported(records: Iterator[Record]) -> Epochs:
    """Return the epochs in an export, or none if the records are not from one."""
    epochs: Epochs = {}
    is_export = False
    try:
        for record in records:
            is_export |= record.is_row
            if not is_export:
                break
            if record.is_row:
                collect_epochs(epochs, read_epochs_cell(record.fields.get("epochs") or None))
    except PriceFormatError as error:
        if is_export or isinstance(error, ExportError):
            raise
    if is_export and not epochs:
        raise ValueError("this export has no epochs; pass the file as it was exported")
    return epochs


@contextmanager
def _reading(option: str) -> Iterator[None]:
    try:
        yield
    except UserFileError as error:
        raise UncheckableError(f"{option}: {error.reason}") from error
    except (OSError, ValueError) as error:
        raise UncheckableError(f"{option}: {error}") from error


def require_trust(book: MixedEpochBook, trusted: set[bytes] | None, place: str) -> None:
    """Raise UncheckableError if the epochs of a database or node give no basis for verification.

    Without trusted hashes, the epochs must form a single chain, because anyone with write access
    could have added one. With trusted hashes, at least one of them must be known, unless there are
    no epochs at all.
    """
    newest = book.newest_of_any_format
    if trusted is None:
        endorsed = set(book.list_trusted())
        stray = next((one for one in book.list_documents() if one not in endorsed), None)
        if stray is not None:
            try:
                book.find(stray.hash)
            except UnprovenError as error:
                raise UncheckableError(
                    f"the epochs in {place} do not follow one another ({error.detail}), so some may"
                    " be forged; pass --trust HASH with a hash obtained from the members, or"
                    " --network FILE"
                ) from error
    elif trusted and newest is not None and not any(epoch in book for epoch in trusted):
        raise UncheckableError(
            f"--trust: no epoch in {place} has the hash 0x{next(iter(trusted)).hex()}; its newest"
            f" epoch is 0x{newest.hash.hex()}"
        )
