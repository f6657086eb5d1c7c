"""Organisations on hosts that follow the host guide and docs/run/organisations.md."""

from __future__ import annotations

import json
import math
import shlex
import time
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, Final

import pytest

from compat.database import query
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.keys import generate_secret
from support.localnet.guide import (
    EXCHANGES_IN_SPEC,
    FOUNDERS,
    HOST,
    check_output,
    found_network,
    propose_change,
    read_block,
    run_everywhere,
)
from support.localnet.live_network import DEADLINE_S, find_free_ports
from support.localnet.stalls import StallWatch
from support.localnet.systemd_host import Host
from support.signers.fake_web3signer import FakeWeb3Signer

INTERVAL_S: Final = 5
#: Nodes read the network file every 5 s.
ADOPTION_S: Final = 7
MEMBER: Final = "gossip-price-member"
PASSWORD: Final = "correct horse battery staple"
API_KEY: Final = "zqxj-api-key"
PRICES: Final = "SELECT pair, round, sign_data FROM prices"
_EXCUSED_ROUNDS_MAX: Final = 2


class Hosts(ExitStack):
    """The organisations, each with a directory, two loopback ports and a database."""

    def __init__(self, directory: Path, postgres: EmbeddedPostgres) -> None:
        super().__init__()
        self._directory = directory
        self._postgres = postgres
        self._first_port = find_free_ports(2 * (len(FOUNDERS) + 1) + 1)
        self._feed = {
            "name": "simulated",
            "url": f"http://127.0.0.1:{self._first_port}/v2/exchange-rates?currency={{base}}",
            "path": ["data", "rates", "{quote}"],
            "simulated": True,
        }
        self.everyone: list[Host] = []
        self.databases: dict[str, str] = {}
        #: The longest time from a node's start until it listened.
        self.startup_s = 0.0
        self._review_s = 2.0
        #: The rounds during which the machine stalled. It runs all members, so they may be lost.
        self.stalled_rounds: set[int] = set()
        self.enter_context(closing(StallWatch(self._record_stall, time.time_ns)))

    def _record_stall(self, start_ns: int, end_ns: int) -> None:
        first = start_ns // 10**9 // INTERVAL_S * INTERVAL_S
        self.stalled_rounds.update(range(first, end_ns // 10**9 + 1, INTERVAL_S))

    def add(self, name: str) -> Host:
        """Prepare a host, with the files that the guide has its user write in an editor."""
        port = self._first_port + 1 + 2 * len(self.everyone)
        one = self.enter_context(closing(Host(name, self._directory, port=port)))
        self.everyone.append(one)
        self._create_database(one)
        for file, text in {"password": PASSWORD, "paid/key": API_KEY}.items():
            path = one.directory / "secrets" / file
            path.parent.mkdir(exist_ok=True)
            path.touch(mode=0o600)
            path.write_text(f"{text}\n")
        return one

    def _create_database(self, one: Host) -> None:
        """Create the guide's database and roles under unique names, since hosts share a server."""
        name = f"{one.name}_{time.monotonic_ns()}"
        psql = shlex.join([str(self._postgres.psql), self._postgres.get_url("postgres")])
        self.databases[one.name] = self._postgres.get_url(name)
        script = '"$CHECKOUT/deploy/roles.sql"'
        edits = {
            "runuser -u postgres -- psql": psql,
            script: f"<(sed s/prices/{name}/g {script})",
            "//prices_": f"//{name}_",
            "localhost/prices": self.databases[one.name].partition("@")[2],
        }
        one.run(read_block(HOST, "Create the database", 0, edits))

    def found(self, edits: Mapping[str, str] = {}) -> None:
        """Found the network. Globex signs with a keystore and Initech with a remote signer."""
        acme, globex, initech, _ = map(self.add, FOUNDERS)
        acme.start_service("feed", f"exec gossip-price feed --port {self._first_port}")
        globex.key_block = read_block("run/signers.md", "Use a signer on a host")
        initech.key_block = read_block("run/signers.md", "Use a signer on a host", 1)
        remote = self.enter_context(FakeWeb3Signer().serve())
        initech.variables["SIGNER"] = remote.add_key(generate_secret())
        paid = self._feed | {"headers": {"X-Key": {"secret": {"name": "paid", "key": "key"}}}}
        manifest = {
            EXCHANGES_IN_SPEC: json.dumps(paid),
            "minSources: 2": "minSources: 1",
            "interval: 1m": f"interval: {INTERVAL_S}s",
            "settle: 10s": "settle: 1s",
            **edits,
        }
        addresses = {
            f"{one.name}.example/tcp/8000": f"localhost/tcp/{one.port}" for one in self.everyone[:3]
        }
        found_network(self.everyone, manifest, addresses)
        self.wait("the feed", lambda: "http://" in acme.read_log("feed"))

    def start(self, one: Host, block: str) -> None:
        """Run a block that starts the member, and wait until that listens."""
        one.run(block)
        began = time.monotonic()
        self.wait_for_log(one, "listening")
        self.startup_s = max(self.startup_s, time.monotonic() - began)

    def change(self, block: str, spare_s: float = 0) -> tuple[str, int]:
        """Propose, review and adopt an epoch, at least `spare_s` before it starts.

        Returns the proposal's output and the epoch's start. As the guide says, a proposal whose
        review took too long is made again.
        """
        founders = self.everyone[: len(FOUNDERS)]
        needed_s = ADOPTION_S + spare_s
        for _ in range(5):
            began = time.monotonic()
            output = propose_change(founders, block, math.ceil(needed_s + self._review_s))
            self._review_s = time.monotonic() - began
            start = read_json(founders[0], "proposed.json")["epochs"][-1]["start"]
            if time.time() + needed_s < start:
                run_everywhere(founders, read_block(HOST, "Adopt a new network file", 1))
                return output, start
            self._review_s *= 2
        pytest.fail("no review ended within its lead time")

    def wait_for_all_to_sign(self, since: float) -> int:
        """Return a round, not before `since`, that everyone has signed with their current key."""
        addresses = [read_json(one, f"{one.name}.json")["address"] for one in self.everyone]

        def list_rounds() -> list[int]:
            rows = [row for row in query(self.databases["acme"], PRICES) if row["round"] >= since]
            return [row["round"] for row in rows if all(a in row["sign_data"] for a in addresses)]

        self.wait("a round that everyone signed", list_rounds)
        return min(list_rounds())

    def wait_for_prices(self, expected: set[tuple[str, int]]) -> set[tuple[str, int]]:
        """Wait until all databases but one have each pair and round. Return all stored ones.

        A member needs several minutes to catch up on the rounds of its own restart. A few rounds
        may be lost if the machine stalled during them.
        """
        missing = set(expected)
        copies: Counter[tuple[str, int]] = Counter()

        def is_complete() -> bool:
            copies.clear()
            for url in self.databases.values():
                copies.update({(row["pair"], row["round"]) for row in query(url, PRICES)})
            missing.clear()
            for pair, start in expected:
                count = copies[pair, start]
                is_excused = count == 0 and start in self.stalled_rounds
                if count < len(self.databases) - 1 and not is_excused:
                    missing.add((pair, start))
            return not missing

        self.wait(missing, is_complete, lambda: self._read_round(min(r for _, r in missing)))
        lost = {start for _, start in expected - copies.keys()}
        assert len(lost) <= _EXCUSED_ROUNDS_MAX, f"the machine stalled, and {lost} were lost"
        return set(copies)

    def _read_round(self, start: int) -> list[str]:
        """Return what the members have logged about a round, also before their restarts."""
        return [
            f"{log.parent.name}: {line}"
            for log in sorted(self._directory.glob("*/*.log*"))
            for line in log.read_text().splitlines()
            if f"round={start}" in line
        ]

    def check(self, one: Host) -> None:
        """Wait until the guide's checks pass."""
        heading = "Check the member"
        block = read_block(HOST, heading) + read_block(HOST, heading, 1)
        output = ""

        def passes() -> bool:
            nonlocal output
            code, output = one.attempt(block)
            return code == 0 and "all proven" in output and "too few links" not in output

        self.wait(f"the checks of {one.name}", passes)
        check_output(HOST, heading, output, "must sign: margin", "healthy")
        check_output(HOST, heading, output, "all proven", number=1)

    def wait_for_log(self, one: Host, text: str) -> None:
        self.wait(f"{text!r} from {one.name}", lambda: text in one.read_log(MEMBER))

    def wait(
        self, what: object, is_done: Callable[[], object], explain: Callable[[], list[str]] = list
    ) -> None:
        """Wait for `is_done`, or fail with the lines of `explain` and the end of each log.

        If a service exits, only its log is shown, since CI prints just the end of a failure.
        """
        deadline = time.monotonic() + DEADLINE_S
        while not is_done():
            for one in self.everyone:
                for name, service in one.services.items():
                    if (code := service.poll()) is not None:
                        summary = f"waiting for {what}; {name} of {one.name} exited with {code}"
                        pytest.fail(f"{summary}:\n{one.read_log(name)[-3000:]}")
            if time.monotonic() > deadline:
                logs = sorted([*self._directory.glob("*/*.log"), *self._directory.glob("*.out")])
                tails = (f"{log}:\n{log.read_text()[-3000:]}" for log in logs)
                pytest.fail("\n".join([f"waiting for {what}", *explain(), *tails]))
            time.sleep(0.3)


def read_json(one: Host, name: str) -> Any:
    return json.loads((one.directory / name).read_text())


def configure(one: Host) -> None:
    one.run(read_block(HOST, "Create the database", 1))
    one.run(read_block(HOST, "Configure the member"))
    one.run(read_block(HOST, "Configure the member", 1))
