"""The table of settings agrees with the spec, the node and the manual."""

from __future__ import annotations

import json
from pathlib import Path

from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.settings import parse_settings
from gossip_price.spec.node_settings import PUSHER_VERSIONS, SETTINGS, make_variables
from gossip_price_operator.resources.node import make_node
from support.kube.operator_cases import make_inputs, make_raw

ROOT = Path(__file__).resolve().parents[3]
EVERYTHING = {
    "pairs": [{"name": "ETH-USD", "minPrice": 1}],
    "price": {
        "sources": ["coinbase", "kraken"],
        "minSources": 2,
        "derived": {"USD-ETH": ["ETH-USD"]},
        "weights": "Volume",
        "streams": False,
        "proxy": {"url": "http://proxy.example:3128"},
    },
    "history": {"compactAfter": "6h", "retention": "30d"},
    "nodes": {"evidenceSize": 0},
    "api": {
        "trustedProxies": ["10.0.0.0/8"],
        "rateLimit": 5,
        "maxStreams": 7,
        "pythFeeds": ["ETH-USD:6"],
        "pythGrid": "1m",
    },
}


def test_operator_and_host_give_a_member_every_setting(tmp_path):
    inputs = make_inputs(EVERYTHING)
    variables = make_variables(inputs.spec, SETTINGS)
    assert list(variables) == [one.variable for one in SETTINGS]
    (container,) = make_node(inputs, 0)["spec"]["template"]["spec"]["containers"]
    assert variables.items() <= {one["name"]: one.get("value") for one in container["env"]}.items()

    path = tmp_path / "network.yaml"
    path.write_text(json.dumps(make_raw(spec=EVERYTHING)))
    files = ("GP_SIGNINGKEY_FILE", "GP_IDENTITYKEY_FILE", "GP_NETWORK_FILE", "GP_JOURNAL_FILE")
    given = dict.fromkeys(files, str(path))
    assert HostManifest(path, {}).load_settings(given) == parse_settings(variables | given)


def test_manual_lists_each_field_under_its_first_version():
    lines = (ROOT / "docs" / "compatibility.md").read_text().splitlines()
    rows = [line.split("|")[1:-1] for line in lines if line.startswith("| `")]
    cells = {
        (section.strip(" `[]"), version): cell
        for section, *later in rows
        for version, cell in zip(("0.2.0", "0.3.0"), later, strict=True)
    }
    fields = [("pushers", name, since) for name, since in PUSHER_VERSIONS.items()]
    for one in SETTINGS:
        fields += [(one.field, part.rpartition(".")[2], since) for part, since in one.parts.items()]
        if one.since:
            fields.append((*one.field.split("."), one.since))
    assert [one for one in fields if f"`{one[1]}`" not in cells[one[0], one[2]]] == []
