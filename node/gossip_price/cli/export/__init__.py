"""`gossip-price export`: write the prices of a database or node to a file.

Every price is verified first, so a file holds only signed values.
"""

from __future__ import annotations

import argparse
import signal
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, suppress
from itertools import groupby
from typing import TYPE_CHECKING, Final

from gossip_price.cli.export.coverage import Coverage, CoverageCounter
from gossip_price.cli.export.output import FORMATS, OutputError, choose_writer
from gossip_price.cli.export.progress import show_progress
from gossip_price.cli.export.schedule import Schedule
from gossip_price.cli.output_file import open_output
from gossip_price.cli.parsers import TIME_HELP, parse_first_round
from gossip_price.cli.shared_options import DATABASE_DEFAULT, add_pairs_option, find_database_url
from gossip_price.cli.verify.result import Failure, Proven, StopError, UncheckableError
from gossip_price.cli.verify.stored import Selection, verify_stored
from gossip_price.cli.verify.trust import Trust, add_trust_options, read_trust
from gossip_price.cli.workers import WorkerError, add_jobs_option, count_cpus, exiting_cleanly
from gossip_price.formats.export_rows import COLUMNS, VALUE_COLUMNS, Cells, attach_epochs
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import Document
from gossip_price.proofs.epoch_book import merge_epochs
from gossip_price.proofs.proof import UnprovenError

if TYPE_CHECKING:
    from gossip_price.cli.export.node import NodeReader
    from gossip_price.cli.verify.database import Snapshot

EXPORTED: Final = 0
INVALID: Final = 1
FAILED: Final = 2

#: Further rows that --skip-invalid omits are only counted.
_LISTED_MAX: Final = 20


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.add_argument(
        "file",
        metavar="FILE",
        help="the file to create, ending in .csv, .jsonl or .parquet; - writes to standard output",
    )
    source = parser.add_mutually_exclusive_group()
    source.add_argument(
        "--database",
        metavar="URL",
        help="read this PostgreSQL database, oldest round first (default without --url:"
        f" {DATABASE_DEFAULT})",
    )
    source.add_argument(
        "--url", help="read the node at this HTTP address, newest round first; this is slower"
    )
    parser.add_argument(
        "--format",
        choices=FORMATS,
        help="the file's format (default: by its extension; csv for standard output)",
    )
    add_pairs_option(parser, "to export", "all")
    for name, effect in (("since", "at or after"), ("until", "before")):
        parser.add_argument(
            f"--{name}",
            metavar="TIME",
            type=parse_first_round,
            help=f"export only rounds that start {effect} this time: {TIME_HELP} (default: no"
            " limit)",
        )
    parser.add_argument(
        "--no-proofs",
        action="store_true",
        help="write only time, pair and price; `verify` cannot prove such a file",
    )
    parser.add_argument(
        "--skip-invalid",
        action="store_true",
        help="omit and report rows that fail verification (default: stop at the first)",
    )
    parser.add_argument("--force", action="store_true", help="replace FILE if it exists")
    add_trust_options(parser)
    add_jobs_option(parser)
    parser.epilog = (
        "Every price is verified before it is written. Without --trust or --network, the list of"
        " members comes from the same database or node as the prices, so a forgery of both would"
        " pass. The summary on standard error counts the scheduled rounds that have no row, and"
        " names the three longest such periods. Exit codes: 0 the export finished, even if rounds"
        " have no row; 1 a row failed verification; 2 the export could not run;"
        " 130 it was interrupted."
    )


def run(options: argparse.Namespace) -> int:
    """Export the prices, and print a summary or the error on standard error."""
    is_stdout = options.file == "-"
    target = "standard output" if is_stdout else options.file
    left = "the output is incomplete" if is_stdout else "no file was written"
    rows = _Rows(skip_invalid=options.skip_invalid)
    try:
        with exiting_cleanly():
            coverage = _export(options, rows)
    except StopError:
        return _report(f"{left}; pass --skip-invalid to omit the rows that fail", INVALID)
    except KeyboardInterrupt:
        return _report(f"interrupted; {left}", 128 + signal.SIGINT)
    except (UncheckableError, OutputError, WorkerError) as error:
        return _report(str(error), FAILED)
    except FileExistsError:
        return _report(f"{target} exists; choose another name, or pass --force", FAILED)
    except BrokenPipeError:  # the reader has seen enough, as `head` does
        return 128 + signal.SIGPIPE
    except OSError as error:
        fix = "check the path, its permissions and the free space"
        return _report(f"cannot write {target}: {error.strerror or error}; {fix}", FAILED)
    summary = f"wrote {rows.count:,} price{'' if rows.count == 1 else 's'} to {target}"
    if rows.skipped:
        summary += f", and omitted up to {rows.skipped:,} that failed verification"
    return _report("\n  ".join([summary, *coverage.to_lines()]), EXPORTED)


