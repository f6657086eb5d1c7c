"""Samples a value in a background thread while a test runs."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from types import TracebackType
from typing import Self


class Watch[T]:
    """Calls `sample` every `every_s` seconds and appends (monotonic time, result) to `samples`.

    If a call raises an exception, sampling stops and the test fails when the context exits.
    """

    def __init__(self, sample: Callable[[], T], every_s: float = 1.0) -> None:
        self._sample = sample
        self._every_s = every_s
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._failure: Exception | None = None
        self.samples: list[tuple[float, T]] = []

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._stop.set()
        self._thread.join(60)
        if error is None and self._failure is not None:
            raise AssertionError("background sampling failed") from self._failure

    def list_changes(self) -> list[T]:
        """Return the sampled values without consecutive duplicates."""
        values = [value for _, value in self.samples]
        return [now for before, now in zip([None, *values], values, strict=False) if now != before]

    def _run(self) -> None:
        while not self._stop.is_set():
            try:
                self.samples.append((time.monotonic(), self._sample()))
            except Exception as error:  # noqa: BLE001  # __exit__ raises it.
                self._failure = error
                return
            self._stop.wait(self._every_s)
