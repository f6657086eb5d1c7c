"""A restarted node knows each pair's last proven price. The journal is real."""

import pytest

from gossip_price.runtime import node_site
from support.api.wired_node import WiredNode
from support.protocol.networks import make_network

ETH, RARE = PAIRS = ("ETH-USD", "XRP-USD")
NETWORK = make_network(1, pairs=PAIRS)


@pytest.fixture
async def node(tmp_path, monkeypatch):
    """A node that has stored both pairs at 100, and then ETH-USD alone for 40 rounds."""
    monkeypatch.setattr(node_site, "read_wall_ms", lambda: node.wall_ms)
    node = WiredNode(NETWORK, tmp_path)
    node.start_site()
    for index in range(41):
        node.settle(NETWORK.signed(index, prices=(100, 0 if index else 100)), stored=True)
    yield node
    await node.site.aclose()
    node.journal.close()


def restart(node):
    node.restart()
    node.start_site()
    return node.site.last_proven


@pytest.mark.parametrize("days", [0, 30])
def test_prices_of_any_age_are_restored(node, days):
    node.wall_ms += days * 86_400_000
    proven = restart(node)
    assert proven.get_prices() == {ETH: 100, RARE: 100}
    assert [proven.find_round(pair) for pair in PAIRS] == [NETWORK.round(40), NETWORK.round(0)]


def test_report_that_had_not_settled_counts_for_the_jump_warning(node):
    node.journal.write([NETWORK.record(NETWORK.signed(41, prices=(1_000, 0)))])
    assert restart(node).get_prices() == {ETH: 1_000, RARE: 100}
    node.settle(NETWORK.signed(42, prices=(100, 100)))
    assert node.site.get_jumps() == {ETH: 1, RARE: 0}


def test_pair_keeps_its_price_while_a_pending_epoch_removes_it(node):
    later = NETWORK.follow(start_index=100, pairs=[ETH])
    node.chain = type(node.chain)([NETWORK.document, later.document])
    node.start_site()
    assert node.site.last_proven.get_prices() == {ETH: 100, RARE: 100}
