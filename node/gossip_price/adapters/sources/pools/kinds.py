"""Recognise a pool's kind, and compute its price and liquidity from the outputs of one block."""

from __future__ import annotations

from enum import StrEnum
from fractions import Fraction
from math import isqrt
from typing import Final, NamedTuple

from gossip_price.adapters.sources.contract_calls import (
    Call,
    Outputs,
    check_tokens,
    list_token_calls,
    make_decimals_call,
    read_decimals,
    read_words,
)
from gossip_price.adapters.sources.rpc_endpoint import RevertError
from gossip_price.crypto import keccak256
from gossip_price.markets.chain_markets import NATIVE, Pool
from gossip_price.markets.conversions import ARITHMETIC
from gossip_price.pricing.pool_median import PoolState
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason


class Kind(StrEnum):
    """The kinds of pool. A fork has the kind whose functions it has."""

    SOLIDLY_VOLATILE = "Solidly volatile"
    SOLIDLY_STABLE = "Solidly stable"
    UNISWAP_V2 = "Uniswap v2"
    UNISWAP_V3 = "Uniswap v3"
    UNISWAP_V4 = "Uniswap v4"
    ALGEBRA = "Algebra"


#: The first of these functions that a contract has gives its kind. `getReserves()` would not do,
#: because pools with other curves have it too.
_MARKS: Final = {
    "stable()": Kind.SOLIDLY_VOLATILE,
    "price0CumulativeLast()": Kind.UNISWAP_V2,
    "slot0()": Kind.UNISWAP_V3,
    "globalState()": Kind.ALGEBRA,
}
_WITH_RESERVES: Final = (Kind.SOLIDLY_VOLATILE, Kind.SOLIDLY_STABLE, Kind.UNISWAP_V2)
#: The slot of the pools in Uniswap v4's PoolManager, and the offset of a pool's liquidity.
_POOLS_SLOT: Final = 6
_LIQUIDITY_OFFSET: Final = 3
_NATIVE_DECIMALS: Final = 18
_UNSUPPORTED: Final = "the exchange may be unsupported (see docs/guides/own-token.md)"


