"""A real network under attack, with checks on stored rounds, memory, process exits and bans.

It runs `gossip-price up` with four nodes, 5 s rounds that settle after 1 s, its own Postgres and a
simulated feed. The network is open, so non-members can connect. Listed attackers have no vote, and
each uses a fresh key because bans last for minutes. An attacker with a vote uses the keys of the
last node, which is paused meanwhile. In a mixed network, nodes 2 and 4 run py-libp2p.
"""

from __future__ import annotations

import json
import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import psutil
import yaml

from gossip_price.adapters.keyfiles import IDENTITY_KEY, SIGNING_KEY, read_key
from gossip_price.network.document import NetworkFile
from gossip_price.network.keys import compute_peer_id
from gossip_price.network.transports import TransportChoice
from gossip_price.spec.parse import make_resource
from hostile.attack_process import Attack, AttackProcess, Order
from hostile.memory import PeakMemory
from support.localnet.live_network import LiveNetwork, find_free_ports

ROUND_S: Final = 5
NODES: Final = 4
#: Long enough for two or three rounds to start.
ATTACK_S: Final = 11.0
#: Allowed memory growth under attack, above a node's usual 120 MB. Its pod has 384 MiB.
GROWTH_MB_MAX: Final = 64
#: A round is normally stored two seconds after it starts. After this timeout it counts as lost.
STORED_S: Final = 25.0
_SECRETS: Final = tuple((1000 + number).to_bytes(32, "big") for number in range(64))


@dataclass
class Impact:
    """The measured impact of one attack."""

    attack: str
    transport: TransportChoice
    rounds: int = 0
    stored: int = 0
    before_mb: int = 0
    peak_mb: int = 0
    exited: list[str] = field(default_factory=list)
    #: The peers that nodes banned: `attacker` or an honest node's name.
    banned: set[str] = field(default_factory=set)
    #: Connections between honest nodes that were dropped, such as `node-1 to node-2`.
    disconnected: set[str] = field(default_factory=set)
    #: The action counts that each attacker reported.
    actions: list[Any] = field(default_factory=list)

    def find_violations(self) -> list[str]:
        """Return a description of each violated invariant."""
        violations = []
        if self.stored < self.rounds:
            violations.append(f"{self.stored} of {self.rounds} rounds were stored")
        if self.peak_mb - self.before_mb > GROWTH_MB_MAX:
            violations.append(f"a node grew from {self.before_mb} to {self.peak_mb} MB")
        if self.exited:
            violations.append(f"nodes exited: {', '.join(self.exited)}")
        if self.banned - {"attacker"}:
            violations.append(f"honest nodes were banned: {', '.join(sorted(self.banned))}")
        if self.disconnected:
            violations.append(
                f"honest nodes were disconnected: {', '.join(sorted(self.disconnected))}"
            )
        return violations


IMPACTS: list[Impact] = []


