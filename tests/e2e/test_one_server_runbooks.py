"""Faults on one server, found and corrected with only the commands of docs/runbooks/.

Docker, Compose, Postgres and anvil are real. `one_server.py` says what is replaced. Each test
leaves the server healthy.
"""

from __future__ import annotations

import json
import time

import pytest

from e2e.one_server import FUNDS, open_outside, open_server, read_block, read_step
from e2e.waiting import eventually
from support import manual
from support.localnet.guide import check_output

pytestmark = pytest.mark.long

INDEX = (manual.DOCS / "runbooks/README.md").read_text()
INVESTIGATION = "guides/investigate.md"
FORK = "runbooks/GossipPriceNetworkFileOutdated.md"
SERVICES = "Start, restart or stop"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with (
        open_outside() as outside,
        open_server("acme", tmp_path_factory.mktemp("servers"), outside) as made,
    ):
        made.set_up()
        made.push_every_round()
        yield made


@pytest.fixture(autouse=True)
def _recover(server):
    yield
    wait_for(server, read_step("Get the status"), "\nhealthy")
    server.wait_for_update(time.time())
    server.wait_until_monitored()


def wait_for(server, commands, phrase):
    """Repeat commands until their output has a phrase, and return that output."""

    def read():
        output = server.attempt(commands)[1]
        print(output)
        return phrase in output and output

    return eventually(f"{commands} prints {phrase!r}", read)


def diagnose(server, step, phrase, runbook):
    """Wait until a status has words from which the index leads to a runbook."""
    (row,) = (line for line in INDEX.splitlines() if f"`{phrase}`" in line)
    assert f"(GossipPrice{runbook}.md)" in row
    return wait_for(server, read_step(step), phrase)


def read_log(service="node"):
    return read_step("Read the log", SERVICE=service).strip()


def query(server, statement):
    return server.run(read_step("Query the database").replace("exec", "exec -T"), statement)


def prepare_shell():
    """Return the commands after which `gossip-price` has the network file and the database."""
    headings = "Reach the members", "Check that it was stored"
    return "".join(manual.read_block(INVESTIGATION, heading) for heading in headings)


def test_failing_source(server):
    manifest = server.directory / "config" / "manifest.yaml"
    working = manifest.read_text()
    source = working.partition("sources: [")[2].partition("]\n")[0]
    moved = source.replace('"local"', '"moved"').replace("/v2/", "/v1/")

    manifest.write_text(working.replace(source, f"{source}, {moved}"))
    server.run(read_step(SERVICES, 1, SERVICE="node"))
    status = diagnose(server, "Get the status", "fails", "SourceFailing")
    assert "moved fails: http_4xx" in status

    manifest.write_text(working.replace(source, moved))
    server.run(read_step(SERVICES, 1, SERVICE="node"))
    diagnose(server, "Get the status", "price sources are failing", "NoObservation")
    wait_for(server, f"{read_log()} | grep source_failing", "404")
    wait_for(server, read_step("Run a command", COMMAND="explain ETH-USD"), "http_4xx")
    server.refuse(read_step("Test the sources"), "http_4xx")

    manifest.write_text(working)
    assert "ETH-USD" in server.run(read_step("Change a setting"))


def test_stopped_database(server):
    server.compose.run("kill", "postgres")
    diagnose(server, "Get the status", "cannot reach its database", "DatabaseDown")
    wait_for(server, f"{read_log()} | grep store_down", "store_down")
    (row,) = (
        one for one in server.run(read_step("See what runs")).split("\n") if "-postgres-" in one
    )
    assert "Exited" in row
    assert "ready to accept connections" in server.run(f"{read_log('postgres')} | tail -n 50")
    assert "Avail" in server.run(read_step("Add disk space"))

    server.run(read_step(SERVICES, 1, SERVICE="node"))
    server.wait_for_update(time.time())
    missed, _ = server.read_feed()
    server.run(read_step(SERVICES))
    metric = manual.read_block(
        manual.STEPS, "Read a metric", edits={"NODE_URL": server.node_url, "METRIC": "unstored"}
    )
    wait_for(server, metric, "gossip_price_unstored_reports 0")
    eventually("the round is stored", lambda: str(missed) in query(server, "TABLE price_history"))


