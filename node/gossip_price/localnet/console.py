"""Formats the log lines of the processes that `up` runs.

Each node writes its own JSON log, so most events appear once per node. `LiveLog` deduplicates them
into a readable summary. `JsonLog` forwards every line as JSON.
"""

from __future__ import annotations

import json
from collections import OrderedDict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, tzinfo
from typing import Any, Final, Protocol

from rich.console import Console
from rich.text import Text

from gossip_price.network.keys import shorten
from gossip_price.network.member_names import JOINERS

#: Maximum number of reports, and of warnings, tracked for deduplication. The oldest are evicted.
TRACKED_MAX: Final = 4_096
#: An identical warning is not printed again within this time.
REPEAT_S: Final = 60.0
#: The `node` field of events that `up` itself logs.
SELF: Final = "up"

_WARN = "yellow"
_BAD = "bold red"
_GOOD = "green"
_DIM = "dim"
#: The events that mark a report's progress.
_STEPS: Final = frozenset({"proven", "settled", "stored"})
#: Events that are suppressed because the banner already gives the same information.
_SHOWN_IN_BANNER: Final = frozenset({"simulated_prices"})
#: The style and message to print for each of these node events.
_EVENT_MESSAGES: Final[Mapping[str, tuple[str, str]]] = {
    "not_observed": (_WARN, "observes no price"),
    "deviation": (_WARN, "its observed price deviates from the agreed price"),
    "withheld": (_WARN, "withheld its signature"),
    "poison": (_BAD, "the database rejected a report"),
    "clock_stepped": (_WARN, "the system clock jumped"),
    "journal_failed": (_BAD, "cannot write to its journal and has stopped signing"),
    "journal_recovered": (_GOOD, "its journal is writable again"),
    "rejected": (_WARN, "rejected a message"),
}
#: Explanations of the reason codes in `round_lost` and `unpriced` events.
_REASON_TEXTS: Final[Mapping[str, str]] = {
    "split": "the votes were split",
    "too_few_signers": "too few members signed",
    "too_few_observations": "too few members sent observations",
    "no_proposal": "no member proposed a report",
    "no_price": "the observations yield no price",
    "too_few": "too few members observed a price",
    "too_far_apart": "the observations differ too much",
}


class Log(Protocol):
    """The destination of the log output of `up` and its child processes."""

    def read(self, name: str, line: str) -> None:
        """Handle one line of output from the child process `name`."""

    def log_event(self, event: str, text: str, *, style: str = "", **fields: object) -> None:
        """Log an event from `up` itself, using `text` on a console and `fields` in JSON."""


@dataclass
class _Report:
    """A report's details, and which of its progress events have been printed."""

    round: int
    price: str = ""
    printed: set[str] = field(default_factory=set)
    count: int = 0


