"""Every series that a panel or an alert selects exists on a new node or pusher without any peer."""

from __future__ import annotations

import json
import math
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx
import promql_parser
import pytest
from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.samples import Sample

from dashboard import list_queries
from gossip_price.cli.network import make_network
from gossip_price.spec.parse import make_resource, parse_network
from gossip_price_operator.manifests.rule_files import ALERTS, PLAIN
from support.localnet.live_network import DEADLINE_S, find_free_ports, make_environment
from support.monitoring.grafana import fill_variables
from support.monitoring.promql_names import FOREIGN, find_names

#: The series that may be missing, and why. A pusher without --pair also has no price ages until a
#: node has told it the pairs; GossipPricePusherFailing covers that time.
EXCEPTIONS = {
    "gossip_price_degraded": "only a fault has a series, and the alert needs no earlier value",
    "gossip_price_database_size_bytes": "0 would look like growth, and one NaN would silence"
    " GossipPriceDatabaseFilling for six hours",
    "gossip_price_source_outlier_since_timestamp_seconds": "a series for every source and pair"
    " would be too many, and the alert needs no earlier value",
}
#: These have no neutral value.
UNKNOWN = {
    "gossip_price_proven_price",
    "gossip_price_observed_price",
    "gossip_price_member_deviation_ratio",
    "gossip_price_push_price_age_seconds",
    "gossip_price_push_updates_left",
}


@contextmanager
def start(*arguments: str, **settings: str) -> Iterator[subprocess.Popen[bytes]]:
    command = [sys.executable, "-m", "gossip_price", *arguments]
    with subprocess.Popen(command, env=make_environment() | settings) as process:
        try:
            yield process
        finally:
            process.kill()


def scrape(process: subprocess.Popen[bytes], port: int) -> list[Sample]:
    """Return the samples of the first scrape that succeeds."""
    end = time.monotonic() + DEADLINE_S
    with httpx.Client(trust_env=False, timeout=DEADLINE_S) as client:
        while process.poll() is None and time.monotonic() < end:
            with suppress(httpx.TransportError):
                text = client.get(f"http://127.0.0.1:{port}/metrics").text
                return [
                    one for each in text_string_to_metric_families(text) for one in each.samples
                ]
            time.sleep(0.1)
    raise AssertionError(f"{process.args} serves no metrics")


def selects(selector: promql_parser.VectorSelector, sample: Sample) -> bool:
    for matcher in selector.matchers.matchers:
        operator = str(matcher.op).removeprefix("MatchOp.")
        pattern = matcher.value if operator.endswith("Re") else re.escape(matcher.value)
        is_match = re.fullmatch(pattern, sample.labels.get(matcher.name, "")) is not None
        if matcher.name != "job" and is_match == operator.startswith("Not"):
            return False
    return sample.name == selector.name


@pytest.mark.slow
def test_first_scrape_has_every_selected_series(tmp_path: Path) -> None:
    network = make_network(tmp_path, parse_network(make_resource({})).spec)
    node = network.nodes[0]
    port = find_free_ports(3)
    # This socket never responds, so the processes learn nothing, not even from a refusal.
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        url = f"http://{address}"
        with (
            start(
                "node",
                GP_NETWORK_FILE=str(tmp_path / "network.json"),
                GP_IDENTITYKEY_FILE=str(node.identity_key),
                GP_SIGNINGKEY_FILE=str(node.signing_key),
                GP_JOURNAL_FILE=str(node.journal),
                GP_CONNECTIONADDR=f"/ip4/127.0.0.1/tcp/{port}",
                GP_HTTPADDR=f"127.0.0.1:{port + 1}",
                GP_DATABASEURL=f"postgresql://prices@{address}/prices",
                GP_SOURCES=json.dumps([{"name": "silent", "url": url, "path": ["price"]}]),
            ) as member,
            start(
                *("push", "--chain", url, "--node", url, "--contract", "0x" + "11" * 20),
                *("--key", str(node.signing_key), "--pair", "ETH-USD", "--metrics", str(port + 2)),
            ) as pusher,
        ):
            samples = scrape(member, port + 1) + scrape(pusher, port + 2)

    queries = [fill_variables(query) for _, query in list_queries()]
    queries += [alert.render(PLAIN)["expr"] for alert in ALERTS]
    texts = {text for query in queries for text in find_names(query).selectors}
    selectors = [
        one
        for one in map(promql_parser.parse, texts)
        if one.name not in FOREIGN and not one.name.startswith("gossip_price_operator_")
    ]
    missing = {one.name for one in selectors if not any(selects(one, each) for each in samples)}
    assert missing == EXCEPTIONS.keys()

    names = {one.name for one in selectors if one.name.startswith("gossip_price_")}
    counters = [one for one in samples if one.name in names and one.name.endswith("_total")]
    assert {one.value for one in counters} == {0}
    assert {one.name for one in samples if math.isnan(one.value)} >= UNKNOWN
    values = {one.name: one.value for one in samples}
    assert values["gossip_price_stalest_price_age_seconds"] == math.inf
    assert values["gossip_price_store_up"] == 0
    assert values["gossip_price_quorum_margin"] < 0
