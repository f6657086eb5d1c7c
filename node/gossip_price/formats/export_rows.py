"""The rows of an export, which have the same flat columns in CSV, JSON Lines and Parquet.

`docs/consumers/export.md` describes the columns. Cells are built only from verified values, and
none can start with a character that makes a spreadsheet evaluate it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from functools import lru_cache
from itertools import chain, pairwise
from typing import Any, Final, NamedTuple, NoReturn

import msgspec

from gossip_price.formats import rfc3339
from gossip_price.formats.json_times import matches_time
from gossip_price.formats.json_values import (
    decode_json,
    normalize,
    normalize_address,
    normalize_hex,
    read_decimal,
    read_hex,
    read_integer,
    read_list,
    show,
)
from gossip_price.formats.price_json import PROOF_HASHES_MAX, PriceFormatError
from gossip_price.legacy.documents import Format1Document, is_format1
from gossip_price.legacy.prices import Format1Price, Format1Report, decode_report
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import INTEGER_MAX, PAIR_PATTERN, Document
from gossip_price.network.keys import format_address
from gossip_price.proofs.epoch_book import merge_epochs
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.proof import (
    Price,
    Signatures,
    UndecidedError,
    UnprovenError,
    format_price,
    parse_price,
)
from gossip_price.proofs.types import PRICE_DECIMALS, Report

VALUE_COLUMNS: Final = ("time", "pair", "price")
COLUMNS: Final = (
    *VALUE_COLUMNS, "round", "id", "signed", "epoch", "root", "proof", "signatures", "epochs"
)  # fmt: skip
#: The columns in which the rows of one report differ, and those that they share.
PRICE_COLUMNS: Final[tuple[str, ...]] = ("pair", "price", "id", "signed", "proof")
REPORT_COLUMNS: Final = tuple(name for name in COLUMNS if name not in PRICE_COLUMNS)
#: Excel truncates a cell after 32,767 characters.
CELL_CHARS_MAX: Final = 32_000
#: The most text that is spent on repeating the epochs for each pair.
REPEATED_CHARS_MAX: Final = 4 << 20

_REQUIRED: Final = ("round", "id", "signed", "epoch", "signatures")
_FORMAT1_REPORT_BYTES: Final = 256
_SIGNATURES_MAX: Final = 256
#: A spreadsheet saves a number as it displays it: in eleven characters, or six digits and an
#: exponent.
_DISPLAYED_CHARS_MIN: Final = 11
_KEEP_TEXT: Final = (
    'keep the column as text (in pandas: dtype={"price": str}), use Parquet, or remove the column'
)

Cells = tuple[str | int | None, ...]
"""The values of one row in the order of its columns. None is an empty cell."""


class ExportError(PriceFormatError):
    """The input is an export, but its rows cannot be read."""


class GivenRow(NamedTuple):
    """An unverified row: its signed content, and the `VALUE_COLUMNS` that a reader sees."""

    price: Price | Format1Price
    shown: dict[str, Any]


def make_values(round_: int, pair: str, amount: int) -> Cells:
    """Return the `VALUE_COLUMNS` of a verified price, given in units of 10^-18."""
    return _format_time(round_), pair, format_price(amount)


def make_cells(price: Price | Format1Price) -> Cells:
    """Return every column of a verified price except `epochs`."""
    if isinstance(price, Format1Price):
        proof = "0x" + price.report.encode().hex()
    else:
        proof = " ".join(["0x" + one.hex() for one in price.proof])
    prices = [(price.id, *get_value(price), proof)]
    return make_report_cells(price.report, price.signatures, prices)[0]


def make_report_cells(
    report: Report | Format1Report,
    signatures: Signatures,
    prices: Iterable[tuple[bytes, str, int, str]],
) -> list[Cells]:
    """Return `make_cells` for prices of one report, each given as id, pair, amount and proof."""
    round_ = report.round
    epoch = "0x" + report.epoch.hex()
    root = "0x" + report.prices.hex() if isinstance(report, Report) else None
    time = _format_time(round_)
    signers = _format_signatures(tuple(signatures))
    return [
        (
            time, pair, (text := format_price(amount)), round_, "0x" + id_.hex(), f"{pair} {text}",
            epoch, root, proof or None, signers,
        )
        for id_, pair, amount, proof in prices
    ]  # fmt: skip


def get_value(price: Price | Format1Price) -> tuple[str, int]:
    """Return the pair and the amount, in units of 10^-18, of a price of either format."""
    if isinstance(price, Format1Price):
        report = price.report
        return report.pair, report.price * 10 ** (PRICE_DECIMALS - report.decimals)
    return price.pair, price.price


def attach_epochs(rows: Iterable[Cells], epochs: Epochs) -> Iterator[Cells]:
    """Append the `epochs` cell to each row of `make_cells`.

    The first rows carry the epochs. If they fit in one cell, the first row of each pair repeats
    them, so that a file that is filtered by pair can still be verified.
    """
    waiting = deque(_split_epochs(epochs))
    whole = f"[{waiting[0]}]" if len(waiting) == 1 else ""
    copies = REPEATED_CHARS_MAX // len(whole) if whole else 0
    served: set[object] = set()
    for row, following in pairwise(chain(rows, [()])):
        cell = None
        if waiting:
            cell = f"[{waiting.popleft() if following else ','.join(waiting)}]"
            served.add(row[1])
        elif len(served) < copies and row[1] not in served:
            cell = whole
            served.add(row[1])
        yield (*row, cell)


def _split_epochs(epochs: Epochs) -> list[str]:
    """Return the epochs as comma-separated JSON objects, in parts that fit in a cell."""
    parts: list[str] = []
    for document in sorted(epochs, key=lambda one: (one.epoch, one.hash)):
        handover = [
            {"signer": format_address(signer), "signature": "0x" + signature.hex()}
            for signer, signature in epochs[document] or ()
        ]
        text = msgspec.json.encode({"document": document, "handover": handover or None}).decode()
        if parts and len(parts[-1]) + len(text) < CELL_CHARS_MAX:
            parts[-1] += f",{text}"
        else:
            parts.append(text)
    return parts


def is_row(value: Mapping[str, Any]) -> bool:
    """Return whether a JSON object is a row of an export, rather than a price of the API."""
    names = set(map(str.lower, value))
    return "report" not in names and (
        "signed" in names or ("price" in names and names <= {*VALUE_COLUMNS, "index"})
    )


def select_columns(row: Mapping[str, Any]) -> dict[str, Any]:
    """Return a row's known columns by their lower-case names. Raises PriceFormatError."""
    names = list(row)
    return {name: row[names[place]] for name, place in find_columns(tuple(names)).items()}


