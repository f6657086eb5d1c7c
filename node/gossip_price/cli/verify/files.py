"""Verify the prices in a file or on standard input."""

from __future__ import annotations

import errno
import pickle
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing, suppress
from functools import lru_cache, partial
from typing import Any, BinaryIO, Final

from gossip_price.cli.verify.reports import match_report
from gossip_price.cli.verify.result import (
    HISTORY_ONLY,
    Check,
    Failure,
    Proven,
    StopError,
    UncheckableError,
)
from gossip_price.cli.verify.trust import Trust, collect_epochs
from gossip_price.cli.workers import make_batches, map_in_order
from gossip_price.formats.export_rows import GivenRow, check_shown, read_epochs_cell, read_row
from gossip_price.formats.format1_json import read_any_price
from gossip_price.formats.json_values import get_field, normalize_hex
from gossip_price.formats.price_file import parse_object
from gossip_price.formats.price_json import GivenPrice, PriceFormatError, verify_given
from gossip_price.formats.records import Record, open_records
from gossip_price.legacy.prices import Format1Price, verify_format1
from gossip_price.legacy.trust import AnyDocument, Epochs, MixedEpochBook
from gossip_price.network.document import Document
from gossip_price.proofs.proof import Price, UnprovenError, verify_price

BATCH_ROWS: Final = 500
_BATCH_CHARS: Final = 4 << 20
#: This many rows of a report take about as long as a row on its own.
_ROWS_PER_WEIGHT: Final = 10
#: From this many prices per signature, a whole report takes about as long to verify as to read and
#: copy. Workers would then add CPU time and save little waiting.
_LIGHT_PRICES_PER_SIGNATURE: Final = 25
#: With --current, each price is held in memory until all epochs have been read.
CURRENT_PRICES_MAX: Final = 100_000

_Given = GivenPrice | Format1Price | GivenRow
_Item = tuple[Record, AnyDocument | None]


def check_file(name: str, trust: Trust, since: int | None, check: Check, jobs: int) -> None:
    """Verify each price in the file `name` (- for stdin) and record the result in `check`.

    Epochs arrive with the prices in any order. Whether an epoch is trusted is therefore
    checked at the end, against its newest price, or against every price if they must be current.
    Raises UncheckableError.
    """
    check.place = "standard input" if name == "-" else name
    epochs = _FileEpochs(trust.epochs, since or 0)
    pending: dict[bytes, Proven] = {}
    try:
        with open_records(name) as records, closing(epochs):
            given = records if check.current is None else _refuse_exports(records)
            batches = make_batches(epochs.attach(given), _weigh, BATCH_ROWS)
            verify = partial(_verify_batch, since=since or 0)
            with closing(map_in_order(verify, batches, jobs, _is_light)) as results:
                for outcome in (one for result in results for one in result):
                    _record(outcome, check, pending)
    except StopError:
        # Workers read ahead, so the epochs that were seen by now depend on their number.
        return
    except (OSError, PriceFormatError) as error:
        raise UncheckableError(f"{check.place}: {_describe(error)}") from error
    check.book = trust.open_book(epochs.found)
    if check.current is not None and check.rows == 0:
        raise UncheckableError(f"{check.place} has no price, so there is no current one")
    now_s = time.time()
    with suppress(StopError):
        for price in pending.values():
            try:
                if check.current is None:
                    check.book.require_trusted(price.epoch, price.round)
                else:
                    max_age_s = check.current.max_age_s
                    check.book.require_current(price.epoch, price.round, now_s, max_age_s)
            except UnprovenError as error:
                check.fail(Failure.from_error("0x" + price.id.hex(), error), counted=True)


def _refuse_exports(records: Iterable[Record]) -> Iterator[Record]:
    for record in records:
        if record.is_row:
            raise PriceFormatError(f"an export {HISTORY_ONLY}")
        yield record


def _record(
    outcome: Proven | Failure | PriceFormatError, check: Check, pending: dict[bytes, Proven]
) -> None:
    """Count an outcome, and keep in `pending` the prices whose epoch is checked at the end."""
    if isinstance(outcome, PriceFormatError):
        raise outcome
    if isinstance(outcome, Failure):
        check.fail(outcome)
        return
    key = outcome.epoch if check.current is None else outcome.id
    pending[key] = max(outcome, pending.get(key, outcome))
    check.count(outcome)
    if len(pending) > CURRENT_PRICES_MAX:
        raise PriceFormatError(f"more than {CURRENT_PRICES_MAX} current prices; split the input")


def _weigh(item: _Item) -> int:
    record, _ = item
    return 1 + len(record.places) // _ROWS_PER_WEIGHT + record.size * BATCH_ROWS // _BATCH_CHARS


def _is_light(outcomes: list[Proven | Failure | PriceFormatError]) -> bool:
    return all(
        isinstance(one, Proven) and one.prices >= _LIGHT_PRICES_PER_SIGNATURE * one.signers
        for one in outcomes
    )


