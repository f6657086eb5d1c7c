"""`gossip-price network`: create a network (`new`) or append an epoch to it (`next`)."""

from __future__ import annotations

import argparse
import shlex
import sys
import time
from pathlib import Path

from gossip_price.cli import network_next
from gossip_price.cli.parsers import add_command
from gossip_price.localnet.data_directory import (
    NETWORK_FILE,
    DataDirectory,
    DataDirectoryError,
    LocalNetwork,
)
from gossip_price.localnet.overrides import Overrides, add_override_options, read_resource
from gossip_price.network.document import DocumentError
from gossip_price.network.durations import format_duration
from gossip_price.network.multiaddrs import check_dial
from gossip_price.network.price_bounds import make_bounds_variables
from gossip_price.network.protocols import PROTOCOL_VERSION
from gossip_price.network.spec import SpecError, make_resource
from gossip_price.network.spec_parts import NetworkSpec


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    commands = parser.add_subparsers(dest="network_command", required=True, metavar="new|next")
    summary = f"generate keys for each member and write {NETWORK_FILE} with the first epoch"
    command = add_command(commands, "new", summary)
    command.add_argument(
        "--folder",
        type=Path,
        required=True,
        metavar="DIR",
        help="directory to create the network in; run it with `gossip-price up --data DIR`",
    )
    command.add_argument(
        "--bootstrap",
        type=_read_address,
        metavar="ADDRESS",
        help="multiaddress of the bootstrap node to record in the network file, such as"
        " /dns4/bootstrap/tcp/8000 (default: none)",
    )
    command.add_argument(
        "--keep",
        action="store_true",
        help="if the directory already contains a network, leave it unchanged instead of failing",
    )
    add_override_options(command, interval=format_duration(NetworkSpec().price.interval))
    summary = "append an epoch to a network file, as the next safe step towards a requested change"
    network_next.configure(add_command(commands, "next", summary))


def run(options: argparse.Namespace) -> int:
    """Run `network new` or `network next` and return the exit code.

    Returns 0 on success, or 2 after printing every problem to stderr. `next` returns 1 if the epoch
    cannot be appended yet.
    """
    if options.network_command == "next":
        return network_next.run(options)
    try:
        resource = make_resource({}) if options.file is None else read_resource(options.file)
        wanted = Overrides.of(options).apply_to(resource)
        network = make_network(
            options.folder, wanted.spec, bootstrap=options.bootstrap, keep=options.keep
        )
    except (SpecError, DocumentError, DataDirectoryError) as error:
        for line in str(error).splitlines():
            print(f"gossip-price network: {line}", file=sys.stderr)
        return 2
    document = network.file.epochs[-1]
    print(f"network    {document.network_id}\nepoch      0x{document.hash.hex()}")
    print(f"signers    {document.minimum_signers} of {len(document.members)}")
    if document.protocol > PROTOCOL_VERSION:
        print(
            f"protocol   {document.protocol}, for one-character symbols; nodes and verifiers of"
            " release a0bdc29 do not support it"
        )
    print(f"bootstrap  {network.bootstrap_peer_id}")
    print(f"file       {options.folder / NETWORK_FILE}")
    for name, value in make_bounds_variables(wanted.spec.price_bounds).items():
        print(
            f"bounds     set this on each node that you start manually: {name}={shlex.quote(value)}"
        )
    return 0


def make_network(
    path: Path, spec: NetworkSpec, *, bootstrap: str | None = None, keep: bool = False
) -> LocalNetwork:
    """Create a network that starts now in the directory `path`, then unlock the directory.

    With `keep`, an existing network is returned unchanged. Raises SpecError, DocumentError and
    DataFolderError.
    """
    directory = DataDirectory.open(path)
    try:
        existing = directory.load() if keep else None
        return existing or directory.create(spec, start=int(time.time()), bootstrap=bootstrap)
    finally:
        directory.close()


def _read_address(text: str) -> str:
    try:
        return check_dial(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"got {text!r}, expected {error}") from error
