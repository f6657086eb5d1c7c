"""Real members withhold a wrong edit and a jump, show it everywhere, and obey `accept`."""

import json
import time

import httpx
import pytest

from gossip_price.adapters.keyfiles import write_key
from gossip_price.adapters.network_file import write_network
from gossip_price.network.document import NetworkFile
from gossip_price.spec.parse import make_resource
from gossip_price_operator.cluster.health import parse_health
from support.api.canned_node import run_node
from support.localnet.live_network import LiveNetwork, find_free_ports, run_command
from support.localnet.replica import Replica
from support.protocol.networks import make_network

pytestmark = pytest.mark.slow

ACME, ETH = PAIRS = ("ACME-USD", "ETH-USD")
NODE_WITH_MANIFEST = """
import os, sys
from gossip_price.__main__ import main
sys.argv += ["-f", os.environ["MANIFEST"]]
main()
"""


@pytest.fixture
def api():
    with run_node() as served:
        served.serve({"/": {ACME: 0.45, ETH: 2000}})
        yield served


def write_manifest(directory, api, **edit):
    acme, eth = ({"name": name, "url": f"{api.url}/", "path": ["{pair}"]} for name in ("a", "e"))
    spec = {
        "pairs": [
            {"name": ACME, "sources": ["a"], "jumpDelay": "1h"},
            {"name": ETH, "sources": ["e"]},
        ],
        "price": {"sources": [acme | edit, eth], "interval": "2s"},
        "consensus": {"settle": "1s"},
    }
    path = directory / "manifest.json"
    path.write_text(json.dumps(make_resource(spec)))
    return str(path)


def wait_for_round(member, pair):
    """Return the round and the value of the pair's first proven price after now."""
    now_s = time.time()

    def is_new(response):
        return response.is_success and response.json()["prices"][0]["report"]["round"] > now_s

    (price,) = member.wait_for(f"/api/v1/prices/latest?pair={pair}&state=proven", is_new).json()[
        "prices"
    ]
    return price["report"]["round"], price["price"]


def check_withheld(member, price, end):
    """Check that a round lacks ACME-USD, and that each interface has both prices and the remedy."""
    round_, _ = wait_for_round(member, ETH)
    latest = member.wait_for(f"/api/v1/prices/latest?pair={ACME}&state=proven").json()
    assert latest["prices"][0]["price"] == "0.45"

    alerts = httpx.get(f"{member.url}/api/v1/alerts")
    assert alerts.status_code == 503
    texts = [
        alerts.text,
        run_command("status", "--url", member.url).stdout,
        run_command("explain", ACME, str(round_), "--url", member.url).stdout,
        next(line for line in member.log.read_text().splitlines() if "price_withheld" in line),
    ]
    for text in (" ".join(one.split()) for one in texts):
        assert f"{price}, too far from the last proven 0.45" in text
        assert end in text
    assert "give no" not in texts[1], "the sources are not at fault"
    health = parse_health(httpx.get(f"{member.url}/api/v1/status").content)
    assert health.observations[ACME] == price, "the operator must be able to compare it"
    assert not health.unpriced


def test_member_withholds_a_jump_and_an_edit_across_restarts(tmp_path, api):
    network = make_network(1, pairs=PAIRS, interval=2, settle=1, start=int(time.time()) // 2 * 2)
    write_network(tmp_path / "network.json", NetworkFile((network.document,)))
    write_key(tmp_path / "signing.key", network.signing_secrets[0])
    write_key(tmp_path / "identity.key", network.identity_secrets[0])
    shared = {"GP_NETWORK_FILE": str(tmp_path / "network.json"), "GP_BOOTSTRAPADDR": ""}
    member = Replica(shared, tmp_path / "member", find_free_ports(1))

    def run(**edit):
        return member.run(
            program=NODE_WITH_MANIFEST,
            MANIFEST=write_manifest(tmp_path, api, **edit),
            GP_SIGNINGKEY_FILE=str(tmp_path / "signing.key"),
            GP_IDENTITYKEY_FILE=str(tmp_path / "identity.key"),
        )

    with run():
        assert wait_for_round(member, ACME)[1] == "0.45"
        api.serve({"/": {ACME: 45, ETH: 2000}})
        check_withheld(member, "45", "wait until that has lasted 1h")
    api.serve({"/": {ACME: 0.45, ETH: 2000}})
    with run(scale=2):
        check_withheld(member, "0.9", "revert the edit")
        assert run_command("accept", ACME, "--data", str(tmp_path / "member")).returncode == 0
        assert wait_for_round(member, ACME)[1] == "0.9"


def test_up_checks_the_edits_of_its_manifest(tmp_path, api):
    def run_up(**edit):
        port = find_free_ports(5)
        manifest = write_manifest(tmp_path, api, **edit)
        options = "--data", str(tmp_path / "data"), "--port", str(port)
        return LiveNetwork(*options, "--feed", "live", "-f", manifest, port=port)

    with run_up() as network:
        network.wait_for_stored(1)
    with run_up(scale=2) as network:

        def list_withholding(events):
            return {event["node"] for event in events if event["event"] == "price_withheld"}

        network.wait_for(lambda events: len(list_withholding(events)) == 4, "four waits")
        accepted = run_command("accept", ACME, "--data", str(tmp_path / "data"))
        assert accepted.stdout.count("0.9 is accepted in place of 0.45") == 4
        assert network.wait_for_event("price_jumped")["price"] == "0.9"