class _FileEpochs:
    """Collects the epochs in a file, and finds the document for each record."""

    def __init__(self, supplied: Epochs, since: int) -> None:
        self.found: Epochs = {}
        self._by_hash = {"0x" + document.hash.hex(): document for document in supplied}
        self._since = since
        self._last_cell: Any = None
        self._stack = ExitStack()

    def close(self) -> None:
        """Remove the temporary file."""
        self._stack.close()

    def attach(self, records: Iterable[Record]) -> Iterator[_Item]:
        """Yield each record with its document, or with None if the input has none for it.

        A record that precedes its document waits in a temporary file until the input has ended.
        """
        waiting: BinaryIO | None = None
        count = 0
        for record in records:
            is_complete = self._learn(record)
            document = self._by_hash.get(_get_epoch(record))
            if document is not None or is_complete:
                yield record, document
                continue
            try:
                waiting = waiting or self._stack.enter_context(tempfile.TemporaryFile())  # noqa: SIM115  the stack closes it
                pickle.dump(record, waiting)
            except OSError as error:
                raise PriceFormatError(
                    f"cannot keep the prices that precede their epoch in a temporary file"
                    f" ({error.strerror}); pass --epochs FILE, or set TMPDIR"
                ) from error
            count += 1
        if waiting is not None:
            waiting.seek(0)
            for _ in range(count):
                record = pickle.load(waiting)  # noqa: S301  # written above
                yield record, self._by_hash.get(_get_epoch(record))

    def _learn(self, record: Record) -> bool:
        """Keep a record's epochs. Return True if no later record can change its result."""
        fields = record.fields
        if record.is_row:
            cell = fields.pop("epochs", None) or None  # may be large, and no worker needs it
            if cell is not None and cell != self._last_cell:
                self._add(parse_object(record.place, fields, lambda _: read_epochs_cell(cell)))
                self._last_cell = cell
            return False
        # Only a price with a new document is parsed here; the workers parse all of them.
        cell = get_field(fields, "document")
        if _get_epoch(record) in self._by_hash and cell in (None, self._last_cell):
            return True
        given = parse_object(record.place, fields, read_any_price)
        if _get_price(given).report.round < self._since:
            return True
        if given.document is not None:
            self._add({given.document: None})
            self._last_cell = cell
        return False

    def _add(self, epochs: Epochs) -> None:
        collect_epochs(self.found, epochs)
        self._by_hash |= {"0x" + document.hash.hex(): document for document in epochs}


def _get_epoch(record: Record) -> str:
    """Return the epoch hash that a record names, without parsing the rest of it."""
    fields = record.fields
    epoch = get_field(fields if record.is_row else get_field(fields, "report"), "epoch")
    return str(normalize_hex(epoch.strip())) if isinstance(epoch, str) else ""


def _verify_batch(batch: list[_Item], since: int) -> list[Proven | Failure | PriceFormatError]:
    """Verify each record against its own epoch, trusted or not. Runs in a worker."""
    outcomes: list[Proven | Failure | PriceFormatError] = []
    try:
        for record, document in batch:
            outcomes += _verify_record(record, document, since)
    except PriceFormatError as error:
        outcomes.append(error)
    return outcomes


def _verify_record(
    record: Record, document: AnyDocument | None, since: int
) -> Iterator[Proven | Failure]:
    """Yield the outcome of each price, or one for a whole report. Raises PriceFormatError."""
    book = _open_book(document)
    given: _Given
    for place, fields in record.split():
        if record.is_row:
            given = parse_object(place, fields, read_row)
        else:
            given = parse_object(place, fields, read_any_price)
        price = _get_price(given)
        if price.report.round < since:
            continue
        try:
            signers = _verify(given, book)
        except UnprovenError as error:
            yield Failure.from_error("0x" + price.id.hex(), error)
            continue
        proven = Proven(price.report.epoch, price.report.round, price.id, len(signers))
        if fields is record.fields and (ids := _match_others(record, price, document)):
            yield proven._replace(id=max(ids), prices=len(ids))
            return
        yield proven


def _match_others(
    record: Record, first: Price | Format1Price, document: AnyDocument | None
) -> list[bytes] | None:
    """Return the ids of a record's rows if they are the whole report of its proven first row."""
    if len(record.places) > 1 and isinstance(first, Price) and isinstance(document, Document):
        return match_report(record.columns, first.report, document)
    return None


def _get_price(given: _Given) -> Price | Format1Price:
    return given if isinstance(given, Format1Price) else given.price


@lru_cache(maxsize=16)
def _open_book(document: AnyDocument | None) -> MixedEpochBook:
    return MixedEpochBook({} if document is None else {document: None})


def _verify(given: _Given, book: MixedEpochBook) -> tuple[bytes, ...]:
    price = _get_price(given)
    if isinstance(price, Format1Price):
        signers = verify_format1(price, book.find_format1(price.report.epoch))
    elif isinstance(given, GivenPrice):
        document = book.find(price.report.epoch)
        if document.network_id != given.network_id:
            raise UnprovenError(
                "wrong_network", "networkId does not match that of the price's epoch"
            )
        signers, _ = verify_given(given, document)
    else:
        signers = verify_price(price, book.find(price.report.epoch))
    if isinstance(given, GivenRow):
        check_shown(given)
    return signers


def _describe(error: OSError | PriceFormatError) -> str:
    if isinstance(error, OSError) and error.errno == errno.ENOENT:
        return "no such file; pass a file of prices, or - for standard input"
    return str(getattr(error, "strerror", None) or error)
