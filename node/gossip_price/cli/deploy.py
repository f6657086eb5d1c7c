"""`gossip-price deploy`: deploy a network's price contracts to an EVM chain."""

from __future__ import annotations

import argparse
import json
import sys
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final

from gossip_price.adapters.network_file import read_network
from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.cli.chain_options import (
    FAILED,
    REMOTE_ERRORS,
    SUCCESS,
    add_nodes,
    add_wallet,
    choose_exit_code,
    format_error,
    open_providers,
    open_signer,
)
from gossip_price.cli.deploy_checks import (
    DecimalsError,
    check_options,
    check_recorded,
    check_with_nodes,
    find_trusted,
    list_interval_warnings,
    warn,
)
from gossip_price.cli.deploy_plan import Plan, make_plan, parse_feed
from gossip_price.cli.endpoint_choice import choose_provider
from gossip_price.cli.output_file import open_output
from gossip_price.cli.parsers import parse_duration_option
from gossip_price.evm.bidding import UnaffordableError
from gossip_price.evm.contracts import (
    SOLC_INPUT,
    make_feed_code,
    make_network_code,
    make_pull_feed_code,
)
from gossip_price.evm.fees import ETHER, FeeLimitError
from gossip_price.evm.record import Deployed, Record, describe_creation
from gossip_price.evm.rpc import Rpc, normalize_address
from gossip_price.evm.wallet import STUCK_S, MinedTransaction, PendingTransaction, Wallet
from gossip_price.network.document import Document, DocumentError
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import KeyFormatError
from gossip_price.parsing.pyth_feeds import make_pyth_feed
from gossip_price.ports import SignerError
from gossip_price.pusher.status import ProblemError

