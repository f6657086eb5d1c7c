"""Extract prices from a source's JSON response.

A price may be a JSON number or a string, in decimal or exponent notation. It is parsed from text
directly to `Decimal`, never through a float. Failures are raised with a reason code.
"""

from __future__ import annotations

import json
import re
from collections.abc import Hashable, Iterable, Sequence
from decimal import Decimal
from typing import Final

from gossip_price.adapters.sources.table import Table
from gossip_price.adapters.sources.timestamps import PLAUSIBLE_MS, find_unit, parse_time
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.markets.source_syntax import correct_path
from gossip_price.markets.sources import ONLY, Reading
from gossip_price.parsing.redaction import CUT
from gossip_price.pricing.dead_markets import check_market, clamp_to_book
from gossip_price.pricing.quotes import (
    HIGHEST,
    LOWEST,
    Quote,
    SourceError,
    adjust,
    check_range,
    invert_rate,
)
from gossip_price.pricing.reasons import Reason

_NUMBER = re.compile(r"[-+]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]{1,9})?")
#: The usual form of a price. Unless it is zero, it passes every check of `_read_price`.
_PLAIN = re.compile(r"[0-9]{1,40}(?:\.[0-9]{1,40})?")
_NOT_FINITE = re.compile(r"[-+]?(?:nan|inf|infinity)", re.IGNORECASE)
#: Maximum length of a number. Even a 256-bit integer has only 78 digits.
_NUMBER_LENGTH_MAX: Final = 100
#: The largest timestamp that the evidence can store.
_TIME_MS_MAX: Final = 2**63 - 1
#: Maximum length of untrusted text quoted in an error.
_SHOWN_MAX: Final = 100
#: That of a body without the price. A vendor's message often follows a status and a timestamp.
_BODY_SHOWN_MAX: Final = 200
#: An object or list with at least this many entries is taken for a market list, not an error body.
_MANY: Final = 16

#: Limit on a price's decimal exponent. It is far beyond real prices but keeps arithmetic safe.
_EXPONENT_MAX: Final = 40
#: The path elements for the first positions of a list, which need no index.
_POSITIONS: Final = {str(position): position for position in range(_MANY)}
#: The path element for the last entry of a list.
_LAST: Final = "-1"
_MISSING: Final = object()


class _Number(str):
    """The original text of a JSON number, as a type distinct from a JSON string."""

    __slots__ = ()


class _Matches:
    """The entries that have the same name, in the order of the response."""

    __slots__ = ("entries",)

    def __init__(self, first: object) -> None:
        self.entries = [first]


def _group(named: list[tuple[str, object]]) -> dict[str, object]:
    """Return the entries by name. Those with a repeated name are kept together as `_Matches`."""
    entries = dict(named)
    if len(entries) == len(named):
        return entries
    entries = {}
    for name, entry in named:
        if name not in entries:
            entries[name] = entry
            continue
        known = entries[name]
        matches = entries[name] = known if isinstance(known, _Matches) else _Matches(known)
        matches.entries.append(entry)
    return entries


def _take_last(value: object) -> object:
    return value.entries[-1] if isinstance(value, _Matches) else value


