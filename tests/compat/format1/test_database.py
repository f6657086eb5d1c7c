"""`migrate` keeps every row of the release's database, and `verify` accepts them."""

import asyncio

import asyncpg
import pytest

from compat.format1.recorded import EPOCH_2, NETWORK, STORED_ROWS, verify
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.schema import SCHEMA_NEEDED
from gossip_price.cli import run

MOVE_SIGNATURE = """
INSERT INTO signatures SELECT id, sign_data->0->>'signer', sign_data->0->>'signature' FROM prices;
UPDATE prices SET sign_data = sign_data - 0;
"""


async def read_tables(database, *tables):
    queries = [f"TABLE {table} ORDER BY 1" for table in tables]
    return [list(map(dict, await database.fetch(query))) for query in queries]


async def test_every_row_is_kept_unchanged(database, empty_url):
    await database.execute(MOVE_SIGNATURE)
    await database.execute("INSERT INTO quarantine VALUES (DEFAULT, 'id', '{}', 'why', 'who')")
    before = await read_tables(database, "prices", "prices", "epochs", "quarantine", "signatures")
    store_id = await database.fetchval("SELECT store_id FROM meta")
    done = await asyncio.gather(migrate(empty_url), migrate(empty_url))
    assert sorted(one.before for one in done) == ["0002", SCHEMA_NEEDED]
    assert {one.store_id for one in done} == {store_id}
    assert all(before)
    assert before == await read_tables(
        database,
        "format1_prices",
        "all_prices",
        "format1_epochs",
        "format1_quarantine",
        "signatures",
    )


async def test_rows_verify_before_and_after_the_migration(database, empty_url, capsys):
    await database.execute(MOVE_SIGNATURE)
    for _ in range(2):
        for trust in ((), ("--network", NETWORK), ("--trust", EPOCH_2)):
            assert await verify(capsys, "--database", empty_url, *trust) == (0, STORED_ROWS, set())
        await migrate(empty_url)
    newest = await database.fetchval("SELECT to_timestamp(max(round)) FROM all_prices")
    assert await verify(capsys, "--database", empty_url, "--since", newest) == (0, 2, set())


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ("UPDATE prices SET price = price + 0.01", "column_mismatch"),
        ("UPDATE prices SET observed_time = '2020-01-01'", "column_mismatch"),
        ("UPDATE prices SET pair = 'SOL-USD'", "malformed"),
        ("UPDATE prices SET report = set_byte(report, 128, 1)", "malformed"),
        (
            "UPDATE signatures SET signature = (SELECT min(signature) FROM signatures)",
            "bad_signature",
        ),
    ],
)
async def test_altered_rows_are_refused(statement, reason, database, empty_url, capsys):
    await database.execute(MOVE_SIGNATURE + statement)
    await migrate(empty_url)
    assert await verify(capsys, "--database", empty_url) == (1, STORED_ROWS, {reason})


async def test_roles_keep_their_privileges_and_gain_none(database, empty_url):
    await database.execute('CREATE ROLE "BI: 100%"; GRANT SELECT ON prices TO "BI: 100%"')
    await migrate(empty_url)
    await database.execute('SET ROLE "BI: 100%"')
    assert list(map(len, await read_tables(database, "prices", "all_prices"))) == [0, STORED_ROWS]
    for statement in ("DELETE FROM prices", "TABLE epochs"):
        with pytest.raises(asyncpg.InsufficientPrivilegeError):
            await database.execute(statement)


async def test_a_view_that_stays_on_the_old_table_is_reported(database, empty_url, capsys):
    await database.execute("CREATE VIEW highest AS SELECT max(price) FROM prices")
    assert await asyncio.to_thread(run, ["migrate", "--database", empty_url]) == 0
    assert "view highest now refers to format1_prices" in capsys.readouterr().out


async def test_a_failed_migration_changes_nothing(database, empty_url):
    await database.execute("CREATE TABLE all_prices ()")
    before = await read_tables(database, "prices", "alembic_version")
    assert await asyncio.to_thread(run, ["migrate", "--database", empty_url]) == 1
    assert await read_tables(database, "prices", "alembic_version") == before
