"""`gossip-price push`: continuously submit price updates to a PriceNetwork contract."""

from __future__ import annotations

import argparse
import logging
import re
import signal
import sys
from contextlib import ExitStack, suppress
from decimal import Decimal, DecimalException
from functools import partial
from pathlib import Path
from typing import Final

from gossip_price.adapters.node_api import parse_url
from gossip_price.adapters.signer.remote import SignerSetupError, check_address
from gossip_price.cli.parsers import parse_duration_option
from gossip_price.cli.shared_options import _parse_pairs, add_pairs_option, add_scheme
from gossip_price.cli.signer_option import SIGNER_FORMS, parse_signer, parse_signer_address
from gossip_price.cli.status import DEFAULT_URL
from gossip_price.evm.fees import ETHER, GWEI, FeeLimitError
from gossip_price.evm.provider import BoundedProvider
from gossip_price.evm.rpc_errors import RpcError
from gossip_price.evm.signing import TransactionSigner
from gossip_price.evm.wallet import NonceTakenError, Wallet, WrongChainError
from gossip_price.network.keys import KeyFormatError, parse_secret
from gossip_price.parsing.redaction import redact_url
from gossip_price.ports import SignerError
from gossip_price.pusher.due import LARGE_MOVE_BP, UpdatePolicy
from gossip_price.pusher.loop import PushLoop
from gossip_price.pusher.poll import IDLE_S, Pusher
from gossip_price.pusher.server import serve_status
from gossip_price.pusher.status import ProblemError
from gossip_price.system.log_format import configure_logs
from gossip_price.system.user_files import UserFileError, read_secret

log = logging.getLogger(__name__)

SUCCESS: Final = 0
FAILED: Final = 1
USAGE_ERROR: Final = 2

_DEVIATION_BP: Final = 50
_HEARTBEAT_S: Final = 3600

#: Failures of the chain, its endpoint or the wallet.
REMOTE_ERRORS: Final = (
    RpcError,
    FeeLimitError,
    NonceTakenError,
    WrongChainError,
    SignerError,
    OSError,
)


def add_wallet(parser: argparse.ArgumentParser) -> None:
    """Add the options for the chain's RPC endpoint, the paying wallet and the fee limit."""
    chain = parser.add_mutually_exclusive_group(required=True)
    chain.add_argument("--chain", metavar="URL", help="JSON-RPC URL of the chain")
    chain.add_argument(
        "--chain-file",
        type=Path,
        metavar="FILE",
        help="file with that URL, which keeps an API key out of the process list",
    )
    parser.add_argument(
        "--chain-id",
        type=partial(_parse_integer, "chain ID", 1, 2**63),
        metavar="N",
        help="send nothing unless the chain has this ID (default: the first chain seen)",
    )
    key = parser.add_mutually_exclusive_group(required=True)
    key.add_argument(
        "--key",
        type=Path,
        metavar="FILE",
        help="file with the paying wallet's private key: 64 hex digits, as written by"
        " `gossip-price keys new`",
    )
    key.add_argument(
        "--signer",
        type=parse_signer,
        metavar="URI",
        help=f"location of the paying wallet's key: {SIGNER_FORMS}",
    )
    parser.add_argument(
        "--signer-address",
        type=parse_signer_address,
        metavar="ADDRESS",
        help="refuse to start unless the wallet has this address (default: any address)",
    )
    parser.add_argument(
        "--fee-max",
        type=parse_gwei,
        default=parse_gwei("100"),
        metavar="GWEI",
        help="maximum fee per gas, in gwei (default: 100)",
    )


def open_wallet(options: argparse.Namespace) -> tuple[BoundedProvider, Wallet]:
    """Create the chain client and the wallet, and set `options.chain` from --chain-file.

    Raises OSError, KeyFormatError, ValueError or SignerError.
    """
    option = "--chain" if options.chain_file is None else "--chain-file"
    if options.chain_file is not None:
        options.chain = _read_option(option, options.chain_file)
    try:
        chain = BoundedProvider(options.chain.strip())
    except ValueError as error:
        raise ValueError(f"{option}: {error}") from None
    try:
        signer = _open_signer(options)
    except BaseException:
        chain.close()
        raise
    return chain, Wallet(chain, signer, options.fee_max, chain_id=options.chain_id)


def close_wallet(chain: BoundedProvider, wallet: Wallet) -> None:
    """Close the connections that `open_wallet` opened."""
    wallet.signer.close()
    chain.close()


def choose_exit_code(error: Exception) -> int:
    """Return the exit code for an error at startup. Only an unavailable signer may recover."""
    is_transient = isinstance(error, SignerError) and not isinstance(error, SignerSetupError)
    return FAILED if is_transient else USAGE_ERROR