class ParsedResponse:
    """A parsed response body from which the quotes of many pairs can be read.

    Raises `SourceError` if the body is not JSON.
    """

    def __init__(self, body: bytes) -> None:
        try:
            # Parsing bytes lets `json` handle byte order marks and UTF-16. NaN and Infinity are not
            # valid JSON, but some servers send them. They are accepted here and fail as
            # `not_finite` only if they appear as the price.
            self._value: object = json.loads(
                body,
                parse_float=_Number,
                parse_int=_Number,
                parse_constant=_Number,
                object_pairs_hook=_group,
            )
        except (ValueError, RecursionError) as error:
            detail = f"{type(error).__name__} in {show(body)}"
            raise SourceError(Reason.INVALID_JSON, detail) from None
        #: Whether a failed lookup searched a container large enough to be a market list.
        self.lists_many = False
        #: Cached results of `_search` by (container id, path element).
        self._found: dict[tuple[int, str], tuple[object, int]] = {}
        #: Cached indexes by (list id, key), because many pairs are looked up in the same list.
        self._indexes: dict[tuple[int, str], dict[str, object]] = {}

    def read_quote(
        self, reading: Reading, time_unit: str, bounds: PriceBounds = UNBOUNDED
    ) -> Quote:
        """Return the price, timestamp and volume at the JSON paths in `reading`.

        The returned price is finite, positive, of bounded magnitude and within the book. Raises
        `SourceError` otherwise, or if the response is for another pair, has several prices for it
        or shows a dead market.
        """
        if reading.echoes:
            self._check_echoes(reading)
        last = _read_price(self._follow(reading.path, reading.pair_elements, is_price=True))
        book = self._read_book(reading) if reading.bid_path else None
        market_price = clamp_to_book(last, book)
        price = adjust(market_price, reading.scale, is_inverted=reading.is_inverted)
        # Even a rejected quote is shown and stored, so its price and time must be in range.
        check_range(price)
        time_ms = None
        if reading.time_path:
            time_ms = _read_time(self._follow(reading.time_path), time_unit)
        volume = None
        if reading.volume_path:
            # A missing or invalid volume does not invalidate the price, but a zero volume does.
            try:
                volume = _read_price(self._follow(reading.volume_path))
                if reading.is_inverted:
                    volume *= market_price
                if reading.scale:
                    volume /= reading.scale
            except SourceError as error:
                volume = Decimal(0) if error.reason is Reason.ZERO else None
        if book is None:
            quote = Quote(price, time_ms, volume)
        else:
            quote = Quote(price, time_ms, volume, book, last, reading.is_inverted)
        is_unchanged = reading.change_path and _is_zero(self.find_text(reading.change_path))
        return check_market(quote, bounds, is_unchanged=bool(is_unchanged))

    def read_table(self, table: Table) -> dict[str, Quote]:
        """Return the table's plainly written prices that `read_quote` accepts.

        The other pairs are omitted, and `read_quote` gives their result.
        """
        try:
            self._check_echoes(table.sample)
        except SourceError:
            return {}
        entries = self._value
        for element in table.sample.path[:-1]:
            entries, _ = self._search(entries, element)
        if not isinstance(entries, dict):
            return {}  # the table is missing, or several entries match
        quotes = {}
        is_inverted = table.sample.is_inverted
        is_plain = _PLAIN.fullmatch
        for pair, key in table.key_by_pair.items():
            text = entries.get(key)
            if isinstance(text, str) and is_plain(text) and (number := Decimal(text)):
                price = invert_rate(number) if is_inverted else number
                if LOWEST <= price <= HIGHEST:
                    quotes[pair] = Quote(price)
        return quotes

    def list_prices(self, readings: Sequence[Reading]) -> list[str]:
        """Return the prices of all markets that are listed like those of `readings`, as written.

        Other fields are left out, because a timestamp may advance while the prices are frozen.
        """
        reading = readings[0]
        path = reading.path
        own = reading.pair_elements
        depth = next((at for at, element in enumerate(path) if element in own), len(path))
        try:
            table = self._follow(path[:depth])
        except SourceError:
            return []
        prices = table if isinstance(table, list) else [table]
        if isinstance(table, dict):
            # A flat table may have fields such as `timestamp` among its upper-case symbols.
            is_upper = path[depth:] and path[depth].isupper()
            time_path = reading.time_path or ()
            time_key = time_path[-1] if time_path and time_path[:-1] == path[:depth] else None
            prices = [
                entry
                for key, entry in table.items()
                if (not is_upper or key.isupper()) and key != time_key
            ]
            if depth == len(path) - 1 and not (is_upper or reading.time_path):
                # Nothing tells other markets from a field such as `time`.
                prices = [self._search(table, one.path[-1])[0] for one in readings]
        for element in path[depth + 1 :]:
            prices = [self._search(_take_last(entry), element)[0] for entry in prices]
        texts = [one for one in prices if isinstance(one, str)]
        if len(texts) == len(prices):
            return texts  # the usual case, which needs no call for each of hundreds of entries
        return [one for one in map(_take_last, prices) if isinstance(one, str)]

    def find_place(self, path: tuple[str, ...]) -> Hashable:
        """Return a value that is equal for two existing paths if they lead to the same entry."""
        entry = self._follow(path)
        if not isinstance(entry, str):
            return id(entry)
        # Equal strings may be one object, so a bare price is identified by its key.
        parent = self._follow(path[:-1])
        selected = (self._list_entries(parent, one) for one in path[-1].split("|"))
        return id(parent), next(name for entries, name in selected if name in entries)

    def _check_echoes(self, reading: Reading) -> None:
        for path, expected in reading.echoes:
            found = self._follow(path)
            if found != expected:
                detail = f"{_name(path)} is {show(found)}, not {expected}"
                raise SourceError(Reason.WRONG_PAIR, detail)

    def _read_book(self, reading: Reading) -> tuple[Decimal, Decimal] | None:
        """Return the best orders in ascending order, or None if the response has neither field.

        An empty side is 0. Exchanges show it as 0, an empty string or null.
        """
        sides = []
        missing = 0
        for path in (reading.bid_path, reading.ask_path):
            try:
                sides.append(_read_price(self._follow(path)))
            except SourceError:
                sides.append(Decimal(0))
                # In `bid.0`, the field exists even if it is null or an empty list.
                is_nested = len(path) > 1 and path[-1] == "0" and path[:-1] != reading.path[:-1]
                missing += not self._has(path[:-1] if is_nested else path)
        # A ticker is not an atomic snapshot, so its bid can be slightly above its ask.
        return None if missing == len(sides) else (min(sides), max(sides))

    def find_text(self, path: tuple[str, ...]) -> str:
        """Return the string or number at `path` as text, or "" if there is none."""
        try:
            found = self._follow(path)
        except SourceError:
            return ""
        return found if isinstance(found, str) else ""

    def _has(self, path: tuple[str, ...]) -> bool:
        try:
            self._follow(path)
        except SourceError:
            return False
        return True

    def _follow(
        self, path: tuple[str, ...], own: frozenset[str] = frozenset(), *, is_price: bool = False
    ) -> object:
        """Return the value at `path`. `own` holds the elements that identify the pair.

        Of several entries that match an element, the last is used. On the way to a price, that
        requires them to have the same price.
        """
        value = self._value
        depth = 0
        for element in path:
            depth += 1  # noqa: SIM113 - this runs several times per price, and `enumerate` is slower
            # Nearly every element is a plain key or position.
            if type(value) is dict and element in value and "|" not in element:
                value = value[element]
            elif type(value) is list and _POSITIONS.get(element, len(value)) < len(value):
                value = value[_POSITIONS[element]]
            else:
                value, most = self._found.get((id(value), element)) or self._search(value, element)
                if value is _MISSING:
                    self.lists_many |= most >= _MANY
                    reason = Reason.UNLISTED if most and element in own else Reason.MISSING_PATH
                    hint = self._suggest_split(path, own)
                    raise SourceError(reason, f"no {_name(path[:depth])}{hint}")
            if type(value) is _Matches:
                if is_price and self._have_different_prices(value, path[depth:]):
                    raise SourceError(
                        Reason.WRONG_PAIR,
                        f"{len(value.entries)} entries with different prices match"
                        f" {_name(path[:depth])}; select by a unique key, such as an ID or address",
                    )
                value = value.entries[-1]
        return value

    def _have_different_prices(self, matches: _Matches, path: tuple[str, ...]) -> bool:
        """Return whether the prices at `path` in the entries differ. A missing one differs too."""
        if self._find_price(matches.entries[-1], path):
            return not self._find_price(matches, path)
        # There will be no quote, so this only chooses the error. It must not scan for every pair.
        return bool(self._find_price(matches.entries[0], path))

    def _find_price(self, value: object, path: tuple[str, ...]) -> Decimal | None:
        """Return the valid price at `path` within `value`, if all matches have the same."""
        if isinstance(value, _Matches):
            prices = (self._find_price(entry, path) for entry in value.entries)
            first = next(prices)
            return first if first and all(price == first for price in prices) else None
        if path:
            return self._find_price(self._search(value, path[0])[0], path[1:])
        try:
            return _read_price(value)
        except SourceError:
            return None

    def _suggest_split(self, path: tuple[str, ...], own: frozenset[str]) -> str:
        """Return advice if a path such as `[data.price]` exists once it is split at its dots."""
        dotted = ".".join(path)
        keys = tuple(dotted.split("."))
        if keys == path or not self._has(keys):
            return ""
        # A path that was expanded for one pair would be wrong for the others.
        corrected = None if own else correct_path(dotted)
        return f"; separate the keys with commas, as in `{corrected or '[data, price]'}`"

    def _search(self, value: object, element: str) -> tuple[object, int]:
        """Return what a path element selects, or `_MISSING` and the most entries searched."""
        found = _MISSING
        most = 0
        for alternative in element.split("|"):
            entries, name = self._list_entries(value, alternative)
            if name in entries:
                found = entries[name]
                break
            most = max(most, len(entries))
        self._found[id(value), element] = found, most
        return found, most

    def _list_entries(self, value: object, name: str) -> tuple[dict[str, object], str]:
        """Return the entries of an object or list by name, and the name that `name` selects."""
        entries: dict[str, object] = {}
        if isinstance(value, dict):
            entries = value
        elif isinstance(value, list):
            key, is_search, selected = name.partition("=")
            entries = self._index(value, key if is_search else "")
            if is_search:
                name = selected
            elif name == _LAST:
                name = str(len(value) - 1)
        return entries, next(iter(entries)) if name == ONLY and len(entries) == 1 else name

    def _index(self, listed: list[object], key: str) -> dict[str, object]:
        """Index a list's entries by their value for `key`, or by position if `key` is empty."""
        index = self._indexes.get((id(listed), key))
        if index is None:
            if key:
                index = _group(list(_name_entries(listed, key)))
            else:
                index = {str(position): entry for position, entry in enumerate(listed)}
            self._indexes[id(listed), key] = index
        return index


