import asyncpg
import pytest

from compat.format1.recorded import restore_database, unpack_data


@pytest.fixture
def data(tmp_path):
    return unpack_data(tmp_path / "data")


@pytest.fixture
async def database(empty_url):
    """A connection to the release's database, restored at `empty_url` and not yet migrated."""
    await restore_database(empty_url)
    connection = await asyncpg.connect(empty_url, statement_cache_size=0)
    yield connection
    await connection.close()
