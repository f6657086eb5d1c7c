"""Four hosts make each mistake with network files, and recover by the runbook.

A client with saved state, a pusher and both contract interfaces are set up once and never changed.
`pytest -s` prints a transcript.
"""

from __future__ import annotations

import json
import time
from contextlib import suppress

import httpx
import pytest

from chain.client import RevertError
from chain.programs import KEY, start_anvil
from compat.database import query
from compat.hosts import MEMBER, Hosts, configure, read_json
from gossip_price.client import Client, ClientError
from gossip_price.network.document import Document
from gossip_price.proofs.merkle import pad_pair
from support import manual
from support.localnet.guide import HOST, read_block, run_everywhere
from support.localnet.live_network import DEADLINE_S

RUNBOOK = "runbooks/GossipPriceNetworkFileOutdated.md"
FEED_ID = pad_pair("ETH-USD")


def get_url(host):
    return f"http://127.0.0.1:{host.port + 1}"


def fetch(host, path):
    response = httpx.get(get_url(host) + path, trust_env=False, timeout=DEADLINE_S)
    return response.raise_for_status().text


def read_newest(host, name="network.json"):
    return Document.parse(read_json(host, name)["epochs"][-1])


def propose(proposer, pair, adopters):
    """Have some of the members adopt an epoch with one more pair, and return it."""
    proposer.run(
        "cp network.json proposed.json\n"
        f"gossip-price network next proposed.json --add-pair {pair} --lead 9s --proven\n"
    )
    epoch = read_newest(proposer, "proposed.json")
    text = read_file(proposer, "proposed.json")
    for one in adopters:
        (one.directory / "proposed.json").write_text(text)
        one.run(read_block(HOST, "Adopt a new network file", 1))
    return epoch


def read_file(host, name="network.json"):
    return (host.directory / name).read_text()


class Scene:
    def __init__(self, hosts, chain, client, addresses):
        self.hosts = hosts
        self.chain = chain
        self.client = client
        self.pyth = chain.attach("IPyth", addresses["PullFeed"]).functions
        self.feed = chain.attach("AggregatorV2V3Interface", addresses["ETH-USD"]).functions

    def wait_for_status(self, host, *phrases, is_cut_off=False):
        """Wait until the first reason in the member's status has the phrases."""

        def is_said():
            _, output = host.attempt("gossip-price status --json --url http://127.0.0.1:8080\n")
            found = json.loads(output)
            file = found.get("status", {}).get("networkFile") or {}
            first = "".join(found["reasons"][:1])
            return all(one in first for one in phrases) and (file["missedFrom"] or not is_cut_off)

        self.hosts.wait(f"{phrases} from {host.name}", is_said)

    def wait_for_consumers(self, epoch):
        """Wait until all three have a price of `epoch` that is signed from now on."""
        since = max(time.time(), epoch.start)
        route = f"{get_url(self.hosts.everyone[0])}/hermes/v2/updates/price/latest"

        def is_served():
            with suppress(ClientError, RevertError, httpx.HTTPError):
                update = self.chain.http.get(f"{route}?ids[]={FEED_ID.hex()}").raise_for_status()
                data = list(map(bytes.fromhex, update.json()["binary"]["data"]))
                (pulled,) = self.pyth.parsePriceFeedUpdates(data, [FEED_ID], 0, 2**63).call()
                pushed = self.feed.latestRoundData().call()[3]
                return min(self.client.latest("ETH-USD").round, pushed, pulled[1][3]) >= since
            return False

        self.hosts.wait("the consumers", is_served)

    def leave_branch(self, host, agreed):
        (host.directory / "agreed.json").write_text(agreed)
        abandoned = read_newest(host)
        host.run("rm -rf abandoned\n")
        self.hosts.start(host, read_block(RUNBOOK, "Leave the abandoned branch"))
        edits = {"ABANDONED_HASH": f"0x{abandoned.hash.hex()}"}
        statement = manual.read_block(RUNBOOK, "Leave the abandoned branch", 0, edits, "sql")
        query(self.hosts.databases[host.name], statement)

    def wait_for_recovery(self, epoch):
        self.hosts.wait_for_all_to_sign(max(time.time(), epoch.start))
        self.wait_for_consumers(epoch)


def wait_for_output(scene, host, block, text):
    scene.hosts.wait(text, lambda: text in host.attempt(block)[1])


def miss_a_change(scene):
    acme, *_, umbrella = everyone = scene.hosts.everyone
    epoch = propose(acme, "BTC-USD", everyone[:3])
    scene.wait_for_consumers(epoch)
    scene.wait_for_status(umbrella, "network file is outdated", "moved on", is_cut_off=True)
    url = "--url http://127.0.0.1:8080\n"
    assert "had another epoch" in umbrella.run(f"gossip-price explain ETH-USD {epoch.start} {url}")
    for command in ("export prices.csv", "network next network.json --interval 1m --proven"):
        code, output = umbrella.attempt(f"gossip-price {command} {url}")
        assert (code, "network file is outdated" in output) == (2, True)
    assert "gossip_price_network_file_outdated 1.0" in fetch(umbrella, "/metrics")

    (umbrella.directory / "epochs.json").write_text(fetch(acme, "/api/v1/epochs"))
    for number in (0, 1):
        umbrella.run(read_block(RUNBOOK, "Update the file", number))
    scene.wait_for_recovery(epoch)
    assert "another epoch" in umbrella.run(f"gossip-price explain ETH-USD {epoch.start} {url}")


