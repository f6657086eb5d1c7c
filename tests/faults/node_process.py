"""Starts node processes, either from a fork server or as separate programs.

The `multiprocessing` fork server preloads the node's modules, which makes restarts fast.
"""

from __future__ import annotations

import ctypes
import multiprocessing
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from multiprocessing.context import ForkServerProcess
from pathlib import Path
from typing import Any, Final, TextIO

from gossip_price.localnet import tether

_CONTEXT: Final = multiprocessing.get_context("forkserver")
_CONTEXT.set_forkserver_preload(
    [
        "pytest",
        "faults.island_node",
        "faults.watched_node",
        "gossip_price.adapters.libp2p.library.transport",
    ]
)
_PR_SET_PDEATHSIG: Final = 1


class ForkedProcess:
    """A child process of the fork server."""

    def __init__(self, target: Callable[..., None], *arguments: Any) -> None:
        self._process: ForkServerProcess = _CONTEXT.Process(target=target, args=arguments)
        self._process.start()

    @property
    def pid(self) -> int:
        return self._process.pid or -1

    def is_running(self) -> bool:
        return self._process.exitcode is None

    def wait(self, seconds: float) -> None:
        self._process.join(seconds)
        if self._process.exitcode is None:
            raise TimeoutError(f"process {self.pid} did not exit within {seconds} s")


class ProgramProcess:
    """A subprocess with its own environment that is terminated whenever the test process exits."""

    def __init__(self, command: Sequence[str], environment: Mapping[str, str], log: Path) -> None:
        with log.open("ab") as file:
            self._process = subprocess.Popen(
                [sys.executable, "-I", "-S", tether.__file__, str(os.getpid()), *command],
                env=dict(environment),
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
            )

    @property
    def pid(self) -> int:
        return self._process.pid

    def is_running(self) -> bool:
        return self._process.poll() is None

    def wait(self, seconds: float) -> None:
        try:
            self._process.wait(seconds)
        except subprocess.TimeoutExpired as error:
            raise TimeoutError(str(error)) from error


def tie_to_parent() -> None:
    """Have the kernel kill this process when its parent exits."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl(PR_SET_PDEATHSIG)")


def redirect_output(path: str) -> None:
    """Redirect stdout and stderr to a file, including the output of C libraries."""
    file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    stream: TextIO
    for stream in (sys.stdout, sys.stderr):
        stream.flush()
    for number in (1, 2):
        os.dup2(file, number)
    os.close(file)
