"""Current nodes continue the recorded c496f34 network from its keys, journals and database."""

import asyncio

import asyncpg

from compat.format1 import recorded
from compat.source_tree import CURRENT

COUNTS = "SELECT (SELECT count(*) FROM format1_prices), (SELECT count(*) FROM prices)"


async def test_up_stores_new_prices_and_the_pending_old_ones(empty_url, tmp_path, capsys):
    data = recorded.unpack_data(tmp_path / "data")
    log = tmp_path / "up.log"
    await recorded.restore_database(empty_url)
    expected = recorded.STORED_ROWS + recorded.PENDING_REPORTS
    database = await asyncpg.connect(empty_url)
    manifest = recorded.RECORDED / "recorded.yaml"
    options = ("-f", manifest, "--interval", "10s", "--data", data, "--database", empty_url)
    up = CURRENT.start("up", "--feed", "simulated", "--for", "3m", *options, log=log)
    try:
        old = new = 0
        while old < expected or not new:
            assert up.poll() is None, log.read_text()
            await asyncio.sleep(0.5)
            if await database.fetchval("SELECT to_regclass('all_prices') IS NOT NULL"):
                old, new = await database.fetchrow(COUNTS)
        assert await database.fetchval("SELECT count(*) FROM quarantine") == 0
    finally:
        up.terminate()
        up.wait()
        await database.close()
    for trust in ((), ("--network", recorded.NETWORK), ("--trust", recorded.EPOCH_2)):
        code, rows, _ = await recorded.verify(capsys, "--database", empty_url, *trust)
        assert code == (0 if trust else 2)
        assert rows >= expected + new