def _name_entries(listed: list[object], key: str) -> Iterable[tuple[str, object]]:
    """Yield each entry that has a text or number at `key`, after that value."""
    place = int(key) if re.fullmatch(r"[0-9]{1,3}", key) else None
    for entry in listed:
        value = None
        if isinstance(entry, dict):
            value = _take_last(entry.get(key))
        elif isinstance(entry, list) and place is not None and place < len(entry):
            value = entry[place]
        if isinstance(value, str):
            yield value, entry


def _is_zero(text: str) -> bool:
    return len(text) <= _NUMBER_LENGTH_MAX and bool(_NUMBER.fullmatch(text)) and not Decimal(text)


def _read_price(value: object) -> Decimal:
    if isinstance(value, str) and _PLAIN.fullmatch(value) and (price := Decimal(value)):
        return price
    if not isinstance(value, str):
        raise SourceError(Reason.NOT_A_NUMBER, f"expected a price, found a {type(value).__name__}")
    if _NOT_FINITE.fullmatch(value):
        raise SourceError(Reason.NOT_FINITE, show(value))
    if len(value) > _NUMBER_LENGTH_MAX:
        raise SourceError(Reason.TOO_LONG, f"{len(value)} characters: {show(value)}")
    if not _NUMBER.fullmatch(value):
        raise SourceError(Reason.NOT_A_NUMBER, show(value))
    price = Decimal(value)
    if not price:
        raise SourceError(Reason.ZERO, show(value))
    if price < 0:
        raise SourceError(Reason.NEGATIVE, show(value))
    if abs(price.adjusted()) > _EXPONENT_MAX:
        raise SourceError(Reason.OUT_OF_RANGE, show(value))
    return price


