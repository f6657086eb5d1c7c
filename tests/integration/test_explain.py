"""`gossip-price explain` names five causes after all members were killed, and the commands of the
investigation guide work on the same network. `-s` shows their output.
"""

from __future__ import annotations

import re
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import pytest

from gossip_price.crypto import get_address
from gossip_price.formats.rfc3339 import format_s
from support.evm.evm_rpc import RpcChain, serve
from support.localnet.live_network import DEADLINE_S, find_free_ports, make_environment, run_command
from support.localnet.members import Members
from support.manual import STEPS, read_block

pytestmark = pytest.mark.slow

GUIDE = "guides/investigate.md"
PRICES = {"BTC": 60_000, "ETH": 3_000, "SOL": 150, "XRP": 2, "USDT": 1}
SKEWS = {"alpha": 1, "beta": 1.001, "gamma": 1.002}
EVERYONE = "node-1, node-2, node-3 and node-4"
SENTENCES = {
    "BTC-USD": f"BTC-USD was 60060, signed by {EVERYONE}; gamma quoted 3.9% above the"
    f" median at {EVERYONE}.",
    "ETH-USD": "No price: 2 of the 3 required members observed a price; node-2 and node-4 had"
    " 2 sources, 31% apart; gamma answered node-2 and node-4 with 451.",
    "SOL-EUR": f"No price: 0 of the 3 required members observed a price; {EVERYONE} had no USDT-EUR"
    f" rate; alpha answered {EVERYONE} with 403 for USDT-EUR.",
    "XRP-USD": "No price: the members' observations were 9.5% apart, and 3 must be within 1% of"
    " their median; node-1 and node-3 observed a price 4.8% below the median; node-2 and node-4"
    " observed a price 4.8% above the median.",
}


def reply(member, source, pair):
    price = PRICES[pair.partition("-")[0]] * SKEWS[source]
    is_odd = member in "13"
    if pair == "USDT-EUR":
        return 403, "access denied"
    if (pair, source) == ("BTC-USD", "gamma"):
        price = 62_400
    if (pair, source, is_odd) == ("ETH-USD", "gamma", True):
        return 451, "unavailable in your country"
    if (pair, source, is_odd) == ("ETH-USD", "beta", True):
        price = 2_195
    return 200, {"price": round(price * (1.1 if pair == "XRP-USD" and is_odd else 1), 4)}


def start_all(members, database):
    for index in range(4):
        sources = [
            {"name": name, "url": f"{members.feed}/{index}/{name}/{{pair}}", "path": ["price"]}
            | ({} if name == "alpha" else {"quotes": {"EUR": "USDT"}})
            for name in SKEWS
        ]
        members.start(index, sources, GP_MINSOURCES="2", GP_DATABASEURL=database)
    for index in range(4):
        members.wait_for(index, "/api/v1/status")


def run_step(members, heading, number=0, setup=""):
    check_section(members, heading, setup + read_block(GUIDE, heading, number))


def check_section(members, heading, script):
    """Check that a script prints the lines that a section of the guide shows, apart from times."""

    def normalise(text):
        return " ".join(re.sub(r"[\d-]{10}T[\d:]{8}Z", "TIME", text).split())

    environment = make_environment()
    environment["PATH"] = f"{Path(sys.executable).parent}:{environment['PATH']}"
    done = subprocess.run(
        ["bash", "-euc", script],
        cwd=members.folder,
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=DEADLINE_S,
        check=False,
    )
    print(done.stdout)
    assert done.returncode == 0
    for shown in re.split("[\n…]", read_block(GUIDE, heading, language="text")):
        assert normalise(shown) in normalise(done.stdout)


