"""`gossip-price push`: continuously submit price updates to a PriceNetwork contract."""

from __future__ import annotations

import argparse
import logging
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from typing import Any, Final

from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.cli.chain_options import (
    FAILED,
    SUCCESS,
    USAGE_ERROR,
    add_contract,
    add_nodes,
    add_wallet,
    check_contract,
    check_nodes,
    choose_exit_code,
    open_providers,
    open_signer,
    parse_gwei,
    parse_integer,
    use_record,
)
from gossip_price.cli.endpoint_choice import choose_provider
from gossip_price.cli.parsers import parse_duration_option
from gossip_price.cli.shared_options import DEFAULT_URL, add_pairs_option, parse_pairs
from gossip_price.evm.endpoints import Endpoints
from gossip_price.evm.fees import ETHER, GWEI
from gossip_price.evm.rpc import Provider
from gossip_price.evm.wallet import Wallet
from gossip_price.network.keys import KeyFormatError
from gossip_price.parsing.percentages import parse_percentage
from gossip_price.parsing.redaction import redact_url
from gossip_price.ports import SignerError
from gossip_price.pusher.due import LARGE_MOVE_BP, UpdatePolicy
from gossip_price.pusher.loop import PushLoop
from gossip_price.pusher.poll import IDLE_S, Pusher
from gossip_price.pusher.server import serve_status
from gossip_price.pusher.shutdown import stopping_on_signal
from gossip_price.system.log_format import configure_logs
from gossip_price.system.output import become_service

log = logging.getLogger(__name__)

_DEVIATION_BP: Final = 50
_HEARTBEAT_S: Final = 3600


class _StoreThreshold(argparse.Action):
    """Stores a value without pairs in `<dest>`, and any other by pair in `pair_<dest>s`."""

    def __call__(
        self,
        _parser: argparse.ArgumentParser,
        options: argparse.Namespace,
        given: Any,
        _option: str | None = None,
    ) -> None:
        pairs, value = given
        if pairs:
            name = f"pair_{self.dest}s"
            setattr(options, name, getattr(options, name) | dict.fromkeys(pairs, value))
        else:
            setattr(options, self.dest, value)


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_wallet(parser)
    add_contract(parser, "the PriceNetwork contract")
    add_nodes(parser, "to read prices from; one working node is enough", DEFAULT_URL)
    add_pairs_option(parser, "to update", "all pairs of the network")
    parser.add_argument(
        "--retired-pairs",
        action="extend",
        type=parse_pairs,
        default=[],
        metavar="PAIR,…",
        help="comma-separated pairs that no consumer reads any more, so that the pusher does not"
        " report their feeds as frozen once the network removes them; they are updated until then"
        " (repeatable; default: none)",
    )
    parser.add_argument(
        "--handovers-only",
        action="store_true",
        help="send no prices, only the handovers that tell the contract of a new epoch; this is all"
        " that a PullFeed needs",
    )
    parser.set_defaults(pair_deviations={}, pair_heartbeats={})
    parser.add_argument(
        "--deviation",
        action=_StoreThreshold,
        type=partial(_parse_threshold, parse_percent),
        default=_DEVIATION_BP,
        metavar="[PAIR,…=]PERCENT",
        help="update a price when it differs from the contract's by this percentage; a value"
        " without pairs applies to the pairs that have none of their own (repeatable; default:"
        " 0.5)",
    )
    parser.add_argument(
        "--heartbeat",
        action=_StoreThreshold,
        type=partial(_parse_threshold, parse_duration_option),
        default=_HEARTBEAT_S,
        metavar="[PAIR,…=]DURATION",
        help="also update a price that has not moved, once the network's is this much newer than"
        " the contract's; pairs are named as in --deviation (repeatable; default: 1h)",
    )
    parser.add_argument(
        "--large-move-fee-max",
        type=parse_gwei,
        metavar="GWEI",
        help="maximum fee per gas, in gwei, that replaces --fee-max when a price has moved by"
        " --large-move (default: no higher fee)",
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
        help="how often to check whether an update is due; a new price also starts a check, and"
        f" while nothing is due, the chain is read only every {IDLE_S}s (default: 5s)",
    )
    parser.add_argument(
        "--metrics",
        type=partial(parse_integer, "port", 0, 65535),
        metavar="PORT",
        help="serve /metrics, /status, /livez, /readyz and, for uptime monitors, /readyz?alerts on"
        " this port (default: disabled)",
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
        " invalid, 129 after SIGHUP."
    )


