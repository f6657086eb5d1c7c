"""Merging the JSON logs of several nodes into the console output of `up`."""

from __future__ import annotations

import io
import json
from datetime import UTC
from typing import Any

import pytest
from rich.console import Console

from gossip_price.localnet.console import REPEAT_S, TRACKED_MAX, JsonLog, LiveLog

ROUND = 1_700_000_100  # 22:15:00 UTC
ADDRESSES = [f"0x{number}{'a' * 39}" for number in (1, 2, 3, 4)]
NAMES = {address: f"node-{number}" for number, address in enumerate(ADDRESSES, 1)}
ID = "0x" + "11" * 32


class Terminal:
    """A LiveLog with a fake clock and captured output."""

    def __init__(self, *, tty: bool = False, labels: dict[str, str] | None = None) -> None:
        self.now = float(ROUND)
        self.file = io.StringIO()
        console = Console(file=self.file, force_terminal=tty, width=40, highlight=False)
        self.log = LiveLog(console, NAMES, labels or {}, lambda: self.now, UTC)

    def read(self, name: str, event: str, **fields: Any) -> None:
        line = {"ts": "2023-11-14T22:15:00.1Z", "level": "info", "event": event, **fields}
        self.log.read(name, json.dumps(line))

    @property
    def lines(self) -> list[str]:
        return self.file.getvalue().splitlines()

    @property
    def messages(self) -> list[str]:
        """The printed lines without their timestamps."""
        return [line.removeprefix("22:15:00  ") for line in self.lines]


@pytest.fixture
def terminal() -> Terminal:
    return Terminal()


def report(id_: str = ID, **fields: Any) -> dict[str, Any]:
    return {"round": ROUND, "id": id_, "price": "3012.45", **fields}


def test_prints_each_step_once_for_all_nodes(terminal: Terminal) -> None:
    terminal.read("node-2", "proven", **report(count=3, needed=3, ms=812))
    for name in NAMES.values():
        terminal.read(name, "settled", **report(count=4, needed=3, proven_ms=812))
    terminal.read("node-1", "stored", **report(member=ADDRESSES[0], count=4))
    terminal.read("node-3", "stored", **report(member=ADDRESSES[2], count=4))
    assert terminal.lines == [
        f"22:15:00  round 22:15:00  3012.45  {step}"
        for step in (
            "proven 3/3 after 0.8 s",
            "settled, signed by 4/4",
            "stored by node-1, 4 signatures",
        )
    ]


def test_prints_price_count_for_several_pairs(terminal: Terminal) -> None:
    many = {"round": ROUND, "id": ID, "prices": 198}
    terminal.read("node-2", "proven", **many, count=3, needed=3, ms=812)
    assert terminal.messages == ["round 22:15:00  198 prices  proven 3/3 after 0.8 s"]


def test_skips_settled_event_restored_from_journal(terminal: Terminal) -> None:
    terminal.read("node-2", "settled", **report(count=4, needed=3, proven_ms=0))
    assert terminal.lines == []
    terminal.read("node-2", "stored", **report(member=ADDRESSES[1]))
    assert terminal.messages == ["round 22:15:00  3012.45  stored by node-2, 4 signatures"]


def test_uses_the_node_label_in_every_message() -> None:
    terminal = Terminal(labels={"node-4": "node-4 (member 0)"})
    terminal.log.read("node-4", "Killed")
    terminal.read("node-4", "rejected", reason="too long")
    terminal.read("node-4", "store_down", level="warning", reason="refused")
    assert [line.partition(")")[0] for line in terminal.messages] == ["node-4 (member 0"] * 3
    terminal.read("node-1", "stored", **report(member=ADDRESSES[3], count=4))
    assert terminal.messages[-1].endswith("stored by node-4 (member 0), 4 signatures")


def test_shows_short_address_for_non_local_member(terminal: Terminal) -> None:
    terminal.read("node-1", "stored", **report(member="0x" + "ab" * 20, count=4))
    assert terminal.messages == ["round 22:15:00  3012.45  stored by 0xabab…abab, 4 signatures"]


