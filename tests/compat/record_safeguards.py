"""Write what a release stores while it withholds prices. `record.py` runs this script.

It runs in a process that imports the release and its test support, so the rules and the files are
the release's own. The price API, the clock and the cluster are imitated.

    record_safeguards.py DIRECTORY
"""

import asyncio
import json
import sys
from pathlib import Path

import pytest

from gossip_price.adapters.sources.unchanged_file import UnchangedFile, locate_unchanged
from support.kube.faulty_cluster import start
from support.kube.market_cluster import CENTS
from support.sources.exchanges import Exchanges
from support.sources.guarded_member import ACME, GuardedMember, make_spec

DAY_S = 86_400


async def record_waits(directory):
    """An edit doubles ETH-USD, and ACME-USD jumps. The member has yet to read its acceptance."""
    member = GuardedMember(directory)
    await member.start(make_spec())
    await member.run_round()
    await member.start(make_spec(eth={"scale": 2}))
    assert await member.run_round(ACME=100) == {}
    assert member.accept(ACME) == 0


async def record_frozen_price(directory):
    """ACME-USD has been 0.42 for five days, in a table that is otherwise alive."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        servers = Exchanges(monkeypatch)
        servers.reply = lambda _: {"BUSY": servers.clock.wall_ms, "ACME": "0.42"}
        file = UnchangedFile(locate_unchanged(directory / "journal.sqlite"), servers.clock)
        source = {"name": "table", "url": "https://table/", "path": ["{base}"]}
        await servers.start_node(source, unchanged=file.record).observe([ACME], 20)
        servers.advance(5 * DAY_S)
        await file.aclose()


async def record_stop(directory):
    """A rollout has stopped at a source in cents, and the PriceNetwork was then created again."""
    cluster = await start()
    cluster.edit(CENTS)
    await cluster.reconcile(4)
    assert cluster.conditions["Stalled"]["reason"] == "RolloutStopped"
    cluster.recreate()
    objects = [one for one in cluster.server.objects.values() if one["kind"] != "Event"]
    (directory / "stopped.json").write_text(json.dumps(objects))


if __name__ == "__main__":
    for record in (record_waits, record_frozen_price, record_stop):
        asyncio.run(record(Path(sys.argv[1])))
