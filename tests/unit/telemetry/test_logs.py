from __future__ import annotations

import ast
import io
import json
import logging
import re
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.parsing.redaction import hide_passwords
from gossip_price.system.log_format import configure_logs
from gossip_price.telemetry.diagnostic_log import DiagnosticLogger
from support.protocol.networks import PRICE, make_network
from support.protocol.world import World

ID = bytes.fromhex("0badcafe") + bytes(28)
#: The first address of EIP-55's examples.
MEMBER = bytes.fromhex("5aaeb6053f3e94c9b9a09f33669435e7ef1beaed")
MEMBER_TEXT = "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed"

Lines = Callable[[], list[str]]


class Mono:
    """A monotonic clock that tests advance manually."""

    def __init__(self) -> None:
        self.now_s = 1_000.0

    def __call__(self) -> float:
        return self.now_s


@pytest.fixture
def stream() -> Iterator[io.StringIO]:
    """Yield an output stream, and restore the logging configuration afterwards."""
    root = logging.getLogger()
    handlers = root.handlers[:]
    level = root.level
    show = warnings.showwarning
    yield io.StringIO()
    logging.captureWarnings(False)
    warnings.showwarning = show
    root.handlers[:] = handlers
    root.setLevel(level)
    for name in ("httpx", "httpcore", "uvicorn", "asyncio", "multiaddr", "zeroconf"):
        logging.getLogger(name).setLevel(logging.NOTSET)


def configure(stream: io.StringIO, format_: str = "json", level: str = "debug") -> None:
    # tests also pass invalid formats
    configure_logs(format_, level, stream, now_s=lambda: 1_700_000_000.1234)  # type: ignore[arg-type]


def read(stream: io.StringIO) -> list[dict[str, object]]:
    return [json.loads(line) for line in stream.getvalue().splitlines()]


PROVEN = Diagnostic(
    DiagnosticKind.PROVEN,
    round=1_699_999_995,
    id=ID,
    prices=(300112 * 10**16,),
    member=MEMBER,
    count=3,
    needed=3,
)


def test_json_line_has_full_id_and_exact_price(stream: io.StringIO) -> None:
    configure(stream)
    DiagnosticLogger().observe(PROVEN)
    assert read(stream) == [
        {
            "ts": "2023-11-14T22:13:20.123Z",
            "level": "info",
            "event": "proven",
            "round": 1_699_999_995,
            "id": "0x" + ID.hex(),
            "price": "3001.12",
            "member": MEMBER_TEXT,
            "count": 3,
            "needed": 3,
        }
    ]


def test_text_line_has_short_id_and_signer_count(stream: io.StringIO) -> None:
    configure(stream, "text")
    DiagnosticLogger().observe(PROVEN)
    assert stream.getvalue() == (
        "2023-11-14T22:13:20.123Z INFO    proven       round=1699999995 "
        f"id=0x0badcafe price=3001.12 member={MEMBER_TEXT} signers=3/3\n"
    )


@pytest.mark.parametrize("kind", DiagnosticKind)
@pytest.mark.parametrize("format_", ["text", "json"])
def test_every_diagnostic_kind_logs_one_line(
    stream: io.StringIO, kind: DiagnosticKind, format_: str
) -> None:
    configure(stream, format_)
    DiagnosticLogger().observe(Diagnostic(kind, reason="why", count=1, ms=-5))
    assert stream.getvalue().count("\n") == 1
    assert kind.value in stream.getvalue()


@pytest.mark.parametrize(
    ("kind", "level"),
    [
        (DiagnosticKind.SETTLED, "info"),
        (DiagnosticKind.COSIGNED, "debug"),
        (DiagnosticKind.PUBLISHED, "debug"),
        (DiagnosticKind.ROUND_LOST, "warning"),
        (DiagnosticKind.STORE_DOWN, "warning"),
        (DiagnosticKind.EQUIVOCATION, "error"),
        (DiagnosticKind.JOURNAL_FAILED, "error"),
    ],
)
def test_log_level_depends_on_diagnostic_kind(
    stream: io.StringIO, kind: DiagnosticKind, level: str
) -> None:
    configure(stream)
    DiagnosticLogger().observe(Diagnostic(kind))
    assert read(stream)[0]["level"] == level


