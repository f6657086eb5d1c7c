"""The command line, one small file a command."""

from __future__ import annotations

import argparse
import importlib
from collections.abc import Callable, Sequence
from typing import Final, Protocol

from gossip_price import __version__
from gossip_price.cli.parsers import Parser, add_command

#: Name and one line for each command; the module of the same name has `configure` and `run`.
COMMANDS: Final = {
    "up": "run a whole network on this machine",
    "node": "run one node, configured by GP_* variables",
    "status": "show how a network is, as one of its nodes sees it",
    "sources": "ask each price source now, and show which is off or fails",
    "verify": "check stored prices against their signatures",
    "keys": "make or show a node's keys",
    "network": "make a network document with fresh keys, and the epochs after it",
    "migrate": "bring a database to this version's schema",
    "deploy": "make the contracts that read a network's prices on a chain",
    "push": "keep a contract's prices fresh",
    "simulate": "try bad days in a simulated network",
    "feed": "serve simulated prices in Coinbase's format",
}
#: The extras that a command needs. `verify` needs its extra only with --database.
EXTRAS: Final = {
    "up": ("node", "local"),
    "node": ("node",),
    "status": ("node",),
    "sources": ("node",),
    "verify": ("node",),
    "migrate": ("node",),
    "deploy": ("node", "push"),
    "push": ("node", "push"),
    "simulate": ("local",),
    "feed": ("node",),
}


class Command(Protocol):
    """What a command's module offers."""

    configure: Callable[[argparse.ArgumentParser], None]
    """Add the command's options to its parser."""
    run: Callable[[argparse.Namespace], int]
    """Do it; return the exit code."""


def run(arguments: Sequence[str]) -> int:
    """Parse `arguments` and run the command they name; return its exit code.

    Modules are imported only for the command at hand: all of a node's take a second.
    """
    chosen = next((word for word in arguments if not word.startswith("-")), "")
    try:
        return _dispatch(chosen, arguments)
    except ModuleNotFoundError as error:  # also from an import made while the command runs
        from gossip_price.extras import report_missing  # noqa: PLC0415  # rarely needed

        return report_missing(error, f"gossip-price {chosen}", EXTRAS.get(chosen, ()))


def _dispatch(chosen: str, arguments: Sequence[str]) -> int:
    parser = Parser(prog="gossip-price", description="A signed price oracle network.")
    parser.add_argument("--version", action="version", version=f"gossip-price {__version__}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    for name, summary in COMMANDS.items():
        subparser = add_command(commands, name, summary)
        if name == chosen:
            command: Command = importlib.import_module(f"gossip_price.cli.{name}")
            command.configure(subparser)
            subparser.set_defaults(run=command.run)
    options = parser.parse_args(arguments)
    code: int = options.run(options)
    return code
