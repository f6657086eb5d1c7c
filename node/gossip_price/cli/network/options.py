"""Option values and messages that the `gossip-price network` commands share."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable
from typing import Final

from gossip_price.formats.json_values import decode_json, get_field, normalize_address, read_list
from gossip_price.network.document import DocumentError, Member
from gossip_price.network.keys import (
    KeyFormatError,
    format_address,
    parse_address,
    parse_member_peer_id,
)
from gossip_price.system.user_files import YAML_BYTES_MAX, UserFileError, read_text

MEMBER_METAVAR: Final = "ADDRESS,PEERID|FILE"
_REMEDY: Final = "save the output of `gossip-price keys show --json` in it"
_SECRET: Final = re.compile(r"[0-9a-fA-F]{64}")
_PRINTED: Final = re.compile(r"\s*address\s+(\S+)\s+peer id\s+(\S+)\s*")


def read_members(option: str, values: Iterable[str]) -> list[Member]:
    """Return the members that `values` give, each as ADDRESS,PEERID or as a file's path.

    Raises DocumentError, which never quotes a private key that was given by mistake.
    """
    return [member for text in values for member in _read_value(option, text)]


def read_addresses(option: str, values: Iterable[str]) -> list[str]:
    """Return EIP-55 addresses, each given alone or as for `read_members`. Raises DocumentError."""
    addresses: list[str] = []
    for text in values:
        if "," in text or not _is_inline(text):
            addresses += (member.address for member in _read_value(option, text))
        else:
            addresses.append(_read_address(option, text))
    return addresses


def report_error(error: Exception) -> int:
    """Print each line of an error to stderr and return exit code 2."""
    for line in str(error).splitlines():
        print(f"gossip-price network: {line}", file=sys.stderr)
    return 2


def warn(warnings: Iterable[str], label: str = "warning") -> None:
    """Print warnings to stderr, after any output so far."""
    sys.stdout.flush()
    for warning in warnings:
        print(f"gossip-price network: {label}: {warning}", file=sys.stderr)


def _is_inline(text: str) -> bool:
    looks_inline = text.strip().lower().startswith("0x") or "," in text or _SECRET.search(text)
    return bool(looks_inline) and not os.path.exists(text)  # noqa: PTH110  # never raises


def _read_value(option: str, text: str) -> list[Member]:
    if _is_inline(text):
        address, _, peer_id = text.partition(",")
        return [_make_member(option, address, peer_id, "; use the format ADDRESS,PEERID")]
    try:
        content = read_text(text, limit=YAML_BYTES_MAX)
    except UserFileError as error:
        raise DocumentError(f"{option}: {error}, or give ADDRESS,PEERID") from error
    name = f"{option}: {text}"
    if printed := _PRINTED.fullmatch(content):
        return [_make_member(name, printed[1], printed[2])]
    try:
        entries = read_list(decode_json(content))
    except ValueError as error:
        _refuse_secret(name, content)
        raise DocumentError(f"{name}: {error}; {_REMEDY}") from error
    fields = [(get_field(entry, "address"), get_field(entry, "peerid")) for entry in entries]
    if not fields or not all(isinstance(value, str) for entry in fields for value in entry):
        _refuse_secret(name, content if len(content) < 100 else "")
        raise DocumentError(f"{name}: expected an object with `address` and `peerId`; {_REMEDY}")
    return [_make_member(name, address, peer_id) for address, peer_id in fields]


def _make_member(name: str, address: str, peer_id: str, hint: str = "") -> Member:
    _refuse_secret(name, peer_id)
    try:
        return Member(_read_address(name, address), parse_member_peer_id(peer_id.strip()))
    except KeyFormatError as error:
        raise DocumentError(f"{name}: {error}{hint}") from error


def _read_address(name: str, text: str) -> str:
    _refuse_secret(name, text)
    try:
        return format_address(parse_address(normalize_address(text.strip())))
    except KeyFormatError as error:
        raise DocumentError(f"{name}: {error}") from error


def _refuse_secret(name: str, text: str) -> None:
    if _SECRET.search(text):
        raise DocumentError(
            f"{name}: this looks like a private key, which must never be shared; use the address"
            " and peer ID that `gossip-price keys show --json` prints"
        )
