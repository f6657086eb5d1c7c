"""The requests with which a pusher checks an RPC endpoint that it is not using."""

from __future__ import annotations

from typing import NamedTuple

from gossip_price.adapters.rpc_errors import TRANSIENT, RpcError
from gossip_price.evm.rpc import Head, Rpc


class Reference(NamedTuple):
    """The active endpoint, and its latest block."""

    rpc: Rpc
    head: Head


class Finding(NamedTuple):
    """The result of a check: why the endpoint failed, or its latest block's number and time.

    `is_forked` is whether it and the reference have different blocks of the same number.
    """

    failure: str = ""
    number: int = 0
    time: int = 0
    is_forked: bool = False


def check_spare(rpc: Rpc, chain_id: int, reference: Reference | None, raw: bytes | None) -> Finding:
    """Check an endpoint's chain, send it the transaction `raw`, and compare its blocks."""
    try:
        if (served := rpc.read_chain_id()) != chain_id:
            return Finding(f"it serves chain {served}, not {chain_id}")
        if raw is not None:
            _share(rpc, raw)
        head = rpc.read_head()
        is_forked = reference is not None and _is_forked(rpc, head, reference)
    except RpcError as error:
        return Finding(str(error))
    return Finding(number=head.number, time=head.time, is_forked=is_forked)


def _share(rpc: Rpc, raw: bytes) -> None:
    try:
        rpc.send(raw)
    except RpcError as error:
        if error.cause in TRANSIENT:  # otherwise it usually has the transaction, or has mined it
            raise


def _is_forked(rpc: Rpc, head: Head, reference: Reference) -> bool:
    """Compare the highest block that both endpoints have. Raises RpcError if `rpc` fails."""
    if head.number == reference.head.number:
        return head.hash != reference.head.hash
    if head.number > reference.head.number:
        return rpc.read_block(reference.head.number).hash != reference.head.hash
    try:
        return reference.rpc.read_block(head.number).hash != head.hash
    except RpcError:
        return False  # the polls report the active endpoint's failures
