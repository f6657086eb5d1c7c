"""Validate the configuration parameters of a managed Postgres.

Only the server knows which names and values exist, so its pod checks those.
"""

from __future__ import annotations

import re
from typing import Annotated, Final

from pydantic import AfterValidator, BeforeValidator, Field, StrictStr, WithJsonSchema

from gossip_price.parsing.problems import make_hidden_error, show
from gossip_price.parsing.quantities import MIB
from gossip_price.spec.sizing import WAL_BYTES

#: The parameters that cannot be set, by reason.
FIXED: Final = {
    "nodes and probes depend on how the server accepts connections": (
        "listen_addresses", "password_encryption", "port", "unix_socket_directories",
        "unix_socket_group", "unix_socket_permissions",
    ),
    "the operator manages the server's files": (
        "config_file", "data_directory", "external_pid_file", "hba_file", "ident_file",
    ),
    "stored prices could be lost or corrupted": (
        "allow_system_table_mods", "data_sync_retry", "fsync", "full_page_writes",
        "ignore_checksum_failure", "ignore_invalid_pages", "synchronous_commit",
        "zero_damaged_pages",
    ),
    "the statements of nodes and migrations depend on the default": (
        "default_transaction_isolation", "default_transaction_read_only", "search_path",
        "session_replication_role", "standard_conforming_strings", "synchronous_standby_names",
    ),
    "the operator reads the cause of a failure from the server's output": (
        "lc_messages", "log_destination", "logging_collector",
    ),
}  # fmt: skip
_NAME: Final = re.compile(r"[A-Za-z]\w{0,62}(\.[A-Za-z]\w{0,62})?", re.ASCII)
_VALUE_LENGTH_MAX: Final = 1024
_SIZE: Final = re.compile(
    r" *\+?(?:(?P<hex>0[xX][0-9a-fA-F]{1,15})|(?P<octal>0[0-7]{1,20})"
    r"|(?P<decimal>(?:[0-9]{1,15}(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]{1,2})?))"
    r" *(?P<unit>B|kB|MB|GB|TB)? *"
)
_UNITS: Final = {"B": 1, "kB": 2**10, "MB": MIB, "GB": 2**30, "TB": 2**40}
_BLOCK_BYTES: Final = 8192
_SHARED_BUFFERS_DEFAULT: Final = 128 * MIB


def _format_value(value: object) -> str:
    if isinstance(value, bool):  # YAML reads `on` and `off` as booleans
        return "on" if value else "off"
    text = str(value)
    is_line = text.isprintable() and len(text) <= _VALUE_LENGTH_MAX
    if isinstance(value, str | int | float) and is_line:
        return text
    raise ValueError(f"a number, a boolean or one line of at most {_VALUE_LENGTH_MAX} characters")


def _check_names(given: dict[str, str]) -> dict[str, str]:
    """Return the parameters sorted by their names in lower case, as Postgres ignores case."""
    parameters = {}
    for name, value in given.items():
        problem = None
        if not _NAME.fullmatch(name):
            problem = "is not a parameter name, such as work_mem or auto_explain.log_analyze"
        elif name.lower() in parameters:
            problem = "is set twice, because names are not case-sensitive"
        elif reason := next((why for why, names in FIXED.items() if name.lower() in names), None):
            problem = f"cannot be set, because {reason}"
        if problem:
            raise make_hidden_error(f"{show(name)} {problem}", is_sentence=True)
        parameters[name.lower()] = value
    return dict(sorted(parameters.items()))


def read_wal_bytes(parameters: dict[str, str]) -> int:
    """Return `max_wal_size` in bytes, or its default if it is not set to a size."""
    return _read_size(parameters.get("max_wal_size", ""), MIB) or WAL_BYTES


def read_shared_buffers(parameters: dict[str, str]) -> int:
    """Return `shared_buffers` in bytes, or its default if it is not set to a size."""
    return _read_size(parameters.get("shared_buffers", ""), _BLOCK_BYTES) or _SHARED_BUFFERS_DEFAULT


def _read_size(text: str, default_unit: int) -> int | None:
    if (match := _SIZE.fullmatch(text)) is None:
        return None
    unit = _UNITS.get(match["unit"], default_unit)
    if match["decimal"]:
        return int(float(match["decimal"]) * unit)
    return (int(match["hex"], 16) if match["hex"] else int(match["octal"], 8)) * unit


#: The schema has no type, because a CRD has none for "string, number or boolean".
_Value = Annotated[
    str, BeforeValidator(_format_value), WithJsonSchema({"maxLength": _VALUE_LENGTH_MAX})
]
Parameters = Annotated[dict[StrictStr, _Value], Field(max_length=128), AfterValidator(_check_names)]
