"""The options, errors and exit codes that the commands for an EVM chain share."""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence
from contextlib import ExitStack, closing
from decimal import Decimal, DecimalException
from functools import partial
from pathlib import Path
from typing import Final

from gossip_price.adapters.node_api import parse_url
from gossip_price.adapters.node_transport import read_node_proxy
from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.adapters.signer.remote import SignerSetupError, check_address
from gossip_price.cli.shared_options import add_scheme
from gossip_price.cli.signer_option import SIGNER_FORMS, parse_signer, parse_signer_address
from gossip_price.evm.fees import GWEI, FeeLimitError
from gossip_price.evm.provider import BoundedProvider
from gossip_price.evm.record import Record, read_record
from gossip_price.evm.rpc import Provider, normalize_address
from gossip_price.evm.signing import TransactionSigner
from gossip_price.evm.wallet import NonceTakenError, WrongChainError
from gossip_price.network.keys import KeyFormatError, parse_secret
from gossip_price.parsing.redaction import redact_url
from gossip_price.parsing.rpc_urls import ENDPOINTS_MAX, list_rpc_urls, name_endpoint
from gossip_price.ports import SignerError
from gossip_price.pusher.status import ProblemError
from gossip_price.system.user_files import UserFileError, read_secret

SUCCESS: Final = 0
FAILED: Final = 1
USAGE_ERROR: Final = 2

#: Failures of the chain, its endpoint or the wallet.
REMOTE_ERRORS: Final = (
    RpcError,
    FeeLimitError,
    NonceTakenError,
    WrongChainError,
    SignerError,
    OSError,
)


def add_chain(parser: argparse.ArgumentParser) -> None:
    """Add the options for the chain's RPC endpoints."""
    chain = parser.add_mutually_exclusive_group(required=True)
    chain.add_argument(
        "--chain",
        action="append",
        metavar="URL",
        help="JSON-RPC URL of the chain; the first is preferred, and the others are spares"
        f" (repeatable, up to {ENDPOINTS_MAX} URLs)",
    )
    chain.add_argument(
        "--chain-file",
        type=Path,
        metavar="FILE",
        help="file with one JSON-RPC URL per line; use it instead of --chain to keep an API key out"
        " of the process list",
    )
    parser.add_argument(
        "--chain-id",
        type=partial(parse_integer, "chain ID", 1, 2**63),
        metavar="N",
        help="refuse an endpoint that reports another chain ID (default: the ID that it reports"
        " first)",
    )


def add_wallet(parser: argparse.ArgumentParser) -> None:
    """Add the options for the chain's RPC endpoint, the paying wallet and the fee limit."""
    add_chain(parser)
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


def open_providers(options: argparse.Namespace, stack: ExitStack) -> list[BoundedProvider]:
    """Create a client for each RPC URL, which `stack` closes. Raises OSError or ValueError."""
    option = "--chain"
    lines = options.chain
    if options.chain_file is not None:
        option = "--chain-file"
        lines = _read_option(option, options.chain_file).split("\n")
    try:
        urls = list_rpc_urls(lines)
    except ValueError as error:
        raise ValueError(f"{option}: {error}") from None
    providers = []
    for index, url in enumerate(urls):
        try:
            providers.append(stack.enter_context(closing(BoundedProvider(url))))
        except ValueError as error:
            place = f"{option}: {name_endpoint(index)}" if len(urls) > 1 else option
            raise ValueError(f"{place}: {error}") from None
    return providers


def choose_exit_code(error: Exception) -> int:
    """Return the exit code for an error at startup. Only an unavailable signer may recover."""
    is_transient = isinstance(error, SignerError) and not isinstance(error, SignerSetupError)
    return FAILED if is_transient else USAGE_ERROR


def open_signer(options: argparse.Namespace, stack: ExitStack) -> TransactionSigner:
    """Open the wallet's key until `stack` ends. Raises OSError, KeyFormatError or SignerError."""
    return stack.enter_context(closing(_open_signer(options)))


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


def add_contract(parser: argparse.ArgumentParser, what: str) -> None:
    """Add --contract, the address of `what`, and its alternative --record."""
    contract = parser.add_mutually_exclusive_group(required=True)
    contract.add_argument("--contract", metavar="ADDRESS", help=f"address of {what}")
    contract.add_argument(
        "--record",
        type=Path,
        metavar="FILE",
        help="file from `deploy --record`, which names the contracts and the chain ID",
    )


def use_record(options: argparse.Namespace) -> Record:
    """Read --record, and set --contract and --chain-id from it. Raises OSError or ValueError."""
    record = read_record(options.record)
    address = normalize_address(record.price_network)
    if options.chain_id not in (None, record.chain_id) or (
        options.contract is not None and normalize_address(options.contract) != address
    ):
        raise ValueError(
            f"--record: the file is for {address} on chain {record.chain_id}; omit --contract and"
            " --chain-id, or name another file"
        )
    options.contract = address
    options.chain_id = record.chain_id
    return record


def add_nodes(parser: argparse.ArgumentParser, purpose: str, default: str) -> None:
    """Add --url, whose value is a list of nodes."""
    parser.add_argument(
        "--url",
        "--node",
        action="append",
        type=add_scheme,
        dest="nodes",
        default=[],
        metavar="URL",
        help=f"HTTP URL of a node {purpose}; GP_NODE_PROXY can name a proxy"
        f" (repeatable; default: {default})",
    )


def check_contract(contract: str) -> None:
    """Raise ValueError unless --contract is an address. It is not quoted: it may be a secret."""
    if not re.fullmatch(r"(0[xX])?[0-9a-fA-F]{40}", contract):
        raise ValueError("--contract: expected an address: 0x and 40 hex digits")


def check_nodes(nodes: list[str]) -> None:
    """Raise ValueError, without quoting it, if a value of --url or their proxy is invalid."""
    read_node_proxy()
    for node in nodes:
        try:
            parse_url(node)
        except ValueError as error:
            raise ValueError(f"--url: {error}") from None


def format_error(error: Exception, providers: Sequence[Provider]) -> str:
    """Format an error for the user, redacting any credentials from the URLs of `providers`."""
    message = redact_url(str(error), *(provider.url for provider in providers))
    is_expected = isinstance(error, (ProblemError, *REMOTE_ERRORS))
    return message if is_expected and message else f"{type(error).__name__}: {message}"


def parse_integer(name: str, least: int, most: int, text: str) -> int:
    """Parse a number from `least` to `most`. Raises ArgumentTypeError."""
    if not (re.fullmatch(r"[0-9]{1,20}", text) and least <= int(text) <= most):
        raise argparse.ArgumentTypeError(
            f"invalid {name}: expected a number from {least} to {most}"
        )
    return int(text)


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
