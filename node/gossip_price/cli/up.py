"""`gossip-price up`: run a complete network on this machine, with one process per node."""

from __future__ import annotations

import argparse
import asyncio
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from gossip_price.cli.parsers import parse_duration_option
from gossip_price.config.manifest import read_resource
from gossip_price.localnet.feed_choice import FEEDS, make_feed_source
from gossip_price.localnet.launch import COMMAND, INTERVAL_S, Launch, LaunchError, LaunchOptions
from gossip_price.localnet.overrides import (
    Overrides,
    add_history_options,
    add_override_options,
    add_transport_option,
)
from gossip_price.parsing.database_url import DatabaseUrl
from gossip_price.parsing.problems import ProblemsError
from gossip_price.system.loop_signals import add_stop_handlers
from gossip_price.system.output import treat_as_log

EXIT_CONFIGURATION: Final = 2
EXIT_INTERRUPTED: Final = 130


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    add = parser.add_argument
    add_override_options(parser, interval=f"{INTERVAL_S}s")
    add(
        "--feed",
        type=_parse_feed,
        default="auto",
        metavar="auto|live|simulated|URL",
        help="price source: live (the configured sources), simulated (a built-in random walk) or"
        " the URL of a Coinbase-compatible server. A data directory keeps its kind of prices, real"
        " or simulated, and a feed of the other kind is refused. With -f, auto means live;"
        " otherwise it follows the directory's kind, and a new one gets simulated prices if live"
        " ones are unreachable (default: auto)",
    )
    add(
        "--data",
        type=Path,
        default=Path("data"),
        metavar="DIR",
        help="directory for keys, journals and the embedded database, kept between runs"
        " (default: data)",
    )
    add(
        "--database",
        type=_parse_database,
        metavar="URL",
        help="store prices in this PostgreSQL database (default: an embedded server; GP_DATABASEURL"
        " and GP_DATABASEURL_FILE are ignored, because they may point to a production database)",
    )
    add_history_options(parser)
    add_transport_option(parser)
    add(
        "--port",
        type=_parse_port,
        default=8080,
        help="HTTP port of the bootstrap node; node-k listens on PORT+k, and libp2p uses other"
        " free ports (default: 8080)",
    )
    add(
        "--for",
        dest="duration",
        type=_parse_seconds,
        metavar="DURATION",
        help="stop after this time, such as 5m (default: run until interrupted)",
    )
    add(
        "--log-format",
        choices=("text", "json"),
        default="text",
        help="print a readable summary, or every log event as JSON (default: text)",
    )


def run(options: argparse.Namespace) -> int:
    """Run the network and return the exit code.

    Returns 0 after Ctrl-C, SIGTERM, a hangup or the --for duration, 1 for a runtime failure such as
    a port in use, 2 for invalid options or configuration, and 130 after a second stop signal.
    """
    try:
        launch_options = make_launch_options(options)
        return asyncio.run(run_until_stopped(launch_options))
    except (LaunchError, ProblemsError) as error:
        print(f"gossip-price up: {error}", file=sys.stderr)
        return error.code if isinstance(error, LaunchError) else EXIT_CONFIGURATION


def make_launch_options(options: argparse.Namespace) -> LaunchOptions:
    """Return the validated launch options. Raises ProblemsError."""
    overrides = Overrides.of(options)
    overrides.read()
    # A manifest names its sources, so only an explicit --feed replaces them.
    feed = "live" if options.feed == "auto" and options.file is not None else options.feed
    return LaunchOptions(
        resource=read_resource(options.file) if options.file is not None else None,
        overrides=overrides,
        feed=feed,
        data=options.data,
        database=options.database,
        port=options.port,
        duration_s=options.duration,
        json=options.log_format == "json",
    )


async def run_until_stopped(launch_options: LaunchOptions, command: Sequence[str] = COMMAND) -> int:
    """Run the network until it stops or a signal arrives, and return the exit code.

    The first SIGINT or SIGTERM starts a graceful shutdown, and a second one kills all processes. A
    hangup also starts the shutdown, but does not count as a signal, because Ctrl-C causes one when
    it ends the reader of a pipe. `command` is the program that runs the feed and the nodes. Raises
    LaunchError.
    """
    launch = Launch(launch_options, command)
    work = asyncio.create_task(launch.run(), name="up")
    signal_count = 0

    def stop() -> None:
        # Cancelling the task during its cleanup would skip a step of the shutdown.
        if not (work.cancelling() or launch.is_stopping):
            launch.announce_stop()
            work.cancel()

    def stop_or_kill() -> None:
        nonlocal signal_count
        signal_count += 1
        if signal_count == 1:
            stop()
        else:
            launch.kill()

    add_stop_handlers(on_signal=stop_or_kill, on_hangup=stop)
    treat_as_log()
    await asyncio.wait([work])
    if not work.cancelled():
        work.result()
    return EXIT_INTERRUPTED if signal_count > 1 else 0


def _option(parse: Callable[[str], Any], allowed: str) -> Callable[[str], Any]:
    """Wrap `parse` as an argparse `type` whose error shows the value and what is allowed.

    If `allowed` is empty, the error is the message of the ValueError from `parse`.
    """

    def read(text: str) -> Any:
        try:
            return parse(text)
        except ValueError as error:
            detail = str(error) if not allowed else f"got {text!r}, expected {allowed}"
            raise argparse.ArgumentTypeError(detail) from None

    return read


def _make_int_parser(low: int, high: int) -> Callable[[str], int]:
    def read(text: str) -> int:
        value = int(text)
        if not low <= value <= high:
            raise ValueError
        return value

    return read


def _read_duration(text: str) -> int:
    if (seconds := parse_duration_option(text)) < 1:
        raise ValueError("the duration must be at least 1s")
    return seconds


def _read_feed(text: str) -> str:
    if text not in FEEDS:
        make_feed_source(text)
    return text


def _read_database(text: str) -> str:
    DatabaseUrl.parse(text)
    return text


_parse_port = _option(_make_int_parser(1, 65_000), "a port from 1 to 65000")
_parse_seconds = _option(_read_duration, "")
_parse_feed = _option(_read_feed, "auto, live, simulated, or an http(s) URL")
_parse_database = _option(_read_database, "")