def test_records_below_the_level_are_not_written(stream: io.StringIO) -> None:
    configure(stream, level="warning")
    DiagnosticLogger().observe(PROVEN)
    logging.getLogger("gossip_price").info("quiet")
    assert stream.getvalue() == ""


@pytest.mark.parametrize(
    ("down", "up"),
    [
        (DiagnosticKind.STORE_DOWN, DiagnosticKind.STORE_UP),
        (DiagnosticKind.JOURNAL_FAILED, DiagnosticKind.JOURNAL_RECOVERED),
    ],
)
def test_outage_is_logged_once_at_start_and_once_at_recovery(
    stream: io.StringIO, down: DiagnosticKind, up: DiagnosticKind
) -> None:
    configure(stream)
    mono = Mono()
    logger = DiagnosticLogger(mono_s=mono)
    for kind in (down, down, down, up, up, down):
        logger.observe(Diagnostic(kind))
        mono.now_s += 20.0
    lines = read(stream)
    assert [line["event"] for line in lines] == [down.value, up.value, down.value]
    assert lines[1]["after_s"] == 60.0


def test_repeated_reason_is_logged_once_a_minute_with_a_count(stream: io.StringIO) -> None:
    configure(stream)
    mono = Mono()
    logger = DiagnosticLogger(mono_s=mono)
    for _ in range(100):
        logger.observe(Diagnostic(DiagnosticKind.IGNORED, reason="stale", author="16Uiu2"))
    logger.observe(Diagnostic(DiagnosticKind.IGNORED, reason="unknown_epoch"))
    mono.now_s += 60.0
    logger.observe(Diagnostic(DiagnosticKind.IGNORED, reason="stale"))
    logger.observe(Diagnostic(DiagnosticKind.IGNORED, reason="stale"))
    logger.flush()
    assert [(line["reason"], line.get("repeated")) for line in read(stream)] == [
        ("stale", None),
        ("unknown_epoch", None),
        ("stale", 99),
        ("stale", 1),
    ]


def test_number_of_tracked_reasons_is_bounded(stream: io.StringIO) -> None:
    configure(stream)
    logger = DiagnosticLogger(mono_s=Mono())
    for number in range(10_000):
        logger.observe(Diagnostic(DiagnosticKind.REJECTED, reason=f"r{number}"))
    assert len(read(stream)) <= 130


def test_library_records_use_the_same_formatter(stream: io.StringIO) -> None:
    configure(stream)
    logging.getLogger("alembic.runtime").info("Running upgrade %s -> %s", "a", "b")
    assert read(stream) == [
        {
            "ts": "2023-11-14T22:13:20.123Z",
            "level": "info",
            "event": "Running upgrade a -> b",
            "logger": "alembic.runtime",
        }
    ]


def test_http_libraries_log_errors_but_not_requests(
    stream: io.StringIO,
) -> None:
    configure(stream)
    logging.getLogger("httpx").info("HTTP Request: GET https://…")
    logging.getLogger("uvicorn.error").info("Started server process")
    logging.getLogger("uvicorn.error").error("Exception in ASGI application")
    assert [line["event"] for line in read(stream)] == ["Exception in ASGI application"]


