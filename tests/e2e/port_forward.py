"""Runs `kubectl port-forward`, and restarts it on demand after it exits."""

from __future__ import annotations

import re
import subprocess
import threading
import time
from typing import Final

from e2e.cluster import Cluster

_LINE: Final = re.compile(r"Forwarding from 127\.0\.0\.1:(\d+) -> ")
_OPEN_S: Final = 30.0


class PortForward:
    """Forwards a free local port to `port` of `target` (`pod/…`, `svc/…`)."""

    def __init__(self, cluster: Cluster, namespace: str, target: str, port: int) -> None:
        self._command = (
            *("kubectl", "--kubeconfig", str(cluster.kubeconfig), "-n", namespace),
            *("port-forward", "--address", "127.0.0.1", target, f":{port}"),
        )
        self._process: subprocess.Popen[str] | None = None
        self._port = 0
        self._reader: threading.Thread | None = None
        self._lock = threading.Lock()

    def open(self) -> int:
        """Return the local port, starting kubectl if it is not running.

        Raises ConnectionError if forwarding does not start.
        """
        with self._lock:
            if self._process is None or self._process.poll() is not None:
                self._stop()
                self._start()
            return self._port

    def close(self) -> None:
        """Stop forwarding. A later call to `open` restarts it."""
        with self._lock:
            self._stop()

    def _start(self) -> None:
        self._process = subprocess.Popen(
            self._command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        _OPEN.add(self)
        output: list[str] = []
        self._reader = threading.Thread(
            target=self._read, args=(self._process, output), daemon=True
        )
        self._reader.start()
        deadline = time.monotonic() + _OPEN_S
        while time.monotonic() < deadline and self._process.poll() is None:
            found = next((match for line in list(output) if (match := _LINE.search(line))), None)
            if found:
                self._port = int(found.group(1))
                return
            time.sleep(0.05)
        self._stop()
        raise ConnectionError(f"{' '.join(self._command)}: {''.join(output).strip()}")

    @staticmethod
    def _read(process: subprocess.Popen[str], output: list[str]) -> None:
        # Keep draining the output, because a full pipe would block kubectl.
        assert process.stdout is not None
        with process.stdout as lines:
            for line in lines:
                output.append(line)
                del output[:-50]

    def _stop(self) -> None:
        process = self._process
        self._process = None
        if process is not None and process.poll() is None:
            process.kill()
        if process is not None:
            process.wait()
        if self._reader is not None:
            self._reader.join()
            self._reader = None
        _OPEN.discard(self)


_OPEN: Final[set[PortForward]] = set()


def close_all() -> None:
    """Close all open port-forwards. Each one can be reopened with `open`."""
    for forward in list(_OPEN):
        forward.close()
