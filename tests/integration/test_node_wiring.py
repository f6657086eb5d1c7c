"""The wiring of real nodes: what they delete, serve and trust."""

from __future__ import annotations

import asyncio
import re
import time

import pytest
from msgspec import structs

from gossip_price.adapters.keyfiles import write_key
from gossip_price.adapters.network_file import write_network
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.document import DAY_S, NetworkFile
from support.localnet.live_network import DEADLINE_S, find_free_ports
from support.localnet.replica import Replica
from support.postgres.stored_history import store_rows
from support.protocol.networks import make_network

pytestmark = pytest.mark.slow

START = (int(time.time()) // DAY_S - 40) * DAY_S
NETWORK = make_network(1, interval=1, settle=1, skew=1, start=START)
#: The real command, except that maintenance does not wait for minutes.
PROGRAM = """
from gossip_price.__main__ import main
from gossip_price.adapters.postgres import maintenance
maintenance.FIRST_S, maintenance.EVERY_S = 0, 1
main()
"""


def read_metric(response, name):
    found = re.search(rf"^gossip_price_{name} (.+)$", response.text, re.MULTILINE)
    return found and float(found[1])


@pytest.fixture
def nodes(tmp_path):
    """A replica, a member and the member's settings. No round has a price."""
    write_network(tmp_path / "network.json", NetworkFile((NETWORK.document,)))
    write_key(tmp_path / "signing.key", NETWORK.signing_secrets[0])
    write_key(tmp_path / "identity.key", NETWORK.identity_secrets[0])
    shared = {"GP_NETWORK_FILE": str(tmp_path / "network.json"), "GP_BOOTSTRAPADDR": ""}
    port = find_free_ports(2)
    replica, member = (Replica(shared, tmp_path / str(n), port + n) for n in range(2))
    settings = {
        "GP_SIGNINGKEY_FILE": str(tmp_path / "signing.key"),
        "GP_IDENTITYKEY_FILE": str(tmp_path / "identity.key"),
        "GP_SOURCES": f'[{{"name": "none", "url": "{member.url}/{{pair}}", "path": ["last"]}}]',
    }
    return replica, member, settings


async def test_only_members_maintain_the_database_and_all_nodes_serve_it(
    nodes, postgres_url, sql, tmp_path
):
    replica, member, settings = nodes
    # Ten daily prices that end a month ago, as if every clock had jumped ahead.
    old = [row for day in range(10) for row in NETWORK.many_rows(1, first=day * DAY_S)]
    await store_rows(postgres_url, [NETWORK.document], old)
    (tmp_path / "url").write_text(postgres_url)
    policy = {"GP_COMPACT_AFTER": "1d", "GP_RETENTION": "8d"}
    settings |= policy | {"GP_DATABASEURL": postgres_url, "GP_JOURNAL_MAX_SIZE": "64Mi"}
    # The replica has the writer's role and policy, so only its wiring keeps it from deleting.
    with replica.run(program=PROGRAM, GP_DATABASEURL_FILE=str(tmp_path / "url"), **policy):
        replica.wait_for("/livez")
        with member.run(program=PROGRAM, **settings):
            metrics = member.wait_for("/metrics")
            assert 32 * 2**20 < read_metric(metrics, "journal_capacity_bytes") <= 64 * 2**20
            async with asyncio.timeout(DEADLINE_S):
                while await sql.fetchval("SELECT count(*) FROM prices"):  # noqa: ASYNC110  # polls
                    await asyncio.sleep(0.1)
            kept = await sql.fetchval("SELECT array_agg(round ORDER BY round) FROM packed_reports")
            assert kept == [row.report.round for row in old[1:]]
            assert read_metric(member.wait_for("/metrics"), "database_size_bytes")
            assert read_metric(replica.wait_for("/metrics"), "database_size_bytes") is None

            missed = NETWORK.many_rows(1, first=int(time.time()) + 1 - START)
            await store_rows(postgres_url, [NETWORK.document], missed)
            for node in (replica, member):
                node.wait_for("/api/v1/prices", lambda got: missed[0].id.hex() in got.text)
                chart = node.wait_for("/api/v1/candles?pair=ETH-USD&resolution=1d").json()
                assert len(chart["candles"]) == len(old) + 1


def test_a_member_without_a_database_guards_its_epochs_and_journal(nodes, tmp_path):
    replica, member, settings = nodes
    path = tmp_path / "network.json"
    first = NETWORK.document
    second = NETWORK.follow(start_index=50 * DAY_S).document
    impostor = structs.replace(first.members[0], peer_id=replica.peer_id)
    with member.run(**settings):
        member.wait_for("/livez")
        since_s = int(time.time()) + 1
        write_network(path, NetworkFile((first, structs.replace(second, members=(impostor,)))))
        member.wait_for("/livez", lambda _: "this node's peer ID is" in member.log.read_text())
        write_network(path, NetworkFile((first, second)))
        member.wait_for("/api/v1/epochs", lambda got: second.hash.hex() in got.text)
        # By then, a node with an unavailable database would refuse to list the lost round.
        time.sleep(max(0, since_s + first.settle + first.skew - time.time()))
        member.wait_for(f"/api/v1/prices?from={format_s(since_s)}")
    write_network(path, NetworkFile((first,)))
    for keys, error in ((settings, "cannot be rolled back"), ({}, "belongs to address")):
        with member.run(**keys) as process:
            assert process.wait(DEADLINE_S)
        assert error in member.log.read_text()