def split(scene, count, pair):
    """Split the members after the first `count`, whose epoch adds `pair` and is kept."""
    kept = scene.hosts.everyone[:count]
    others = scene.hosts.everyone[count:]
    epoch = propose(kept[0], pair, kept)
    propose(others[0], "XRP-USD", others)
    scene.wait_for_status(others[0], "the network has split")
    scene.wait_for_status(kept[0], "the network has split" if count == 2 else "a different epoch")
    counting = read_block(RUNBOOK, "Choose a branch", 0, {"NODE_URL": "http://127.0.0.1:8080"})
    for host, signers in ((kept[0], count), (others[0], 4 - count)):
        wait_for_output(scene, host, counting, f"signed by {signers} of 4 members (3 required)")
    for one in others:
        scene.leave_branch(one, read_file(kept[0]))
    scene.wait_for_recovery(epoch)


def restore_and_fork(scene, backup):
    """Restore every member with an old file, a new journal and its current database."""
    acme, *_ = everyone = scene.hosts.everyone
    epoch = read_newest(acme)
    handover = "SELECT handover FROM epochs WHERE epoch = 3"

    def read_handovers():
        return [query(url, handover)[0]["handover"] for url in scene.hosts.databases.values()]

    scene.hosts.wait("the stored handovers", lambda: all(read_handovers()))
    run_everywhere(everyone, f"systemctl stop {MEMBER}\nrm /var/lib/gossip-price/journal.sqlite*\n")
    signed = read_handovers()
    for one in everyone:
        (one.directory / "network.json").write_text(backup)
        scene.hosts.start(one, f"systemctl start {MEMBER}\n")
    scene.wait_for_status(acme, "outdated: its database has a quorum's handover to epoch 4")
    check = "gossip-price check-deployment --chain $CHAIN --record record.json --network known.json"
    code, output = acme.attempt(f"{check} --url http://127.0.0.1:8080\n")
    assert (code, "trusts epoch 4" in output) == (1, True)

    rival = propose(acme, "XRP-USD", everyone)
    scene.hosts.wait_for_all_to_sign(rival.start)
    for one in everyone:
        served = json.loads(fetch(one, "/api/v1/epochs"))["epochs"][-2]["handover"]
        assert served in ([], *map(json.loads, signed))
    assert read_handovers() == signed

    (acme.directory / "agreed.json").write_text(backup)
    acme.run("GP_DATABASEURL_FILE=reader-url gossip-price network update agreed.json\n")
    agreed = read_file(acme, "agreed.json")
    for one in everyone:
        scene.leave_branch(one, agreed)
    scene.wait_for_recovery(epoch)
    acme.run(f"{check} --url http://127.0.0.1:8080\n")


def list_proposed_pairs(host):
    """Add the pairs of the agreed epochs, because a member observes only those that it lists."""
    entries = "".join(f"    - {{name: {pair}}}\n" for pair in ("ADA-USD", "BTC-USD", "SOL-USD"))
    (host.directory / "manifest.yaml").write_text(read_file(host, "manifest.yaml") + entries)


@pytest.mark.long
def test_consumers_continue_after_each_mistake_is_repaired(anvil, postgres_server, tmp_path):
    with Hosts(tmp_path, postgres_server) as hosts, start_anvil() as chain:
        chain.compiled = anvil.compiled
        hosts.found({"interval: 1m": "interval: 2s", "minPrice: 10}": "band: true}"})
        acme, *_ = everyone = hosts.everyone
        for one in everyone:
            configure(one)
            hosts.start(one, read_block(HOST, "Start the member"))
        hosts.wait_for_all_to_sign(0)
        urls = list(map(get_url, everyone))
        first = read_newest(acme)
        acme.variables["CHAIN"] = chain.url
        (acme.directory / "wallet").write_text(KEY.hex())
        options = f"--chain $CHAIN --key wallet --record record.json --url {' --url '.join(urls)}"
        output = acme.run(
            f"gossip-price deploy {options} --network network.json -f manifest.yaml\n"
        )
        addresses = dict(line.split() for line in output.splitlines() if len(line.split()) == 2)
        acme.start_service("push", f"exec gossip-price push {options} --heartbeat 2s --every 1s")
        with Client(urls, f"0x{first.hash.hex()}", state=tmp_path / "state.json") as client:
            scene = Scene(hosts, chain, client, addresses)
            scene.wait_for_consumers(first)
            for one in everyone:
                list_proposed_pairs(one)
            miss_a_change(scene)
            split(scene, 3, "SOL-USD")
            backup = read_file(acme)
            split(scene, 2, "ADA-USD")
            acme.run("cp network.json known.json\n")
            restore_and_fork(scene, backup)
        # A restart brings forward the audit that quarantines the rival epoch's prices.
        hosts.start(acme, read_block(HOST, "Restart the member"))
        hosts.check(acme)
