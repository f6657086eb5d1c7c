"""`gossip-price chain`: check an RPC endpoint, and print its chain ID and gas price."""

from __future__ import annotations

import argparse
import sys
from contextlib import closing

from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.cli.chain_options import (
    FAILED,
    SUCCESS,
    USAGE_ERROR,
    add_chain,
    format_error,
    open_chain,
)
from gossip_price.evm.fees import GWEI, round_up
from gossip_price.evm.rpc import Rpc


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_chain(parser)
    parser.epilog = (
        "Exit codes: 0 on success, 1 if the endpoint fails or serves another chain, 2 if an option"
        " is invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Print what the endpoint reports, and return the exit code."""
    try:
        provider = open_chain(options)
    except (OSError, ValueError) as error:
        return _fail(USAGE_ERROR, str(error))
    with closing(provider):
        rpc = Rpc(provider)
        try:
            chain_id = rpc.read_chain_id()
        except RpcError as error:
            return _fail(FAILED, format_error(error, options.chain))
        print(f"chain ID {chain_id}")
        if options.chain_id not in (None, chain_id):
            return _fail(FAILED, f"--chain-id: expected chain {options.chain_id}; correct the URL")
        try:
            print(f"gas price {round_up(rpc.read_gas_price(), GWEI)} gwei")
        except RpcError as error:  # A pusher can do without it.
            print(f"gas price unknown ({format_error(error, options.chain)})")
    return SUCCESS


def _fail(code: int, message: str) -> int:
    print(f"gossip-price chain: {message}", file=sys.stderr)
    return code