@lru_cache(maxsize=16)
def find_columns(header: tuple[str, ...]) -> dict[str, int]:
    """Return the position of each known column. Raises PriceFormatError if proofs are missing."""
    places: dict[str, int] = {}
    for place, written in enumerate(header):
        name = written.strip().lower()
        if name in places:
            raise PriceFormatError(f"the column {name} occurs twice; remove one")
        if name in COLUMNS:
            places[name] = place
    if places.keys().isdisjoint(("signed", "proof", "signatures")):
        raise PriceFormatError(
            "these prices have no proofs, so they cannot be proven; export them again without"
            " --no-proofs, and keep all columns"
        )
    if missing := [name for name in _REQUIRED if name not in places]:
        raise PriceFormatError(f"missing column: {', '.join(missing)}; keep the export's columns")
    return places


def read_row(row: Mapping[str, Any]) -> GivenRow:
    """Parse the result of `select_columns` without verifying it. Raises PriceFormatError."""

    def read[T](name: str, parse: Callable[[Any], T]) -> T:
        try:
            return parse(row.get(name) or "")
        except ValueError as error:
            raise PriceFormatError(f"{name}: {error}") from error

    id_ = read("id", _read_hash)
    epoch = read("epoch", _read_hash)
    round_ = read("round", _read_round)
    signatures = read("signatures", lambda value: _read_signatures(_require_text(value)))
    pair, amount = read("signed", _read_signed)
    price: Price | Format1Price
    if not row.get("root") and len(str(row.get("proof"))) >= 2 * _FORMAT1_REPORT_BYTES:
        report = read("proof", lambda value: _read_format1_report(value, pair))
        repeated = {"epoch": "0x" + epoch.hex(), "round": round_, "price": amount}
        price = Format1Price(id_, report, signatures, repeated)
    else:
        units = read("signed", lambda _: parse_price(f"{amount:f}"))
        signed = Report(epoch, round_, read("root", _read_hash))
        # Tools drop a column that is always empty, as the proofs of a single pair are.
        if "proof" not in row and signed.prices != compute_leaf(pair, units):
            raise PriceFormatError("missing column: proof; keep the export's columns")
        price = Price(id_, signed, pair, units, read("proof", _read_proof), signatures)
    return GivenRow(price, {name: row[name] for name in VALUE_COLUMNS if name in row})


def check_shown(row: GivenRow) -> None:
    """Check that the time, pair and price columns equal the signed values.

    Raises UnprovenError, or UndecidedError if a tool may have lost digits or the time zone.
    """
    pair, amount = get_value(row.price)
    round_ = row.price.report.round
    exact = format_price(amount)
    shown = {"time": round_, "pair": pair, "price": exact} | row.shown
    if str(shown["pair"]).strip() != pair:
        raise UnprovenError(
            "column_mismatch", f"pair is {show(shown['pair'])}, but {pair} was signed"
        )
    time = shown["time"]
    is_time = time in (round_, _format_time(round_)) or matches_time(time, round_)
    wrong_time = f"time is {show(time)}, the round began at {_format_time(round_)}"
    if is_time is False:
        raise UnprovenError("wrong_time", wrong_time)
    if not is_amount(shown["price"], exact):
        _refuse_amount(shown["price"], Decimal(exact))
    if is_time is None:
        raise UndecidedError(
            "unclear_time",
            f"{wrong_time}; the format or time zone is unknown: use RFC 3339, or remove the column",
        )


