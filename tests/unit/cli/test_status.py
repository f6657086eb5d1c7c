"""The output and exit codes of `gossip-price status`."""

from __future__ import annotations

import copy
import json
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from gossip_price.cli import run
from gossip_price.cli.status import DEGRADED, HEALTHY, UNREACHABLE, find_default_url
from gossip_price.cli.status.responses import RESPONSE_BYTES_MAX
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.keys import format_address
from gossip_price.ports import Connection
from gossip_price.readmodel.live import Deviation
from gossip_price.readmodel.network_view import NetworkFacts
from support.api.canned_node import Node, Responses, run_node
from support.api.disagreement import DISAGREEMENT, OBSERVATIONS
from support.api.response_json import describe_network, find_degraded
from support.protocol.networks import PAIR, START, make_network
from support.protocol.world import World

NETWORK = make_network(4)
NAMES = [format_address(address) for address in NETWORK.document.addresses]
SHORT = [f"{name[:6]}…{name[-4:]}" for name in NAMES]
Change = Callable[[dict[str, Any], dict[str, Any]], object]


def describe(world: World) -> Responses:
    node = world.nodes[0]
    now = world.now(node)
    peers = NETWORK.document.members
    facts = NetworkFacts(
        now=now,
        document=NETWORK.document,
        me=node.signer.address,
        presences=node.stepper.machine.describe_presence(now),
        connections=[Connection(one.peer_id, False, START * 1000, 2.4) for one in peers[1:]],
        deviations={address: Deviation(PAIR, 0.0012, 0) for address in NETWORK.document.addresses},
    )
    price = {
        "pair": PAIR,
        "round": START,
        "price": "2500",
        "signers": 4,
        "time": START + 32,
        "id": "0x" + "11" * 32,
    }
    network = describe_network(facts)
    status = {
        "epoch": {"number": 1, "hash": network["epoch"]["hash"]},
        "prices": [price],
        "settledRound": START,
        "database": {"reachable": True, "problem": None},
        "sources": {"priced": 1, "problem": None},
        "degraded": find_degraded(network),
    }
    return {"/api/v1/network": network, "/api/v1/status": status}


def change_responses(change: Change) -> Responses:
    """Return the responses of a healthy network with `change` applied."""
    responses = copy.deepcopy(HEALTHY_RESPONSES)
    network = responses["/api/v1/network"]
    status = responses["/api/v1/status"]
    change(network, status)
    status["degraded"] = find_degraded(network)
    return responses


def make_responses(*, is_one_stopped: bool = False) -> Responses:
    world = World(NETWORK)
    world.run_until(START + 40)
    if is_one_stopped:
        world.kill(3)
        world.run_until(START + 74)
    return describe(world)


HEALTHY_RESPONSES = make_responses()
STOPPED_RESPONSES = make_responses(is_one_stopped=True)


@pytest.fixture
def node() -> Iterator[Node]:
    with run_node() as served:
        yield served


def run_status(node: Node, capsys: pytest.CaptureFixture[str], *more: str) -> tuple[int, str]:
    code = run(["status", "--url", node.url, *more])
    return code, capsys.readouterr().out


