"""Repeats the checks of a start whenever their inputs change, and applies nothing.

A running node outlives many mistakes in its files. Without this, they would show only at the next
reboot, possibly at several members at once.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Final

from gossip_price.adapters.libp2p.addresses import parse_bootstrap
from gossip_price.adapters.network_file import NetworkWatch
from gossip_price.config.settings import Settings, check_against, check_files
from gossip_price.network.document import DocumentError, NetworkFile
from gossip_price.runtime.site import read_wall_ms

if TYPE_CHECKING:
    from gossip_price.runtime.manifest_watch import ManifestWatch

log = logging.getLogger(__name__)

_REMEDY: Final = "the node keeps running as it is; correct this before it restarts"


class RestartCheck:
    """Knows whether the node would start with its files as they are now.

    `settings` are those of this process. `check_sources` raises an error if the price sources
    cannot be built.
    """

    def __init__(
        self,
        settings: Settings,
        watch: NetworkWatch,
        manifest: ManifestWatch | None,
        check_sources: Callable[[Settings, NetworkFile], None] | None = None,
    ) -> None:
        self._settings = settings
        self._watch = watch
        self._manifest = manifest
        self._check_sources = check_sources
        #: The inputs of the latest check. A manifest may have changed while the node was starting.
        self._checked = None if manifest else self._describe_inputs()
        self._logged = ""
        #: What would fail a start, such as "network file", or None.
        self.culprit: str | None = None

    def poll(self) -> None:
        """Check again if an input has changed. Call this after each poll of the network file."""
        inputs = self._describe_inputs()
        if inputs == self._checked:
            return
        self._checked = inputs
        checks = {
            "network file": lambda: check_bootstrap(self._watch.network.peers.bootstrap),
            "manifest or settings" if self._manifest else "settings": self._check_settings,
        }
        for subject, check in checks.items():
            try:
                check()
            except Exception as error:  # noqa: BLE001  # what would end a start must not end this run
                self._fail(subject, str(error))
                return
        self.culprit = None
        self._logged = ""

    def _fail(self, culprit: str, reason: str) -> None:
        self.culprit = culprit
        if reason != self._logged:
            self._logged = reason
            log.error("restart_would_fail", extra={"reason": reason, "detail": _REMEDY})

    def _check_settings(self) -> None:
        chain = self._watch.chain
        if self._manifest is None:
            settings = self._settings
            check_files(settings)
        else:
            settings = self._manifest.load_saved_settings(chain)
        check_against(settings, chain, read_wall_ms() // 1000)
        if self._check_sources is not None:
            self._check_sources(settings, self._watch.network)

    def _describe_inputs(self) -> object:
        """Return a value that changes with the epochs and with each file that the check reads."""
        settings = self._settings
        paths = [settings.database_url_file, settings.source_proxy_file, settings.source_ca_file]
        text = None
        if self._manifest is not None:
            text = self._manifest.read_text()
            paths += self._manifest.list_saved_files()
        versions = [_read_version(path) for path in paths if path is not None]
        return self._watch.network, self._watch.get_current().hash, text, versions


def check_bootstrap(addresses: Iterable[str]) -> None:
    """Raise DocumentError for an invalid bootstrap address. A node reads them only at a start."""
    for address in addresses:
        try:
            parse_bootstrap(address)
        except ValueError as error:
            raise DocumentError(f"network file: peers.bootstrap: {address!r}: {error}") from error


def _read_version(path: Path) -> tuple[int, ...] | None:
    try:
        status = path.stat()
    except (OSError, ValueError):
        return None
    return status.st_ino, status.st_size, status.st_ctime_ns
