"""An API key in the path of a source's URL."""

from __future__ import annotations

import json
import logging
from urllib.parse import quote

import pytest

from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.settings import load_source_settings
from gossip_price.markets.source_mapping import parse_source
from gossip_price.markets.source_syntax import Credential
from gossip_price.parsing.problems import ProblemsError
from gossip_price.spec.parse import make_resource
from gossip_price_operator.resources.node import make_node
from support.kube.operator_cases import make_inputs
from support.sources.exchanges import Exchanges
from support.sources.price_observer import ONE
from support.sources.rpc_provider import make_market

ENV = {"urlKey": {"env": "API_KEY"}}
API = {"name": "api", "url": "https://api.example/v2/{key}/price", "path": ["{pair}"]}
CHAIN = {
    "name": "rpc",
    "url": "https://api.example/v2/{key}",
    "chain": {"id": 1, "markets": [make_market(0, "ETH-USD")]},
}
SECRET = {"urlKey": {"secret": {"name": "api", "key": "token"}}}


@pytest.mark.parametrize("tail", ["", "/{pair}", "?ids={pairs}"])
async def test_key_is_read_again_in_each_round(monkeypatch, tmp_path, tail):
    exchanges = Exchanges(monkeypatch)
    exchanges.reply = lambda _url: {"ETH-USD": 7}
    file = tmp_path / "key"
    node = exchanges.start_node(API | {"url": API["url"] + tail, "urlKey": {"file": str(file)}})
    for key in ("first", "second"):
        file.write_text(f"{key}\n")
        (seen,) = await node.observe(["ETH-USD"], 20)
        assert seen.price == 7 * ONE
        assert exchanges.urls[-1].path.startswith(f"/v2/{key}/price")


@pytest.mark.parametrize("source", [API, CHAIN, API | {"url": "https://api.example/{key}"}])
@pytest.mark.parametrize("key", ["/evil.example/", "@evil.example", "a?b=c#d", "../{pair}", "%2F"])
async def test_key_stays_in_its_segment_of_the_path(monkeypatch, source, key):
    monkeypatch.setenv("API_KEY", key)
    exchanges = Exchanges(monkeypatch)
    await exchanges.observe(source | ENV, (401, ""), "ETH-USD")
    expected = source["url"].replace("{key}", quote(key, safe=""))
    assert {str(url) for url in exchanges.urls} == {expected}


@pytest.mark.parametrize("source", [API, CHAIN])
@pytest.mark.parametrize("status", [200, 401, 404, 429, 503])
async def test_key_is_redacted_when_the_server_repeats_it(monkeypatch, caplog, source, status):
    caplog.set_level(logging.DEBUG, "gossip_price")
    monkeypatch.setenv("API_KEY", "s3cr3t+K/ey")
    exchanges = Exchanges(monkeypatch)
    exchanges.reply = lambda url: (status, {"error": f"no {url.raw_path.decode()} or {url.path}"})
    node = exchanges.start_node(source | ENV)
    (seen,) = await node.probe(["ETH-USD"], 20)
    assert "***" in seen.detail
    logged = [vars(record) for record in caplog.records]
    assert "s3c" not in repr((seen, node.describe(), node.get_errors(), logged))


@pytest.mark.parametrize(
    ("source", "message"),
    [
        (API, "urlKey: is required"),
        (API | ENV | {"url": "https://api.example/hunter2"}, "urlKey: has no effect"),
        (API | ENV | {"url": "https://{key}.example/"}, "a fixed host"),
        (API | ENV | {"url": "https://api.example{key}"}, "a fixed host"),
        (API | ENV | {"url": "https://api.example:{key}/"}, "a fixed host"),
        (API | ENV | {"url": "https://{key}@api.example/"}, "user name or password"),
        (API | ENV | {"url": "https://api.example/?k={key}"}, "only in the path"),
        (API | ENV | {"path": ["{key}"]}, "unknown placeholder"),
        (API | {"urlKey": "hunter2"}, "cannot be written here"),
        (API | {"urlKey": {"env": "A", "file": "b"}}, "exactly one of"),
        ({"name": "kraken"} | ENV, "cannot be set for a preset"),
    ],
)
def test_misplaced_key_is_refused(source, message):
    with pytest.raises(ValueError, match=message) as caught:
        parse_source(source)
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize(
    ("value", "message"), [(None, "is not set"), (" ", "is empty"), ("é", "printable ASCII")]
)
async def test_unusable_variable_is_described(monkeypatch, value, message):
    monkeypatch.delenv("API_KEY", raising=False)
    if value is not None:
        monkeypatch.setenv("API_KEY", value)
    exchanges = Exchanges(monkeypatch)
    (seen,) = await exchanges.observe(API | ENV, {}, "ETH-USD")
    assert (seen.reason, exchanges.urls) == ("credential", [])
    assert "environment variable API_KEY" in seen.detail
    assert message in seen.detail


def test_secret_is_a_file_in_a_pod_and_on_a_host(tmp_path):
    spec = {"price": {"sources": [API | SECRET]}}
    pod = make_node(make_inputs(spec), 0)["spec"]["template"]["spec"]
    variables = {one["name"]: one.get("value") for one in pod["containers"][0]["env"]}
    (mounted,) = load_source_settings({"GP_SOURCES": variables["GP_SOURCES"]}).sources
    assert mounted.url_key.name.endswith("/api/token")
    assert '"api/token"' in json.dumps(pod["volumes"])

    path = tmp_path / "network.yaml"
    path.write_text(json.dumps(make_resource(spec)))
    (local,) = load_source_settings(HostManifest(path, {}).make_source_variables()).sources
    assert local.url_key == Credential("file", str(tmp_path / "secrets/api/token"))

    with pytest.raises(ProblemsError, match="refers to a Secret"):
        load_source_settings({"GP_SOURCES": json.dumps([API | SECRET])})
