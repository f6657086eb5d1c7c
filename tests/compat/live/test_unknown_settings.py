"""Settings that the last release's node does not know: the operator avoids them, or names them."""

import re

from compat.source_tree import LAST_RELEASE, extract_release
from support.kube.key_cases import KeyCluster
from support.kube.unknown_settings import CASES, describe_exit, make_variables
from support.sources.pool_chain import make_market, make_source


def test_operator_names_the_setting(tmp_path):
    release = extract_release(LAST_RELEASE, tmp_path / "release")
    for number, (name, variables) in enumerate(CASES.items()):
        log = tmp_path / f"{number}.log"
        assert release.start("node", log=log, **make_variables(tmp_path, variables)).wait() == 2
        assert re.search(f"the image does not support {name};", describe_exit(log.read_text()))


async def test_last_release_accepts_the_operators_variables_for_a_pool(tmp_path):
    release = extract_release(LAST_RELEASE, tmp_path / "release")
    cluster = KeyCluster(
        {"price": {"sources": [make_source([make_market() | {"pair": "ETH-USD"}])]}}
    )
    await cluster.start()
    given = cluster.get_variables(0)
    assert "GOSSIP_PRICE_POOL_SEED" in given
    variables = {name: value or "a" * 64 for name, value in given.items()}
    script = (
        "import os; from gossip_price.config.settings import *;"
        " print(load_source_settings(read_raw_settings(os.environ)).sources[0].name)"
    )
    assert release.python("-c", script, **variables).strip() == "chain"
