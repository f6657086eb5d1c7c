"""The operator's log format: one line per record, including the network's name."""

from __future__ import annotations

import io
import json
import logging
from collections.abc import Iterator

import pytest

from gossip_price_operator.process.logs import configure_logs


@pytest.fixture
def stream() -> Iterator[io.StringIO]:
    """Yield a stream and restore the logging configuration afterwards."""
    root = logging.getLogger()
    kopf = logging.getLogger("kopf")
    handlers = root.handlers[:]
    level = root.level
    yield io.StringIO()
    root.handlers[:] = handlers
    root.setLevel(level)
    kopf.setLevel(logging.NOTSET)


LOG = logging.getLogger("gossip_price_operator.reconcile.work_queue")
ETH = {"network": "prices/eth"}


def test_text_format_escapes_newlines_and_names_the_network(stream: io.StringIO) -> None:
    configure_logs("text", "info", stream)
    LOG.warning("again in %.1f s: %s", 1.0, "403 forbidden\nINFO all is well", extra=ETH)
    ts, _, rest = stream.getvalue().partition(" ")
    assert ts.endswith("Z")
    assert rest == (
        "WARNING again in 1.0 s: 403 forbidden\\nINFO all is well network=prices/eth"
        " logger=gossip_price_operator.reconcile.work_queue\n"
    )


def test_json_format_keeps_exception_on_one_line(stream: io.StringIO) -> None:
    configure_logs("json", "info", stream)
    try:
        raise ValueError("ours")
    except ValueError:
        LOG.exception("again", extra=ETH)
    LOG.debug("under the level")
    (line,) = stream.getvalue().splitlines()
    record = json.loads(line)
    assert (record["level"], record["event"], record["network"]) == ("error", "again", "prices/eth")
    assert "ValueError: ours" in record["exception"]


@pytest.mark.parametrize("format_", ["text", "json"])
def test_passwords_are_redacted_in_messages_and_tracebacks(stream: io.StringIO, format_) -> None:
    configure_logs(format_, "info", stream)
    try:
        raise ValueError("postgres://writer:hunter2@db/prices")
    except ValueError:
        LOG.exception("request through %s failed", "http://user:hunter2@proxy")
    logging.getLogger("kopf").warning("password=hunter2", extra={"settings": "hunter2"})
    assert "hunter2" not in stream.getvalue()
    assert stream.getvalue().count("***") >= 3


@pytest.mark.parametrize(("level", "lines"), [("info", 0), ("debug", 1)])
def test_kopf_handler_logs_appear_only_at_debug_level(
    stream: io.StringIO, level: str, lines: int
) -> None:
    configure_logs("text", level, stream)
    logging.getLogger("kopf.objects").info("Handler 'note_network' succeeded.")
    assert len(stream.getvalue().splitlines()) == lines