class LiveLog:
    """A human-readable log that prints each event once, however many nodes report it.

    `members` maps EIP-55 addresses to node names. `labels` maps node names to display labels, and
    the caller may update it later. `clock` returns Unix seconds. `zone` is the time zone for
    timestamps, or None for local time.
    """

    def __init__(
        self,
        console: Console,
        members: Mapping[str, str],
        labels: Mapping[str, str],
        clock: Callable[[], float],
        zone: tzinfo | None = None,
        *,
        source_warnings: Iterable[str] = (),
    ) -> None:
        self._console = console
        self._members = members
        self._labels = labels
        self._clock = clock
        self._zone = zone
        self._source_warnings = set(source_warnings)
        self._reports: OrderedDict[str, _Report] = OrderedDict()
        self._last_printed: OrderedDict[tuple[object, ...], float] = OrderedDict()
        self._without_store: set[str] = set()
        self._idle_text = ""

    # used by JsonLog
    def log_event(self, event: str, text: str, *, style: str = "", **fields: object) -> None:  # noqa: ARG002
        """Print `text` with the current time."""
        self._print(Text(text, style=style))

    def read(self, name: str, line: str) -> None:
        """Print a child's log event if it is relevant and new.

        Non-JSON lines are passed through.
        """
        name = self._labels.get(name, name)
        fields = parse_fields(line)
        if fields is None:
            if line.strip():
                self._print(Text.assemble((f"{name} | ", _DIM), clean(line)))
            return
        event = str(fields.get("event", ""))
        if event in _SHOWN_IN_BANNER:
            return
        printers = {
            "price_jumped": self._print_price_jump,
            "price_withheld": self._print_withheld_price,
            "idle_pairs": self._print_idle_pairs,
            "round_lost": self._print_lost_round,
            "unpriced": self._print_unpriced_pair,
            "disagreement": self._print_disagreement,
            "sources_ambiguous": self._print_source_warning,
            "sources_fragile": self._print_source_warning,
            "stream_differs": self._print_source_warning,
            "sources_not_independent": self._print_source_warning,
            "max_deviation_high": self._print_source_warning,
            "equivocation": self._print_equivocation,
        }
        if event in _STEPS:
            self._print_progress(name, event, fields)
        elif event in ("store_down", "store_up"):
            self._print_store_event(name, event, fields)
        elif event in ("source_failing", "source_recovered"):
            self._print_source_event(event, fields)
        elif event in printers:
            printers[event](fields)
        elif event in _EVENT_MESSAGES:
            self._print_known_event(name, event, fields)
        elif str(fields.get("level", "")).lower() in ("warning", "error", "critical"):
            self._print_unknown_warning(name, event, fields)

    def _print_progress(self, name: str, event: str, fields: Mapping[str, Any]) -> None:
        report = self._get_report(fields)
        if report is None:
            return
        report.price = _describe_price(fields) or report.price
        step = self._find_step(event, report, name, fields)
        if step is not None:
            head = f"round {self._format_time(report.round)}  "
            self._print(Text.assemble(head, (report.price, "bold"), "  ", step))

    def _get_report(self, fields: Mapping[str, Any]) -> _Report | None:
        id_ = str(fields.get("id", ""))
        round_ = fields.get("round")
        if not id_ or not isinstance(round_, int):
            return None
        if id_ not in self._reports:
            self._reports[id_] = _Report(round_)
            _trim(self._reports)
        return self._reports[id_]

    def _find_step(
        self, event: str, report: _Report, name: str, fields: Mapping[str, Any]
    ) -> tuple[str, str] | None:
        """Return the text and style for a report's progress event, or None to suppress it."""
        count = _get_integer(fields, "count")
        needed = _get_integer(fields, "needed")
        report.count = max(report.count, count)
        # A restarted node logs `settled` for reports restored from its journal; skip those.
        is_old = event == "settled" and not _get_integer(fields, "proven_ms")
        if event in report.printed or is_old:
            return None
        report.printed.add(event)
        if event == "proven":
            took_s = _get_integer(fields, "ms") / 1000
            return f"proven {count}/{needed}" + f" after {took_s:.1f} s" * (took_s > 0), _GOOD
        if event == "settled":
            return f"settled, signed by {count}/{max(count, len(self._members))}", ""
        writer = self._name(fields.get("member", "")) or name
        return f"stored by {writer}, {count or report.count} signatures", "bold green"

    def _print_store_event(self, name: str, event: str, fields: Mapping[str, Any]) -> None:
        """Print a line when the first node loses the database and when the last one reconnects."""
        if event == "store_down":
            if not self._without_store:
                reason = clean(str(fields.get("reason", "")))
                text = f"{name}: database unavailable ({reason}); prices are kept in the journals"
                self._print(Text(text, style=_BAD))
            self._without_store.add(name)
        elif name in self._without_store:
            self._without_store.discard(name)
            if not self._without_store:
                self._print(Text("all nodes have reconnected to the database", style=_GOOD))

    def _print_source_event(self, event: str, fields: Mapping[str, Any]) -> None:
        """Print a price source's failure or recovery once for all nodes that use it."""
        source, pair = (clean(str(fields.get(name, ""))) for name in ("source", "pair"))
        if not self._is_new(event, source, pair, fields.get("reason")):
            return
        others = _get_integer(fields, "pairs") - 1
        of = f"{source}, {pair}" + (f" and {others} more" if others > 0 else "")
        if event == "source_recovered":
            self._print(Text(f"{of}: recovered"))
        else:
            self._print(Text(f"{of}: {clean(str(fields.get('detail', '')))}", style=_WARN))

    def _print_price_jump(self, fields: Mapping[str, Any]) -> None:
        """Print a price jump once, although every node reports it."""
        names = ("pair", "before", "price", "change")
        pair, before, price, change = (clean(str(fields.get(name, ""))) for name in names)
        if self._is_new("price_jumped", pair, fields.get("round")):
            text = f"{pair} jumped from {before} to {price} ({change})"
            self._print(Text(text, style=_WARN))

    def _print_withheld_price(self, fields: Mapping[str, Any]) -> None:
        names = ("pair", "reason", "detail")
        pair, reason, detail = (clean(str(fields.get(name, ""))) for name in names)
        if self._is_new("price_withheld", pair, reason):
            self._print(Text(f"{pair} is withheld: {detail}", style=_WARN))

    def _print_idle_pairs(self, fields: Mapping[str, Any]) -> None:
        states = [f"{state}: {fields[state]}" for state in ("halted", "closed") if state in fields]
        text = clean("; ".join(states) or "no pair is halted or closed any more")
        if text != self._idle_text:
            self._idle_text = text
            self._print(Text(text))

    def _print_lost_round(self, fields: Mapping[str, Any]) -> None:
        round_ = _get_integer(fields, "round")
        if self._is_new("round_lost", round_):
            reason = clean(str(fields.get("reason", "")))
            text = f"round {self._format_time(round_)}  lost: {_REASON_TEXTS.get(reason, reason)}"
            self._print(Text(text, style=_WARN))

    def _print_unpriced_pair(self, fields: Mapping[str, Any]) -> None:
        pair, reason = (clean(str(fields.get(name, ""))) for name in ("pair", "reason"))
        if count := _get_integer(fields, "omitted"):
            pair = clean(str(fields.get("names"))) if count <= 8 else f"{count} more pairs"
        # A node's summary of repeated log lines has no `pair` field.
        if pair and self._is_new("unpriced", pair, reason):
            verb = "have" if count > 1 else "has"
            cause = _REASON_TEXTS.get(reason, reason)
            self._print(Text(f"{pair} {verb} no price: {cause}", style=_WARN))

    def _print_disagreement(self, fields: Mapping[str, Any]) -> None:
        names = ("pair", "spread", "max_deviation", "remedy")
        pair, spread, allowed, remedy = (clean(str(fields.get(name, ""))) for name in names)
        if self._is_new("disagreement", pair, fields.get("round")):
            text = f"members disagree on {pair}: spread {spread}, maxDeviation {allowed}; {remedy}"
            self._print(Text(text, style=_WARN))

    def _print_equivocation(self, fields: Mapping[str, Any]) -> None:
        member = self._name(fields.get("member", ""))
        if self._is_new("equivocation", member):
            self._print(Text(f"{member} signed two reports in the same round", style=_BAD))

    def _print_source_warning(self, fields: Mapping[str, Any]) -> None:
        """Print a warning that every node logs, unless it was printed before or at start-up."""
        if (detail := str(fields.get("detail", ""))) not in self._source_warnings:
            self._source_warnings.add(detail)
            self._print(Text(f"warning: {clean(detail)}", style=_WARN))

    def _print_known_event(self, name: str, event: str, fields: Mapping[str, Any]) -> None:
        style, message = _EVENT_MESSAGES[event]
        reason = clean(str(fields.get("reason", "")))
        if self._is_new(name, event, reason):
            self._print(
                Text(f"{name}: {message}" + (f" ({reason})" if reason else ""), style=style)
            )

    def _print_unknown_warning(self, name: str, event: str, fields: Mapping[str, Any]) -> None:
        rest = " ".join(
            f"{key}={clean(str(value))}"
            for key, value in fields.items()
            if key not in ("ts", "level", "event", "exception")
        )
        if self._is_new(name, event, rest):
            self._print(Text(f"{name}: {clean(event)} {rest}".rstrip(), style=_WARN))
            for line in str(fields.get("exception") or "").splitlines():
                self._print(Text.assemble((f"{name} | ", _DIM), clean(line)))

    def _is_new(self, *key: object) -> bool:
        now = self._clock()
        printed_at = self._last_printed.get(key)
        if printed_at is not None and now - printed_at < REPEAT_S:
            return False
        self._last_printed[key] = now
        self._last_printed.move_to_end(key)
        _trim(self._last_printed)
        return True

    def _name(self, address: object) -> str:
        text = str(address)
        if text in self._members:
            name = self._members[text]
            return self._labels.get(name, name)
        return shorten(text) if text else ""

    def _format_time(self, unix_s: float) -> str:
        return datetime.fromtimestamp(unix_s, self._zone).strftime("%H:%M:%S")

    def _print(self, text: Text) -> None:
        line = Text.assemble((self._format_time(self._clock()), _DIM), "  ", text)
        self._console.print(line, soft_wrap=True)


