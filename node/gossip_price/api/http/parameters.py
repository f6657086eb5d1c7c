"""Parses and validates request parameters. An invalid one results in a 400 that names it."""

from __future__ import annotations

import re
from collections.abc import Collection
from itertools import islice
from typing import Final

from starlette.requests import Request

from gossip_price.api.http.problems import ECHO_CHARS_MAX, ProblemError
from gossip_price.formats import rfc3339
from gossip_price.network.bands import omit_edges
from gossip_price.network.document import INTEGER_MAX
from gossip_price.proofs.proof import parse_hash
from gossip_price.proofs.types import Key

_CURSOR: Final = re.compile(r"([0-9]{1,16})-([0-9a-f]{64})")
_COUNT: Final = re.compile(r"[0-9]{1,9}")
_SECONDS: Final = re.compile(r"[0-9]{1,10}(\.[0-9]{1,20})?")
_FEED_IDS: Final = re.compile(r"ids\[[0-9]*\]")
_FEED_ID: Final = re.compile(r"(?:0[xX])?([0-9a-fA-F]{64})")
_UNIX_TIME: Final = re.compile(r"[0-9]{1,15}")
_PAIRS_SHOWN: Final = 20
TIME_FORMAT: Final = "RFC 3339 with a time zone, such as 2026-11-25T17:00:00Z (encode + as %2B)"


class Parameters:
    """The query parameters of a request. Only names in `known` are accepted, each at most once.

    With `ignores_others`, other names are no error. The constructor and all getters raise
    ProblemError with status 400 for invalid input.
    """

    def __init__(
        self, request: Request, known: Collection[str], *, ignores_others: bool = False
    ) -> None:
        self._values: dict[str, str] = {}
        for name, value in request.query_params.multi_items():
            if name not in known:
                if ignores_others:
                    continue
                allowed = ", ".join(known) or "none"
                raise _make_error(name, "unknown parameter", f"supported parameters: {allowed}")
            if name in self._values:
                raise _make_error(name, "repeated parameter", "specify it only once")
            self._values[name] = value

    def get_text(self, name: str) -> str | None:
        """Return a parameter, or None if it is omitted."""
        return self._values.get(name)

    def get_pair(self, pairs: Collection[str]) -> str | None:
        """Return the `pair` parameter, which must be one of `pairs`, or None if it is omitted."""
        pair = self._values.get("pair")
        if pair is not None and pair not in pairs:
            raise _make_pair_error(_quote(pair), pairs)
        return pair

    def require_pair(self, pairs: Collection[str]) -> str:
        """Return the `pair` parameter, which must be one of `pairs`."""
        pair = self.get_pair(pairs)
        if pair is None:
            raise _make_pair_error("missing parameter", pairs)
        return pair

    def get_pairs(self, pairs: Collection[str]) -> list[str] | None:
        """Return the comma-separated `pairs` in the `pair` parameter, or None if it is omitted."""
        text = self._values.get("pair")
        if text is None:
            return None
        named = list(dict.fromkeys(text.split(",")))
        for pair in named:
            if pair not in pairs:
                raise _make_pair_error(_quote(pair), pairs)
        return named

    def get_choice(self, name: str, allowed: Collection[str]) -> str | None:
        """Return a parameter that must be one of `allowed`, or None if it is omitted."""
        text = self._values.get(name)
        if text is not None and text not in allowed:
            raise _make_error(name, _quote(text), f"expected one of: {', '.join(allowed)}")
        return text

    def get_seconds(self, name: str) -> float | None:
        """Return a parameter that is a positive number of seconds, or None if it is omitted."""
        text = self._values.get(name)
        if text is not None and (_SECONDS.fullmatch(text) is None or not float(text)):
            fix = "expected a number of seconds above 0 with at most 10 digits, such as 60 or 2.5"
            raise _make_error(name, _quote(text), fix)
        return None if text is None else float(text)

    def get_time(self, name: str) -> int | None:
        """Return an RFC 3339 parameter in Unix seconds, rounded up, or None if it is omitted."""
        if name not in self._values:
            return None
        whole, has_fraction = self._parse_time(name)
        return max(0, whole + has_fraction)

    def require_time(self, name: str) -> int:
        """Return a required RFC 3339 parameter in Unix seconds, rounded down."""
        if name not in self._values:
            raise _make_error(name, "missing parameter", f"expected {TIME_FORMAT}")
        return self._parse_time(name)[0]

    def _parse_time(self, name: str) -> tuple[int, bool]:
        """Return a time's whole Unix seconds, and whether it has a fraction."""
        text = self._values[name]
        try:
            moment = rfc3339.parse(text)
        except ValueError:
            raise _make_error(name, _quote(text), f"expected {TIME_FORMAT}") from None
        return int(moment.replace(microsecond=0).timestamp()), moment.microsecond > 0

    def get_span(self, first: str, last: str) -> tuple[int, int]:
        """Return the time range given by two parameters, in Unix seconds.

        An omitted start is 0 and an omitted end is INTEGER_MAX.
        """
        begin, end = self.get_time(first), self.get_time(last)
        if begin is not None and end is not None and begin > end:
            problem = f"{self._values[first]!r} is later than {last}={self._values[last]!r}"
            raise _make_error(first, problem, "the range must not end before it starts")
        return begin or 0, INTEGER_MAX if end is None else end

    def get_limit(self, default: int, highest: int) -> int:
        """Return the `limit` parameter, from 1 to `highest`, or `default` if it is omitted."""
        text = self._values.get("limit")
        if text is None:
            return default
        if _COUNT.fullmatch(text) is None or not 1 <= int(text) <= highest:
            raise _make_error("limit", _quote(text), f"expected an integer from 1 to {highest}")
        return int(text)

    def get_cursor(self) -> Key | None:
        """Return the `cursor` parameter as a (round, price ID) key, or None if it is omitted."""
        text = self._values.get("cursor")
        if text is None:
            return None
        match = _CURSOR.fullmatch(text)
        if match is None or int(match[1]) > INTEGER_MAX:
            raise _make_error("cursor", _quote(text), "expected `next` from the previous page")
        return int(match[1]), bytes.fromhex(match[2])