def _report(message: str, code: int) -> int:
    if sys.stderr:  # print() would otherwise use standard output
        print(f"gossip-price export: {message}", file=sys.stderr)
    return code


def _export(options: argparse.Namespace, rows: _Rows) -> Coverage:
    selection = Selection(options.since, options.until, frozenset(options.pairs))
    if options.since is not None and options.until is not None and options.since >= options.until:
        raise UncheckableError("--since must be earlier than --until")
    write = choose_writer(options.file, options.format)
    trust = read_trust(options)
    # Rounds that settle while the export runs are not in it, and must not count as missing.
    started_s = int(time.time())
    with ExitStack() as stack:
        file = stack.enter_context(open_output(options.file, force=options.force))
        source = stack.enter_context(_open_source(options, trust, selection))
        epochs = _list_trusted(source, trust)
        _require_pairs(selection, epochs, source.place)
        counter = CoverageCounter(Schedule(epochs, selection.pairs), selection, started_s)
        last = source.find_last_round(selection)
        advance = stack.enter_context(show_progress(last, is_wanted=not file.isatty()))
        outcomes = verify_stored(
            source.read(selection),
            source.book,
            options.jobs or count_cpus(),
            "values" if options.no_proofs else "all",
            selection.pairs,
        )
        cells = rows.select(stack.enter_context(closing(outcomes)), counter, advance)
        if options.no_proofs:
            write(file, VALUE_COLUMNS, cells)
        else:
            write(file, COLUMNS, attach_epochs(cells, epochs))
    return counter.finish()


def _open_source(
    options: argparse.Namespace, trust: Trust, selection: Selection
) -> AbstractContextManager[Snapshot | NodeReader]:
    if options.url is not None:
        from gossip_price.cli.export.node import open_node  # noqa: PLC0415  # the client extra

        return open_node(options.url, trust, selection)
    try:
        database = find_database_url(options.database)
    except ValueError as error:
        raise UncheckableError(str(error)) from error
    if database is None:
        raise UncheckableError("no source: pass --url or --database, or set GP_DATABASEURL")
    from gossip_price.cli.verify.database import open_snapshot  # noqa: PLC0415  # the node extra

    return open_snapshot(database, trust)


def _list_trusted(source: Snapshot | NodeReader, trust: Trust) -> Epochs:
    """Return the trusted epochs with their handovers, and none that someone else has added."""
    known = dict(trust.epochs)
    merge_epochs(known, source.epochs)
    trusted: Epochs = {}
    for document, handover in known.items():
        with suppress(UnprovenError):
            source.book.require_trusted(document.hash, 0)
            trusted[document] = handover
    return trusted


def _require_pairs(selection: Selection, epochs: Epochs, place: str) -> None:
    documents = (one if isinstance(one, Document) else one.successor for one in epochs)
    if unknown := selection.pairs.difference(*(document.pairs for document in documents)):
        raise UncheckableError(
            f"--pairs: no epoch of {place} has {', '.join(sorted(unknown))}; check the spelling"
        )


class _Rows:
    """Turns the outcomes of verification into the rows to write, and counts them."""

    def __init__(self, *, skip_invalid: bool) -> None:
        self.count = 0
        #: The most prices that the omitted rows held. A compacted report holds many.
        self.skipped = 0
        self._failures = 0
        self._skip_invalid = skip_invalid

    def select(
        self,
        outcomes: Iterable[Proven | Failure],
        counter: CoverageCounter,
        advance: Callable[[int, int], None],
    ) -> Iterator[Cells]:
        """Yield each round's prices by pair, once even if both tiers have them."""
        for round_, group in groupby(self._keep_proven(outcomes), lambda one: one.round):
            by_id = {id_: cells for proven in group for id_, cells in proven.rows.items()}
            for _, cells in sorted(by_id.items(), key=lambda one: (one[1][1], one[0])):
                yield cells
            self.count += len(by_id)
            if by_id:  # a compacted report may have none of the selected pairs
                counter.take_round(round_)
            advance(round_, self.count)

    def _keep_proven(self, outcomes: Iterable[Proven | Failure]) -> Iterator[Proven]:
        for outcome in outcomes:
            if isinstance(outcome, Proven):
                yield outcome
                continue
            self.skipped += outcome.prices
            self._failures += 1
            if self._failures <= _LISTED_MAX:
                _report(outcome.to_text(), INVALID)
            if not self._skip_invalid:
                raise StopError
