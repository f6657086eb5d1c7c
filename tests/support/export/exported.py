"""A two-epoch history for the export tests, and helpers that run the commands."""

import asyncio
import json

from gossip_price.cli import run
from gossip_price.cli.export.output import choose_writer
from gossip_price.formats.export_rows import COLUMNS, attach_epochs, make_cells
from gossip_price.network.keys import format_address
from gossip_price.proofs.proof import Price
from support.protocol.crafted import hand_over
from support.protocol.networks import make_network

FIRST = make_network(4, pairs=("BTC-USD", "ETH-USD", "PEPE-USD"))
SECOND = FIRST.follow(start_index=3, members=5)
HANDOVER = hand_over(FIRST, SECOND, (0, 1, 2))
EPOCHS = {FIRST.document: HANDOVER, SECOND.document: None}
TRUST = ("--trust", "0x" + FIRST.document.hash.hex())
#: The last price has more digits than a float holds.
PRICES = (64_000 * 10**18, 2_950_604_600 * 10**12, 1_234_567_890_123_456_789_012)
REPORTS = [
    (network, network.signed(index, prices=PRICES))
    for network in (FIRST, SECOND)
    for index in range(3)
]
ROWS = [row for network, signed in REPORTS for row in network.rows(signed)]


def write(path, rows=ROWS, epochs=EPOCHS):
    """Export the rows in the format that the path's suffix selects."""

    def to_cells(row):
        signatures = [(format_address(one), "0x" + signed.hex()) for one, signed in row.signatures]
        return make_cells(Price(row.id, row.report, row.pair, row.price, row.proof, signatures))

    with path.open("wb") as file:
        choose_writer(path.name, None)(file, COLUMNS, attach_epochs(map(to_cells, rows), epochs))
    return path


async def export(*arguments):
    """Run `export` in a thread, because it starts its own event loop."""
    return await asyncio.to_thread(run, ["export", *map(str, arguments)])


def verify(capsys, *arguments):
    """Run `verify --json`; return the exit code, the row count, and the reasons or the error."""
    capsys.readouterr()
    code = run(["verify", "--json", *map(str, arguments)])
    result = json.loads(capsys.readouterr().out)
    return (
        code,
        result.get("rows"),
        result.get("error") or {f["reason"] for f in result["failures"]},
    )