class Layout(NamedTuple):
    """How to read a pool. `calls` return its reserves, or its root price and its liquidity."""

    kind: Kind
    calls: tuple[Call, ...]
    is_base_first: bool
    #: The number of raw units in a whole token.
    base_unit: int
    quote_unit: int

    def read(self, outputs: Outputs) -> PoolState:
        """Return the state that the outputs of `calls` describe, or raise `SourceError`."""
        words = [read_words(call, outputs) for call in self.calls]
        if self.kind in _WITH_RESERVES:
            first, second, _ = words[0]
            liquidity = isqrt(first * second)
        else:
            # Amounts in the ratio of the price. Uniswap v4 packs other fields into the upper bits.
            first = 2**192
            second = (words[0][0] % 2**160) ** 2
            liquidity = words[1][0] % 2**128
        if not (first and second):
            return PoolState()

        raw_base, raw_quote = (first, second) if self.is_base_first else (second, first)
        base = Fraction(raw_base, self.base_unit)
        quote = Fraction(raw_quote, self.quote_unit)
        price = quote / base
        if self.kind is Kind.SOLIDLY_STABLE:
            # The slope of x³y + xy³ = k.
            price *= (3 * base**2 + quote**2) / (base**2 + 3 * quote**2)
        raw_depth = isqrt(liquidity**2 * price * self.quote_unit // self.base_unit)
        return PoolState(
            price=ARITHMETIC.divide(price.numerator, price.denominator),
            liquidity=liquidity,
            depth=ARITHMETIC.divide(raw_depth, self.quote_unit),
        )

    def read_update_time_s(self, outputs: Outputs) -> int:
        """Return when the reserves last changed, or 0 if the pool does not say."""
        return read_words(self.calls[0], outputs)[2] if self.kind in _WITH_RESERVES else 0


def list_probes(pool: Pool) -> list[Call]:
    """Return the calls whose outputs `recognise` needs. Some of them revert for every pool."""
    decimals = [make_decimals_call(token) for token in (pool.base, pool.quote) if token != NATIVE]
    if pool.v4 is not None:
        return [_list_v4_calls(pool)[0], *decimals]
    # The tokens come last, because a call in a batch can change what the later ones read.
    return [*_list_marks(pool), _make_k_call(pool), *list_token_calls(pool.address), *decimals]


def recognise(pool: Pool, outputs: Outputs) -> Layout:
    """Check a pool's kind and tokens, and return its layout. Raises `SourceError` otherwise."""
    for output in outputs.values():
        # Only a revert shows that a function is missing, and a wrong kind gives a wrong price.
        if not isinstance(output, str | RevertError):
            raise output
    if pool.v4 is not None:
        kind = Kind.UNISWAP_V4
        calls = _list_v4_calls(pool)
        _check_v4_pool(pool, calls[0], outputs)
        is_base_first = int(pool.base, 16) < int(pool.quote, 16)
    else:
        kind, calls = _find_kind(pool, outputs)
        is_base_first = check_tokens(pool.address, pool.base, pool.quote, outputs)
    base_unit, quote_unit = (_read_unit(token, outputs) for token in (pool.base, pool.quote))
    return Layout(kind, calls, is_base_first, base_unit, quote_unit)


def _list_marks(pool: Pool) -> list[Call]:
    return [Call(pool.address, function, words=0) for function in _MARKS]


def _make_k_call(pool: Pool) -> Call:
    """Return the call of the one Uniswap v2 function that its weighted forks lack."""
    return Call(pool.address, "kLast()")


def _has_result(call: Call, outputs: Outputs) -> bool:
    return isinstance(outputs[call], str) and outputs[call] != "0x"


def _find_kind(pool: Pool, outputs: Outputs) -> tuple[Kind, tuple[Call, ...]]:
    """Return the kind of a pool that has its own contract, and the calls that read its state."""
    mark = next((call for call in _list_marks(pool) if _has_result(call, outputs)), None)
    if mark is None:
        detail = (
            f"{pool.address} lacks the functions of a Uniswap v2, Uniswap v3, Solidly or Algebra"
            " pool; check the address, or add `v4` if it is Uniswap v4's PoolManager; otherwise"
            f" {_UNSUPPORTED}"
        )
        raise SourceError(Reason.RPC, detail)
    kind = _MARKS[mark.function]
    if kind is Kind.UNISWAP_V2 and not _has_result(_make_k_call(pool), outputs):
        detail = f"{pool.address} lacks kLast(), so its curve may not be Uniswap v2's"
        raise SourceError(Reason.RPC, f"{detail}; {_UNSUPPORTED}")
    if kind is Kind.SOLIDLY_VOLATILE and read_words(mark, outputs)[0]:
        kind = Kind.SOLIDLY_STABLE
    if kind in _WITH_RESERVES:
        return kind, (Call(pool.address, "getReserves()", words=3),)
    return kind, (mark, Call(pool.address, "liquidity()"))


def _list_v4_calls(pool: Pool) -> tuple[Call, ...]:
    price_slot = int.from_bytes(keccak256(bytes.fromhex(pool.id[2:]) + _POOLS_SLOT.to_bytes(32)))
    slots = (price_slot, price_slot + _LIQUIDITY_OFFSET)
    return tuple(Call(pool.address, "extsload(bytes32)", (slot,)) for slot in slots)


def _check_v4_pool(pool: Pool, price_call: Call, outputs: Outputs) -> None:
    if not _has_result(price_call, outputs):
        detail = f"{pool.address} is not Uniswap v4's PoolManager; check the address, or omit `v4`"
        raise SourceError(Reason.RPC, f"{detail}; otherwise {_UNSUPPORTED}")
    if not read_words(price_call, outputs)[0]:
        detail = f"the PoolManager has no pool with the ID {pool.id}; correct base, quote and v4"
        raise SourceError(Reason.WRONG_PAIR, f"{detail}; otherwise {_UNSUPPORTED}")


def _read_unit(token: str, outputs: Outputs) -> int:
    unit: int = 10 ** (_NATIVE_DECIMALS if token == NATIVE else read_decimals(token, outputs))
    return unit
