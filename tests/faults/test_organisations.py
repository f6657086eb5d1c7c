"""The commands of docs/organisations.md take separate hosts from nothing to verified prices."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import asyncpg
import pytest

from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.markets.presets import make_coinbase_like
from gossip_price.markets.source_mapping import format_sources
from gossip_price.network.keys import generate_secret
from gossip_price.network.transports import TransportChoice, make_transport_variables
from support.localnet.guide import (
    EXCHANGES,
    FOUNDERS,
    NEWCOMER,
    Organisation,
    found_network,
    propose_change,
    read_block,
    read_signer,
)
from support.localnet.live_network import DEADLINE_S, find_free_ports
from support.signers.fake_web3signer import FakeWeb3Signer

NAMES = (*FOUNDERS, NEWCOMER)


def query(url: str, statement: str) -> list[Any]:
    async def run() -> list[Any]:
        connection = await asyncpg.connect(url)
        try:
            return list(await connection.fetch(statement))
        finally:
            await connection.close()

    return asyncio.run(run())


class Hosts:
    """Four organisations, each with a directory, two loopback ports and a database.

    As in the guide, Globex signs with a keystore and Initech with a remote signer.
    """

    def __init__(
        self,
        work_dir: Path,
        postgres: EmbeddedPostgres,
        transport: TransportChoice,
        stack: ExitStack,
    ) -> None:
        self._stack, self._work_dir = stack, work_dir
        self._processes: list[subprocess.Popen[str]] = []
        first = find_free_ports(2 * len(NAMES) + 1)
        self._ports = {name: first + 1 + 2 * number for number, name in enumerate(NAMES)}
        self.everyone = []
        for number, name in enumerate(NAMES):
            database = f"{name}_{time.monotonic_ns()}"
            query(postgres.get_url("postgres"), f"CREATE DATABASE {database}")
            variables = {"PUBLIC_HOST": "localhost", "DATABASE_URL": postgres.get_url(database)}
            variables |= make_transport_variables(transport, number)
            self.everyone.append(Organisation(name, work_dir, variables))
        acme, globex, initech, umbrella = self.everyone
        acme.variables["SIGNER"] = umbrella.variables["SIGNER"] = read_signer("acme")
        globex.key_block, globex.variables["SIGNER"] = 1, read_signer("globex")
        (globex.directory / "password").touch(mode=0o600)
        (globex.directory / "password").write_text("correct horse battery staple\n")
        remote = stack.enter_context(FakeWeb3Signer().serve())
        initech.key_block, initech.variables["SIGNER"] = 2, remote.add_key(generate_secret())
        self._start(Organisation("feed", work_dir), f"gossip-price feed --port {first}")
        source = make_coinbase_like("simulated", f"http://127.0.0.1:{first}", simulated=True)
        self._sources = f"'{format_sources((source,))}'"

    def found(self) -> None:
        edits = {
            f"{name}.example/tcp/8000": f"localhost/tcp/{self._ports[name]}" for name in FOUNDERS
        }
        found_network(self.everyone, edits | {"1m --settle 10s": "2s --settle 1s"})

    def start_node(self, one: Organisation) -> None:
        port = self._ports[one.name]
        edits = {
            "0.0.0.0": "127.0.0.1",  # noqa: S104  # replaced, not bound
            "tcp/8000": f"tcp/{port}",
            ":8080": f":{port + 1}",
            ",".join(EXCHANGES): self._sources,
            "GP_MINSOURCES: 2": "GP_MINSOURCES: 1",
        }
        self._start(one, read_block("On a host", edits=edits))

    def wait_for_verified(self, one: Organisation, pair: str, signer: Organisation) -> None:
        """Wait until `one` has stored a price with the signature of `signer`, and check it."""
        url = one.variables["DATABASE_URL"]
        address = json.loads((one.directory / f"{signer.name}.json").read_text())["address"]

        def is_stored() -> bool:
            with suppress(asyncpg.UndefinedTableError):
                rows = query(url, "SELECT pair, sign_data FROM prices")
                return any(row["pair"] == pair and address in row["sign_data"] for row in rows)
            return False

        self._wait(f"{one.name} has no {pair} price signed by {signer.name}", is_stored)
        block = read_block("On a host", 1, {":8080": f":{self._ports[one.name] + 1}"})
        self._wait(f"{one.name}: the checks fail", lambda: one.attempt(block)[0] == 0)

    def _wait(self, problem: str, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + DEADLINE_S
        while not is_done():
            is_running = all(process.poll() is None for process in self._processes)
            if not is_running or time.monotonic() > deadline:
                logs = sorted(path for path in self._work_dir.iterdir() if path.is_file())
                pytest.fail("\n".join([problem, *(log.read_text()[-3000:] for log in logs)]))
            time.sleep(0.3)

    def _start(self, one: Organisation, block: str) -> None:
        process = one.start(block, self._work_dir / f"{one.name}.log")
        self._processes.append(process)
        self._stack.callback(stop, process)


def stop(process: subprocess.Popen[str]) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


@pytest.fixture
def hosts(
    work_dir: Path, postgres: EmbeddedPostgres, transport: TransportChoice
) -> Iterator[Hosts]:
    """The network after the founders have started their nodes."""
    with ExitStack() as stack:
        hosts = Hosts(work_dir, postgres, transport, stack)
        hosts.found()
        for one in hosts.everyone[:3]:
            hosts.start_node(one)
        yield hosts


def test_three_organisations_store_verified_prices_without_sharing_a_key(hosts: Hosts) -> None:
    acme, globex, initech, _ = hosts.everyone
    for one, signer in ((acme, globex), (globex, initech), (initech, acme)):
        hosts.wait_for_verified(one, "ETH-USD", signer)
    for one, signing in ((acme, ["signing.key"]), (globex, ["signing.json"]), (initech, [])):
        assert {path.name for path in one.directory.glob("keys/*")} == {"identity.key", *signing}


@pytest.mark.long
def test_fourth_organisation_and_second_pair_join_without_a_restart(hosts: Hosts) -> None:
    acme, globex, _, umbrella = hosts.everyone
    hosts.wait_for_verified(acme, "ETH-USD", globex)
    assert "planned    3 of 4 must sign" in propose_change(hosts.everyone, lead_s=20)
    for one in hosts.everyone[:3]:
        one.run(read_block("Review and adopt", 1))
    hosts.start_node(umbrella)
    for one in hosts.everyone:
        hosts.wait_for_verified(one, "BTC-USD", umbrella)