def test_prints_equivocation_once(terminal: Terminal) -> None:
    for name in NAMES.values():
        terminal.read(name, "equivocation", level="error", member=ADDRESSES[2], detail="0x1 0x2")
    assert terminal.messages == ["node-3 signed two reports in the same round"]


def test_prints_unpriced_pair_with_reason(terminal: Terminal) -> None:
    for name in NAMES.values():
        terminal.read(name, "unpriced", level="warning", pair="SHIB-USD", reason="too_few")
    assert terminal.messages == ["SHIB-USD has no price: too few members observed a price"]


@pytest.mark.parametrize(
    "event",
    [
        "observed",
        "proposed",
        "signed",
        "cosigned",
        "receipt",
        "published",
        "ignored",
        "something_new",
    ],
)
def test_hides_routine_events(terminal: Terminal, event: str) -> None:
    terminal.read("node-1", event, **report(count=1, needed=3))
    assert terminal.lines == []


def test_prints_start_and_end_of_database_outage(terminal: Terminal) -> None:
    for name in NAMES.values():
        terminal.read(name, "store_up")
    for name in NAMES.values():
        terminal.read(name, "store_down", level="warning", reason="connection refused")
    for name in NAMES.values():
        terminal.read(name, "store_up")
    assert terminal.messages == [
        "node-1: database unavailable (connection refused); prices are kept in the journals",
        "all nodes have reconnected to the database",
    ]


def test_prints_source_failure_and_recovery_once(terminal: Terminal) -> None:
    about = {"source": "kraken", "pair": "ETH-USD", "pairs": 3}
    for name in NAMES.values():
        terminal.read(name, "source_failing", **about, reason="http_4xx", detail="status 451")
    for name in NAMES.values():
        terminal.read(name, "source_recovered", **about, after_s=30.0)
    assert terminal.messages == [
        "kraken, ETH-USD and 2 more: status 451",
        "kraken, ETH-USD and 2 more: recovered",
    ]


def test_prints_price_jump_once(terminal: Terminal) -> None:
    jump = {"pair": "ETH-USD", "before": "3000.5", "price": "6448.22", "change": "+114.9%"}
    for name in NAMES.values():
        terminal.read(name, "price_jumped", level="warning", round=ROUND, **jump)
    assert terminal.messages == ["ETH-USD jumped from 3000.5 to 6448.22 (+114.9%)"]


def test_prints_disagreement_once(terminal: Terminal) -> None:
    fields = {"pair": "ETH-USD", "spread": "2.35%", "max_deviation": "1%", "remedy": "fix it"}
    for name in NAMES.values():
        terminal.read(name, "disagreement", level="warning", round=ROUND, **fields)
    assert terminal.messages == [
        "members disagree on ETH-USD: spread 2.35%, maxDeviation 1%; fix it"
    ]


def test_prints_lost_round_once(terminal: Terminal) -> None:
    for name in NAMES.values():
        terminal.read(name, "round_lost", round=ROUND, reason="split")
    assert terminal.messages == ["round 22:15:00  lost: the votes were split"]


def test_a_warning_is_not_repeated_within_a_minute(terminal: Terminal) -> None:
    terminal.read("node-1", "not_observed", pair="ETH-USD", reason="timeout")
    terminal.read("node-1", "not_observed", pair="ETH-USD", reason="timeout")
    assert terminal.messages == ["node-1: observes no price (timeout)"]
    terminal.now += REPEAT_S
    terminal.read("node-1", "not_observed", pair="ETH-USD", reason="timeout")
    assert len(terminal.lines) == 2


def test_prints_unknown_warning_with_its_fields(terminal: Terminal) -> None:
    terminal.read("node-1", "disk almost full", level="warning", free=12, ts="x")
    terminal.read("node-1", "crash", level="error", exception="Traceback\n  boom")
    assert terminal.messages == [
        "node-1: disk almost full free=12",
        "node-1: crash",
        "node-1 | Traceback",
        "node-1 |   boom",
    ]


