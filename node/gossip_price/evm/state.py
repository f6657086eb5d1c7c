"""Reads the state of a PriceNetwork contract with few `eth_call` requests.

Versions 2 and 3 have the view `getState`. For version 1, a call without a recipient runs the
creation code of contracts/Version1Reader.sol, which returns the same data.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from eth_abi.abi import decode
from eth_abi.exceptions import DecodingError

from gossip_price.crypto import keccak256
from gossip_price.evm.calldata import join, list_words
from gossip_price.evm.contracts import get_code
from gossip_price.proofs.merkle import pad_pair

#: Calldata of `version()`, which returns 2 or more, and reverts in version 1.
VERSION_CALL: Final = keccak256(b"version()")[:4]
_GET_STATE: Final = keccak256(b"getState(bytes32[],bytes32[])")[:4]
#: Maximum pairs and epochs in one call, by contract version. Creation code may return 24,576 bytes
#: (EIP-170), and `getState` stays under the 2^24 gas that EIP-7825 allows.
_PAIRS_MAX: Final = {1: 700, 2: 2_500}
TERMS_MAX: Final = 32
_TIME_MASK: Final = 2**48 - 1


class Answer(NamedTuple):
    """A pair's price in the contract, in units of 10⁻¹⁸. Round 0 means that there is none.

    `epoch_start` is the start of the epoch that signed the price, or 0 in version 1. `lag_s` is
    how far the block that stored it was dated before the round.
    """

    price: int
    round: int
    epoch_start: int
    lag_s: int = 0

    @property
    def updated_at(self) -> int:
        """The time that consumers subtract from the block time to get the price's age."""
        return self.round - self.lag_s


class ContractState(NamedTuple):
    """The contract's state at block time `time`.

    `newest` is the hash of its newest epoch's terms. `ends` maps such hashes to the first round
    that the epoch may not sign, or to 0 if the contract does not know the epoch.
    """

    time: int
    newest: bytes
    ends: Mapping[bytes, int]
    answers: Mapping[str, Answer]


class StateCall(NamedTuple):
    """An `eth_call` that reads `terms` and `pairs`. If `to` is None, the call must omit it."""

    to: str | None
    data: bytes
    terms: Sequence[bytes]
    pairs: Sequence[str]

    def decode(self, output: bytes) -> ContractState:
        """Decode the call's output. Raises ValueError if it is not a PriceNetwork's state."""
        try:
            time, newest, ends, words = decode(
                ("uint256", "bytes32", "uint256[]", "uint256[]"), output
            )
        except (DecodingError, OverflowError) as error:
            raise ValueError("the response is not the state of a PriceNetwork") from error
        if (len(ends), len(words)) != (len(self.terms), len(self.pairs)):
            raise ValueError("the response does not cover the requested epochs and pairs")
        answers = dict(zip(self.pairs, map(_unpack, words), strict=True))
        return ContractState(time, newest, dict(zip(self.terms, ends, strict=True)), answers)


def list_state_calls(
    contract: str, version: int, terms: Sequence[bytes], pairs: Sequence[str]
) -> list[StateCall]:
    """Return the calls that read `pairs`, each with at most TERMS_MAX epoch hashes `terms`.

    There is always at least one call.
    """
    if len(terms) > TERMS_MAX:
        raise ValueError(f"cannot read {len(terms)} epochs in one call; the limit is {TERMS_MAX}")
    size = _PAIRS_MAX[min(version, 2)]
    calls = []
    for first in range(0, max(len(pairs), 1), size):
        part = pairs[first : first + size]
        lists = list_words(terms), list_words([pad_pair(pair) for pair in part])
        if version == 1:
            data = get_code("Version1Reader") + join(int(contract, 16), *lists)
            calls.append(StateCall(None, data, terms, part))
        else:
            calls.append(StateCall(contract, _GET_STATE + join(*lists), terms, part))
    return calls


def _unpack(word: int) -> Answer:
    """Unpack the storage word that contracts/Answer.sol defines."""
    round_ = word >> 160 & _TIME_MASK
    updated_at = word >> 112 & _TIME_MASK
    return Answer(word & (2**96 - 1), round_, word >> 208, updated_at and round_ - updated_at)
