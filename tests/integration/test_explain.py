"""`gossip-price explain` names five causes after all members were killed. `-s` shows its output."""

from __future__ import annotations

import re
import time
from contextlib import closing

from gossip_price.formats.rfc3339 import format_s
from support.localnet.live_network import run_command
from support.localnet.members import Members

PRICES = {"BTC": 60_000, "ETH": 3_000, "SOL": 150, "XRP": 2, "USDT": 1}
SKEWS = {"alpha": 1, "beta": 1.001, "gamma": 1.002}
EVERYONE = "members 0, 1, 2 and 3"
SENTENCES = {
    "BTC-USD": f"BTC-USD was 60060, signed by {EVERYONE}; gamma quoted 3.9% above the"
    f" median at {EVERYONE}.",
    "ETH-USD": "No price: 2 of the 3 required members observed a price; members 1 and 3 had"
    " 2 sources, 31% apart; gamma answered members 1 and 3 with 451.",
    "SOL-EUR": f"No price: 0 of the 3 required members observed a price; {EVERYONE} had no USDT-EUR"
    f" rate; alpha answered {EVERYONE} with 403 for USDT-EUR.",
    "XRP-USD": "No price: the members' observations were 9.5% apart, and 3 must be within 1% of"
    " their median; members 0 and 2 observed a price 4.8% below the median; members 1 and 3"
    " observed a price 4.8% above the median.",
}


def reply(member, source, pair):
    price, is_odd = PRICES[pair.partition("-")[0]] * SKEWS[source], member in "13"
    if pair == "USDT-EUR":
        return 403, "access denied"
    if (pair, source) == ("BTC-USD", "gamma"):
        price = 62_400
    if (pair, source, is_odd) == ("ETH-USD", "gamma", True):
        return 451, "unavailable in your country"
    if (pair, source, is_odd) == ("ETH-USD", "beta", True):
        price = 2_195
    return 200, {"price": round(price * (1.1 if pair == "XRP-USD" and is_odd else 1), 4)}


def start_all(members):
    for index in range(4):
        sources = [
            {"name": name, "url": f"{members.feed}/{index}/{name}/{{pair}}", "path": ["price"]}
            | ({} if name == "alpha" else {"quotes": {"EUR": "USDT"}})
            for name in SKEWS
        ]
        members.start(index, sources, GP_MINSOURCES="2")
    for index in range(4):
        members.wait_for(index, "/api/v1/status")


def test_explains_five_causes_after_all_members_restart(tmp_path, monkeypatch):
    monkeypatch.delenv("COLUMNS", raising=False)
    options = "--interval", "4s", "--pairs", ",".join(SENTENCES)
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

        start_all(members)
        signed = members.wait_for(0, path, is_undisturbed)["round"]
        assert (
            'distance_ratio{source="gamma"} 0.0'
            in members.http.get(f"{members.urls[0]}/metrics").text
        )
        members.kill(2, 3)
        since = time.time()
        lost = members.wait_for(
            0, path, lambda one: one["round"] > since and one["observations"][1:]
        )
        members.wait_for(1, path, lambda one: one["round"] >= lost["round"])
        # The round is over, so the members that return cannot take part in it.
        members.wait_for(0, path, lambda one: one["round"] > lost["round"])
        members.kill(0, 1)
        start_all(members)

        results = [explain(pair, signed) for pair in SENTENCES] + [
            explain("BTC-USD", lost["round"])
        ]
        print(*(one.stdout + one.stderr for one in results), sep="\n")
        *sentences, last = (one.stdout.partition("\n")[0] for one in results)
        assert sentences == list(SENTENCES.values())
        assert "no quorum, as member 0 saw members 0 and 1 take part, and 3 are needed" in last
        assert [one.returncode for one in results[:4]] == [0, 0, 0, 0]
        assert "back to 20" in run_command("status", "--url", members.urls[0]).stdout
        assert re.search("unpriced.* names=.*SOL-EUR", (members.folders[0] / "log").read_text())