@pytest.fixture(autouse=True)
def _plain(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("COLUMNS", raising=False)


def test_prints_healthy_network(node: Node, capsys: pytest.CaptureFixture[str]) -> None:
    node.serve(HEALTHY_RESPONSES)
    code, out = run_status(node, capsys)
    assert code == HEALTHY
    assert "quorum  4 of 4 members online, 3 must sign: margin +1" in out
    assert "rounds  every 15 s, settled after 30 s" in out
    assert f"seen by member 0 at {node.url}" in out
    assert out.count("this node") == 1
    assert all(name in out for name in SHORT)
    assert out.count("alive") == 4
    assert "2 ms" in out
    assert f"{PAIR}  2500  4 signers, round of 2027-01-16" in out
    assert "SIMULATED" not in out
    assert out.endswith("healthy\n")
    assert "\x1b" not in out  # No colour codes when output is not a terminal.


def test_says_that_a_listener_has_no_source_status(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    responses = make_responses()
    responses["/api/v1/network"]["role"] = "listener"
    responses["/api/v1/status"]["sources"]["available"] = False
    node.serve(responses)
    code, out = run_status(node, capsys)
    assert (code, "no source status" in out) == (HEALTHY, True)


def test_shows_a_lasting_outlier_and_the_reach_of_the_evidence(node, capsys) -> None:
    outliers = [{"source": "okx", "count": 1, "since": {PAIR: START - 1800}}]
    evidence = {"oldestRound": START, "bytes": 0, "maxBytes": 0, "failures": 1, "problem": "full"}
    node.serve(change_responses(lambda _, one: one.update(outliers=outliers, evidence=evidence)))
    code, out = run_status(node, capsys)
    assert (code, "okx has been an outlier for ETH-USD for 30 minutes" in out) == (DEGRADED, True)
    assert "back to 2027-01-16 00:00:00 UTC, in 0 of 0 KiB\n  some was lost: full" in out


def test_highlights_stopped_member(node: Node, capsys: pytest.CaptureFixture[str]) -> None:
    node.serve(STOPPED_RESPONSES)
    code, out = run_status(node, capsys)
    assert code == DEGRADED
    assert "3 of 4 members online, 3 must sign: margin +0" in out
    rows = [line for line in out.splitlines() if " received " in line]
    heard = [row.split()[2:] for row in rows]
    assert [row[3].endswith("!") for row in heard[:3]] == [True] * 3
    assert heard[0][0] == "·"
    assert f"member 3 ({SHORT[3]}) is silent for 3" in out
    assert out.splitlines()[-2] == "degraded"


def test_json_has_health_reasons_and_both_responses(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    node.serve(STOPPED_RESPONSES)
    code, out = run_status(node, capsys, "--json")
    result = json.loads(out)
    assert code == DEGRADED
    assert result["health"] == "degraded"
    assert len(result["reasons"]) == 1
    assert result["network"] == STOPPED_RESPONSES["/api/v1/network"]
    assert result["status"] == STOPPED_RESPONSES["/api/v1/status"]
    node.serve(HEALTHY_RESPONSES)
    code, out = run_status(node, capsys, "--json")
    assert (code, json.loads(out)["health"], json.loads(out)["reasons"]) == (HEALTHY, "healthy", [])


def test_shows_names_as_text_and_keeps_them_out_of_the_json_reasons(node, capsys) -> None:
    responses = copy.deepcopy(STOPPED_RESPONSES)
    members = responses["/api/v1/network"]["members"]
    members[0].update(name="[red]Acme\x1b[2J", adoption="adopted")
    members[3].update(name="Globex", adoption="missing")
    file = dict.fromkeys(("problem", "missedFrom", "superseded"))
    file |= {"summary": "missing at 3", "awaitsDatabase": False}
    responses["/api/v1/status"]["networkFile"] = file
    node.serve(responses)
    _, out = run_status(node, capsys)
    assert "seen by [red]Acme�[2J at" in out
    assert "change  missing at 3 (3 is Globex)\n" in out
    assert ["3", "Globex", SHORT[3], "silent"] in [line.split()[:4] for line in out.splitlines()]
    assert f"  Globex ({SHORT[3]}) is silent" in out
    assert "\x1b" not in out
    (reason,) = json.loads(run_status(node, capsys, "--json")[1])["reasons"]
    assert reason.startswith(f"member 3 ({SHORT[3]}) is silent")


@pytest.mark.parametrize(
    ("uptime_s", "epoch_age_s", "settled_round", "heading"),
    [
        pytest.param(75, 1000, None, "waiting", id="a new node"),
        pytest.param(76, 1000, None, "degraded", id="a new node has waited too long"),
        pytest.param(1000, -500, None, "waiting", id="the first epoch is pending"),
        pytest.param(1000, 10, START - 15, "waiting", id="a new pair"),
        pytest.param(1, 40, START, "degraded", id="a restart does not hide an unpriced pair"),
        pytest.param(None, 10, None, "degraded", id="unknown uptime"),
    ],
)
def test_first_price_that_is_not_due_is_waited_for(
    uptime_s, epoch_age_s, settled_round, heading, node, capsys
) -> None:
    def change(network, status):
        network.update(now=format_s(START + epoch_age_s), uptimeMs=uptime_s and 1000 * uptime_s)
        status.update(prices=[], settledRound=settled_round)

    node.serve(change_responses(change))
    code, out = run_status(node, capsys)
    assert (code, out.splitlines()[-2]) == (DEGRADED, heading)
    assert json.loads(run_status(node, capsys, "--json")[1])["health"] == "degraded"


def change_member(index: int, **fields: Any) -> Change:
    return lambda network, status: network["members"][index].update(fields)


#: A change to a healthy network's responses, and the reason that it should produce.
DEGRADED_BY: dict[str, tuple[Change, str]] = {
    "not ready": (
        lambda network, status: network["problems"].update(clock="behind"),
        "this node is not ready: clock: behind",
    ),
    "no database here": (
        lambda network, status: status["database"].update(reachable=False, problem="disk full"),
        "cannot reach its database (disk full)",
    ),
    "no quorum": (
        lambda network, status: network["quorum"].update(alive=2, able=2, margin=-1),
        "no quorum: 2 members are online, 3 must sign",
    ),
    "too few can sign": (
        lambda network, status: network["quorum"].update(able=2, margin=-1),
        "no quorum: 4 members are online, only 2 can sign, 3 must sign",
    ),
    "silent": (change_member(1, state="silent", silentMs=61_000), "is silent for 61 s"),
    "never heard": (change_member(1, state="never"), "has not been seen"),
    "isolated": (
        lambda network, status: network["isolated"].append(NAMES[2]),
        f"member 2 ({SHORT[2]}) is isolated",
    ),
    "deaf": (
        lambda network, status: network["deaf"].append(NAMES[2]),
        f"member 2 ({SHORT[2]}) is not receiving messages",
    ),
    "clock skew": (
        change_member(1, clockOffsetMs=-60_000),
        f"member 1 ({SHORT[1]}) has a skewed clock (-60.0 s; limit: 5 s)",
    ),
    "no database anywhere": (
        lambda network, status: [one.update(database=False) for one in network["members"]],
        "no online member has a database",
    ),
    "deviating prices": (
        change_member(2, deviation={"pair": PAIR, "ratio": -0.05, "roundsOff": 3}),
        f"member 2 ({SHORT[2]}) observes deviating prices that are excluded ({PAIR} by -5.0%",
    ),
    "no price": (
        lambda network, status: status["prices"].clear(),
        f"{PAIR}: this node has no settled price yet",
    ),
    "an old price": (
        lambda network, status: status["prices"][0].update(round=START - 60),
        f"{PAIR}: the latest settled price is 100 s old (limit: 75 s)",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", DEGRADED_BY)
def test_each_problem_is_reported_as_degraded(
    case: str, node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    change, words = DEGRADED_BY[case]
    node.serve(change_responses(change))
    code, out = run_status(node, capsys, "--json")
    assert code == DEGRADED
    (reason,) = json.loads(out)["reasons"]
    assert words in reason
    assert run_status(node, capsys)[0] == DEGRADED


#: Unusual conditions that do not make the network degraded.
HARMLESS: dict[str, Change] = {
    "late": change_member(1, state="late"),
    "a clock within the skew": change_member(1, clockOffsetMs=4_900),
    "one member without a database": change_member(1, database=False),
    "a price that deviated once": change_member(
        1, deviation={"pair": PAIR, "ratio": 0.02, "roundsOff": 1}
    ),
    "a pair without a price in the newest round": lambda network, status: status.update(
        settledRound=START + 15
    ),
    "simulated": lambda network, status: network.update(simulated=True),
    "not connected directly": change_member(1, connected=False),
    "no database configured here": lambda network, status: status["database"].update(
        reachable=None
    ),
    "no member to spare": lambda network, status: network["quorum"].update(margin=0),
    "an unknown field": lambda network, status: network.update(later={"more": 1}),
}


@pytest.mark.parametrize("case", HARMLESS)
def test_harmless_conditions_leave_network_healthy(
    case: str, node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    node.serve(change_responses(HARMLESS[case]))
    code, out = run_status(node, capsys)
    assert code == HEALTHY
    assert ("SIMULATED" in out) == (case == "simulated")


def test_highlights_deviating_member_and_unpriced_pair(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    responses = copy.deepcopy(HEALTHY_RESPONSES)
    member = responses["/api/v1/network"]["members"][3]
    member["deviation"] = {"pair": PAIR, "ratio": 0.05, "roundsOff": 9}
    responses["/api/v1/status"]["settledRound"] = START + 15
    node.serve(responses)
    _, out = run_status(node, capsys)
    assert out.count("+0.12%") == 3
    assert f"+5.00% {PAIR}" in out
    assert "s ago, no price in the latest round" in out


def test_lists_only_unpriced_pairs_when_there_are_many(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    responses = copy.deepcopy(HEALTHY_RESPONSES)
    pairs = [f"C{number:03}-USD" for number in range(200)]
    responses["/api/v1/network"]["pairs"] = pairs
    (price,) = responses["/api/v1/status"]["prices"]
    responses["/api/v1/status"]["prices"] = [price | {"pair": pair} for pair in pairs]
    responses["/api/v1/status"]["prices"][7]["round"] -= 15
    node.serve(responses)
    _, out = run_status(node, capsys)
    assert "199 of 200 pairs, round of 2027-01-16 00:00:00 UTC" in out
    assert "C007-USD  2500" in out
    assert "C008-USD" not in out


def serve_as_bootstrap(node: Node, connections: list[Connection]) -> None:
    facts = NetworkFacts(
        now=World(NETWORK).now(World(NETWORK).nodes[0]),
        document=NETWORK.document,
        me=None,
        is_bootstrap=True,
        is_simulated=None,
        connections=connections,
    )
    status: dict[str, Any] = {
        "epoch": {"number": 1, "hash": f"0x{NETWORK.document.hash.hex()}"},
        "prices": [],
        "settledRound": None,
        "database": {"reachable": None, "problem": None},
        "sources": {"priced": None, "problem": None},
        "degraded": [],
    }
    node.serve({"/api/v1/network": describe_network(facts), "/api/v1/status": status})


def test_bootstrap_without_connected_members_is_degraded(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    serve_as_bootstrap(node, [Connection("a listener", True, START * 1000)])
    code, out = run_status(node, capsys)
    assert code == DEGRADED
    assert "no member is connected to this bootstrap" in out


def test_bootstrap_shows_roster_and_skips_price_checks(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    serve_as_bootstrap(node, [Connection(NETWORK.document.members[0].peer_id, True, START * 1000)])
    code, out = run_status(node, capsys)
    assert code == HEALTHY
    assert "seen by bootstrap" in out
    assert "quorum" not in out
    assert "received" not in out
    assert "none yet" not in out
    assert not any(head in out for head in ("state", "last seen", "clock", "peers  db", "version"))
    assert "a bootstrap node receives no prices and cannot tell whether they are simulated" in out


def test_strips_terminal_escapes_from_untrusted_text(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    responses = copy.deepcopy(HEALTHY_RESPONSES)
    responses["/api/v1/network"]["members"][1]["version"] = "\x1b]0;pwned\x07[red]x"
    responses["/api/v1/network"]["problems"]["clock"] = "\x1b[2J"
    node.serve(responses)
    _, out = run_status(node, capsys)
    assert "\x1b" not in out
    assert "[red]x" in out


@pytest.mark.parametrize(
    ("code", "body", "words"),
    [
        (404, b"{}", "status 404"),
        (429, b"{}", "status 429"),
        (200, b"<html>", "did not return a valid gossip-price response"),
        (200, b"{}", "did not return a valid gossip-price response"),
        (200, b"[" * 100_000, "did not return a valid gossip-price response"),
        (200, b" " * (RESPONSE_BYTES_MAX + 1), "exceeds the limit of 6 MiB"),
    ],
    ids=["not found", "rate limited", "no JSON", "other JSON", "deep JSON", "too large"],
)
def test_invalid_response_counts_as_unreachable(
    code: int, body: bytes, words: str, node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    node.serve(HEALTHY_RESPONSES)
    node.responses["/api/v1/network"] = code, body
    assert run(["status", "--url", node.url]) == UNREACHABLE
    assert words in capsys.readouterr().err
    exit_code, out = run_status(node, capsys, "--json")
    assert exit_code == UNREACHABLE
    assert json.loads(out)["health"] == "unreachable"
    assert words in json.loads(out)["reasons"][0]


NOT_RUNNING = "Connection refused; check that the node is running, or select another with --url"
NO_ADDRESS = "set --url to a node's HTTP address, such as http://127.0.0.1:8081"


@pytest.mark.parametrize(
    ("url", "words"),
    [
        ("http://127.0.0.1:1", NOT_RUNNING),
        ("127.0.0.1:1", NOT_RUNNING),
        ("127.0.0.1:1/", NOT_RUNNING),
        # The system's reason depends on whether the host has IPv6.
        ("localhost:1/", NOT_RUNNING.removeprefix("Connection refused")),
        ("no url", NO_ADDRESS),
        ("ftp://x", NO_ADDRESS),
        ("http://[::bad", NO_ADDRESS),
        ("", NO_ADDRESS),
    ],
)
def test_connection_failure_or_invalid_url_counts_as_unreachable(
    url: str, words: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["status", "--url", url]) == UNREACHABLE
    error = capsys.readouterr().err
    assert words in error
    assert ("the node is running" in error) != (NO_ADDRESS in error)
    assert "Errno" not in error


def test_url_scheme_is_optional(node: Node, capsys: pytest.CaptureFixture[str]) -> None:
    node.serve(HEALTHY_RESPONSES)
    assert run(["status", "--url", node.url.removeprefix("http://")]) == HEALTHY
    assert f"seen by member 0 at {node.url}" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("offset_ms", "shown"), [(-49, "+0.0 s"), (0, "+0.0 s"), (-51, "-0.1 s"), (1_400, "+1.4 s")]
)
def test_clock_offset_is_never_shown_as_negative_zero(
    offset_ms: int, shown: str, node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    responses = copy.deepcopy(HEALTHY_RESPONSES)
    for member in responses["/api/v1/network"]["members"]:
        member["clockOffsetMs"] = offset_ms
    node.serve(responses)
    _, out = run_status(node, capsys)
    assert out.count(f" {shown} ") == 4


def test_status_in_a_pod_queries_that_node(node, monkeypatch):
    node.serve(HEALTHY_RESPONSES)
    monkeypatch.setenv("GP_HTTPADDR", f"0.0.0.0:{node.server.server_port}")
    assert run(["status"]) == 0


@pytest.mark.parametrize(
    ("environ", "url"),
    [
        ({}, "http://127.0.0.1:8081"),
        ({"GP_HTTPADDR": "", "GP_SOURCES": "kraken"}, "http://127.0.0.1:8081"),
        ({"GP_IDENTITYKEY_FILE": "identity.key"}, "http://127.0.0.1:8080"),
        ({"GP_HTTPADDR": ":9000"}, "http://127.0.0.1:9000"),
        ({"GP_HTTPADDR": "[::]:8080"}, "http://[::1]:8080"),
        ({"GP_HTTPADDR": "192.0.2.1:80"}, "http://192.0.2.1:80"),
    ],
)
def test_default_url_follows_the_node_settings(environ, url):
    assert find_default_url(environ) == url


@pytest.mark.parametrize(("age_s", "code"), [(0, HEALTHY), (60, DEGRADED)])
def test_disagreement_is_shown_and_explains_a_stale_price(
    node: Node, capsys: pytest.CaptureFixture[str], age_s: int, code: int
) -> None:
    def change(_network: dict[str, Any], status: dict[str, Any]) -> None:
        status["disagreement"] = DISAGREEMENT | {"count": 3}
        status["prices"][0]["round"] -= age_s

    node.serve(change_responses(change))
    exit_code, out = run_status(node, capsys)
    assert exit_code == code
    assert f"members disagree\n  {OBSERVATIONS}\n  and 2 more with" in out
    assert "remedy: run `gossip-price sources` on each member" in out
    result = json.loads(run_status(node, capsys, "--json")[1])
    assert result["status"]["disagreement"]["pairs"][0]["spread"] == 0.023529
    reason = f"members disagree on ETH-USD and 2 more pairs in round {START}: {OBSERVATIONS}; run"
    assert any(one.startswith(reason) for one in result["reasons"]) == (code == DEGRADED)


def test_pairs_are_grouped_by_their_number_of_sources(
    node: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    counted = {f"C{n:04}-USD": 3 for n in range(2000)} | {PAIR: 1, "JUP-USD": 0}
    node.serve(change_responses(lambda _, status: status["sources"].update(counted=counted)))
    assert (
        "  0 sources  JUP-USD\n  1 source   ETH-USD\n"
        "  3 sources  2000 pairs (C0000-USD … C1999-USD)\n"
    ) in run_status(node, capsys)[1]


REFUSED = f"{PAIR}: 0 of 1 required sources (kraken: connection: [red]refused)"
OWN_SOURCES = f"this node's price sources are failing: {REFUSED}"
NO_QUORUM = "no quorum: 2 members are online, 3 must sign"
TOO_FEW = (
    "no quorum: only members 0, 1 took part in the latest rounds, 3 must sign"
    " (missing: members 2, 3)"
)
STALE = f"{PAIR}: the latest settled price is 100 s old (limit: 75 s)"


@pytest.mark.parametrize(
    ("sources", "prices", "alive", "expected"),
    [
        ({"priced": 0, "problem": REFUSED}, [], 4, [OWN_SOURCES]),
        ({"priced": 5, "problem": REFUSED, "counted": {PAIR: 0}}, [], 4, [OWN_SOURCES]),
        ({"priced": 5, "problem": "A-B: x", "counted": {"A-B": 0, PAIR: 1}}, [], 4, []),
        ({}, ["1", None, "1", None], 4, [f"members 1, 3 observe no {PAIR} price"]),
        ({}, ["1", None, "1", "1"], 4, []),
        ({}, ["1", None], 2, [NO_QUORUM]),
        ({}, ["1", None], 4, [TOO_FEW]),
        ({"priced": 0, "problem": REFUSED}, [None, None], 2, [NO_QUORUM, OWN_SOURCES]),
    ],
    ids=[
        "all",
        "one pair",
        "another pair",
        "other members",
        "one member",
        "quorum",
        "early",
        "both",
    ],
)
def test_stale_price_follows_its_cause(sources, prices, alive, expected, node, capsys) -> None:
    def change(network: dict[str, Any], status: dict[str, Any]) -> None:
        network["quorum"].update(alive=alive, able=alive, margin=alive - 3)
        status["sources"].update(sources)
        status["prices"][0]["round"] -= 60

    observed = [{"member": NAMES[index], "price": price} for index, price in enumerate(prices)]
    rounds = {
        "rounds": [{"pair": PAIR, "observed": []}, *[{"pair": PAIR, "observed": observed}] * 2]
    }
    node.serve(change_responses(change) | {f"/api/v1/rounds?pair={PAIR}&limit=3": rounds})
    assert json.loads(run_status(node, capsys, "--json")[1])["reasons"] == [*expected, STALE]
    out = run_status(node, capsys)[1]
    assert out.count(sources.get("problem", STALE)) == 1
    assert ("3 must sign: only 2 active" in out) == (TOO_FEW in expected)


@pytest.mark.parametrize(("priced", "code"), [(0, DEGRADED), (1, HEALTHY)])
def test_source_error_is_shown_while_prices_are_fresh(priced, code, node, capsys) -> None:
    sources = {"priced": priced, "problem": REFUSED}
    node.serve(change_responses(lambda _, status: status["sources"].update(sources)))
    found, out = run_status(node, capsys)
    assert (found, REFUSED in out) == (code, True)


def test_failing_source_is_named_once_while_the_others_give_a_price(node, capsys) -> None:
    failing = {"kraken": "http_4xx: status 451", "okx": "stale: 2 h old"}
    sources = {"counted": {PAIR: 2}, "failing": failing, "rejected": {"okx": f"{PAIR}: stale"}}
    node.serve(change_responses(lambda _, status: status["sources"].update(sources)))
    code, out = run_status(node, capsys)
    assert code == HEALTHY
    assert "  kraken fails: http_4xx: status 451\n  okx gives no quote for ETH-USD: stale\n" in out
    assert "okx fails" not in out


@pytest.mark.slow
@pytest.mark.parametrize("width", [60, 80])
@pytest.mark.parametrize("count", [4, 16, 101])
def test_narrow_terminal_keeps_every_value_whole(width, count, node, capsys, monkeypatch) -> None:
    def change(network: dict[str, Any], status: dict[str, Any]) -> None:
        member = network["members"][1] | {
            "state": "silent",
            "silentMs": 864_000_000,
            "connected": False,
            "version": "v" * 32,
            "deviation": {"pair": "ABCDEFGHIJKL-MNOPQRSTUVWX", "ratio": -0.5, "roundsOff": 3},
        }
        network["members"] = [member | {"index": index} for index in range(count)]
        row = {"member": NAMES[1], "heard": [12_345_678] * count, "hears": [True] * count}
        network["matrix"]["rows"] = [row] * count
        status["sources"].update(priced=0, problem=REFUSED * 6)

    node.serve(change_responses(change))
    whole = {}
    for columns in (1000, width):
        monkeypatch.setenv("COLUMNS", str(columns))
        out = run_status(node, capsys)[1]
        whole[columns] = Counter(
            word for word in out.split() if len(word) > 3 and word != "received"
        )
    assert whole[width] == whole[1000]
    assert max(map(len, out.splitlines())) <= width
    for value in (SHORT[1], "v" * 32):
        rows = [line for line in out.split("connectivity")[0].splitlines() if value in line]
        assert [int(row.split()[0]) for row in rows] == list(range(count))


def test_outdated_node_says_so_first_and_blames_nobody(node, capsys) -> None:
    def change(network, status):
        for member in network["members"][1:]:
            member.update(state="silent", adoption="ahead", inOtherEpoch=True)
        network["quorum"].update(alive=1, able=1, margin=-2)
        file = {"missedFrom": START, "superseded": None, "awaitsDatabase": False}
        status["networkFile"] = file | {"summary": "they\x1b moved", "problem": "it is outdated"}

    node.serve(change_responses(change))
    code, out = run_status(node, capsys)
    assert (code, out.splitlines()[0], out.count("other epoch  ")) == (
        DEGRADED,
        "it is outdated",
        3,
    )
    assert "change  they\ufffd moved" in out
    assert "quorum  unknown; 3 of 4 members are in another epoch" in out
    assert "silent" not in out
    assert "no quorum" not in out
    assert json.loads(run_status(node, capsys, "--json")[1])["reasons"][0] == "it is outdated"