def format_cursor(key: Key) -> str:
    """Encode a (round, price ID) key as a pagination cursor."""
    return f"{key[0]}-{key[1].hex()}"


def get_id(request: Request) -> bytes:
    """Return the price ID in the request path. Raises ProblemError if it is malformed."""
    text = request.path_params["id"]
    try:
        return parse_hash(text)
    except ValueError:
        fix = "expected 0x and 64 hex digits in lower case"
        raise _make_error("id", _quote(text), fix) from None


def get_feed_ids(request: Request, count_max: int) -> list[bytes]:
    """Return the distinct values of Hermes' repeated `ids[]` parameter. Raises ProblemError."""
    texts = [text for name, text in request.query_params.multi_items() if _FEED_IDS.fullmatch(name)]
    if not 1 <= len(texts) <= count_max:
        fix = f"expected 1 to {count_max} feeds, as in ids[]=ID&ids[]=ID"
        raise _make_error("ids[]", f"{len(texts)} values", fix)
    ids = []
    for text in texts:
        if (match := _FEED_ID.fullmatch(text)) is None:
            raise _make_error("ids[]", _quote(text), "expected 64 hex digits, with or without 0x")
        ids.append(bytes.fromhex(match[1]))
    return list(dict.fromkeys(ids))


def get_unix_time(request: Request) -> int:
    """Return the time in the request path. Raises ProblemError if it is malformed."""
    text = request.path_params["time"]
    if _UNIX_TIME.fullmatch(text) is None:
        raise _make_error("time", _quote(text), "expected Unix seconds, such as 1797611230")
    return int(text)


def format_pairs(pairs: Collection[str]) -> str:
    """Return a comma-separated list of pairs for an error message, shortened if it is long."""
    more = len(pairs) - _PAIRS_SHOWN
    return ", ".join(islice(pairs, _PAIRS_SHOWN)) + (f" and {more} more" if more > 0 else "")


def _make_pair_error(problem: str, pairs: Collection[str]) -> ProblemError:
    pairs = omit_edges(pairs)
    hint = " (/api/v1/network lists them)" if len(pairs) > _PAIRS_SHOWN else ""
    return _make_error("pair", problem, f"expected one of: {format_pairs(pairs)}{hint}")


def _quote(text: str) -> str:
    return f"invalid value {text[:ECHO_CHARS_MAX]!r}"


def _make_error(name: str, problem: str, fix: str) -> ProblemError:
    name = name[:ECHO_CHARS_MAX]
    return ProblemError(400, f"{name}: {problem}; {fix}", parameter=name)
