"""Chooses one of several RPC endpoints for a command that does not switch between them."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.evm.rpc import Provider, Rpc
from gossip_price.parsing.rpc_urls import name_endpoint


def choose_provider(providers: Sequence[Provider], chain_id: int | None, command: str) -> Provider:
    """Return the first provider that answers with the right chain, and warn of those that fail.

    Without `chain_id`, all that answer must agree on the chain. A single provider is returned
    without a request. Raises RpcError if none can be used.
    """
    if len(providers) == 1:
        return providers[0]
    failures = []
    by_chain: dict[int, Provider] = {}
    for index, provider in enumerate(providers):
        try:
            served = Rpc(provider).read_chain_id()
        except RpcError as error:
            failures.append(f"{name_endpoint(index)} fails ({error})")
            continue
        if chain_id not in (None, served):
            failures.append(f"{name_endpoint(index)} serves chain {served}, not {chain_id}")
            continue
        by_chain.setdefault(served, provider)
        if chain_id is not None:
            break

    if not by_chain:
        fix = "check the URLs, their credentials and the providers"
        raise RpcError(Cause.UNAVAILABLE, f"{'; '.join(failures)}; {fix}")
    if len(by_chain) > 1:
        chains = " and ".join(map(str, by_chain))
        fix = "correct the URLs, or pass --chain-id"
        raise RpcError(Cause.OTHER, f"the endpoints serve the chains {chains}; {fix}")
    for failure in failures:
        print(f"gossip-price {command}: warning: {failure}", file=sys.stderr)
    (chosen,) = by_chain.values()
    return chosen