def _read_time(value: object, unit: str) -> int:
    time_ms = parse_time(value, unit)
    if time_ms is not None and time_ms in PLAUSIBLE_MS:
        return time_ms
    if actual := find_unit(value):
        reason = Reason.BAD_TIME
        if time_ms is not None:
            reason = Reason.STALE if time_ms < PLAUSIBLE_MS.start else Reason.AHEAD
        detail = f"the timestamp is in {actual}, not in {unit}; set `timeUnit: {actual}`"
        raise SourceError(reason, detail)
    if time_ms is None:
        raise SourceError(Reason.BAD_TIME, f"{show(value)} is not a valid timestamp in {unit}")
    if time_ms > _TIME_MS_MAX:
        raise SourceError(Reason.AHEAD, "the timestamp is far in the future; check timeUnit")
    return time_ms


def _name(path: tuple[str, ...]) -> str:
    return ".".join(element.partition("|")[0] for element in path)


def show_body(body: bytes) -> str:
    """Like `show`, for the start of a JSON document without its indentation."""
    return show(b" ".join(body.split(maxsplit=_BODY_SHOWN_MAX)), _BODY_SHOWN_MAX)


def show(value: object, length_max: int = _SHOWN_MAX) -> str:
    """Return a short, escaped excerpt of an untrusted value that is safe to log."""
    if not isinstance(value, str | bytes):
        return f"a {type(value).__name__}"  # a nested value may be too deep to format
    text = value[: 4 * length_max].decode(errors="replace") if isinstance(value, bytes) else value
    shown = ascii(text[:length_max])
    is_whole = len(text) <= length_max and len(shown) <= length_max + 2
    return shown if is_whole else shown[: length_max - 1] + CUT