def is_amount(written: Any, exact: str) -> bool:
    """Return whether a `price` cell has the value of the decimal `exact`, in any notation."""
    return written == exact or _read_amount(written) == Decimal(exact)


def _read_amount(written: Any) -> Decimal | None:
    try:
        return read_decimal(written.strip() if isinstance(written, str) else written)
    except ValueError:
        return None


def _refuse_amount(written: Any, exact: Decimal) -> NoReturn:
    mismatch = UnprovenError(
        "column_mismatch", f"price is {show(written)}, but {exact:f} was signed"
    )
    if (amount := _read_amount(written)) is None:
        raise mismatch
    # pandas parses 17 digits including leading zeros, and writes ten decimal places to JSON.
    is_float = abs(amount - exact) < max(exact.scaleb(-14), Decimal("1e-16"))
    step = Decimal(1).scaleb(int(amount.as_tuple().exponent))
    if not isinstance(written, str):
        step = Decimal("1e-10")
    elif len(written) < _DISPLAYED_CHARS_MIN:
        step = exact.scaleb(-9)
    if not is_float and abs(amount - exact) > step / 2:
        raise mismatch
    raise UndecidedError(
        "rounded_price",
        f"{show(written)} is a rounded form of the signed price {exact:f}; {_KEEP_TEXT}",
    )


class _Signature(msgspec.Struct):
    signer: str
    signature: str


class _Epoch(msgspec.Struct):
    document: dict[str, Any]
    handover: list[_Signature] | None = None


def read_epochs_cell(cell: Any) -> Epochs:
    """Parse an `epochs` cell. Raises PriceFormatError."""
    epochs: Epochs = {}
    try:
        for value in read_list(decode_json(cell) if isinstance(cell, str) else cell):
            one = msgspec.convert(normalize(value, _Epoch), _Epoch)
            kind = Format1Document if is_format1(one.document) else Document
            handover = tuple(
                (read_hex(signed.signer, 20), bytes.fromhex(signed.signature.removeprefix("0x")))
                for signed in one.handover or ()
            )
            merge_epochs(epochs, {kind.parse(normalize(one.document, kind)): handover or None})
    except (ValueError, msgspec.ValidationError) as error:
        raise PriceFormatError(f"epochs: {error}; keep this cell as it was exported") from error
    return epochs


_format_time: Final = lru_cache(maxsize=64)(rfc3339.format_s)


@lru_cache(maxsize=64)  # all prices of a report have the same signatures
def _format_signatures(signatures: tuple[tuple[str, str], ...]) -> str:
    pairs = sorted((signer.lower(), signature) for signer, signature in signatures)
    return " ".join(f"{normalize_address(signer)}:{signature}" for signer, signature in pairs)


@lru_cache(maxsize=64)
def _read_signatures(text: str) -> Signatures:
    parts = [word.partition(":") for word in text.split(maxsplit=_SIGNATURES_MAX)]
    if len(parts) > _SIGNATURES_MAX:
        raise ValueError(f"exceeds the limit of {_SIGNATURES_MAX} signatures")
    return tuple(
        (normalize_address(normalize_hex(signer)), normalize_hex(signature))
        for signer, _, signature in parts
    )


def _read_proof(value: Any) -> tuple[bytes, ...]:
    hashes = _require_text(value).split(maxsplit=PROOF_HASHES_MAX)
    if len(hashes) > PROOF_HASHES_MAX:
        raise ValueError(f"exceeds the limit of {PROOF_HASHES_MAX} hashes")
    return tuple(map(_read_hash, hashes))


def _read_signed(value: Any) -> tuple[str, Decimal]:
    pair, _, amount = " ".join(_require_text(value).split()).partition(" ")
    if not PAIR_PATTERN.fullmatch(pair):
        raise ValueError(f"expected a pair and a price, such as ETH-USD 2500.25, got {show(value)}")
    return pair, read_decimal(amount)


def _read_round(value: Any) -> int:
    with suppress(ValueError):
        round_ = read_integer(value.strip() if isinstance(value, str) else value)
        if 0 <= round_ <= INTEGER_MAX:
            return round_
    raise ValueError(f"expected Unix seconds, got {show(value)}")


def _read_format1_report(value: Any, pair: str) -> Any:
    return decode_report(read_hex(value, _FORMAT1_REPORT_BYTES), pair)


def _read_hash(value: Any) -> bytes:
    return read_hex(value, 32)


def _require_text(value: Any) -> str:
    if not isinstance(value, str):
        raise ValueError(f"expected text, got {show(value)}")
    return value
