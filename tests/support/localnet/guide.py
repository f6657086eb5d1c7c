"""Runs the commands of the host guide and docs/run/organisations.md, in a directory per member."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Final

from support import manual
from support.localnet.live_network import DEADLINE_S, find_free_ports, make_environment

HOST: Final = "guides/host.md"
JOINT: Final = "run/organisations.md"
FOUNDERS: Final = ("acme", "globex", "initech", "umbrella")
NEWCOMER: Final = "hooli"
#: The guide's price sources, which tests must replace: they are real exchanges.
EXCHANGES: Final = ("coinbase", "kraken", "bitstamp")
EXCHANGES_IN_SPEC: Final = ", ".join(f"{{name: {name}}}" for name in EXCHANGES)

Edits = Mapping[str, str]


def read_block(page: str | Path, heading: str, number: int = 0, edits: Edits | None = None) -> str:
    """Return a shell block as `manual.read_block` does, provided that it names no exchange."""
    block = manual.read_block(page, heading, number, edits)
    assert not any(name in block for name in EXCHANGES), f"{heading} would contact an exchange"
    return block


def check_output(page: str, heading: str, output: str, *phrases: str, number: int = 0) -> None:
    """Assert that each phrase is both in `output` and in the output that the section shows."""
    shown = manual.read_block(page, heading, number, language="text")
    for phrase in phrases:
        assert phrase in shown, f"{page}, {heading}: {phrase!r} is not shown"
        assert phrase in output, f"{phrase!r} is not in:\n{output}"


@dataclass
class Organisation:
    """An organisation's directory and shell variables."""

    name: str
    parent: Path
    variables: dict[str, str] = field(default_factory=dict)
    #: Shell code that runs before each block, such as a function that wraps a command.
    preamble: str = ""
    #: The block that generates its keys.
    key_block: str = read_block(HOST, "Generate keys")

    def __post_init__(self) -> None:
        self.directory = self.parent / self.name
        self.directory.mkdir()

    def start(self, block: str, output: Path) -> subprocess.Popen[str]:
        """Start a block as the leader of a new process group."""
        environment = make_environment() | {"ORG": self.name} | self.variables
        environment["PATH"] = f"{Path(sys.executable).parent}:{environment['PATH']}"
        with output.open("w") as file:
            return subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", f"{self.preamble}\n{block}"],
                cwd=self.directory,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=subprocess.STDOUT,
                text=True,
                start_new_session=True,
            )

    def attempt(self, block: str, timeout_s: float = DEADLINE_S) -> tuple[int, str]:
        """Run a block and return its exit code and output."""
        output = self.parent / f"{self.name}.out"
        process = self.start(block, output)
        try:
            return process.wait(timeout_s), output.read_text()
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()

    def run(self, block: str, timeout_s: float = DEADLINE_S) -> str:
        """Run a block that must succeed, and return its output."""
        code, output = self.attempt(block, timeout_s)
        assert code == 0, f"{self.name}: {block}\n{output}"
        return output

    def send(self, name: str, others: Iterable[Organisation], save_as: str | None = None) -> None:
        """Give a file to other organisations, after checking that it has no private key."""
        text = (self.directory / name).read_text()
        keys = [path.read_text().strip() for path in self.directory.glob("keys/*.key")]
        assert keys
        assert not any(key in text for key in keys)
        for other in others:
            if other is not self:
                shutil.copyfile(self.directory / name, other.directory / (save_as or name))


@contextmanager
def serve_network(user: Organisation, page: str) -> Iterator[Callable[[str], Decimal]]:
    """Follow a page's "Run the network", and yield a function that waits for a pair's price."""
    port = find_free_ports(5)
    output = user.parent / "up.out"

    def wait_for_price(pair: str) -> Decimal:
        command = read_block(page, "Run the network", 1, {"8081": str(port + 1), "ACME-USD": pair})
        end_s = time.monotonic() + DEADLINE_S
        while True:
            code, text = user.attempt(command)
            if code == 0:
                return Decimal(json.loads(text)["prices"][0]["price"])
            assert time.monotonic() < end_s, f"{text}\n{output.read_text()}"
            time.sleep(0.5)

    command = read_block(page, "Run the network").strip()
    network = user.start(f"exec {command} --port {port}", output)
    try:
        yield wait_for_price
    finally:
        network.terminate()
        network.wait(DEADLINE_S)


def run_everywhere(organisations: Sequence[Organisation], block: str) -> list[str]:
    """Run a block in each organisation at the same time, and return the outputs."""
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda one: one.run(block), organisations))


def found_network(founders: Sequence[Organisation], manifest: Edits, addresses: Edits) -> None:
    """Follow "Found the network", with edits to the manifest and to the bootstrap addresses."""
    acme = founders[0]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda one: one.run(one.key_block), founders))
    for one in founders:
        one.send(f"{one.name}.json", founders)
    acme.run(read_block(JOINT, "Write the manifest", edits=manifest))
    written = acme.run(read_block(JOINT, "Write the network file", edits=addresses))
    acme.send("manifest.yaml", founders)
    acme.send("network.json", founders)
    reviews = run_everywhere(founders, read_block(HOST, "Review the network file"))
    check_output(HOST, "Review the network file", reviews[0], "trusted hash", "ETH-USD")
    _compare_fingerprints([written, *reviews])


def introduce(newcomer: Organisation, founders: Sequence[Organisation]) -> None:
    """Generate a newcomer's keys, and exchange the public files with the founders."""
    newcomer.run(newcomer.key_block)
    newcomer.send(f"{newcomer.name}.json", founders)
    founders[0].send("manifest.yaml", [newcomer])
    for one in founders:
        one.send(f"{one.name}.json", [newcomer])


def propose_change(founders: Sequence[Organisation], block: str, lead_s: int) -> str:
    """Have Acme propose with `block` and everyone review it. Return the proposal's output."""
    assert "--lead 1h" in block
    proposal = founders[0].run(block.replace("--lead 1h", f"--lead {lead_s}s"))
    founders[0].send("proposed.json", founders)
    reviews = run_everywhere(founders, read_block(HOST, "Adopt a new network file"))
    check_output(HOST, "Adopt a new network file", reviews[0], "with 1 new epoch", "\nchange ")
    _compare_fingerprints([proposal, *reviews])
    return proposal


def _compare_fingerprints(outputs: Sequence[str]) -> None:
    found = [re.findall(r"^fingerprint +(\S+)$", output, re.MULTILINE) for output in outputs]
    assert len(found[0]) == 1
    assert found == [found[0]] * len(outputs)
