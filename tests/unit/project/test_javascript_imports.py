"""The JavaScript client, verifier and dashboard have no import cycles."""

import re
from graphlib import TopologicalSorter
from pathlib import Path

ROOT = Path(__file__).parents[3]


def test_every_module_can_be_read_after_the_modules_that_it_imports():
    files = [*ROOT.glob("verifier/*.js"), *ROOT.glob("node/gossip_price/api/static/*.js")]
    imports = {one.name: re.findall(r'(?:from|import) "\./(.+)"', one.read_text()) for one in files}
    order = list(TopologicalSorter(imports).static_order())  # raises CycleError
    assert order.index("verify-encoding.js") < order.index("client.js")
