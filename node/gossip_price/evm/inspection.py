"""Establishes what a deployed contract is, and which epochs it has trusted.

Fault model: the deployer and the record may be hostile, but the RPC endpoint is honest. The code
at an address proves too little, because another constructor can return the same code after storing
signers of its own. A contract with storage is therefore identified by its creation transaction.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Final

import rlp

from gossip_price.adapters.rpc_errors import Cause, ResponseError, RpcError
from gossip_price.crypto import keccak256
from gossip_price.evm.calldata import EPOCH_TYPE, FEED_TYPE, hash_terms
from gossip_price.evm.contracts import get_code, make_network_code, split_creation
from gossip_price.evm.record import Deployed, describe_creation
from gossip_price.evm.rpc import Location, Rpc
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address

#: The constructors of PriceNetwork and PullFeed emit these.
_EVENTS: Final = (f"Followed(bytes32,{EPOCH_TYPE})", f"Listed(bytes32,{FEED_TYPE})")
#: The compiler appends a hash of the sources, which is never executed and differs by release.
_METADATA_BYTES: Final = 53


class MismatchError(Exception):
    """A contract is not what it should be."""


def identify(rpc: Rpc, address: str, recorded: Location | None = None) -> Deployed:
    """Describe the contract at `address`. Unless its creation is `recorded`, search for it.

    A PriceFeed can be identified by its code alone, and the result then has no transaction.
    Raises MismatchError or RpcError.
    """
    if not (code := rpc.read_code(address)):
        raise MismatchError(f"{address}: this chain has no contract at that address")
    try:
        if recorded is None:
            return _identify_by_search(rpc, address, code)
        return _identify_by_record(rpc, address, code, recorded)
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
    newest = read_view(rpc, network.address, "newest()")
    terms = list(map(hash_terms, trusted))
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


def _identify_by_search(rpc: Rpc, address: str, code: bytes) -> Deployed:
    event = _find_first_event(rpc, address)
    if event is None:
        if feed := _rebuild_feed(rpc, address, code):
            return feed
        raise ValueError("it is not a PriceFeed, and has no event of a PriceNetwork or PullFeed")
    if found := _read_creation(rpc, address, event):
        return found
    raise _explain_missing(address, event, "use an endpoint with the whole history")


def _identify_by_record(rpc: Rpc, address: str, code: bytes, recorded: Location) -> Deployed:
    if found := _read_creation(rpc, address, recorded) or _rebuild_feed(rpc, address, code):
        return found
    # The record lacks the right block, but the constructor's event may show it.
    with suppress(RpcError):
        event = _find_first_event(rpc, address)
        if event and (found := _read_creation(rpc, address, recorded._replace(block=event.block))):
            return found
    raise _explain_missing(
        address,
        recorded,
        'look up its block in a block explorer and set "block": NUMBER beside that "transaction" in'
        " the record, or use an endpoint with the whole history",
    )


def _find_first_event(rpc: Rpc, address: str) -> Location | None:
    try:
        return rpc.find_first_event(address, [keccak256(event.encode()) for event in _EVENTS])
    except RpcError as error:
        fix = "pass a --record with its transaction, or use an endpoint that searches all blocks"
        raise RpcError(
            error.cause, f"cannot find the creation of {address} ({error}); {fix}"
        ) from None


def _read_creation(rpc: Rpc, address: str, location: Location) -> Deployed | None:
    """Describe a contract by its creation, or return None if the endpoint does not find that."""
    hash_, block = location
    unknown = (
        f"transaction 0x{hash_.hex()} did not create it directly, so its constructor is unknown"
    )
    try:
        receipt = rpc.read_receipt(hash_)
    except ResponseError:  # geth reports an error while it indexes transactions
        if block is None:
            raise
        receipt = None
    if receipt is not None:
        if not receipt.succeeded or receipt.address != address:
            raise ValueError(unknown)
        return describe_creation(rpc.read_input(hash_), address, hash_, receipt.block)

    transaction = None if block is None else rpc.read_from_block(hash_, block)
    if transaction is None:
        return None
    # Only this sender and nonce can create the address, so code there proves the success.
    created = keccak256(rlp.encode([transaction.sender, transaction.nonce]))[-20:]
    if transaction.to is not None or format_address(created) != address:
        raise ValueError(unknown)
    return describe_creation(transaction.data, address, hash_, block)


def _explain_missing(address: str, location: Location, remedy: str) -> RpcError:
    place = "by its hash" if location.block is None else f"by its hash or in block {location.block}"
    return RpcError(
        Cause.BEHIND,
        f"cannot check {address}: the endpoint does not find transaction"
        f" 0x{location.transaction.hex()} {place}; {remedy}",
    )


def _rebuild_feed(rpc: Rpc, address: str, code: bytes) -> Deployed | None:
    """Describe the contract if `code` is a PriceFeed's, which has neither events nor storage."""
    words = [read_view(rpc, address, f"{name}()") for name in ("network", "pair", "decimals")]
    if any(len(word) != 32 for word in words):
        return None
    data = get_code("PriceFeed") + b"".join(words)
    if rpc.call(None, data, "latest")[:-_METADATA_BYTES] != code[:-_METADATA_BYTES]:
        return None
    return describe_creation(data, address, None)