class HostileNetwork(LiveNetwork):
    """A live network that measures the impact of each attack."""

    def __init__(self, directory: Path, transport: TransportChoice) -> None:
        self.transport = transport
        spec = {
            "transport": transport.value,
            "price": {"interval": f"{ROUND_S}s"},
            "consensus": {"settle": "1s"},
            "access": {"mode": "Open", "peers": {"admitted": [*map(compute_peer_id, _SECRETS)]}},
        }
        file = directory / "network.yaml"
        file.write_text(yaml.safe_dump(make_resource(spec)))
        port = find_free_ports(NODES + 1)
        data = directory / "data"
        super().__init__("-f", str(file), "--data", str(data), "--port", str(port), port=port)
        self.network_file = data / "network.json"
        self._secrets = iter(_SECRETS)
        #: True until the network is healthy and after it is damaged. The next test then gets a new
        #: one.
        self.is_damaged = True

    def wait_until_healthy(self) -> None:
        """Wait until all four nodes have signed the latest price, and record their details."""
        self.is_damaged = True
        self.wait_for(
            lambda events: next(
                (event["count"] == NODES for event in events[::-1] if event["event"] == "stored"),
                False,
            ),
            "price signed by all members",
        )
        nodes = self.wait_for_event("started")["nodes"]
        self._names = {node["p2p"].rpartition("/")[2]: node["name"] for node in nodes}
        self._nodes = [{"p2p": node["p2p"], "http": node["http"]} for node in nodes]
        self._processes = {node["name"]: self.find_node(i) for i, node in enumerate(nodes)}
        self._last = nodes[-1]["name"]
        document = NetworkFile.parse(self.network_file.read_bytes()).epochs[0]
        self._document = document.canonical.decode()
        self.is_damaged = False

    def attack(self, title: str, *attacks: Attack, seconds: float = ATTACK_S) -> None:
        """Run the attacks concurrently in separate processes, and assert the invariants."""
        with ExitStack() as stack:
            if any(attack.has_vote for attack in attacks):
                stack.enter_context(self._last_node_stopped())
            processes = []
            for attack in attacks:
                order = self._make_order(attack, seconds)
                processes.append(stack.enter_context(AttackProcess(order)))
            for process in processes:
                process.wait_ready()
            with self.measured(title) as impact:
                for process in processes:
                    process.begin()
                impact.actions = [process.wait() for process in processes]
        for attack, done in zip(attacks, impact.actions, strict=True):
            assert done.get("admitted") or done.get("connections"), f"{attack} never connected"

    def _make_order(self, attack: Attack, seconds: float) -> Order:
        nodes = [self._nodes[number] for number in attack.nodes]
        secret = "" if attack.is_non_member else next(self._secrets).hex()
        vote = ""
        if attack.has_vote:
            nodes = nodes[:-1]
            directory = self.network_file.parent / self._last
            secret, vote = (
                read_key(directory / name).hex() for name in (IDENTITY_KEY, SIGNING_KEY)
            )
        return Order(attack.name, attack.options, nodes, self._document, secret, vote, seconds)

    @contextmanager
    def _last_node_stopped(self) -> Iterator[None]:
        """Pause the last node while an attacker uses its keys, and exclude it from the checks."""
        name = self._last
        process = self._processes.pop(self._last)
        peer = next(peer for peer, other in self._names.items() if other == name)
        del self._names[peer]
        process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            process.send_signal(signal.SIGCONT)
            self.is_damaged = True

    @contextmanager
    def measured(self, title: str) -> Iterator[Impact]:
        """Measure the network during the context, and assert the invariants afterwards."""
        impact = Impact(title, self.transport)
        self.is_damaged = True  # Cleared below if the checks pass.
        memory = {name: PeakMemory(process.pid) for name, process in self._processes.items()}
        connections = self._get_connections()
        mark = self.mark()
        begin = time.time()
        yield impact
        rounds = set(range(-int(-begin // ROUND_S) * ROUND_S, int(time.time()), ROUND_S))
        impact.rounds, impact.stored = len(rounds), len(self._wait_for_rounds(rounds, mark))
        impact.exited = [name for name, each in self._processes.items() if not _is_running(each)]
        grown = [
            (memory[name].before_mb, memory[name].read_mb())
            for name in self._processes.keys() - impact.exited
        ]
        impact.before_mb, impact.peak_mb = max(
            grown, key=lambda pair: pair[1] - pair[0], default=(0, 0)
        )
        if not impact.exited:
            disconnected = connections.items() - self._get_connections().items()
            impact.disconnected = {pair for pair, _ in disconnected}
        refused = [event for event in self.events[mark:] if event["event"] == "peer_refused"]
        impact.banned = {self._names.get(event["peer"], "attacker") for event in refused}
        IMPACTS.append(impact)
        print(impact)  # `pytest -rP` shows this for passing tests.
        violations = impact.find_violations()
        self.is_damaged = bool(violations)
        assert not violations, (
            f"{title}: {'; '.join(violations)}; attacker actions: {impact.actions}"
        )

    def _get_connections(self) -> dict[str, str]:
        """Return the start time of each connection between members, as each member reports it."""
        members = list(self._names.values())[1:]
        found = {}
        for number, name in enumerate(members, 1):
            status = json.loads(self.get(number, "/api/v1/network"))
            for connection in status["connections"]["list"]:
                other = self._names.get(connection["peerId"])
                if other in members:
                    found[f"{name} to {other}"] = connection["since"]
        return found

    def _wait_for_rounds(self, rounds: set[int], mark: int) -> set[int]:
        """Wait until all these rounds are stored or the timeout passes; return the stored ones."""
        end = time.monotonic() + STORED_S
        while True:
            seen = {event["round"] for event in self.events[mark:] if event["event"] == "stored"}
            if rounds <= seen or time.monotonic() > end:
                return rounds & seen
            self.run_for(0.2)


def _is_running(process: psutil.Process) -> bool:
    return bool(process.is_running() and process.status() != psutil.STATUS_ZOMBIE)


def format_impacts(impacts: Sequence[Impact]) -> str:
    """Format the impact of each attack as a table."""
    rows = [
        ("attack", "transport", "rounds stored", "memory, MB", "banned", "disconnected", "exited")
    ]
    rows += [
        (
            impact.attack,
            impact.transport.value,
            f"{impact.stored} of {impact.rounds}",
            f"{impact.before_mb} → {impact.peak_mb}" if impact.peak_mb else "all exited",
            ", ".join(sorted(impact.banned)) or "none",
            str(len(impact.disconnected)),
            str(len(impact.exited)),
        )
        for impact in impacts
    ]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        for row in rows
    )
