"""The text and JSON log formatter, used for both our loggers and those of libraries.

A `bytes` field is formatted as an address if it has 20 bytes, and as an id otherwise. Text output
shortens an id to its first eight hex digits, so searching for it also finds the full id in JSON
logs, API responses and the database. Addresses and peer IDs are never shortened.

Passwords in Postgres URLs, HTTP URLs and `password=` settings are redacted from the message, the
fields and the traceback.
"""

from __future__ import annotations

import json
import logging
import math
import re
import time
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final, Literal, TextIO

from gossip_price.network.keys import format_address
from gossip_price.parsing.redaction import hide_passwords
from gossip_price.system.service import describe_loss_with

_LEVELS: Final = ("debug", "info", "warning", "error", "critical")
#: Libraries whose routine messages are noise. Only their warnings and errors are logged.
_QUIET: Final = ("httpx", "httpcore", "uvicorn", "asyncio", "multiaddr", "zeroconf")
#: Top-level names of this project's loggers.
_OURS: Final = ("gossip_price", "gossip_price_operator")
#: Standard LogRecord attributes. Any other attribute was passed through `extra`.
_RECORD: Final = frozenset(vars(logging.makeLogRecord({}))) | {"message", "asctime", "taskName"}

_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]")
_PLAIN = re.compile(r"[^\s\"'=]+")

Fields = dict[str, Any]


def configure_logs(
    format: Literal["text", "json"],  # noqa: A002  # named after --log-format
    level: str,
    stream: TextIO,
    *,
    now_s: Callable[[], float] = time.time,
    always_name_logger: bool = False,
) -> None:
    """Send this process's log records at `level` (`debug` to `critical`) or above to `stream`.

    Records from libraries get a `logger` field, and `always_name_logger` adds it to ours too. A
    later call replaces the configuration. Raises ValueError for an unknown format or level.
    """
    if format not in ("text", "json"):
        raise ValueError(f"unknown log format {format!r}; use text or json")
    if level.lower() not in _LEVELS:
        raise ValueError(f"unknown log level {level!r}; use one of {', '.join(_LEVELS)}")
    number = getattr(logging, level.upper())
    handler = logging.StreamHandler(stream)
    render = _render_json if format == "json" else _render_text
    formatter = _Formatter(render, now_s, always_name_logger=always_name_logger)
    handler.setFormatter(formatter)
    describe_loss_with(partial(_describe_loss, formatter))
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(number)
    logging.captureWarnings(True)
    for name in _QUIET:
        logger = logging.getLogger(name)
        logger.setLevel(max(number, logging.WARNING))
        logger.handlers.clear()
        logger.propagate = True


def _describe_loss(formatter: logging.Formatter, lines: int) -> str:
    """Return the line that reports dropped lines. It bypasses the loggers, and so the log level."""
    fields = {"name": __name__, "levelname": "WARNING", "msg": "log_dropped", "lines": lines}
    return formatter.format(logging.makeLogRecord(fields))


class _Formatter(logging.Formatter):
    """Formats a log record, including the `extra` fields of this project's loggers."""

    def __init__(
        self,
        render: Callable[[Fields], str],
        now_s: Callable[[], float],
        *,
        always_name_logger: bool,
    ) -> None:
        super().__init__()
        self._render = render
        self._now_s = now_s
        self._always_name_logger = always_name_logger

    def format(self, record: logging.LogRecord) -> str:
        """Return the log line: time, level, event, then the other fields, with passwords
        redacted.
        """
        moment = datetime.fromtimestamp(self._now_s(), UTC)
        fields: Fields = {
            "ts": moment.isoformat(timespec="milliseconds").replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            "event": hide_passwords(record.getMessage()),
        }
        is_ours = record.name.partition(".")[0] in _OURS
        if is_ours:  # the `extra` values of libraries are not fields
            for name, value in record.__dict__.items():
                if name not in _RECORD:
                    # Redact a field named like a password regardless of its value.
                    fields[name] = "***" if "password" in name.lower() else _redact_value(value)
        if self._always_name_logger or not is_ours:
            fields["logger"] = record.name
        if record.exc_info:
            fields["exception"] = hide_passwords(self.formatException(record.exc_info))
        return self._render(fields)


def _redact_value(value: object) -> object:
    if value is None or isinstance(value, bool | int | bytes):
        return value
    if isinstance(value, float) and math.isfinite(value):
        return value  # JSON has no NaN or Infinity, so those become strings below
    if isinstance(value, Mapping):
        return {str(key): _redact_value(item) for key, item in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [_redact_value(item) for item in value]
    return hide_passwords(str(value))


def _render_json(fields: Fields) -> str:
    return json.dumps(fields, default=_show_bytes, ensure_ascii=False)


def _render_text(fields: Fields) -> str:
    ts, level, event = (fields.pop(name) for name in ("ts", "level", "event"))
    trace = fields.pop("exception", "")
    if "count" in fields and "needed" in fields:
        fields["signers"] = f"{fields.pop('count')}/{fields.pop('needed')}"
    shown = [f"{name}={_show_text(value)}" for name, value in fields.items()]
    line = " ".join([ts, f"{level.upper():<7}", _escape(f"{event:<12}"), *shown]).rstrip()
    return f"{line}\n{trace}" if trace else line


def _show_text(value: Any) -> str:
    if isinstance(value, bytes):
        whole = _show_bytes(value)
        return whole if len(value) == 20 else whole[:10]
    if isinstance(value, list):
        return ",".join(map(_show_text, value))
    text = _escape(str(value))
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)


def _show_bytes(value: object) -> str:
    if not isinstance(value, bytes):
        return str(value)
    return format_address(value) if len(value) == 20 else "0x" + value.hex()


def _escape(text: str) -> str:
    """Escape control characters so that text from a peer cannot forge a log line."""
    return _CONTROL.sub(lambda match: repr(match.group())[1:-1], text)