class JsonLog:
    """A JSON log of every child's events and those of `up`, each tagged with a `node` field."""

    def __init__(self, write: Callable[[str], object], clock: Callable[[], float]) -> None:
        self._write = write
        self._clock = clock

    def read(self, name: str, line: str) -> None:
        """Forward a child's log line. A non-JSON line is wrapped in an `output` event."""
        fields = parse_fields(line)
        if fields is not None:
            self._put({"node": name, **fields})
        elif line.strip():
            self._put(self._stamp(name, "output", {"line": line}))

    # used by LiveLog
    def log_event(self, event: str, text: str, *, style: str = "", **fields: object) -> None:  # noqa: ARG002
        """Write an event from `up` itself. Without `fields`, `text` becomes its `message`."""
        self._put(self._stamp(SELF, event, fields or {"message": text}))

    def _stamp(self, name: str, event: str, fields: Mapping[str, object]) -> dict[str, object]:
        moment = datetime.fromtimestamp(self._clock(), UTC)
        time = moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return {"node": name, "ts": time, "level": "info", "event": event, **fields}

    def _put(self, fields: Mapping[str, object]) -> None:
        self._write(json.dumps(fields, ensure_ascii=False) + "\n")


def parse_fields(line: str) -> dict[str, Any] | None:
    """Return a log line's fields, or None if the line is not a JSON object."""
    if not line.startswith("{"):
        return None
    try:
        fields = json.loads(line)
    except (ValueError, RecursionError):
        return None
    return fields if isinstance(fields, dict) else None


def clean(text: str) -> str:
    """Replace unprintable characters so that untrusted text cannot control the terminal."""
    letters = text.expandtabs()
    return "".join(one if one.isprintable() or one in JOINERS else "�" for one in letters)


def _describe_price(fields: Mapping[str, Any]) -> str:
    """Return the event's price, or the number of prices if the report has several."""
    prices = _get_integer(fields, "prices")
    return f"{prices} prices" if prices else clean(str(fields.get("price") or ""))


def _get_integer(fields: Mapping[str, Any], key: str) -> int:
    value = fields.get(key)
    return value if isinstance(value, int) else 0


def _trim(entries: OrderedDict[Any, Any]) -> None:
    while len(entries) > TRACKED_MAX:
        entries.popitem(last=False)