def test_empty_wallet(server):
    server.outside.fund(server.wallet, 0)
    status = diagnose(server, "Get the pusher's status", "insufficient_funds", "PusherPoor")
    reported = json.loads(status[status.index("{") :].splitlines()[0])
    assert {"insufficient_funds", "low_funds"} <= {one["reason"] for one in reported["alerts"]}
    wait_for(server, read_log("pusher"), "insufficient_funds")

    server.outside.fund(reported["wallet"], FUNDS)
    wait_for(server, read_step("Get the pusher's status"), '"alerts": []')


def test_investigation_guide(server):
    stored = eventually("a price is stored", lambda: server.query("SELECT max(round) FROM prices"))
    round_ = int(stored[0])
    steps = [
        prepare_shell(),
        f"PAIR=ETH-USD TIME={round_} SINCE={round_} UNTIL={round_ + 1}",
        "NODE=node:8080; MEMBERS=(node:8080)",
        manual.read_block(INVESTIGATION, "Check what was signed"),
        manual.read_block(INVESTIGATION, "A wrong price"),
        manual.read_block(INVESTIGATION, "Check that it was stored", 2),
        manual.read_block(INVESTIGATION, "Keep the evidence"),
        read_step("Keep the evidence", 1, INVESTIGATION),
    ]
    output = server.run("\n".join(steps))
    assert output.count("Z,ETH-USD,") == 2
    assert "ETH-USD was " in output
    check_output(INVESTIGATION, "Keep the evidence", output, "all proven")
    assert "settled" in (server.directory / "incident" / "containers.log").read_text()


def test_database_repairs(server):
    verify = manual.read_block("runbooks/GossipPriceRowsQuarantined.md", "What to look at")
    assert "all proven" in server.run(prepare_shell() + verify)
    assert "granted privileges" in server.run(read_step("Migrate the database"))
    server.run(read_step("Run a command", COMMAND="compact --compact-after 6h"))
    server.run("docker compose run --rm migrate compact")

    read_url = "docker compose exec -T node cat /srv/member/database-url"
    old_url = server.run(read_url).strip()
    server.run(manual.read_block("run/database.md", "Rotate passwords", 1))
    assert server.run(read_url).strip() != old_url
    server.refuse(f"docker compose exec -T postgres psql {old_url} -c SELECT", "authentication")


def test_replaced_database(server):
    stored = set(server.query("SELECT round FROM price_history"))
    dump = server.run("./manage daily 2>/dev/null").strip()
    server.follow("Replace the database")
    server.wait_for_status("\nhealthy")
    server.run("./manage daily")
    assert "from another database" in server.run(f"cat {dump}.keep")
    server.run("./manage daily")
    assert len(list(server.home.glob("gossip-price-dumps/*/*.keep"))) == 1
    server.compose.run("stop", "node")  # It would refill the database from its journal.
    server.change("DELETE FROM prices")
    server.run(f"DUMP={dump}; {read_block('Add lost prices')}")
    assert set(server.query("SELECT round FROM price_history")) >= stored
    server.run(read_step(SERVICES))


def test_replaced_journal_and_network_file(server):
    server.run(read_step("Replace a journal", page="run/backup.md"))
    assert "journal.sqlite" in server.run("docker compose exec -T node sh -c 'ls old-*'")
    assert ".waits" not in server.run("docker compose exec -T node sh -c 'ls old-*'")
    server.wait_for_update(time.time())

    update = manual.read_block(FORK, "Update the file")
    server.run(f"curl {server.node_url}/api/v1/epochs > epochs.json")
    assert "fingerprint" in server.run(prepare_shell() + update)
    confirmed = {"./manage adopt": "echo y | ./manage adopt"}
    server.run(manual.read_block(FORK, "Leave the abandoned branch", 1, confirmed))
    show = read_step("Run a command", COMMAND="network show abandoned/network.json")
    assert server.trusted_hash in server.run(show)

    address = read_step("Find a member's node", **{"http://127.0.0.1:8080": server.node_url})
    assert server.run(address).count("0x") == 1