def follow_guide(members, round_, database):
    members.wait_for(
        0,
        f"/api/v1/prices/at?pair=BTC-USD&time={format_s(round_)}",
        lambda one: one["final"] and one["state"] == "stored",
    )
    edits = {
        f"127.0.0.1:{8081 + index}": url.removeprefix("http://")
        for index, url in enumerate(members.urls)
    }
    edits |= {f"2026-12-29T23:03:{56 + s}Z": format_s(round_ + s) for s in (-4, 2, 3)}
    setup = read_block(GUIDE, "Describe the complaint", edits=edits)
    setup += f"export GP_DATABASEURL='{database}'\n"
    run_step(members, "Check what was signed", 0, setup)
    run_step(members, "A wrong price", 0, setup)
    run_step(members, "A missing price", 0, setup)
    run_step(members, "Check that it was stored", 2, setup)
    run_step(members, "Keep the evidence", 0, setup)


def check_pusher_below_base_fee(members):
    chain = RpcChain()
    key = members.folder / "wallet.key"
    secret = bytes(range(32))
    key.touch(0o600)
    key.write_text(secret.hex())
    chain.balances["0x" + get_address(secret).hex()] = 10**20
    with serve(chain) as url:
        options = ["--chain", url, "--key", str(key), "--record", str(members.folder / "record")]
        network = str(members.folder / "network.json")
        run_command("deploy", *options, "--network", network).check_returncode()
        port = str(find_free_ports(1))
        options += ["--url", members.urls[0], "--pair=BTC-USD", "--fee-max=5", "--metrics", port]
        command = [sys.executable, "-m", "gossip_price", "push", *options]
        wait = f"until curl -s 127.0.0.1:{port}/status | grep -q fee_limit; do sleep 0.2; done\n"
        with subprocess.Popen(command, env=make_environment()) as pusher:
            try:
                step = read_block(
                    STEPS, "Get the pusher's status", 0, {"9100": port}, platform="Host"
                )
                check_section(members, "Check that it was pushed", wait + step)
            finally:
                pusher.kill()


@pytest.mark.long
def test_explains_five_causes_after_all_members_restart(tmp_path, monkeypatch, postgres_url):
    monkeypatch.delenv("COLUMNS", raising=False)
    options = "--interval", "4s", "--settle", "2s", "--pairs", ",".join(SENTENCES)
    path = "/evidence/v1/round?pair=BTC-USD"
    with closing(Members(tmp_path, reply, *options)) as members:

        def explain(pair, round_):
            return run_command("explain", pair, str(round_), "--url", *members.urls)

        def is_undisturbed(view):
            """On a busy machine, a request or an observation may be late in some rounds."""
            query = f"/evidence/v1/round?time={format_s(view['round'])}&pair="
            found = [
                members.http.get(url + query + pair) for url in members.urls for pair in SENTENCES
            ]
            return all(
                len(one.json().get("signers", ())) == one.text.count('"used":true') == 4
                and "timeout" not in one.text
                for one in found
            )

        start_all(members, postgres_url)
        signed = members.wait_for(0, path, is_undisturbed)["round"]
        # Distances are sampled in only some rounds, and later than the evidence is written.
        distance = 'distance_ratio{source="gamma"} 0.0'
        members.wait_for(0, "/metrics", lambda text: distance in text, parse=str)
        members.kill(2, 3)
        since = time.time()
        lost = members.wait_for(
            0, path, lambda one: one["round"] > since and one["observations"][1:]
        )
        members.wait_for(1, path, lambda one: one["round"] >= lost["round"])
        # The round is over, so the members that return cannot take part in it.
        members.wait_for(0, path, lambda one: one["round"] > lost["round"])
        members.kill(0, 1)
        start_all(members, postgres_url)

        results = [explain(pair, signed) for pair in SENTENCES] + [
            explain("BTC-USD", lost["round"])
        ]
        print(*(one.stdout + one.stderr for one in results), sep="\n")
        *sentences, last = (one.stdout.partition("\n")[0] for one in results)
        assert sentences == list(SENTENCES.values())
        assert "no quorum, as node-1 saw node-1 and node-2 take part, and 3 are needed" in last
        assert [one.returncode for one in results[:4]] == [0, 0, 0, 0]
        assert "back to 20" in run_command("status", "--url", members.urls[0]).stdout
        assert re.search("unpriced.* names=.*SOL-EUR", (members.folders[0] / "log").read_text())
        follow_guide(members, signed, postgres_url)
        check_pusher_below_base_fee(members)
