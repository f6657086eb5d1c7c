"""`gossip-price network next --url`: ask a node whether an epoch may follow a file's newest one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip_price.cli.verify.result import make_printable
from gossip_price.network.document import Document, DocumentError, NetworkFile
from gossip_price.network.epochs import SPLIT_REMEDY
from gossip_price.system.extras import describe_missing

if TYPE_CHECKING:
    from gossip_price.cli.status.responses import FetchedOverview


class NoResponseError(Exception):
    """The node gave no usable response, but may give one later."""


def fetch_checked_overview(url: str, file: NetworkFile) -> FetchedOverview:
    """Return the overview of the node at `url`, which agrees with `file`.

    Raises NoResponseError, or DocumentError for a failure that a retry cannot correct.
    """
    try:
        # Imported here so that offline use of the command does not need the HTTP client.
        from gossip_price.cli.status import responses  # noqa: PLC0415
    except ModuleNotFoundError as error:
        raise DocumentError(describe_missing(error, "--url", ["client"])) from None
    try:
        overview = responses.fetch_overview(url)
    except responses.InvalidUrlError as error:
        raise DocumentError(f"--url: {error}") from None
    except responses.UnreachableError as error:
        raise NoResponseError(f"--url: {error}") from None
    _refuse_conflict(overview, file)
    return overview


def find_handover_obstacle(overview: FetchedOverview, newest: Document) -> str | None:
    """Return why the node does not see a quorum of `newest` that can sign, or None if it does.

    Raises DocumentError for a bootstrap node, which never can.
    """
    network = overview.network
    quorum = network.quorum
    if quorum.able is None:
        raise DocumentError(
            f"--url: {overview.url} is a bootstrap node, which cannot see whether the members are"
            " online; use a member's address"
        )
    # A node reports only on the members of its active epoch.
    if network.epoch.hash != f"0x{newest.hash.hex()}":
        return (
            f"{overview.url} is still in epoch {network.epoch.number}, so it cannot see whether the"
            f" members of epoch {newest.epoch} are online; check that it has adopted that epoch"
        )
    if quorum.able < quorum.needed:
        return (
            f"the handover needs {quorum.needed} of the members of epoch {newest.epoch}, but"
            f" {overview.url} sees {quorum.alive} online{quorum.format_able()}"
        )
    return None


def _refuse_conflict(overview: FetchedOverview, file: NetworkFile) -> None:
    """Raise DocumentError if the node has an epoch that `file` lacks, or is itself outdated."""
    if overview.network.network_id != file.epochs[-1].network_id:
        raise DocumentError(
            f"--url: {overview.url} belongs to another network than the file; use the address of"
            " one of the file's members"
        )
    theirs = overview.status.epoch
    if all(theirs.hash != f"0x{one.hash.hex()}" for one in file.epochs):
        is_behind = theirs.number > file.epochs[-1].epoch
        raise DocumentError(
            f"--url: {overview.url} has {'an' if is_behind else 'another'} epoch {theirs.number}"
            " that the file lacks, so a new epoch would split the network;"
            f" {'run `gossip-price network update` first' if is_behind else SPLIT_REMEDY}"
        )
    state = overview.status.network_file
    if state is not None and state.problem:
        raise DocumentError(f"--url: {overview.url} says that {make_printable(state.problem)}")
