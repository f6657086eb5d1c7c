"""Follows the members' names in the file beside the network file, and in the manifest."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.polled_file import PolledFile
from gossip_price.network.member_names import NAMES_BYTES_MAX, NAMES_FILE, decode_names
from gossip_price.system.user_files import (
    MissingFileError,
    UserFileError,
    read_text,
    require_regular,
)

if TYPE_CHECKING:
    from gossip_price.runtime.manifest_watch import ManifestWatch

log = logging.getLogger(__name__)

_KEPT: Final = "the node keeps the names that it has, and prices are not affected"


class NameWatch:
    """Knows the members' names from its creation on. The manifest's names override the file's.

    If the file is unreadable or invalid, that is logged once and its last names stay in use.
    Only `node -f` has a `manifest`. `up -f` copies the names to the file once, when it starts.
    """

    def __init__(self, network_file: Path, manifest: ManifestWatch | None) -> None:
        self._path = network_file.parent / NAMES_FILE
        self._file = PolledFile(self._path, SystemClock())
        self._manifest = manifest
        self._text: str | None = None
        self._in_file: Mapping[str, str] = {}
        self._names: Mapping[str, str] = {}
        self._logged = ""
        self.poll()

    def get_names(self) -> Mapping[str, str]:
        """Return the names by EIP-55 address. Some of the addresses may not be members."""
        return self._names

    def poll(self) -> None:
        """Apply edits. Call this after `RestartCheck.poll`, which rereads the manifest."""
        try:
            self._read_file()
        except UserFileError as error:
            self._text = None
            self._file.forget()
            self._warn(error.reason)
        except ValueError as error:
            self._warn(str(error))
        in_manifest = {} if self._manifest is None else self._manifest.get_saved_names()
        self._names = {**self._in_file, **in_manifest}

    def _read_file(self) -> None:
        if not self._file.needs_reading():
            return
        try:
            text = read_text(self._path, limit=NAMES_BYTES_MAX, check=require_regular)
        except MissingFileError:
            text = "{}"
        if text != self._text:
            self._text = text
            self._in_file = decode_names(text)
            self._logged = ""

    def _warn(self, reason: str) -> None:
        if reason != self._logged:
            self._logged = reason
            fields = {"path": str(self._path), "reason": reason, "detail": _KEPT}
            log.warning("member_names_refused", extra=fields)
