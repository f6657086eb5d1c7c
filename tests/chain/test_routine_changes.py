"""A consumer reads both interfaces every second while a real network changes."""

from __future__ import annotations

import asyncio
import time
from collections import Counter, defaultdict

import httpx
import pytest

from chain.client import RevertError
from chain.programs import KEY, start_anvil, start_pusher
from gossip_price.adapters.network_file import read_network
from gossip_price.proofs.merkle import pad_pair
from support.localnet.live_network import LiveNetwork, find_free_ports, run_command

MANIFEST = """
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {name: routine}
spec:
  pairs: [{name: ETH-USD, band: true}, {name: BTC-USD, band: true}]
  price: {interval: 4s}
  consensus: {settle: 2s}
  nodes: {count: 5}
  api: {pythGrid: 4s}
"""
AGE_MAX_S = 15
ORDER_DELAY_S = 7


class Consumer:
    """Reads ETH-USD, and counts the results of each kind of read under the current `change`."""

    def __init__(self, chain, addresses: dict[str, str], url: str) -> None:
        self.chain = chain
        self.url = url
        self.pyth = chain.attach("IPyth", addresses["PullFeed"]).functions
        self.feed = chain.attach("AggregatorV2V3Interface", addresses["ETH-USD"]).functions
        self.change = "none"
        self.results = defaultdict(Counter)

    def fetch(self, route: object, pair: str = "ETH-USD") -> list[bytes]:
        url = f"{self.url}/hermes/v2/updates/price/{route}?ids[]={pad_pair(pair).hex()}"
        update = self.chain.http.get(url).raise_for_status().json()
        return list(map(bytes.fromhex, update["binary"]["data"]))

    def pull(self, pair: str = "ETH-USD") -> None:
        data = self.fetch("latest", pair)
        time.sleep(0.8)  # An epoch may end while a transaction waits to be mined.
        self.chain.send(self.pyth.updatePriceFeeds(data))
        assert self.pyth.getPriceNoOlderThan(pad_pair(pair), AGE_MAX_S).call()[0] > 0

    def read(self) -> None:
        assert self.feed.latestRoundData().call()[3] > time.time() - AGE_MAX_S

    def settle(self) -> None:
        placed = int(time.time()) - ORDER_DELAY_S
        ids = [pad_pair("ETH-USD")]
        self.pyth.parsePriceFeedUpdatesUnique(self.fetch(placed), ids, placed, placed + 60).call()

    def run(self) -> None:
        while change := self.change:
            started = time.monotonic()
            for action in (self.pull, self.read, self.settle):
                outcome = "ok" if succeeds(action) else "retried" if succeeds(action) else "failed"
                self.results[change, action.__name__][outcome] += 1
            time.sleep(max(0, started + 1 - time.monotonic()))


def succeeds(action) -> bool:
    try:
        action()
    except (AssertionError, RevertError, httpx.HTTPStatusError):
        return False
    return True


async def run(*arguments: str) -> str:
    done = await asyncio.to_thread(run_command, *arguments)
    print(done.stdout, done.stderr, sep="")
    assert done.returncode == 0
    return done.stdout


@pytest.mark.long
async def test_unaffected_pair_is_readable_through_routine_changes(anvil, tmp_path) -> None:
    port = find_free_ports(6)
    file = tmp_path / "data/network.json"
    (manifest := tmp_path / "network.yaml").write_text(MANIFEST)
    (tmp_path / "key").write_text(KEY.hex())
    options = "-f", str(manifest), "--data", str(file.parent), "--port", str(port)
    with LiveNetwork(*options, port=port) as network, start_anvil() as chain:
        chain.compiled = anvil.compiled
        url = f"http://127.0.0.1:{port + 1}"
        shared = "--chain", chain.url, "--url", url, "--record", str(tmp_path / "record.json")
        paying = *shared, "--key", str(tmp_path / "key")
        network.wait_for_stored(3)
        output = await run("deploy", *paying, "--network", str(file), "-f", str(manifest))
        consumer = Consumer(chain, dict(line.split() for line in output.splitlines()), url)
        changes = {
            "listing": ("--add-pair", "SOL-USD", "--add-band", "SOL-USD", "--url", url),
            "removal": ("--remove-pair", "BTC-USD"),
            "interval": ("--interval", "2s"),
            "rotation": ("--remove", network.get_member(5)),
        }
        async with start_pusher(
            *paying, "--heartbeat", "2s", "--every", "1s", timeout_s=300
        ) as pusher:
            await pusher.wait_for("mined")
            reading = asyncio.create_task(asyncio.to_thread(consumer.run))
            try:
                for consumer.change, change in changes.items():
                    await run("network", "next", str(file), *change, "--lead", "11s", "--proven")
                    start = read_network(file).epochs[-1].start
                    await asyncio.sleep(start + ORDER_DELAY_S + 5 - time.time())
            finally:
                consumer.change = ""
                await reading
            assert "BTC-USD" in str(await pusher.wait_for("pair_removed"))
        consumer.pull("SOL-USD")
        await run("check-deployment", *shared, "--trust", read_network(file).epochs[0].hash.hex())
    for (change, action), counts in consumer.results.items():
        print(f"{change:9} {action:7} {dict(counts)}")
    assert consumer.results["rotation", "pull"].pop("retried", 0) <= 1
    # Revoking the old keys also revokes the prices that pending orders need.
    assert consumer.results["rotation", "settle"].pop("failed", 0) <= ORDER_DELAY_S
    consumer.results["rotation", "settle"].pop("retried", 0)
    assert all(counts.keys() == {"ok"} for counts in consumer.results.values())
    assert {change for change, _ in consumer.results} >= changes.keys()
