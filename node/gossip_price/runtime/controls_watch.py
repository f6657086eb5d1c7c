"""Follows the controls of the operator or of `up`, in the file beside the network file."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import Final

import msgspec

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.polled_file import PolledFile
from gossip_price.config.settings import SettingsError
from gossip_price.parsing.problems import Problem
from gossip_price.pricing.price_check import EditPolicy
from gossip_price.spec.controls import CONTROLS_BYTES_MAX, CONTROLS_FILE, Controls
from gossip_price.spec.parts import MAX_ROLLOUT_CHANGE_BP
from gossip_price.system.user_files import (
    MissingFileError,
    UserFileError,
    read_text,
    require_regular,
)

log = logging.getLogger(__name__)

_KEPT: Final = "the node keeps the controls that it has"


class ControlsWatch:
    """Knows the controls from its creation on. A file that becomes unusable is logged and ignored.

    `pricing` is the `digest_pricing` of this node's variables. `max_edit_bp` overrides the file.
    Raises SettingsError if the file is unusable from the start, because it may halt a pair, unless
    the node `has_manifest`.
    """

    def __init__(
        self,
        network_file: Path,
        *,
        pricing: str,
        max_edit_bp: int | None,
        has_manifest: bool = False,
    ) -> None:
        self._path = network_file.parent / CONTROLS_FILE
        self._file = PolledFile(self._path, SystemClock())
        self._pricing = pricing
        self._max_edit_bp = max_edit_bp
        self.controls = Controls()
        self._logged = ""
        if has_manifest:
            self.poll()
        elif reason := self._read():
            message = f"{reason}; it may halt a pair, so restore the file, or delete it"
            raise SettingsError([Problem(str(self._path), None, message, is_sentence=True)])

    def get_edit_policy(self) -> EditPolicy:
        """Return the limit for edits, and the pairs that are confirmed for this node's settings."""
        limit_bp = self._max_edit_bp or self.controls.max_rollout_change or MAX_ROLLOUT_CHANGE_BP
        confirmed = self.controls.confirmed
        if confirmed is None or confirmed.settings != self._pricing:
            return EditPolicy(limit_bp)
        return EditPolicy(limit_bp, confirmed)

    def poll(self) -> None:
        """Apply changes. Call this periodically."""
        if not self._file.needs_reading():
            return
        reason = self._read()
        if reason and reason != self._logged:
            fields = {"path": str(self._path), "reason": reason, "detail": _KEPT}
            log.warning("controls_refused", extra=fields)
        self._logged = reason

    def _read(self) -> str:
        """Read the file, and return why it is unusable, if so."""
        try:
            text = read_text(self._path, limit=CONTROLS_BYTES_MAX, check=require_regular)
            controls = msgspec.json.decode(text, type=Controls)
        except MissingFileError:
            return ""  # there is no operator
        except UserFileError as error:
            self._file.forget()
            return error.reason
        except msgspec.DecodeError as error:
            return str(error)
        self.controls = controls
        return ""
