"""The progress bar of `export`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager


@contextmanager
def show_progress(last: int | None, *, is_wanted: bool) -> Iterator[Callable[[int, int], None]]:
    """Give a function that takes the current round and the number of prices so far.

    Progress is measured in time up to the round `last`, because counting the rows would read them
    all. The bar appears only if standard error is a terminal.
    """
    if not (is_wanted and sys.stderr and sys.stderr.isatty()):
        yield lambda *_: None
        return
    from rich import console, progress  # noqa: PLC0415  # slow to import

    first: int | None = None
    with progress.Progress(
        progress.TextColumn("{task.description}"),
        progress.BarColumn(),
        progress.TaskProgressColumn(),
        progress.TimeRemainingColumn(),
        console=console.Console(stderr=True),
        transient=True,
        redirect_stdout=False,
    ) as bar:
        task = bar.add_task("exporting", total=None)

        def update(round_: int, count: int) -> None:
            nonlocal first
            first = round_ if first is None else first
            total = max(1, abs((last or first) - first))
            text = f"exporting: {count:,} prices"
            bar.update(task, total=total, completed=abs(round_ - first), description=text)

        yield update
