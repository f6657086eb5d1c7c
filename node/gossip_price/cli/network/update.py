"""`gossip-price network update`: append the epochs that a quorum has handed over to."""

from __future__ import annotations

import argparse
from itertools import pairwise
from pathlib import Path

from msgspec.structs import replace

from gossip_price.adapters.network_file import read_network
from gossip_price.cli.network.editing import lock_directory, replace_file
from gossip_price.cli.network.options import report_error, warn
from gossip_price.cli.network.review import compute_fingerprint, format_start, list_differences
from gossip_price.cli.shared_options import DATABASE_DEFAULT, find_database_url
from gossip_price.cli.verify.result import UncheckableError
from gossip_price.cli.verify.trust import Trust, read_saved_epochs
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import Document, NetworkFile
from gossip_price.proofs.handover import count_handover_signers
from gossip_price.proofs.succession import ConflictError, extend_epochs, list_successors


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    parser.add_argument("file", type=Path, metavar="FILE", help="network file to update")
    add = parser.add_mutually_exclusive_group().add_argument
    add("--url", help="read the epochs from the node at this HTTP address (default: none)")
    add("--epochs", metavar="FILE",
        help="read them from a saved response of /api/v1/epochs, or from an export"
        " (default: none)")  # fmt: skip
    add("--database", metavar="URL",
        help=f"read them from this PostgreSQL database (default: {DATABASE_DEFAULT})")  # fmt: skip
    parser.epilog = (
        "The source need not be trusted, because each epoch needs a handover from a quorum of the"
        " one before. Exit codes: 0 the file has all of the source's epochs; 1 the source conflicts"
        " with the file, or has a further epoch without a handover; 2 the file or the source cannot"
        " be read."
    )


def run(options: argparse.Namespace) -> int:
    """Update the file, print what was appended and the fingerprint, and return the exit code."""
    try:
        found = _read_source(options)
        with lock_directory(options.file):
            known = read_network(options.file)
            updated = replace(known, epochs=extend_epochs(known.epochs, found))
            if updated != known:
                replace_file(options.file, updated)
    except ConflictError as error:
        report_error(error)
        return 1
    except (ValueError, OSError, UncheckableError) as error:
        return report_error(error)
    _print_changes(known, updated, found)
    newest = updated.epochs[-1]
    unsigned = list_successors(newest, found)
    for one in unsigned:
        print(
            f"not yet    epoch {one.epoch}, 0x{one.hash.hex()}: its handover is"
            f" {_describe_signers(newest, one, found)}; try another source, or get the network file"
            " from its proposer"
        )
    return 1 if unsigned else 0


def _read_source(options: argparse.Namespace) -> Epochs:
    if options.epochs is not None:
        return read_saved_epochs(options.epochs)
    nothing = Trust({}, set())  # `extend_epochs` decides what to trust
    if options.url is not None:
        from gossip_price.cli.export.node import open_node  # noqa: PLC0415  # the client extra

        with open_node(options.url, nothing) as node:
            return node.epochs
    if (database := find_database_url(options.database)) is None:
        raise ValueError("no source: pass --url, --epochs or --database, or set GP_DATABASEURL")
    from gossip_price.cli.verify.database import open_snapshot  # noqa: PLC0415  # the node extra

    with open_snapshot(database, nothing) as snapshot:
        return snapshot.epochs


def _print_changes(known: NetworkFile, updated: NetworkFile, found: Epochs) -> None:
    for before, after in pairwise(updated.epochs[len(known.epochs) - 1 :]):
        print(f"appended   epoch {after.epoch}, 0x{after.hash.hex()}, start {format_start(after)}")
        for line in list_differences(before, after):
            print(f"change     {line}")
    if updated == known:
        newest = known.epochs[-1]
        print(f"no change  the newest epoch is still {newest.epoch}, 0x{newest.hash.hex()}")
    for before, after in pairwise(updated.epochs[-2:]):
        print(f"handover   to epoch {after.epoch}: {_describe_signers(before, after, found)}")
    print(f"fingerprint {compute_fingerprint(updated)}")
    note = (
        "confirm the fingerprint with another member; it also covers the file's `peers`, which no"
        " handover signs and this command keeps"
    )
    warn([note], "note")


def _describe_signers(before: Document, after: Document, found: Epochs) -> str:
    count = count_handover_signers(before, after, found.get(before) or ())
    return f"signed by {count} of {len(before.members)} members ({before.minimum_signers} required)"
