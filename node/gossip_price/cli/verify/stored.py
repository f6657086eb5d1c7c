"""Verify the rows of a database or node in batches, for `verify --database` and `export`."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from contextlib import closing
from functools import partial
from itertools import compress
from typing import Final, Literal, NamedTuple

from gossip_price.cli.verify.result import Failure, Proven
from gossip_price.cli.workers import make_batches, map_in_order
from gossip_price.formats.export_rows import (
    Cells,
    get_value,
    make_cells,
    make_report_cells,
    make_values,
)
from gossip_price.formats.price_json import GivenPrice, verify_given
from gossip_price.legacy.documents import Format1Document
from gossip_price.legacy.prices import Format1Price, verify_format1
from gossip_price.legacy.trust import MixedEpochBook
from gossip_price.network.document import Document
from gossip_price.proofs.merkle import compute_price_ids
from gossip_price.proofs.packed import PackedReport, unpack_report
from gossip_price.proofs.proof import (
    Price,
    UnprovenError,
    check_first_signer,
    read_row,
    verify_price,
)
from gossip_price.proofs.types import ClaimedRow, make_price_tree, unpack_prices

#: The weight of a batch, in rows of `prices` with a few signatures.
BATCH_ROWS: Final = 500

Stored = ClaimedRow | PackedReport | GivenPrice | Format1Price
"""An unverified row of either tier, a node's price, or a format 1 row."""
Columns = Literal["none", "values", "all"]
"""Which cells to build for a proven price."""


class Selection(NamedTuple):
    """The rounds from `first` until just `before`, and the pairs. None or empty selects all."""

    first: int | None = None
    before: int | None = None
    pairs: frozenset[str] = frozenset()


class _Item(NamedTuple):
    stored: Stored
    document: Document | Format1Document


def verify_stored(
    rows: Iterable[Stored | Failure],
    book: MixedEpochBook,
    jobs: int,
    columns: Columns = "none",
    pairs: frozenset[str] = frozenset(),
) -> Generator[Proven | Failure]:
    """Yield the outcome of each row in order. `pairs` selects prices within a packed report."""
    items = (row if isinstance(row, Failure) else _find_document(row, book) for row in rows)
    batches = make_batches(items, _weigh, BATCH_ROWS)
    verify = partial(_verify_batch, columns=columns, pairs=pairs)
    with closing(map_in_order(verify, batches, jobs)) as results:
        for outcomes in results:
            yield from outcomes


def name_row(row: Stored) -> str:
    """Return the name by which a failure refers to a row."""
    if isinstance(row, PackedReport):
        return f"packed report 0x{row.root.hex()} of round {row.round}"
    if isinstance(row, ClaimedRow):
        return row.id
    return "0x" + (row if isinstance(row, Format1Price) else row.price).id.hex()


def _describe(row: Stored, error: UnprovenError) -> Failure:
    cells = len(row.prices) // max(1, row.width) if isinstance(row, PackedReport) else 1
    return Failure.from_error(name_row(row), error)._replace(prices=max(1, cells))


def _find_document(row: Stored, book: MixedEpochBook) -> _Item | Failure:
    try:
        if isinstance(row, ClaimedRow):
            return _Item(row, book.find_for(row))
        if isinstance(row, Format1Price):
            return _Item(row, book.find_format1(row.report.epoch, row.report.round))
        report = row.report if isinstance(row, PackedReport) else row.price.report
        return _Item(row, book.find(report.epoch, report.round))
    except UnprovenError as error:
        return _describe(row, error)


def _weigh(item: _Item | Failure) -> int:
    if isinstance(item, Failure):
        return 1
    weight = 1 + len(item.document.members) // 16
    if not isinstance(item.stored, PackedReport):
        return weight
    return weight * (2 + len(item.document.pairs) // 10)


def _verify_batch(
    batch: list[_Item | Failure], columns: Columns, pairs: frozenset[str]
) -> list[Proven | Failure]:
    """Verify a batch. Runs in a worker."""
    outcomes: list[Proven | Failure] = []
    for item in batch:
        if isinstance(item, Failure):
            outcomes.append(item)
            continue
        try:
            outcomes.append(_verify(item, columns, pairs))
        except UnprovenError as error:
            outcomes.append(_describe(item.stored, error))
    return outcomes


def _verify(item: _Item, columns: Columns, pairs: frozenset[str]) -> Proven:
    price: Price | Format1Price
    match item:
        case PackedReport() as packed, Document() as document:
            return _verify_packed(packed, document, columns, pairs)
        case ClaimedRow() as row, Document() as document:
            price = read_row(row)
            signers = verify_price(price, document)
            check_first_signer(row.first_signer, signers, document, price.report.round)
        case GivenPrice() as given, Document() as document:
            price = given.price
            signers, _ = verify_given(given, document)
        case Format1Price() as price, Format1Document() as format1:
            signers = verify_format1(price, format1)
        case _:
            raise TypeError(f"{name_row(item.stored)} refers to an epoch of the wrong format")
    report = price.report
    rows: dict[bytes, Cells] = {}
    if columns != "none":
        is_all = columns == "all"
        cells = make_cells(price) if is_all else make_values(report.round, *get_value(price))
        rows[price.id] = cells
    return Proven(report.epoch, report.round, price.id, len(signers), 1, rows)


def _verify_packed(
    packed: PackedReport, document: Document, columns: Columns, pairs: frozenset[str]
) -> Proven:
    record = unpack_report(packed, document)
    signed = record.signed
    amounts = unpack_prices(signed.prices)
    priced = list(compress(document.pairs, amounts))
    selected = [not pairs or pair in pairs for pair in priced]
    proven = Proven(packed.epoch, packed.round, record.id, len(signed.signatures), sum(selected))
    if columns == "none":
        return proven
    tree = make_price_tree(document.pairs, signed.prices)
    ids = compute_price_ids(record.id, compress(tree.leaves, selected))
    values = compress(priced, selected), compress(filter(None, amounts), selected)
    if columns == "values":
        cells = list(map(partial(make_values, packed.round), *values))
    else:
        signatures = [
            (document.members[one.member].address, "0x" + one.signature.hex())
            for one in signed.signatures
        ]
        prices = zip(ids, *values, compress(tree.format_proofs(" "), selected), strict=True)
        cells = make_report_cells(signed.report, signatures, prices)
    return proven._replace(rows=dict(zip(ids, cells, strict=True)))
