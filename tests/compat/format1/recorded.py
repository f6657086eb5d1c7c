"""Access to the data that release c496f34 wrote (see record.sh)."""

import asyncio
import json
import tarfile

import asyncpg

from compat.source_tree import RELEASES
from gossip_price.cli import run

RECORDED = RELEASES / "c496f34"
NETWORK = RECORDED / "network.json"
PRICES = RECORDED / "prices.json"
#: The hashes of its two epochs, as the release stored them.
EPOCH_1 = "0xb37ca728752b07ed32b048902b99f25a3cc3eb083e7d19eac091d5b8019db279"
EPOCH_2 = "0x6bba0fdd1f80c5866ed6cea7fa7533c522fb04f06cd50d16ebf52e727652c0ae"
STORED_ROWS = 8
#: Reports that were proven but not yet stored when the database was dumped.
PENDING_REPORTS = 2


def unpack_data(directory):
    """Unpack the keys, journals and network file."""
    with tarfile.open(RECORDED / "data.tar.gz") as archive:
        for member in archive:
            if member.isfile():
                path = directory / member.name
                path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                path.write_bytes(archive.extractfile(member).read())
                path.chmod(member.mode)
    return directory


async def restore_database(url):
    connection = await asyncpg.connect(url)
    try:
        dump = (RECORDED / "database.sql").read_text()
        if connection.get_server_version().major < 14:  # it has no numeric infinity
            dump = dump.replace("< 'Infinity'", "< 'NaN'")
        await connection.execute(dump)
    finally:
        await connection.close()


async def verify(capsys, *arguments):
    """Run `verify --json`; return its exit code, the number of rows and the failure reasons."""
    capsys.readouterr()
    code = await asyncio.to_thread(run, ["verify", "--json", *map(str, arguments)])
    result = json.loads(capsys.readouterr().out)
    return code, result.get("rows"), {one["reason"] for one in result.get("failures", ())}
