"""`migrate` keeps every row of the release's database, and `verify` accepts them."""

import asyncio
import re

import asyncpg
import pytest

from compat.format1.recorded import EPOCH_2, NETWORK, STORED_ROWS, verify
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.cli import run
from gossip_price.legacy.rows import parse_row, read_rows

MOVE_SIGNATURE = """
INSERT INTO signatures SELECT id, sign_data->0->>'signer', sign_data->0->>'signature' FROM prices;
UPDATE prices SET sign_data = sign_data - 0;
"""


async def read_tables(database, *tables):
    queries = [f"TABLE {table} ORDER BY 1" for table in tables]
    return [list(map(dict, await database.fetch(query))) for query in queries]


@pytest.mark.slow
async def test_every_row_is_kept_unchanged(database, empty_url):
    await database.execute(MOVE_SIGNATURE)
    await database.execute("INSERT INTO quarantine VALUES (DEFAULT, 'id', '{}', 'why', 'who')")
    before = await read_tables(database, "prices", "prices", "epochs", "quarantine", "signatures")
    store_id = await database.fetchval("SELECT store_id FROM meta")
    done = await asyncio.gather(migrate(empty_url), migrate(empty_url))
    assert sorted(one.before for one in done) == ["0002", done[0].after]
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
        for trust in (("--network", NETWORK), ("--trust", EPOCH_2)):
            assert await verify(capsys, "--database", empty_url, *trust) == (0, STORED_ROWS, set())
        assert await verify(capsys, "--database", empty_url) == (2, STORED_ROWS, set())
        await migrate(empty_url)
    newest = await database.fetchval("SELECT to_timestamp(max(round)) FROM all_prices")
    options = ("--since", newest, "--network", NETWORK)
    assert await verify(capsys, "--database", empty_url, *options) == (0, 2, set())


@pytest.mark.slow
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


async def test_column_and_sequence_privileges_are_copied(database, empty_url):
    await database.execute("""
        CREATE ROLE format1_columns;
        GRANT SELECT (price, decimals) ON prices TO format1_columns;
        GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO format1_columns;
    """)
    await migrate(empty_url)
    await database.execute("SET ROLE format1_columns")
    assert await database.fetch("SELECT price FROM prices") == []
    assert len(await database.fetch("SELECT price, decimals FROM all_prices")) == STORED_ROWS
    assert await database.fetchval("SELECT last_value FROM quarantine_number_seq") == 1  # pg_dump
    with pytest.raises(asyncpg.InsufficientPrivilegeError):
        await database.execute("SELECT pair FROM all_prices")


async def test_row_level_security_is_not_bypassed(database, empty_url):
    await database.execute("""
        CREATE ROLE format1_tenant;
        GRANT SELECT ON prices TO format1_tenant;
        ALTER TABLE prices ENABLE ROW LEVEL SECURITY;
    """)
    assert "format1_prices has row-level security" in (await migrate(empty_url)).notices[1]
    await database.execute("SET ROLE format1_tenant")
    for table in ("prices", "all_prices"):
        with pytest.raises(asyncpg.InsufficientPrivilegeError):
            await read_tables(database, table)


async def test_reading_rows_needs_no_access_to_late_signatures(database):
    await database.execute("CREATE ROLE format1_auditor; GRANT SELECT ON prices TO format1_auditor")
    async with database.transaction():
        await database.execute("SET ROLE format1_auditor")
        assert len([parse_row(row) async for row in read_rows(database, "", None)]) == STORED_ROWS


async def test_objects_that_stay_on_the_old_tables_are_reported(database, empty_url, capsys):
    await database.execute("""
        CREATE VIEW highest AS SELECT max(price), max(round) AS round FROM prices;
        CREATE MATERIALIZED VIEW starts AS SELECT start_time FROM epochs;
        CREATE INDEX by_price ON prices (price);
        CREATE TABLE notes (id text CONSTRAINT noted REFERENCES prices);
        CREATE PUBLICATION warehouse FOR TABLE prices;
        CREATE TRIGGER quiet BEFORE UPDATE ON prices
            FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
    """)
    assert await asyncio.to_thread(run, ["migrate", "--database", empty_url]) == 0
    assert set(re.findall("(.*) now refers to format1_(.*);", capsys.readouterr().out)) == {
        ("view highest", "prices"),
        ("materialized view starts", "epochs"),
        ("index by_price", "prices"),
        ("constraint noted on table notes", "prices"),
        ("publication of table prices in publication warehouse", "prices"),
        ("trigger quiet on table prices", "prices"),
    }


async def test_a_failed_migration_changes_nothing(database, empty_url):
    await database.execute("CREATE TABLE all_prices ()")
    before = await read_tables(database, "prices", "alembic_version")
    assert await asyncio.to_thread(run, ["migrate", "--database", empty_url]) == 1
    assert await read_tables(database, "prices", "alembic_version") == before