def _open_signer(options: argparse.Namespace) -> TransactionSigner:
    if options.signer is not None:
        return TransactionSigner.open(options.signer, options.signer_address)
    try:
        key = parse_secret(_read_option("--key", options.key).lower())
    except KeyFormatError as error:
        raise KeyFormatError(f"--key {options.key}: {error}") from None
    signer = TransactionSigner(key)
    check_address(f"--key {options.key}", signer.address, options.signer_address)
    return signer


def _read_option(option: str, path: Path) -> str:
    try:
        return read_secret(path)
    except UserFileError as error:
        if re.search(r":/|[@?]|[0-9a-fA-F]{32}", str(path)) or option == "--chain-file":
            # The user may have given the secret itself instead of a file name.
            raise OSError(f"{option}: {error.reason}") from None
        raise


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_wallet(parser)
    parser.add_argument(
        "--contract", required=True, metavar="ADDRESS", help="address of the PriceNetwork contract"
    )
    parser.add_argument(
        "--url",
        "--node",
        action="append",
        type=add_scheme,
        dest="nodes",
        metavar="URL",
        help="HTTP URL of a node to read prices from; one working node is enough (repeatable;"
        f" default: {DEFAULT_URL})",
    )
    add_pairs_option(parser, "to update", "all pairs of the network")
    parser.add_argument(
        "--retired-pairs",
        action="extend",
        type=_parse_pairs,
        default=[],
        metavar="PAIR,…",
        help="comma-separated pairs whose frozen feeds are not reported after the network removes"
        " them; they are updated until then (repeatable; default: none)",
    )
    parser.add_argument(
        "--handovers-only",
        action="store_true",
        help="send every handover and no price, which is all that a PullFeed needs",
    )
    parser.add_argument(
        "--deviation",
        type=parse_percent,
        default=_DEVIATION_BP,
        metavar="PERCENT",
        help="update a price when it differs from the contract's by this percentage (default: 0.5)",
    )
    parser.add_argument(
        "--heartbeat",
        type=parse_duration_option,
        default=_HEARTBEAT_S,
        metavar="DURATION",
        help="update a price when it is this much newer than the contract's (default: 1h)",
    )
    parser.add_argument(
        "--large-move-fee-max",
        type=parse_gwei,
        metavar="GWEI",
        help="higher maximum fee per gas, in gwei, for a large move that --fee-max would delay"
        " (default: no higher fee)",
    )
    parser.add_argument(
        "--large-move",
        type=parse_percent,
        metavar="PERCENT",
        help="difference from the contract's price at which --large-move-fee-max applies (default:"
        f" {LARGE_MOVE_BP / 100:g})",
    )
    parser.add_argument(
        "--standby",
        type=parse_duration_option,
        default=0,
        metavar="DURATION",
        help="delay each due price update by this long, so that a backup pusher pays only when the"
        " primary fails (default: no delay)",
    )
    parser.add_argument(
        "--every",
        type=parse_duration_option,
        default=5,
        metavar="DURATION",
        help="polling interval; a newly proven price also starts a poll, and while nothing is due,"
        f" polls read the chain only every {IDLE_S}s (default: 5s)",
    )
    parser.add_argument(
        "--metrics",
        type=partial(_parse_integer, "port", 0, 65535),
        metavar="PORT",
        help="serve /metrics, /status, /livez and /readyz on this port (default: disabled)",
    )
    parser.add_argument(
        "--log-format", choices=("text", "json"), default="text", help="log format (default: text)"
    )
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help="print the due transactions, their estimated cost and any problems, then exit",
    )
    parser.epilog = (
        "Exit codes: 0 after SIGTERM, Ctrl-C or a successful dry run, 1 if a dry run finds a"
        " problem or the signer is unavailable at startup, 2 if an option or the signer's setup is"
        " invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Submit updates until SIGTERM or Ctrl-C, or perform a dry run. Return the exit code."""
    configure_logs(options.log_format, "info", sys.stdout)
    nodes = options.nodes or [DEFAULT_URL]
    with ExitStack() as stack:
        try:
            check_contract(options.contract)
            check_nodes(nodes)
            policy = _make_policy(options)
            chain, wallet = open_wallet(options)
        except (OSError, KeyFormatError, ValueError, SignerError) as error:
            print(f"gossip-price push: {error}", file=sys.stderr)
            return choose_exit_code(error)
        stack.callback(close_wallet, chain, wallet)
        pusher = Pusher(
            chain,
            options.contract,
            wallet,
            policy,
            nodes=nodes,
            pairs=options.pairs,
            retired_pairs=options.retired_pairs,
        )
        stack.callback(pusher.close)
        if options.dry_run:
            return _dry_run(pusher)
        loop = PushLoop(pusher, options.every, lambda text: redact_url(text, options.chain, *nodes))
        try:
            if options.metrics is not None:
                stack.enter_context(serve_status(loop, options.metrics))
        except OSError as error:
            detail = f"cannot listen on port {options.metrics}: {error.strerror}; use another port"
            print(f"gossip-price push: --metrics: {detail}", file=sys.stderr)
            return USAGE_ERROR
        with suppress(KeyboardInterrupt):
            for number in (signal.SIGTERM, signal.SIGINT):
                signal.signal(number, _interrupt)
            contract = pusher.contract.address
            log.info("pushing", extra={"contract": contract, "wallet": wallet.address})
            loop.run()
    return SUCCESS


def _interrupt(*_: object) -> None:
    """End the loop even during a request. A second signal must not interrupt the cleanup."""
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: None)
    raise KeyboardInterrupt


