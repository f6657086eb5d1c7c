"""Calls of view functions, and the checks of their outputs that several kinds of market share."""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Final, NamedTuple

from gossip_price.crypto import keccak256
from gossip_price.markets.sources import Source
from gossip_price.pricing.quotes import Quote, SourceError, adjust, to_units
from gossip_price.pricing.reasons import Reason

_WORDS: Final = re.compile(r"0x([0-9a-fA-F]{64}){1,64}")
_DECIMALS_MAX: Final = 36


class Call(NamedTuple):
    """A call of a view function. `words` is the number of its 32-byte results, or 0 for any."""

    address: str
    function: str
    arguments: tuple[int, ...] = ()
    words: int = 1

    def encode(self) -> bytes:
        """Return the call's data."""
        selector = keccak256(self.function.encode())[:4]
        return selector + b"".join(argument.to_bytes(32) for argument in self.arguments)


Outputs = Mapping[Call, str | SourceError]
"""What each call returned, in hex, or why it failed."""


def read_words(call: Call, outputs: Outputs) -> list[int]:
    """Return a call's output as 32-byte words. Raises `SourceError` if it failed or is invalid."""
    output = outputs[call]
    if isinstance(output, SourceError):
        raise type(output)(output.reason, f"{call.function}: {output.detail}")
    if not _WORDS.fullmatch(output) or (call.words and len(output) != 2 + 64 * call.words):
        detail = f"{call.function} at {call.address} returned no valid result; check the address"
        raise SourceError(Reason.RPC, detail)
    return [int(output[at : at + 64], 16) for at in range(2, len(output), 64)]


def list_token_calls(pool: str) -> list[Call]:
    """Return the calls whose outputs `check_tokens` needs."""
    return [Call(pool, "token0()"), Call(pool, "token1()")]


def check_tokens(pool: str, base: str, quote: str, outputs: Outputs) -> bool:
    """Check that a pool trades these tokens, and return whether the base is its first one."""
    tokens = [read_words(call, outputs)[0] for call in list_token_calls(pool)]
    if sorted(tokens) != sorted(int(token, 16) for token in (base, quote)):
        found = " and ".join(f"0x{token:040x}" for token in tokens)
        raise SourceError(Reason.WRONG_PAIR, f"the pool trades {found}; correct base and quote")
    return tokens[0] == int(base, 16)


def make_decimals_call(token: str) -> Call:
    """Return the call whose output `read_decimals` needs."""
    return Call(token, "decimals()")


def read_decimals(token: str, outputs: Outputs) -> int:
    """Return a token's number of decimal places."""
    (decimals,) = read_words(make_decimals_call(token), outputs)
    if decimals > _DECIMALS_MAX:
        raise SourceError(Reason.OUT_OF_RANGE, f"a token has more than {_DECIMALS_MAX} decimals")
    return decimals


def make_quote(source: Source, price: Decimal, time_s: int) -> Quote:
    """Return a source's quote for a contract's price. Raises `SourceError` if it is invalid."""
    price = adjust(price, source.scale, is_inverted=source.inverted)
    to_units(price)
    return Quote(price, time_s * 1_000)
