"""The database answers for a round whose damaged report the journal has dropped."""

from contextlib import closing

import pytest

from gossip_price.readmodel.archive.archive import OlderUnavailableError
from support.api.api_node import ApiNode
from support.protocol.networks import PAIR, PRICE, make_network

NETWORK = make_network(4)


@pytest.fixture
def node(tmp_path):
    node = ApiNode(NETWORK, tmp_path)
    node.settle(*(NETWORK.signed(index, PRICE + index) for index in range(3)), stored=True)
    node.wall_ms += 40_000
    node.memory.clear()
    with node.journal.transaction() as connection:
        connection.execute("UPDATE proven SET signed = x'c1' WHERE round = ?", (NETWORK.round(1),))
    with closing(node.journal):
        yield node


async def test_request_that_finds_the_damage_gets_the_stored_price(node):
    found = await node.archive.find_before(PAIR, NETWORK.round(2))
    assert found.row.price == PRICE + 1


async def test_earlier_price_does_not_stand_in_while_the_database_is_down(node):
    node.table.is_up = False
    with pytest.raises(OlderUnavailableError):
        await node.archive.find_before(PAIR, NETWORK.round(2))
    for index in (0, 2):
        found = await node.archive.find_before(PAIR, NETWORK.round(index) + 1)
        assert found.row.price == PRICE + index
