"""`gossip-price deploy`: deploy a network's price contracts to an EVM chain."""

from __future__ import annotations

import argparse
import json
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from gossip_price.adapters.network_file import read_network
from gossip_price.cli.deploy_checks import (
    check_options,
    find_trusted,
    list_interval_warnings,
    list_price_warnings,
)
from gossip_price.cli.parsers import parse_duration_option
from gossip_price.cli.push import (
    FAILED,
    REMOTE_ERRORS,
    SUCCESS,
    add_wallet,
    choose_exit_code,
    close_wallet,
    format_error,
    open_wallet,
)
from gossip_price.cli.shared_options import add_scheme
from gossip_price.evm.contracts import make_feed_code, make_network_code, make_pull_feed_code
from gossip_price.evm.decimals import DECIMALS_MAX
from gossip_price.evm.fees import ETHER
from gossip_price.evm.rpc import Rpc, normalize_address
from gossip_price.evm.rpc_errors import RpcError
from gossip_price.evm.wallet import MinedTransaction, PendingTransaction, Wallet
from gossip_price.network.document import DocumentError
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import KeyFormatError
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed
from gossip_price.ports import SignerError
from gossip_price.pusher.status import ProblemError

#: Default decimals of a feed. As at Chainlink, a price in ether has 18 and any other has 8.
DECIMALS: Final = 8
_DECIMALS_BY_QUOTE: Final = {"ETH": 18, "WETH": 18}
_DEADLINE_S: Final = 600
#: After this long, a failure of the endpoint ends the wait.
_FAILING_S: Final = 30
_POLL_INTERVAL_S: Final = 1.0


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_wallet(parser)
    parser.add_argument(
        "--network",
        required=True,
        type=Path,
        metavar="FILE",
        help="network file; the contract initially trusts its active epoch",
    )
    parser.add_argument(
        "--feed",
        action="append",
        default=[],
        type=parse_feed,
        metavar="PAIR[:DECIMALS]",
        help="also deploy a Chainlink-compatible feed for this pair (repeatable; default: 18"
        " decimals for a price in ETH or WETH, otherwise 8)",
    )
    parser.add_argument(
        "--pull-feed",
        action="append",
        default=[],
        metavar="PAIR[:DECIMALS][=ID]",
        help="also deploy a Pyth-compatible PullFeed that lists this pair, which needs a band"
        " (repeatable; default: 8 decimals, and the pair's name as the ID)",
    )
    parser.add_argument(
        "--grid",
        type=parse_duration_option,
        metavar="DURATION",
        help="PullFeed accepts only rounds at multiples of this as unique prices (default: the"
        " network's interval)",
    )
    parser.add_argument(
        "--url",
        "--node",
        action="append",
        type=add_scheme,
        dest="nodes",
        default=[],
        metavar="URL",
        help="HTTP URL of a node, whose prices show whether each feed's decimals suit it"
        " (repeatable; default: print the lowest price that the decimals suit)",
    )
    network = parser.add_mutually_exclusive_group()
    network.add_argument(
        "--contract",
        metavar="ADDRESS",
        help="add the feeds to this existing PriceNetwork (default: deploy a new one)",
    )
    network.add_argument(
        "--history",
        action="store_true",
        help="keep every price in the contract, at a higher gas cost per update (default: keep each"
        " pair's two latest prices)",
    )
    parser.epilog = (
        "Prints one line per contract with its name and address. Exit codes: 0 if all contracts"
        " were deployed, 1 if a deployment failed, 2 if an option is invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Deploy a PriceNetwork unless one is given, then the feeds, and return the exit code."""
    try:
        chain = EpochChain(read_network(options.network).epochs)
        # Trust the active epoch rather than the newest: a future epoch has no prices yet, and the
        # contract can adopt it later through a handover.
        document = chain.get_active(int(time.time())) or chain.documents[0]
        pulled = check_options(options, document)
        provider, wallet = open_wallet(options)
    except (OSError, DocumentError, KeyFormatError, ValueError, SignerError) as error:
        print(f"gossip-price deploy: {error}", file=sys.stderr)
        return choose_exit_code(error)
    grid_s, trusted, network = options.grid or document.interval, document, ""
    try:
        ahead = [one for one in chain.documents if one.epoch >= document.epoch]
        warnings = list_interval_warnings(ahead, grid_s) if pulled else ()
        for warning in (*warnings, *list_price_warnings(options, pulled, document)):
            print(f"warning: {warning}", file=sys.stderr)
        if options.contract is not None:
            wallet.check_chain()
            network = normalize_address(options.contract)
            trusted = find_trusted(Rpc(provider), network, chain, needs_revocation=bool(pulled))
        else:
            code = make_network_code(document, keeps_history=options.history)
            network = _deploy(wallet, code, "PriceNetwork")
        address = bytes.fromhex(network[2:])
        for pair, decimals in options.feed:
            _deploy(wallet, make_feed_code(address, pair, decimals), pair)
            print(f"  {decimals} decimals", file=sys.stderr)
        if pulled:
            _deploy(wallet, make_pull_feed_code(address, document, grid_s, pulled), "PullFeed")
            _describe(pulled)
    except (ProblemError, *REMOTE_ERRORS) as error:
        print(f"gossip-price deploy: {format_error(error, options.chain)}", file=sys.stderr)
        if network and options.contract is None:
            print(f"to deploy the remaining feeds, use --contract {network}", file=sys.stderr)
        return FAILED
    finally:
        close_wallet(provider, wallet)
    print(f"the contract trusts epoch {trusted.epoch} (0x{trusted.hash.hex()})", file=sys.stderr)
    if trusted.epoch < document.epoch:
        advice = "run `gossip-price push` to submit the handover"
        print(f"warning: the active epoch is {document.epoch}; {advice}", file=sys.stderr)
    return SUCCESS


def _describe(feeds: Sequence[PythFeed]) -> None:
    """Print each feed's ID, and the setting that makes the nodes serve the same feeds."""
    for pair, id_, decimals in feeds:
        print(f"  {pair}: ID 0x{id_.hex()}, {decimals} decimals", file=sys.stderr)
    changed = [one for one in feeds if one != make_pyth_feed(one.pair)]
    if entries := [f"{pair}:{decimals}=0x{id_.hex()}" for pair, id_, decimals in changed]:
        print(f"  the nodes need GP_PYTH_FEEDS={','.join(entries)}", file=sys.stderr)
        print(f"  or spec.api.pythFeeds: {json.dumps(entries)}", file=sys.stderr)


def _deploy(wallet: Wallet, code: bytes, name: str) -> str:
    """Deploy one contract, then print and return its address.

    Raises OSError if the transaction fails or is not mined in time.
    """
    gas, _ = wallet.estimate(code)
    mined = _wait(wallet, wallet.send(code, gas))
    if not mined.succeeded or mined.address is None:
        raise OSError(f"cannot deploy {name}: transaction 0x{mined.hash.hex()} failed")
    print(f"{name} {mined.address}", flush=True)
    print(f"  {mined.gas:,} gas, {mined.cost / ETHER:.6f} ether", file=sys.stderr)
    return mined.address


def _wait(wallet: Wallet, sent: PendingTransaction) -> MinedTransaction:
    """Return the outcome of `sent`. A failed request is repeated, because it may be mined."""
    started_at, name = time.monotonic(), f"transaction 0x{sent.hash.hex()}"
    while time.monotonic() - started_at < _DEADLINE_S:
        try:
            if (mined := wallet.find_mined()) is not None:
                return mined
            wallet.rebroadcast()
            failure = sent.send_error
        except RpcError as error:
            failure = str(error)
        if failure and time.monotonic() - started_at > _FAILING_S:
            raise OSError(f"the RPC endpoint failed ({failure}); check whether {name} was mined")
        time.sleep(_POLL_INTERVAL_S)
    raise OSError(f"{name} not mined within {_DEADLINE_S} s; retry with a higher --fee-max")


def parse_feed(text: str) -> tuple[str, int]:
    """Parse `PAIR[:DECIMALS]` into the pair and its decimals. Raises ArgumentTypeError."""
    pair, _, decimals = text.upper().partition(":")
    if decimals and not (
        decimals.isascii() and decimals.isdecimal() and int(decimals) <= DECIMALS_MAX
    ):
        raise argparse.ArgumentTypeError(
            f"invalid feed {text!r}: decimals must be from 0 to 18, as in ETH-USD:8"
        )
    return pair, int(decimals or _DECIMALS_BY_QUOTE.get(pair.rpartition("-")[2], DECIMALS))
