"""Runs a read replica, which is `gossip-price node` without a signing key, beside `up`."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import httpx

from gossip_price.adapters.keyfiles import make_keys
from support.localnet.live_network import DEADLINE_S, ROOT, make_environment


class Replica:
    """A listener with a new identity and journal in `directory`, and its HTTP API on `port`.

    `member` is the environment of one of the network's members.
    """

    def __init__(self, member: Mapping[str, str], directory: Path, port: int) -> None:
        self.port = port
        self.url = f"http://127.0.0.1:{port}"
        self.log = directory / "log"
        self.peer_id = make_keys(directory).peer_id
        self._settings = {
            "GP_NETWORK_FILE": member["GP_NETWORK_FILE"],
            "GP_BOOTSTRAPADDR": member["GP_BOOTSTRAPADDR"],
            "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
            "GP_HTTPADDR": f"127.0.0.1:{port}",
            "GP_LOGFORMAT": "json",
            "GP_IDENTITYKEY_FILE": str(directory / "identity.key"),
            "GP_JOURNAL_FILE": str(directory / "journal.sqlite"),
        }

    def admit(self) -> None:
        """List the replica in the network file, which the nodes read within five seconds."""
        path = Path(self._settings["GP_NETWORK_FILE"])
        network = json.loads(path.read_text())
        network.setdefault("peers", {}).setdefault("listeners", []).append(self.peer_id)
        path.with_suffix(".new").write_text(json.dumps(network))
        path.with_suffix(".new").replace(path)

    @contextmanager
    def run(
        self, code: Path = ROOT, program: str = "", **settings: str
    ) -> Iterator[subprocess.Popen[bytes]]:
        """Run the source checkout `code` with further GP_* settings.

        `program` is Python code that replaces the entry point.
        """
        entry = ("-c", program) if program else ("-m", "gossip_price")
        with self.log.open("w") as log:
            process = subprocess.Popen(
                [sys.executable, *entry, "node"],
                env=make_environment(code) | self._settings | settings,
                stdout=log,
                stderr=log,
            )
        try:
            yield process
        finally:
            process.terminate()
            process.wait(DEADLINE_S)

    def wait_for(
        self, path: str, is_done: Callable[[httpx.Response], Any] = lambda got: got.is_success
    ) -> httpx.Response:
        """Poll `path` until the response satisfies `is_done`, and return it."""
        end = time.monotonic() + DEADLINE_S
        text = ""
        with httpx.Client(base_url=self.url, timeout=DEADLINE_S, trust_env=False) as client:
            while time.monotonic() < end:
                with suppress(httpx.TransportError):
                    response = client.get(path)
                    if is_done(response):
                        return response
                    text = response.text
                time.sleep(0.2)
        raise AssertionError(f"{path} still returns {text[:500]}\n{self.log.read_text()[-3000:]}")
