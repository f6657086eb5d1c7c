"""Keep the record of unchanged prices in a file, so that a restart revives no frozen source."""

from __future__ import annotations

import asyncio
import logging
import zlib
from pathlib import Path
from typing import Final

import msgspec

from gossip_price.ports import Clock
from gossip_price.pricing.unchanged import Unchanged
from gossip_price.system.atomic_file import open_atomic

WRITE_INTERVAL_MS: Final = 600_000

log = logging.getLogger(__name__)


class _Saved(msgspec.Struct):
    """The file's content. It is JSON, compressed with zlib, whose checksum reveals any damage.

    `mono_ms` is the time of the write, by the clock of the record.
    """

    record: Unchanged
    mono_ms: int


def locate_unchanged(journal: Path) -> Path:
    """Return the path of the file that belongs to a journal."""
    return journal.with_name(journal.name + ".unchanged")


class UnchangedFile:
    """Loads and saves `record`. A file that cannot be read or written only restarts the timers."""

    def __init__(self, path: Path, clock: Clock) -> None:
        self._path = path
        self._clock = clock
        self.record = self._load()
        self._due_ms = clock.now().mono_ms
        self._writing: asyncio.Task[None] | None = None
        self._is_failing = False

    def poll(self) -> None:
        """Start a write if one is due. Call this periodically."""
        now = self._clock.now()
        is_writing = self._writing is not None and not self._writing.done()
        if is_writing or now.mono_ms < self._due_ms:
            return
        self._due_ms = now.mono_ms + WRITE_INTERVAL_MS
        self._writing = asyncio.create_task(self._save())

    async def aclose(self) -> None:
        """Write the final record."""
        if self._writing is not None:
            await self._writing
        await self._save()

    def _load(self) -> Unchanged:
        try:
            saved = msgspec.json.decode(zlib.decompress(self._path.read_bytes()), type=_Saved)
        except FileNotFoundError:
            return Unchanged()
        except (OSError, zlib.error, msgspec.DecodeError) as error:
            self._warn(f"cannot read {self._path} ({error}); the timers start again")
            return Unchanged()
        # The timers pause from the write until now, because nobody watched the prices meanwhile.
        saved.record.shift(self._clock.now().mono_ms - saved.mono_ms)
        return saved.record

    async def _save(self) -> None:
        now_ms = self._clock.now().mono_ms
        self.record.forget_unused(now_ms)
        saved = _Saved(self.record.omit_empty(), now_ms)
        try:
            # Waiting for the disk must not delay a round.
            await asyncio.to_thread(self._write, msgspec.json.encode(saved))
        except OSError as error:
            if not self._is_failing:
                self._warn(
                    f"cannot write {self._path} ({error.strerror}), so a restart would accept"
                    " frozen prices again; check permissions and free space"
                )
            self._is_failing = True
        else:
            self._is_failing = False

    def _write(self, content: bytes) -> None:
        with open_atomic(self._path, may_replace=True) as file:
            file.write(zlib.compress(content))

    def _warn(self, detail: str) -> None:
        log.warning("frozen_timers_not_kept", extra={"detail": detail})
