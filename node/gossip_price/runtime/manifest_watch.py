"""Rereads the manifest of `node -f` during a change of epochs, so that no restart is needed.

At other times the file is not read, so an edit alone never changes a price.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import Any, Final

from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.settings import Settings, SourceSettings
from gossip_price.network.document import Document, DocumentError
from gossip_price.network.epochs import EpochChain
from gossip_price.parsing.problems import ProblemsError, get_field_names
from gossip_price.runtime.source_switch import SourceSwitch
from gossip_price.spec.parse import describe_unlisted

log = logging.getLogger(__name__)

_RELOADED: Final = frozenset(get_field_names(SourceSettings))
_IS_COPY: Final = (
    "this node cannot reread its manifest, which is a pipe or systemd's copy; if you have edited"
    " it, restart the node, and install this release's unit to avoid that next time"
)
_KEPT: Final = "the node keeps its rules, and observes no new pair until the manifest is corrected"

MakeSource = Callable[[Settings, EpochChain], HttpPriceSource]


class ManifestWatch:
    """Follows one manifest. `given` holds the raw settings that override it."""

    def __init__(self, manifest: HostManifest, given: Mapping[str, Any]) -> None:
        self._manifest = manifest
        self._given = given
        self._at_start = self._applied = manifest.make_variables(given)
        self._text: str | None = None
        #: The epochs when the manifest was last valid, the newest epoch seen, and the epoch from
        #: which a changed manifest applies.
        self._covered: tuple[Document, ...] = ()
        self._newest: Document
        self._first: Document
        self._is_incomplete = False
        self.is_invalid = False

    def start(self, chain: EpochChain, now_s: int) -> None:
        """Take the epochs at startup. Raises DocumentError if they are another network's."""
        self._newest, self._first = chain.newest, chain.list_ahead(now_s)[:2][-1]
        self._manifest.review(chain, now_s)
        self._accept(self._manifest, chain, now_s)

    def poll(
        self, chain: EpochChain, now_s: int, switch: SourceSwitch | None, make_source: MakeSource
    ) -> None:
        """Reread the manifest if an epoch is new or pending, or if it still has to be corrected."""
        added = [one for one in chain.documents if one.epoch > self._newest.epoch]
        self._newest = chain.newest
        if added and self._first.start <= now_s:
            self._first = added[0]
        if switch is None or not self._manifest.is_live:
            if added:
                self._manifest.review(chain, now_s)
            if added and switch is not None:
                self._manifest.warn("manifest_needs_restart", _IS_COPY)
            return
        if not (added or now_s < chain.newest.start or self.is_invalid or self._is_incomplete):
            return
        if (text := self._manifest.read_text()) == self._text and not added:
            return
        self._text = text
        try:
            self._apply(chain, now_s, switch, make_source)
        except (ProblemsError, DocumentError) as error:
            self.is_invalid = True
            switch.allowed = {pair for one in self._covered for pair in one.pairs}
            log.error("manifest_invalid", extra={"reason": str(error), "detail": _KEPT})
        else:
            self.is_invalid, switch.allowed = False, None

    def _apply(
        self, chain: EpochChain, now_s: int, switch: SourceSwitch, make_source: MakeSource
    ) -> None:
        manifest = self._manifest.reread()
        settings = manifest.load_settings(self._given)
        variables = manifest.make_variables(self._given)
        manifest.review(chain, max(now_s, self._first.start))
        if any(one.simulated for one in settings.sources) != switch.current.simulated:
            raise DocumentError("a change between simulated and real sources needs a restart")
        if _list_changed(self._applied, variables) & _RELOADED:
            switch.prepare(make_source(settings, chain), self._first)
            log.info("manifest_reloaded", extra={"epoch": self._first.epoch})
        if names := sorted(_list_changed(self._at_start, variables) - _RELOADED):
            manifest.warn("manifest_needs_restart", f"restart the node to apply {', '.join(names)}")
        self._applied = variables
        self._accept(manifest, chain, now_s)

    def _accept(self, manifest: HostManifest, chain: EpochChain, now_s: int) -> None:
        self._manifest, self._covered = manifest, chain.list_ahead(now_s)
        self._is_incomplete = describe_unlisted(manifest.spec, [chain.newest]) is not None


def _list_changed(before: Mapping[str, str], after: Mapping[str, str]) -> set[str]:
    return {name for name, _ in before.items() ^ after.items()}
