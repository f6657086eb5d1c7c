"""Prints the banner and log of `up` to stdout, as readable text or as JSON."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterable, Mapping, Sequence

from rich.console import Console

from gossip_price.localnet import banner
from gossip_price.localnet.console import JsonLog, LiveLog, Log
from gossip_price.localnet.data_directory import (
    DataDirectory,
    DataDirectoryError,
    Identity,
    LocalNetwork,
)
from gossip_price.localnet.supervisor import ChildEvent, Exited, Line, Restarted


class Display:
    """The output of one run of `up`."""

    def __init__(self, *, json: bool) -> None:
        self._json = json
        self._directory: DataDirectory | None = None
        self._labels: dict[str, str] = {}
        self._log = self._make_log((), self._labels)

    def set_network(
        self, directory: DataDirectory, network: LocalNetwork, warned: Iterable[str] = ()
    ) -> None:
        """Label nodes with their names and member numbers in `network` from now on.

        `warned` has the warnings about sources that were printed at start-up.
        """
        self._directory = directory
        self._labels = banner.make_labels(network)
        self._log = self._make_log(network.nodes, self._labels, warned)

    def show_start(self, start: banner.Start, now_s: int) -> None:
        """Print the startup banner, or the `started` event in JSON mode."""
        if self._json:
            self._log.log_event("started", "", **banner.make_fields(start, now_s))
            return
        console = Console(highlight=False)
        for line in banner.make_lines(start, now_s):
            style = "bold yellow" if "SIMULATED" in line else ""
            console.print(line, style=style, markup=False, soft_wrap=True)

    def log_event(self, event: str, text: str) -> None:
        """Log a message from `up` itself."""
        self._log.log_event(event, text)

    def warn(self, event: str, text: str) -> None:
        """Log a warning from `up` itself."""
        self._log.log_event(
            event, f"warning: {text}", style="bold yellow", level="warning", detail=text
        )

    def handle_event(self, event: ChildEvent) -> None:
        """Log a child process's output line, exit or restart."""
        label = self._labels.get(event.name, event.name)
        match event:
            case Line(name, text):
                if "epoch_entered" in text:
                    self._refresh_labels()
                self._log.read(name, text)
            case Exited(name, how, pause_s):
                text = f"{label} exited ({how}), restarting in {pause_s:.1f} s"
                self._log.log_event(
                    "child_died", text, style="bold red", child=name, how=how, pause_s=pause_s
                )
            case Restarted(name, pid):
                text = f"{label} restarted (process {pid})"
                self._log.log_event("child_restarted", text, style="green", child=name, pid=pid)

    def _refresh_labels(self) -> None:
        """Reload the network file and update the labels to the newest epoch's member numbers."""
        # Keep the old labels if the file is damaged. The nodes also keep their last valid copy.
        with contextlib.suppress(DataDirectoryError):
            network = None if self._directory is None else self._directory.load()
            if network is not None:
                self._labels.update(banner.make_labels(network))

    def _make_log(
        self, nodes: Sequence[Identity], labels: Mapping[str, str], warned: Iterable[str] = ()
    ) -> Log:
        if self._json:
            return JsonLog(lambda text: print(text, end="", flush=True), time.time)
        members = {node.member.address: node.name for node in nodes}
        return LiveLog(Console(highlight=False), members, labels, time.time, source_warnings=warned)
