"""A real Prometheus evaluates the Grafana dashboard while a network goes through four outages."""

from __future__ import annotations

import json
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import psutil
import pytest

from gossip_price.localnet.postgres import EmbeddedPostgres
from support.localnet.live_network import DEADLINE_S, LiveNetwork, find_free_ports
from support.monitoring.grafana import PANELS, QUIET, TILES, list_empty, read_panel, read_tiles
from support.monitoring.real_prometheus import Prometheus, run_prometheus

PAIRS = ["ETH-USD", "SHIB-USD", *(f"C{number}-USD" for number in range(28))]


@pytest.fixture
def postgres() -> Iterator[EmbeddedPostgres]:
    with tempfile.TemporaryDirectory(prefix="gp-test-") as directory:
        Path(directory).chmod(0o711)
        server = EmbeddedPostgres(Path(directory) / "postgres")
        server.start()
        try:
            yield server
        finally:
            server.stop()


@contextmanager
def suspend(process: psutil.Process) -> Iterator[None]:
    process.suspend()
    try:
        yield
    finally:
        process.resume()


def wait_for(read: Callable[[], object], expected: object) -> None:
    end = time.monotonic() + DEADLINE_S
    while (found := read()) != expected and time.monotonic() < end:
        time.sleep(0.3)
    assert found == expected


def expect(prometheus: Prometheus, colors: dict[str, str]) -> None:
    """Wait until only these tiles and the feed's are not green. Other panels may lag behind."""
    expected = dict.fromkeys(TILES, "green") | {"Feed": "orange"} | colors
    wait_for(lambda: read_tiles(prometheus), expected)
    longest = max(len(read_panel(prometheus, title)) for title in PANELS)
    assert longest < len(PAIRS), "a panel shows every pair"


@pytest.mark.long
def test_each_outage_colors_its_own_tiles(postgres: EmbeddedPostgres, tmp_path: Path) -> None:
    port = find_free_ports(6)
    targets = [f"127.0.0.1:{port + number}" for number in range(5)]
    options = ("--interval", "2s", "--settle", "1s", "--pairs", ",".join(PAIRS))
    places = ("--port", str(port), "--database", postgres.get_url(), "--data", str(tmp_path / "up"))
    with (
        LiveNetwork(*options, *places, port=port) as network,
        run_prometheus({target: {} for target in targets}, port + 5, rules=()) as prometheus,
    ):
        read = partial(read_panel, prometheus)
        network.wait_for_stored(1)
        wait_for(lambda: list_empty(prometheus), [])
        wait_for(lambda: [title for title in QUIET if read(title)], [])
        expect(prometheus, {})
        wait_for(lambda: read("Quorum margin"), {"Quorum margin": 1})
        wait_for(lambda: read("Nodes").get(f"Up {targets[1]}"), 1)
        wait_for(lambda: len(read("Agreed and observed prices")), 1 + 4)
        wait_for(lambda: len(read("Agreed and observed prices", pairs=PAIRS[:2])), 2 * (1 + 4))
        prices = read("Agreed and observed prices", pairs=PAIRS[:2])

        def is_served(pair: str) -> bool:
            served = json.loads(network.get(1, f"/api/v1/prices?pair={pair}"))["prices"]
            return prices[f"agreed {pair}"] in {float(one["price"]) for one in served}

        wait_for(lambda: [is_served(pair) for pair in PAIRS[:2]], [True, True])

        (feed,) = [one for one in network.get_children() if "feed" in one.cmdline()]
        with suspend(feed):
            expect(prometheus, {"Stalest price": "red", "Sources working": "red"})
            wait_for(lambda: read("Source outage duration").keys(), {"simulated"})
            wait_for(lambda: read("Agreed and observed prices").keys(), {"agreed ETH-USD"})
            wait_for(lambda: list(read("Pairs with problems").values()).count(4) >= 10, True)
            assert len(read("Pairs with problems")) < len(PAIRS)

        postgres.stop()
        expect(prometheus, {"Database reachable": "red"})
        wait_for(lambda: read("Nodes").get(f"Reaches database {targets[1]}"), 0)
        postgres.start()

        nodes = {number: network.find_node(number) for number in range(1, 5)}
        # `up` must not restart the nodes.
        with suspend(psutil.Process(network.process.pid)):
            nodes.pop(4).kill()
            expect(prometheus, {"Nodes down": "orange", "Quorum margin": "orange"})
            wait_for(lambda: read("Nodes down"), {"Nodes down": 1})
            running, killed = network.get_member(1), network.get_member(4)
            wait_for(lambda: read("Members").get(f"Can sign {killed}"), 0)
            wait_for(lambda: read("Members").get(f"Online {running} node-1"), 1)
            wait_for(lambda: read("Members").get(f"Online {killed} node-4"), 0)

            nodes.pop(3).kill()
            colors = {"Nodes down": "orange", "Quorum margin": "red", "Stalest price": "red"}
            expect(prometheus, colors)
            wait_for(lambda: read("Nodes down"), {"Nodes down": 2})
            wait_for(lambda: read("Nodes").get(f"Up {targets[3]}"), 0)

            def count_lost() -> float:
                return sum(read("Lost rounds by reason").values())

            wait_for(lambda: count_lost() >= 2, True)
            shown = count_lost()
            (most,) = prometheus.query("max(sum by (instance) (gossip_price_rounds_lost_total))")
            assert shown < 2 * float(most["value"][1]), "a round counts once for each node"

            for node in nodes.values():
                node.kill()
            expect(prometheus, dict.fromkeys(TILES, "red"))
