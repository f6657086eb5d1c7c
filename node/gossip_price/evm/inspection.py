"""Establishes what a deployed contract is, and which epochs it has trusted.

Fault model: the deployer and the record may be hostile, but the RPC endpoint is honest. The code
at an address proves too little, because another constructor can return the same code after storing
signers of its own. A contract with storage is therefore identified by its creation transaction.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Final

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.crypto import keccak256
from gossip_price.evm.calldata import EPOCH_TYPE, FEED_TYPE, hash_terms
from gossip_price.evm.contracts import get_code, make_network_code, split_creation
from gossip_price.evm.record import Deployed, describe_creation
from gossip_price.evm.rpc import Rpc
from gossip_price.network.document import Document

#: The constructors of PriceNetwork and PullFeed emit these.
_EVENTS: Final = (f"Followed(bytes32,{EPOCH_TYPE})", f"Listed(bytes32,{FEED_TYPE})")
#: The compiler appends a hash of the sources, which is never executed and differs by release.
_METADATA_BYTES: Final = 53


class MismatchError(Exception):
    """A contract is not what it should be."""


def identify(rpc: Rpc, address: str, transaction: bytes | None) -> Deployed:
    """Describe the contract at `address`. Without `transaction`, search for its creation.

    Raises MismatchError or RpcError.
    """
    if not (code := rpc.read_code(address)):
        raise MismatchError(f"{address}: this chain has no contract at that address")
    try:
        topics = [keccak256(event.encode()) for event in _EVENTS]
        transaction = transaction or rpc.find_first_event(address, topics)
    except RpcError as error:
        fix = "pass a --record with its transaction, or use an endpoint that searches all blocks"
        raise RpcError(
            error.cause, f"cannot find the creation of {address} ({error}); {fix}"
        ) from None
    try:
        if transaction is None:
            return describe_creation(_rebuild_feed(rpc, address, code), address, None)
        return describe_creation(_read_creation(rpc, address, transaction), address, transaction)
    except ValueError as error:
        raise MismatchError(f"{address}: {error}") from None


def trace_epochs(rpc: Rpc, network: Deployed, trusted: Sequence[Document]) -> Document:
    """Return a PriceNetwork's newest epoch, if every epoch that it has adopted is `trusted`.

    `trusted` has consecutive epochs, oldest first. Raises MismatchError or RpcError.
    """
    arguments = [f"0x{split_creation(make_network_code(one))[1].hex()}" for one in trusted]
    if network.first_epoch is None or network.constructor_arguments not in arguments:
        raise MismatchError(
            f"{network.address}: it is not a PriceNetwork that began with the network ID, signers"
            " and threshold of a trusted epoch; it belongs to another network, or your network"
            " file is out of date"
        )
    trusted = trusted[arguments.index(network.constructor_arguments) :]
    newest, terms = read_view(rpc, network.address, "newest()"), list(map(hash_terms, trusted))
    if newest not in terms:
        raise MismatchError(
            f"{network.address}: it follows an epoch that is not trusted; either other keys"
            " control it, or your network file or node is out of date"
        )
    adopted = trusted[: terms.index(newest) + 1]
    # Starts only increase, so an epoch in between would have ended its predecessor earlier.
    for before, after in pairwise(adopted):
        end = read_view(rpc, network.address, "left(bytes32)", hash_terms(before))
        if int.from_bytes(end) != after.start:
            raise MismatchError(
                f"{network.address}: it followed an untrusted epoch before epoch {after.epoch}"
            )
    return adopted[-1]


def read_view(rpc: Rpc, address: str, function: str, argument: bytes = b"") -> bytes:
    """Return the output of a view, which is empty if it reverts. Raises RpcError."""
    try:
        return rpc.call(address, keccak256(function.encode())[:4] + argument, "latest")
    except RpcError as error:
        if error.cause is not Cause.REVERTED:
            raise
        return b""


def _read_creation(rpc: Rpc, address: str, transaction: bytes) -> bytes:
    name = f"transaction 0x{transaction.hex()}"
    if (receipt := rpc.read_receipt(transaction)) is None:
        raise RpcError(Cause.BEHIND, f"the endpoint lacks {name}; use one with the whole history")
    if not receipt.succeeded or receipt.address != address:
        raise ValueError(f"{name} did not create it directly, so its constructor is unknown")
    return rpc.read_input(transaction)


def _rebuild_feed(rpc: Rpc, address: str, code: bytes) -> bytes:
    """Return the data that creates `code` as a PriceFeed, which has neither events nor storage."""
    words = [read_view(rpc, address, f"{name}()") for name in ("network", "pair", "decimals")]
    data = get_code("PriceFeed") + b"".join(words)
    if any(len(word) != 32 for word in words) or (
        rpc.call(None, data, "latest")[:-_METADATA_BYTES] != code[:-_METADATA_BYTES]
    ):
        raise ValueError("it is not a PriceFeed, and has no event of a PriceNetwork or PullFeed")
    return data
