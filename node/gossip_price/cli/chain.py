"""`gossip-price chain`: check each RPC endpoint, and print its chain ID and gas price."""

from __future__ import annotations

import argparse
import sys
from contextlib import ExitStack

from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.cli.chain_options import (
    FAILED,
    SUCCESS,
    USAGE_ERROR,
    add_chain,
    format_error,
    open_providers,
)
from gossip_price.evm.fees import GWEI, round_up
from gossip_price.evm.rpc import Provider, Rpc
from gossip_price.parsing.rpc_urls import name_endpoint


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_chain(parser)
    parser.epilog = (
        "Exit codes: 0 on success, 1 if any endpoint fails or serves another chain, 2 if an option"
        " is invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Print what each endpoint reports, and return the exit code."""
    with ExitStack() as stack:
        try:
            providers = open_providers(options, stack)
        except (OSError, ValueError) as error:
            return _fail(USAGE_ERROR, str(error))
        served = []
        for index, provider in enumerate(providers):
            prefix = f"{name_endpoint(index)}: " if len(providers) > 1 else ""
            served.append(_check(provider, options.chain_id, prefix))
    if len(set(served) - {None}) > 1:
        return _fail(FAILED, "the endpoints serve different chains; correct the URLs")
    return FAILED if None in served else SUCCESS


def _check(provider: Provider, expected: int | None, prefix: str) -> int | None:
    """Print what one endpoint reports. Return its chain ID, or None after printing a failure."""
    rpc = Rpc(provider)
    try:
        chain_id = rpc.read_chain_id()
    except RpcError as error:
        _fail(FAILED, prefix + format_error(error, [provider]))
        return None
    print(f"{prefix}chain ID {chain_id}")
    if expected not in (None, chain_id):
        _fail(FAILED, f"{prefix}--chain-id: expected chain {expected}; correct the URL")
        return None
    try:
        print(f"{prefix}gas price {round_up(rpc.read_gas_price(), GWEI)} gwei")
    except RpcError as error:  # A pusher can do without it.
        print(f"{prefix}gas price unknown ({format_error(error, [provider])})")
    return chain_id


def _fail(code: int, message: str) -> int:
    print(f"gossip-price chain: {message}", file=sys.stderr)
    return code