def run(options: argparse.Namespace) -> int:
    """Submit updates until a stop signal, or perform a dry run. Return the exit code."""
    if not options.dry_run:
        become_service()
    configure_logs(options.log_format, "info", sys.stdout)
    nodes = options.nodes or [DEFAULT_URL]
    with ExitStack() as stack:
        try:
            if options.record is not None:
                use_record(options)
            check_contract(options.contract)
            check_nodes(nodes)
            policy = _make_policy(options)
            providers = open_providers(options, stack)
            signer = open_signer(options, stack)
            chain = _make_chain(providers, options)
        except RpcError as error:
            print(f"gossip-price push: rpc_unavailable: {error}", file=sys.stderr)
            return FAILED
        except (OSError, KeyFormatError, ValueError, SignerError) as error:
            print(f"gossip-price push: {error}", file=sys.stderr)
            return choose_exit_code(error)
        wallet = Wallet(chain, signer, options.fee_max, chain_id=options.chain_id)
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
        urls = [provider.url for provider in providers]
        loop = PushLoop(pusher, options.every, lambda text: redact_url(text, *urls, *nodes))
        try:
            if options.metrics is not None:
                stack.enter_context(serve_status(loop, options.metrics))
        except OSError as error:
            detail = f"cannot listen on port {options.metrics}: {error.strerror}; use another port"
            print(f"gossip-price push: --metrics: {detail}", file=sys.stderr)
            return USAGE_ERROR
        with stopping_on_signal(), stack.pop_all():  # the deadline covers the cleanup
            contract = pusher.contract.address
            log.info("pushing", extra={"contract": contract, "wallet": wallet.address})
            loop.run()
    return SUCCESS


def _make_chain(providers: Sequence[Provider], options: argparse.Namespace) -> Provider:
    """Raise ValueError if the chain ID is needed, and RpcError if a dry run finds no endpoint."""
    if len(providers) == 1:
        return providers[0]
    if options.chain_id is None:
        raise ValueError(
            "--chain-id: required with several RPC URLs, so that no spare can lead to another"
            " chain; pass it or --record"
        )
    if options.dry_run:
        return choose_provider(providers, options.chain_id, "push")
    return Endpoints(providers, options.chain_id)


def _make_policy(options: argparse.Namespace) -> UpdatePolicy:
    """Raise ValueError if the options contradict each other."""
    large_bp = options.large_move
    fee_max = options.large_move_fee_max
    price_options = {
        "--pairs": options.pairs,
        "--deviation": options.deviation != _DEVIATION_BP or options.pair_deviations,
        "--heartbeat": options.heartbeat != _HEARTBEAT_S or options.pair_heartbeats,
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
        deviation_bp=options.deviation,
        heartbeat_s=options.heartbeat,
        standby_s=options.standby,
        large_move_bp=large_bp or LARGE_MOVE_BP,
        large_move_fee_max=fee_max,
        handovers_only=options.handovers_only,
        pair_deviations_bp=options.pair_deviations,
        pair_heartbeats_s=options.pair_heartbeats,
    )


def _dry_run(pusher: Pusher) -> int:
    planned = pusher.plan()
    problems = pusher.status.problems
    warnings = pusher.status.warnings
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


def _parse_threshold(parse_value: Callable[[str], int], text: str) -> tuple[list[str], int]:
    """Parse `VALUE` or `PAIR,…=VALUE`. Raises ArgumentTypeError."""
    pairs, separator, value = text.partition("=")
    if not separator:
        return [], parse_value(text)
    if "=" in value:
        raise argparse.ArgumentTypeError(
            f"got {text!r}, expected one value; repeat the option for pairs with another value"
        )
    return parse_pairs(pairs), parse_value(value)


def parse_percent(text: str) -> int:
    """Convert a percentage such as `0.5` or `0.5%` to basis points. Raises ArgumentTypeError."""
    points = parse_percentage(text if "%" in text else f"{text}%")
    if points is None:
        raise argparse.ArgumentTypeError(
            f"invalid percentage {text!r}: expected a non-negative number with at most two"
            " decimals, such as 0.5 or 1.25"
        )
    return points