@pytest.mark.parametrize("line", ["Traceback (most recent call last):", "{not json", "[1]", "17"])
def test_passes_non_json_lines_through(terminal: Terminal, line: str) -> None:
    terminal.log.read("node-4", line)
    assert terminal.messages == [f"node-4 | {line}"]


@pytest.mark.parametrize(
    "fields",
    [
        {"id": ID},
        {"id": ID, "round": "soon"},
        {"id": 7, "round": 7, "count": "many", "price": None},
        {"round": ROUND},
        {"level": 3},
    ],
)
def test_tolerates_malformed_fields(terminal: Terminal, fields: dict[str, Any]) -> None:
    for event in (
        "proven",
        "unpriced",
        "equivocation",
        "settled",
        "stored",
        "round_lost",
        "store_up",
    ):
        terminal.read("node-1", event, **fields)


def test_replaces_terminal_control_characters(terminal: Terminal) -> None:
    terminal.read("node-1", "rejected", reason="\x1b[2J\x07[bold]hi[/bold]\r\n")
    terminal.log.read("node-1", "\x1b]0;owned\x07")
    assert terminal.messages == [
        "node-1: rejected a message (�[2J�[bold]hi[/bold]��)",
        "node-1 | �]0;owned�",
    ]


def test_uses_colour_only_on_a_terminal() -> None:
    plain = Terminal()
    coloured = Terminal(tty=True)
    for terminal in (plain, coloured):
        terminal.log.log_event("died", "node-1 died", style="yellow")
    assert plain.lines == ["22:15:00  node-1 died"]
    assert "\x1b[" in coloured.lines[0]


def test_a_long_line_is_not_wrapped(terminal: Terminal) -> None:
    terminal.log.log_event("note", "x" * 200)
    assert len(terminal.lines) == 1


@pytest.mark.slow
def test_memory_is_bounded(terminal: Terminal) -> None:
    for number in range(TRACKED_MAX + 10):
        round_ = ROUND + number
        terminal.read("node-1", "proven", **report(f"0x{number:064x}") | {"round": round_})
        terminal.read("node-1", "not_observed", reason=str(number))
    log = terminal.log
    assert len(log._reports) == len(log._last_printed) == TRACKED_MAX


def test_json_passes_lines_through_with_their_node() -> None:
    written: list[str] = []
    log = JsonLog(written.append, lambda: ROUND + 0.5)
    log.read("node-1", '{"event": "proven", "count": 3}')
    log.read("node-2", "Traceback")
    log.read("node-2", "")
    log.log_event("child_died", "node-1 died", style="red", child="node-1", how="exit code 1")
    assert [json.loads(line) for line in written] == [
        {"node": "node-1", "event": "proven", "count": 3},
        {
            "node": "node-2",
            "ts": "2023-11-14T22:15:00.500Z",
            "level": "info",
            "event": "output",
            "line": "Traceback",
        },
        {
            "node": "up",
            "ts": "2023-11-14T22:15:00.500Z",
            "level": "info",
            "event": "child_died",
            "child": "node-1",
            "how": "exit code 1",
        },
    ]
    assert all(line.endswith("\n") for line in written)


def test_suppresses_warning_already_shown_in_banner(terminal: Terminal) -> None:
    terminal.read("node-1", "simulated_prices", level="warning", detail="no market prices")
    assert terminal.lines == []


@pytest.mark.parametrize("event", ["sources_fragile", "max_deviation_high"])
def test_warning_about_settings_is_printed_once(terminal: Terminal, event: str) -> None:
    console = Console(file=terminal.file)
    terminal.log = LiveLog(console, NAMES, {}, lambda: ROUND, UTC, source_warnings=["at start-up"])
    for name in NAMES.values():
        for detail in ("at start-up", "new"):
            terminal.read(name, event, level="warning", detail=detail)
    assert terminal.messages == ["warning: new"]