_DEADLINE_S: Final = 600
#: A failure of the endpoint that lasts this long ends the wait.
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
        "-f",
        "--file",
        type=Path,
        metavar="FILE",
        help="PriceNetwork manifest; deploy a Chainlink-compatible feed for each of its pairs, and"
        " one Pyth-compatible PullFeed for the pairs that have a band (default: none)",
    )
    parser.add_argument(
        "--record",
        type=Path,
        metavar="FILE",
        help="record the deployment in this JSON file; if it exists, deploy only the feeds that it"
        " lacks (default: no record)",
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
        help="also deploy a Pyth-compatible PullFeed that serves this pair with these decimals and"
        " this feed ID; it has prices only while the pair has a band (repeatable; default: 8"
        " decimals, and the pair's name as the ID)",
    )
    parser.add_argument(
        "--grid",
        type=parse_duration_option,
        metavar="DURATION",
        help="spacing of the times at which the PullFeed settles delayed orders"
        " (parsePriceFeedUpdatesUnique): with 10s, an order of 12:00:03 gets the price of 12:00:10"
        " (default: the manifest's api.pythGrid, or the network's interval)",
    )
    purpose = (
        "with which to check that the network file is current and that each feed has enough"
        " decimals for its price; without a price, a Chainlink-compatible feed of 8 decimals needs"
        " --feed PAIR:8"
    )
    add_nodes(parser, purpose, "none")
    network = parser.add_mutually_exclusive_group()
    network.add_argument(
        "--contract",
        metavar="ADDRESS",
        help="add the feeds to this existing PriceNetwork contract (default: deploy a new one)",
    )
    network.add_argument(
        "--history",
        action="store_true",
        help="keep every price in the contract, at a higher gas cost per update (default: keep each"
        " pair's two latest prices)",
    )
    parser.epilog = (
        "Prints one line per contract with its name and address. Exit codes: 0 if all contracts"
        " were deployed, 1 if a deployment failed or default decimals were refused, 2 if an option"
        " is invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Deploy a PriceNetwork unless one is given, then the feeds, and return the exit code."""
    with ExitStack() as stack:
        return _run(options, stack)


def _run(options: argparse.Namespace, stack: ExitStack) -> int:
    try:
        chain = EpochChain(read_network(options.network).epochs)
        # Trust the active epoch rather than the newest: a future epoch has no prices yet, and the
        # contract can adopt it later through a handover.
        ahead = chain.list_ahead(int(time.time()))
        recorded = check_options(options)
        plan = make_plan(options, ahead, recorded)
        providers = open_providers(options, stack)
        signer = open_signer(options, stack)
    except (OSError, DocumentError, KeyFormatError, ValueError, SignerError) as error:
        print(f"gossip-price deploy: {error}", file=sys.stderr)
        return choose_exit_code(error)
    document = trusted = ahead[0]
    network = ""

    def create(code: bytes, name: str) -> str:
        recorded.append(created := _deploy(Rpc(provider), wallet, code, name))
        # Saving after each contract lets the same command continue after a failure.
        if options.record is not None:
            with open_output(str(options.record.absolute()), force=True) as file:
                file.write(Record(chain_id, network or created.address, recorded).encode())
        return created.address

    try:
        intervals = list_interval_warnings(ahead, plan.grid_s) if plan.pulled else ()
        for warning in (*plan.warnings, *intervals):
            warn(warning)
        is_confirmed = check_with_nodes(options.nodes, plan, document)
        provider = choose_provider(providers, options.chain_id, "deploy")
        wallet = Wallet(provider, signer, options.fee_max, chain_id=options.chain_id)
        chain_id = wallet.check_chain()
        check_recorded(Rpc(provider), recorded)
        if options.contract is not None:
            network = normalize_address(options.contract)
            trusted = find_trusted(
                Rpc(provider), network, chain, needs_revocation=bool(plan.pulled)
            )
        else:
            network = create(
                make_network_code(document, keeps_history=options.history), "PriceNetwork"
            )
        address = bytes.fromhex(network[2:])
        for pair, decimals, _ in plan.feeds:
            create(make_feed_code(address, pair, decimals), pair)
            print(f"  {decimals} decimals", file=sys.stderr)
        if plan.pulled:
            create(make_pull_feed_code(address, document, plan.grid_s, plan.pulled), "PullFeed")
            _describe(plan)
    except DecimalsError as error:
        # `format_error` would hide the nodes' URLs, which are already free of credentials.
        print(f"gossip-price deploy: {error}", file=sys.stderr)
        return FAILED
    except (ProblemError, *REMOTE_ERRORS) as error:
        print(f"gossip-price deploy: {format_error(error, providers)}", file=sys.stderr)
        if network:
            _describe_retry(options, network)
        return FAILED
    if options.contract is None or plan.feeds or plan.pulled:
        print(f"to verify the source on a block explorer, upload {SOLC_INPUT}", file=sys.stderr)
    else:
        print("the record already has every requested feed", file=sys.stderr)
    _describe_trust(trusted, document, is_confirmed=is_confirmed)
    return SUCCESS


def _describe_retry(options: argparse.Namespace, network: str) -> None:
    """Say how to continue after a failure, now that the PriceNetwork at `network` exists."""
    if options.record is not None:
        print("repeating the command deploys only what the record lacks", file=sys.stderr)
    elif options.contract is None:
        print(f"to deploy the remaining feeds, use --contract {network}", file=sys.stderr)


def _describe_trust(trusted: Document, active: Document, *, is_confirmed: bool) -> None:
    print(f"the contract trusts epoch {trusted.epoch} (0x{trusted.hash.hex()})", file=sys.stderr)
    if trusted.epoch < active.epoch:
        warn(f"the active epoch is {active.epoch}; run `gossip-price push` to submit the handover")
    elif not is_confirmed:
        warn(
            "no node confirmed that epoch, so the network file may be out of date; run"
            " `gossip-price check-deployment` with --url"
        )


def _describe(plan: Plan) -> None:
    """Print each feed's ID, and the settings that make the nodes agree with the PullFeed."""
    for pair, id_, decimals in plan.pulled:
        print(f"  {pair}: ID 0x{id_.hex()}, {decimals} decimals", file=sys.stderr)
    if entries := [str(one) for one in plan.pulled if one != make_pyth_feed(one.pair)]:
        print(f"  the nodes need GP_PYTH_FEEDS={','.join(entries)}", file=sys.stderr)
        print(f"  or spec.api.pythFeeds: {json.dumps(entries)}", file=sys.stderr)
    settings = f"GP_PYTH_GRID={plan.grid_s}s or spec.api.pythGrid: {plan.grid_s}s"
    print(f"  for delayed orders, give the nodes {settings}", file=sys.stderr)


def _deploy(rpc: Rpc, wallet: Wallet, code: bytes, name: str) -> Deployed:
    """Deploy one contract, and print its address.

    Raises OSError if the transaction is too large, fails or is not mined in time.
    """
    try:
        gas = wallet.estimate_gas(code)
        sent = wallet.send(code, gas)
    except RpcError as error:
        if error.cause is not Cause.TOO_LARGE:
            raise
        raise OSError(f"cannot deploy {name} ({error}); {_advise_on_size(rpc)}") from None
    try:
        mined = _wait(wallet, sent, code, gas)
    except KeyboardInterrupt:
        raise OSError(
            f"interrupted; check whether {_name(wallet.sent or sent)} was mined"
        ) from None
    if not mined.succeeded or mined.address is None:
        raise OSError(f"cannot deploy {name}: transaction 0x{mined.hash.hex()} failed")
    print(f"{name} {mined.address}", flush=True)
    print(f"  {mined.gas:,} gas, {mined.cost / ETHER:.6f} ether", file=sys.stderr)
    return describe_creation(code, mined.address, mined.hash, mined.block)


def _advise_on_size(rpc: Rpc) -> str:
    """Return the limits to check. An endpoint's error does not tell which of them was reached."""
    block_limit = "the chain's block gas limit"
    with suppress(RpcError):
        block_limit += f" of {rpc.read_head().gas_limit:,}"
    return (
        f"the contract may need more than {block_limit}, or more gas or bytes than one transaction"
        " may have; raise the limit that applies"
    )


def _wait(wallet: Wallet, sent: PendingTransaction, code: bytes, gas: int) -> MinedTransaction:
    """Return the outcome of `sent`, or of a replacement with a higher fee.

    A failed request is repeated, because the transaction may be mined.
    """
    started_at = offered_at = working_at = time.monotonic()
    remedy = ""
    while (now := time.monotonic()) - started_at < _DEADLINE_S:
        try:
            if (mined := wallet.find_mined()) is not None:
                return mined
            if now - offered_at >= STUCK_S and sent.used_at is None:
                offered_at = now
                delay = f"transaction 0x{sent.hash.hex()} is not mined yet"
                warn(_join(delay, wallet.describe_excess(), "trying a higher fee"))
                sent = wallet.send(code, gas, nonce=sent.nonce)
            wallet.rebroadcast()
            failure = sent.send_error
        except (FeeLimitError, UnaffordableError) as error:
            failure = ""
            remedy = str(error)
        except (RpcError, SignerError) as error:
            failure = str(error)
        if not failure:
            working_at = time.monotonic()
        elif now - working_at > _FAILING_S:
            raise OSError(
                f"the RPC endpoint failed ({failure}); check whether {_name(sent)} was mined"
            )
        time.sleep(_POLL_INTERVAL_S)
    remedy = wallet.explain_ignored() or remedy
    if not remedy:
        remedy = _join(wallet.describe_excess(), "retry with a higher --fee-max")
    raise OSError(f"{_name(sent)} not mined within {_DEADLINE_S} s; {remedy}")


def _join(*clauses: str) -> str:
    return "; ".join(clause for clause in clauses if clause)


def _name(sent: PendingTransaction) -> str:
    return "transaction " + " or ".join(f"0x{one.hex()}" for one in sent.versions)