def check_contract(contract: str) -> None:
    """Raise ValueError unless --contract is an address. It is not quoted: it may be a secret."""
    if not re.fullmatch(r"(0[xX])?[0-9a-fA-F]{40}", contract):
        raise ValueError("--contract: expected an address: 0x and 40 hex digits")


def check_nodes(nodes: list[str]) -> None:
    """Raise ValueError, without quoting it, if a value of --url is not an HTTP URL."""
    for node in nodes:
        try:
            parse_url(node)
        except ValueError as error:
            raise ValueError(f"--url: {error}") from None


def _make_policy(options: argparse.Namespace) -> UpdatePolicy:
    """Raise ValueError if the options contradict each other."""
    large_bp, fee_max = options.large_move, options.large_move_fee_max
    price_options = {
        "--pairs": options.pairs,
        "--deviation": options.deviation != _DEVIATION_BP,
        "--heartbeat": options.heartbeat != _HEARTBEAT_S,
        "--standby": options.standby,
        "--large-move": large_bp is not None,
        "--large-move-fee-max": fee_max,
    }
    if options.handovers_only and (given := [name for name, one in price_options.items() if one]):
        raise ValueError(f"--handovers-only: sends no prices; remove {', '.join(given)}")
    if large_bp is not None and fee_max is None:
        raise ValueError("--large-move: has no effect without --large-move-fee-max; set both")
    if large_bp == 0:
        raise ValueError("--large-move: expected a percentage above 0, such as 5")
    if fee_max is not None and fee_max <= options.fee_max:
        raise ValueError(
            f"--large-move-fee-max: expected more than --fee-max ({options.fee_max / GWEI:g} gwei)"
        )
    return UpdatePolicy(
        options.deviation,
        options.heartbeat,
        options.standby,
        large_bp or LARGE_MOVE_BP,
        fee_max,
        options.handovers_only,
    )


def _dry_run(pusher: Pusher) -> int:
    planned = pusher.plan()
    problems, warnings = pusher.status.problems, pusher.status.warnings
    for call, cost in planned:
        print(f"would send {call.why}\n  {call.gas:,} gas, at most {cost / ETHER:.6f} ether")
    if not planned and not problems:
        print("no update is due")
    if pusher.balance is not None:
        print(f"wallet {pusher.wallet.address} has {pusher.balance / ETHER:.6f} ether")
    for reason, detail in warnings.items():
        if not (planned and reason == "never_pushed"):
            print(f"warning: {reason}: {detail}", file=sys.stderr)
    for reason, detail in problems.items():
        print(f"gossip-price push: {reason}: {detail}", file=sys.stderr)
    return FAILED if problems else SUCCESS


def format_error(error: Exception, chain: str) -> str:
    """Format an error for the user, redacting any credentials from the RPC URL `chain`."""
    message = redact_url(str(error), chain)
    is_expected = isinstance(error, (ProblemError, *REMOTE_ERRORS))
    return message if is_expected and message else f"{type(error).__name__}: {message}"


def _parse_integer(name: str, least: int, most: int, text: str) -> int:
    if not (re.fullmatch(r"[0-9]{1,20}", text) and least <= int(text) <= most):
        raise argparse.ArgumentTypeError(
            f"invalid {name}: expected a number from {least} to {most}"
        )
    return int(text)


def parse_percent(text: str) -> int:
    """Convert a percentage such as `0.5` or `0.5%` to basis points. Raises ArgumentTypeError."""
    try:
        points = Decimal(text.removesuffix("%")) * 100
    except DecimalException:
        points = Decimal(-1)
    if not points.is_finite() or points < 0 or points != int(points):
        raise argparse.ArgumentTypeError(
            f"invalid percentage {text!r}: expected a non-negative number with at most two"
            " decimals, such as 0.5 or 1.25"
        )
    return int(points)


def parse_gwei(text: str) -> int:
    """Convert a positive amount in gwei to wei. Raises ArgumentTypeError."""
    try:
        wei = Decimal(text) * GWEI
    except DecimalException:
        wei = Decimal(0)
    if not wei.is_finite() or wei < 1:
        raise argparse.ArgumentTypeError(
            f"invalid fee {text!r}: expected a positive number of gwei, such as 20 or 0.05"
        )
    return int(wei)
