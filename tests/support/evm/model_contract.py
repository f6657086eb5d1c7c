"""A fast model of all versions of PriceNetwork. It checks neither signatures nor proofs."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import lru_cache

from eth_abi import decode, encode

from gossip_price.crypto import keccak256
from gossip_price.evm.calldata import hash_terms
from gossip_price.evm.contracts import get_code
from gossip_price.evm.state import VERSION_CALL, Answer
from gossip_price.network.document import Document
from support.evm.evm_chain import RevertedError

_EPOCH = "(bytes32,uint64,uint256,address[])"
_SIGNED = "(uint256,bytes32[2][])"
_UPDATE = (_EPOCH, "uint64", "(bytes32,uint256,bytes32[])[]", _SIGNED)
_FOLLOW = (_EPOCH, _EPOCH, _SIGNED)
_LISTS = ("bytes32[]", "bytes32[]")
_FOREVER = 2**256 - 1
NO_ANSWER = Answer(0, 0, 0)


@lru_cache(maxsize=512)
def parse_call(data: bytes) -> tuple[str, tuple]:
    """Return the name and the arguments of an `update` or `follow` call."""
    if data[:4] == keccak256(f"update({','.join(_UPDATE)})".encode())[:4]:
        return "update", decode(_UPDATE, data[4:])
    if data[:4] == keccak256(f"follow({','.join(_FOLLOW)})".encode())[:4]:
        return "follow", decode(_FOLLOW, data[4:])
    raise RevertedError("")


@lru_cache(maxsize=64)
def hash_epoch(epoch: tuple) -> bytes:
    return keccak256(encode([_EPOCH], [epoch]))


@dataclass(frozen=True)
class ModelContract:
    """One state of the contract. `execute` returns the next, so old blocks keep theirs."""

    version: int
    newest: bytes
    left: dict[bytes, int]
    previous: bytes = bytes(32)
    answers: dict[str, Answer] = field(default_factory=dict)

    @classmethod
    def deploy(cls, document: Document, version: int) -> ModelContract:
        return cls(version, hash_terms(document), {hash_terms(document): _FOREVER})

    def execute(self, data: bytes, time: int) -> tuple[ModelContract, int]:
        """Return the state after a transaction, and its gas. Raises RevertedError."""
        name, arguments = parse_call(data)
        if name == "follow":
            return self._follow(*arguments[:2]), 100_000
        epoch, round_, prices, _ = arguments
        end = self.left.get(hash_epoch(epoch), 0)
        if not epoch[1] <= round_ < end or (self.version > 1 and time >= end):
            raise RevertedError("EpochNotInForce")
        if round_ > time + 3600:
            raise RevertedError("NotYet")
        answers = dict(self.answers)
        gas = 45_000
        start = epoch[1] if self.version > 1 else 0
        for padded, price, _ in prices:
            if not 0 < price < 2**96:
                raise RevertedError("NoPrice")
            pair = padded.rstrip(b"\0").decode()
            old = answers.get(pair, NO_ANSWER)
            gas += 7_000
            if (start, round_) > (old.epoch_start, old.round):
                answers[pair] = Answer(price, round_, start, max(0, round_ - time))
                gas += 7_000 if old.round else 47_000
        if answers == self.answers:
            raise RevertedError("NothingNewer")
        return replace(self, answers=answers), gas

    def view(self, data: bytes, time: int, *, is_creation: bool = False) -> bytes:
        """Return the output of `version`, `getState` or the reader of version 1."""
        if is_creation:
            _, terms, pairs = _decode(("address", *_LISTS), data[len(_get_reader()) :])
        elif self.version == 1:
            raise RevertedError("")
        elif data == VERSION_CALL:
            return self.version.to_bytes(32)
        else:
            terms, pairs = _decode(_LISTS, data[4:])
        answers = (self.answers.get(pair.rstrip(b"\0").decode(), NO_ANSWER) for pair in pairs)
        if self.version == 1:  # It stores no update time.
            answers = (one._replace(lag_s=max(0, one.round - time)) for one in answers)
        words = [
            one.price | one.updated_at << 112 | one.round << 160 | one.epoch_start << 208
            for one in answers
        ]
        ends = [self.left.get(one, 0) for one in terms]
        head = time, int.from_bytes(self.newest), 128, 160 + 32 * len(ends)
        return b"".join(one.to_bytes(32) for one in (*head, len(ends), *ends, len(words), *words))

    def _follow(self, epoch: tuple, following: tuple) -> ModelContract:
        if hash_epoch(epoch) != self.newest:
            raise RevertedError("EpochNotInForce")
        ended = self.newest if self.version > 1 else self.previous
        left = self.left | {ended: following[1], hash_epoch(following): _FOREVER}
        return replace(self, newest=hash_epoch(following), previous=self.newest, left=left)


_decode = lru_cache(maxsize=64)(decode)


@lru_cache(maxsize=1)
def _get_reader() -> bytes:
    return get_code("Version1Reader")