@pytest.mark.parametrize("format_", ["text", "json"])
def test_traceback_is_logged_with_password_redacted(stream: io.StringIO, format_: str) -> None:
    configure(stream, format_)
    try:
        raise OSError("cannot reach postgresql://node:hunter2@db:5432/prices")
    except OSError:
        logging.getLogger("gossip_price").exception("supervised")
    assert "hunter2" not in stream.getvalue()
    assert "postgresql://node:***@db:5432/prices" in stream.getvalue()
    assert "Traceback" in stream.getvalue()
    assert (stream.getvalue().count("\n") == 1) is (format_ == "json")


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("postgresql://u:p@h/d", "postgresql://u:***@h/d"),
        ("to postgres://u:p:q/r@s@h:1/d failed", "to postgres://u:***@h:1/d failed"),
        ("postgresql+asyncpg://u:p@h/d", "postgresql+asyncpg://u:***@h/d"),
        ("POSTGRES://:p@h/d", "POSTGRES://:***@h/d"),
        ("postgresql://u@h/d?password=p&x=1", "postgresql://u@h/d?password=***&x=1"),
        ("host=h password='p q' user=u", "host=h password=*** user=u"),
        ("{'password': 'p', 'user': 'u'}", "{'password': ***, 'user': 'u'}"),
        ("postgresql://u@h/d", "postgresql://u@h/d"),
        ("password authentication failed", "password authentication failed"),
        ("by http://me:p@proxy:3128", "by http://***@proxy:3128"),
        ("by wss://key@h/a", "by wss://***@h/a"),
        ("postgresql://u:p@h/d?password=a,b@c", "postgresql://u:***@h/d?password=***"),
        ("LINE 1: PASSWORD 'p q' x", "LINE 1: PASSWORD '***' x"),
        ("http://example/a@b", "http://example/a@b"),
        ("http://example:80/a@b", "http://example:80/a@b"),
    ],
)
def test_redacts_only_passwords(text: str, shown: str) -> None:
    assert hide_passwords(text) == shown


def test_redacts_passwords_in_nested_fields(stream: io.StringIO) -> None:
    configure(stream)
    url = "postgresql://u:hunter2@h/d"
    fields = {"url": url, "error": OSError(url), "nested": {"urls": [url]}, "password": "hunter2"}
    logging.getLogger("gossip_price.x").info("connecting", extra=fields)
    assert "hunter2" not in stream.getvalue()


def test_untrusted_text_cannot_forge_a_log_line(stream: io.StringIO) -> None:
    configure(stream, "text")
    logging.getLogger("x").warning("bad\n2023 INFO stored\x1b[31m")
    DiagnosticLogger().observe(
        Diagnostic(DiagnosticKind.REJECTED, reason="a\nb", author="c\u2028d")
    )
    assert len(stream.getvalue().splitlines()) == 2
    assert "\x1b" not in stream.getvalue()


def test_non_json_values_are_logged_as_strings(stream: io.StringIO) -> None:
    configure(stream)
    fields = {"number": float("nan"), "raw": b"\x01\x02", "kind": object}
    logging.getLogger("gossip_price.x").info("odd", extra=fields)
    line = read(stream)[0]
    assert (line["number"], line["raw"]) == ("nan", "0x0102")


def test_report_with_several_pairs_logs_the_number_of_prices(stream: io.StringIO) -> None:
    configure(stream)
    DiagnosticLogger().observe(Diagnostic(DiagnosticKind.SETTLED, id=ID, prices=(PRICE, 0, PRICE)))
    line = read(stream)[0]
    assert (line["prices"], "price" in line) == (2, False)


def test_deviation_logs_both_proven_and_observed_price(stream: io.StringIO) -> None:
    configure(stream)
    DiagnosticLogger().observe(
        Diagnostic(
            DiagnosticKind.DEVIATION, pair="ETH-USD", prices=(PRICE,), detail=str(PRICE + 10**18)
        )
    )
    line = read(stream)[0]
    assert (line["pair"], line["price"], line["seen"]) == ("ETH-USD", "2500", "2501")


def test_rate_limited_events_name_or_count_every_pair_once(stream: io.StringIO) -> None:
    configure(stream)
    logger = DiagnosticLogger(mono_s=Mono())
    for count in (3, 3, 200):
        for number in range(count):
            logger.observe(Diagnostic(DiagnosticKind.UNPRICED, pair=f"C{number}-USD", reason="few"))
        logger.poll()
    logger.flush()
    first, second, third, last = read(stream)
    assert (first["pair"], second["names"], second["omitted"]) == ("C0-USD", "C1-USD,C2-USD", 2)
    assert (third["omitted"], len(third["names"].split(",")), last["repeated"]) == (197, 50, 205)


