"""Combine contract calls into one through Multicall3, and decide which markets are read that way.

A call in a batch has another `msg.sender` and shares its gas with the others. A failure in a batch
therefore proves nothing about the market until a single call has confirmed it.

Batches are encoded here because eth-abi is installed only with the `push` extra.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from gossip_price.adapters.sources.contract_calls import Call, Outputs
from gossip_price.adapters.sources.rpc_endpoint import RevertError
from gossip_price.crypto import keccak256
from gossip_price.markets.chain_markets import ChainMarket
from gossip_price.pricing.quotes import QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason

ADDRESS: Final = "0xcA11bde05977b3631167028862bE2a173976CA11"
#: The key that deploys to this address has leaked, and another contract there could set every
#: price. These are the Keccak-256 hashes of the accepted code, without its metadata.
CODE_HASHES: Final = (
    "51abac3e901750a3f73ad94b55bcf66bd323f31f8042408dfd36356373496e53",  # the official deployment
    "c3de9a602139c01e55aeff5c154d66815b351c683322e925298f17b1acdb23fe",  # viem's build
)
#: The compiler's metadata ends the code. It is never executed, and differs between chains.
_METADATA_BYTES: Final = 53
_SELECTOR: Final = keccak256(b"aggregate3((address,bool,bytes)[])")[:4]
_WORD: Final = 32
#: Where batches do not work, they are tried again after at most this many queries.
RETRY_QUERIES_MAX: Final = 64
#: The reasons for which a market that has answered properly gives no price.
_MARKET_STATES: Final = frozenset(
    {Reason.STALE, Reason.AHEAD, Reason.ILLIQUID, Reason.WRONG_PAIR, Reason.SETTINGS}
)


class Batching:
    """What one endpoint's responses have shown about batches."""

    def __init__(self) -> None:
        #: Whether Multicall3's code has been seen at its address.
        self.is_deployed = False
        #: The markets that have failed in a batch, and not in a single call.
        self.unbatchable: set[ChainMarket] = set()
        #: The markets that fail in a single call too. They could use up a batch's gas.
        self.broken: set[ChainMarket] = set()
        self._backoff = 0
        self._queries_to_wait = 0

    @property
    def has_failed(self) -> bool:
        """Whether the last attempt to use a batch has failed."""
        return self._backoff > 0

    def start_query(self) -> None:
        """Count a query towards the end of a pause."""
        self._queries_to_wait = max(0, self._queries_to_wait - 1)

    def accepts(self, market: ChainMarket) -> bool:
        """Return whether a market should be in a batch, provided that Multicall3 is deployed."""
        return not (self._queries_to_wait or market in self.unbatchable or market in self.broken)

    def record_code(self, code: str) -> None:
        """Record the code at Multicall3's address, in hex."""
        self.is_deployed = is_genuine(code)
        if self.is_deployed:
            self.record_success()
        else:
            self.record_failure()

    def record_failure(self) -> None:
        """Pause batches, for longer with each query in which they have failed."""
        if not self._queries_to_wait:
            self._backoff = min(max(1, 2 * self._backoff), RETRY_QUERIES_MAX)
            self._queries_to_wait = self._backoff

    def resume(self) -> None:
        """End a pause early, because single calls fare no better."""
        self._backoff = min(self._backoff, 1)
        self._queries_to_wait = 0

    def record_success(self) -> None:
        """End a pause, and reset the backoff."""
        self._backoff = self._queries_to_wait = 0


def is_genuine(code: str) -> bool:
    """Return whether the code at Multicall3's address, in hex, is Multicall3's."""
    return keccak256(_parse_hex(code)[:-_METADATA_BYTES]).hex() in CODE_HASHES


def is_answer(result: QuoteResult) -> bool:
    """Return whether a market's calls gave meaningful results, even if they gave no price."""
    return not isinstance(result, SourceError) or result.reason in _MARKET_STATES


def encode_batch(calls: Sequence[Call]) -> bytes:
    """Return the data of an `aggregate3` call in which each of the `calls` may fail."""
    offsets = []
    entries = b""
    for call in calls:
        offsets.append(len(calls) * _WORD + len(entries))
        data = call.encode()
        # The target, `allowFailure`, and the offset and length of the data, which is padded.
        entries += _encode_words(int(call.address, 16), 1, 3 * _WORD, len(data))
        entries += data + bytes(-len(data) % _WORD)
    return _SELECTOR + _encode_words(_WORD, len(calls), *offsets) + entries


def decode_batch(calls: Sequence[Call], output: str) -> Outputs:
    """Split the output of `aggregate3`. Raises `SourceError` unless it has an entry per call."""
    data = _parse_hex(output)
    invalid = SourceError(Reason.RPC, "Multicall3 returned no valid result")

    def read_word(position: int) -> int:
        if position + _WORD > len(data):
            raise invalid
        return int.from_bytes(data[position : position + _WORD])

    if read_word(0) != _WORD or read_word(_WORD) != len(calls):
        raise invalid
    table = 2 * _WORD
    end = table + len(calls) * _WORD
    outputs: dict[Call, str | SourceError] = {}
    for number, call in enumerate(calls):
        # An entry has the success flag, and the offset and length of the data that follows them.
        entry = table + read_word(table + number * _WORD)
        if entry < end or read_word(entry + _WORD) != 2 * _WORD:
            raise invalid
        start = entry + 3 * _WORD
        end = start + read_word(start - _WORD)
        if end > len(data):
            raise invalid
        if read_word(entry) == 1:
            outputs[call] = f"0x{data[start:end].hex()}"
        else:
            outputs[call] = RevertError(Reason.RPC, "the call failed in a Multicall3 batch")
    return outputs


def _encode_words(*values: int) -> bytes:
    return b"".join(value.to_bytes(_WORD) for value in values)


def _parse_hex(text: str) -> bytes:
    """Return the bytes of a hex text, or none if it is invalid."""
    try:
        return bytes.fromhex(text.removeprefix("0x"))
    except ValueError:
        return b""