@pytest.mark.parametrize(
    ("format_", "level", "message"),
    [
        ("xml", "info", "unknown log format 'xml'; use text or json"),
        ("json", "loud", "unknown log level 'loud'"),
    ],
)
def test_rejects_unknown_format_or_level(
    stream: io.StringIO, format_: str, level: str, message: str
) -> None:
    with pytest.raises(ValueError, match=message):
        configure(stream, format_, level)


def test_extra_fields_are_logged_only_for_our_loggers(
    stream: io.StringIO,
) -> None:
    configure(stream, "text")
    extra = {"peer": "16Uiu2HAm", "reason": "a b"}
    logging.getLogger("gossip_price.adapters.libp2p.node").warning("peer_refused", extra=extra)
    logging.getLogger("uvicorn.error").warning("odd", extra={"color_message": "\x1b[31mred"})
    assert stream.getvalue() == (
        '2023-11-14T22:13:20.123Z WARNING peer_refused peer=16Uiu2HAm reason="a b"\n'
        "2023-11-14T22:13:20.123Z WARNING odd          logger=uvicorn.error\n"
    )


def log_a_round(stream: io.StringIO, level: str) -> list[dict[str, object]]:
    """Return all nodes' log lines about the first round of a simulated network."""
    network = make_network(4)
    world = World(network, latency_ms=100)
    world.run_rounds(3)
    configure(stream, level=level)
    for node in world.nodes:
        logger = DiagnosticLogger(node.signer.address)
        for diagnostic in node.diagnostics:
            logger.observe(diagnostic)
    return [
        line for line in read(stream) if line.get("round") == network.round(0) and "price" in line
    ]


def test_report_id_links_log_lines_from_proposal_to_storage(
    stream: io.StringIO,
) -> None:
    lines = log_a_round(stream, "debug")
    proposed = next(line for line in lines if line["event"] == "proposed")
    events = [line["event"] for line in lines if line.get("id") == proposed["id"]]
    assert set(events) == {
        "proposed",
        "signed",
        "cosigned",
        "proven",
        "settled",
        "stored",
        "receipt",
    }
    assert (events.count("proposed"), events.count("signed"), events.count("settled")) == (1, 3, 4)


def test_round_logs_settled_on_every_node_and_proven_and_stored_once(
    stream: io.StringIO,
) -> None:
    lines = log_a_round(stream, "info")
    names = ["proven", "settled", "settled", "settled", "settled", "stored"]
    assert sorted(str(line["event"]) for line in lines) == names
    settled = next(line for line in lines if line["event"] == "settled")
    assert (settled["price"], settled["signed_by"]) == ("2500", [0, 1, 2, 3])
    assert 0 < int(str(settled["proven_ms"])) < 5_000


def test_text_id_is_a_prefix_of_the_json_id(stream: io.StringIO) -> None:
    configure(stream)
    DiagnosticLogger().observe(PROVEN)
    whole = str(read(stream)[0]["id"])
    configure(stream, "text")
    DiagnosticLogger().observe(PROVEN)
    shown = re.search(r" id=(\S+)", stream.getvalue())
    assert shown is not None
    assert whole.startswith(shown.group(1))


#: A snake_case event name.
_EVENT = re.compile(r"[a-z]+[a-z0-9]*(_[a-z0-9]+)*")


@pytest.mark.slow
def test_log_events_are_snake_case_without_format_arguments() -> None:
    # Debug messages are exempt because they are only for developers.
    calls = []
    for file in (Path(__file__).parents[3] / "node").rglob("*.py"):
        for node in ast.walk(ast.parse(file.read_text())):
            match node:
                case ast.Call(
                    func=ast.Attribute(
                        value=ast.Name("log") | ast.Attribute(attr="_log"),
                        attr="info" | "warning" | "error" | "exception",
                    ),
                    args=[ast.Constant(str(event)), *more],
                ):
                    calls.append((file.name, event, more))
    assert len(calls) > 10
    assert [call for call in calls if not _EVENT.fullmatch(call[1]) or call[2]] == []
