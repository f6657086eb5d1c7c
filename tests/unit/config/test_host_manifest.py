"""`node -f`: the settings that a manifest gives a node, and the warnings about it."""

from __future__ import annotations

import json
from decimal import Decimal
from pathlib import Path
from typing import Any

import msgspec
import pytest

from gossip_price.adapters.sources.credentials import read_credentials
from gossip_price.cli import run
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.settings import SettingsError
from gossip_price.network.document import DocumentError
from gossip_price.network.epochs import EpochChain
from gossip_price.network.planner import make_next
from gossip_price.spec.parse import make_resource
from support.protocol.networks import make_network

SOURCE = {"name": "own", "url": "http://127.0.0.1:9/{pair}", "path": ["price"]}
PAID = SOURCE | {"headers": {"X-Key": {"secret": {"name": "paid", "key": "token"}}}}
LISTENER = {"GP_NETWORK_FILE": "any", "GP_IDENTITYKEY_FILE": "any", "GP_JOURNAL_FILE": "journal"}
MEMBER = LISTENER | {"GP_SIGNINGKEY_FILE": "any"}
PROXY = "http://127.0.0.1:3128"
SECRET_PROXY = {"secret": {"name": "proxy", "key": "url"}, "port": 3128}
FIRST = msgspec.structs.replace(make_network().document, pairs=("ETH-USD",))


@pytest.fixture(autouse=True)
def _directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write("any", PROXY)


def write(name: str, text: str) -> Path:
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def read(environ: dict[str, str] | None = None, **spec: Any) -> HostManifest:
    return HostManifest(write("etc/m.yaml", json.dumps(make_resource(spec))), environ or {})


def take_warnings(caplog: pytest.LogCaptureFixture) -> list[str]:
    warnings = [f"{one.message}: {one.detail}" for one in caplog.records]
    caplog.clear()
    return warnings


def test_member_takes_its_settings_from_the_manifest(caplog: pytest.LogCaptureFixture) -> None:
    manifest = read(
        pairs=[{"name": "ETH-USD", "minPrice": "0.5"}],
        price={"sources": [SOURCE, SOURCE | {"name": "other"}], "minSources": 2},
        history={"retention": "30d"},
        nodes={"evidenceSize": 0},
        api={"rateLimit": 7},
        access={"mode": "Open"},
        transport="PyLibp2p",
    )
    settings = manifest.load_settings(MEMBER)
    assert ([one.name for one in settings.sources], settings.min_sources) == (["own", "other"], 2)
    assert settings.price_bounds["ETH-USD"].min_price == Decimal("0.5")
    assert (settings.retention_s, settings.evidence_max_bytes) == (30 * 86_400, 0)
    assert settings.rate_limit == 7
    assert (settings.access.value, settings.transport.value) == ("Open", "py-libp2p")
    manifest.log_unused(MEMBER)
    assert take_warnings(caplog) == []


def test_listener_needs_no_secret_and_deletes_no_history() -> None:
    price = {"sources": [PAID | {"simulated": True}], "proxy": SECRET_PROXY, "ca": {"name": "ca"}}
    manifest = read(price=price, history={"retention": "30d"}, api={"rateLimit": 7})
    settings = manifest.load_settings(LISTENER)
    assert (settings.retention_s, settings.rate_limit) == (None, 7)
    assert settings.sources[0].simulated


@pytest.mark.parametrize("proxy", [{"url": "http://127.0.0.1:1"}, SECRET_PROXY])
@pytest.mark.parametrize("given", [{"GP_SOURCE_PROXY": PROXY}, {"GP_SOURCE_PROXY_FILE": "any"}])
def test_either_form_of_the_proxy_overrides_the_manifest(proxy: Any, given: Any) -> None:
    assert read(price={"proxy": proxy}).load_settings(MEMBER | given).read_source_proxy() == PROXY


def test_environment_overrides_config_which_overrides_the_manifest(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    read(price={"sources": [SOURCE]}, history={"compactAfter": "1d", "retention": "10d"})
    write("node.yaml", json.dumps(MEMBER | {"GP_COMPACT_AFTER": "20d", "GP_RETENTION": ""}))
    arguments = ["node", "-f", "etc/m.yaml", "--config", "node.yaml"]
    assert run(arguments) == 2
    error = capsys.readouterr().err
    assert error.startswith("etc/m.yaml: GP_RETENTION: got 10d")
    assert "20d" in error
    monkeypatch.setenv("GP_COMPACT_AFTER", "30d")
    assert run(arguments) == 2
    assert "30d" in capsys.readouterr().err


@pytest.mark.parametrize("text", ["", "spec: [", json.dumps(make_resource({"prise": {}}))])
def test_invalid_manifest_stops_the_node(text: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["node", "-f", str(write("bad.yaml", text))]) == 2
    assert capsys.readouterr().err.startswith("bad.yaml")


@pytest.mark.parametrize(
    ("environ", "pattern"),
    [({}, "etc/secrets/{}/{}"), ({"CREDENTIALS_DIRECTORY": "run"}, "run/secrets_{}_{}")],
)
def test_secrets_are_files_that_must_exist(environ: dict[str, str], pattern: str) -> None:
    manifest = read(environ, price={"sources": [PAID], "proxy": SECRET_PROXY})
    with pytest.raises(SettingsError, match="save its value as secrets/paid/token"):
        manifest.load_settings(MEMBER)
    write(pattern.format("paid", "token"), "hunter2\r\n")
    with pytest.raises(SettingsError, match=r"m\.yaml: GP_SOURCE_PROXY_FILE"):
        manifest.load_settings(MEMBER)
    write(pattern.format("proxy", "url"), PROXY)
    settings = manifest.load_settings(MEMBER)
    assert read_credentials(settings.sources[0]).headers == {"X-Key": "hunter2"}
    assert settings.read_source_proxy() == PROXY
    with pytest.raises(SettingsError, match=pattern.format("company", "ca.crt")):
        read(environ, price={"ca": {"name": "company"}}).load_settings(MEMBER)


def test_refused_credential_is_a_warning(capsys: pytest.CaptureFixture[str]) -> None:
    read(price={"sources": [SOURCE | {"query": {"k": {"env": "HOME"}}}]}).load_settings(MEMBER)
    assert "credential k of source own: a manifest may not read env" in capsys.readouterr().err


def test_own_sources_need_no_secret_of_the_manifest(caplog: pytest.LogCaptureFixture) -> None:
    manifest = read(price={"sources": [PAID]})
    given = MEMBER | {"GP_SOURCES": [SOURCE]}
    assert manifest.load_settings(given).sources[0].headers == ()
    manifest.log_unused(given)
    assert take_warnings(caplog) == [
        "manifest_overridden: the environment or --config overrides GP_SOURCES"
    ]


def test_ignored_fields_and_default_sources_are_reported(caplog: pytest.LogCaptureFixture) -> None:
    nodes = {"count": 4, "image": "node:1"}
    read(nodes=nodes, postgres={"managed": {}}, transport="Mixed").log_unused(MEMBER)
    ignored, sources = take_warnings(caplog)
    assert ignored.endswith("apply spec.nodes.image, spec.postgres, spec.transport: Mixed")
    assert sources.startswith("manifest_without_sources: ")
    assert "only coinbase" in sources


def test_each_difference_from_the_epochs_is_reported_once(caplog: pytest.LogCaptureFixture) -> None:
    step = msgspec.structs.replace(FIRST, pairs=("BTC-USD",))
    second = make_next(FIRST, step, now_s=FIRST.start)
    before, after = EpochChain((FIRST,)), EpochChain((FIRST, second))
    outdated = read(pairs=["ETH-USD"])
    outdated.review(before, FIRST.start)
    assert take_warnings(caplog) == []
    outdated.review(after, FIRST.start)
    outdated.review(after, second.start)
    without_rules, pairs = take_warnings(caplog)
    assert "prices BTC-USD, which the manifest does not list" in without_rules
    assert "pairs: ETH-USD requested, but the existing network has BTC-USD" in pairs

    read(pairs=["BTC-USD"]).review(after, FIRST.start)
    (too_early,) = take_warnings(caplog)
    assert "prices ETH-USD, which" in too_early
    read(pairs=["BTC-USD"]).review(after, second.start)
    read(documentRef={"name": "shared"}).review(after, second.start)
    assert take_warnings(caplog) == []
    read(documentRef={"name": "shared"}, pairs=["ETH-USD"]).review(after, second.start)
    assert take_warnings(caplog) == [without_rules, pairs]


@pytest.mark.parametrize(
    "spec",
    [
        {"pairs": [{"name": "ETH-USD", "band": True}]},
        {"price": {"interval": "7s"}},
        {"price": {"maxDeviation": "7%"}},
        {"consensus": {"settle": "7s"}},
        {"consensus": {"minimumSigners": 4}},
        {"nodes": {"count": 7}},
    ],
)
def test_epoch_parameters_are_compared(spec: Any, caplog: pytest.LogCaptureFixture) -> None:
    read(**spec).review(EpochChain((FIRST,)), FIRST.start)
    (warning,) = take_warnings(caplog)
    assert warning.endswith("the node follows the network file")


def test_manifest_of_another_network_is_refused() -> None:
    read(networkId=FIRST.network_id).review(EpochChain((FIRST,)), FIRST.start)
    with pytest.raises(DocumentError, match=r"spec\.networkId"):
        read(networkId="0x" + "ab" * 32).review(EpochChain((FIRST,)), FIRST.start)


def test_sources_reads_the_proxy_secret_where_the_node_would(capsys) -> None:
    manifest = read(price={"sources": [SOURCE], "proxy": SECRET_PROXY})
    assert manifest.find_source_files({}) == {}  # as on the laptop of a cluster's administrator
    write("etc/secrets/proxy/url", "no URL")
    assert manifest.find_source_files({"GP_SOURCE_PROXY": PROXY}) == {}
    assert run(["sources", "-f", "etc/m.yaml"]) == 2
    assert "GP_SOURCE_PROXY_FILE" in capsys.readouterr().err


def test_threshold_needs_no_node_count(caplog) -> None:
    seven = make_network(7).document
    read(consensus={"minimumSigners": 5}).review(EpochChain([seven]), seven.start)
    assert take_warnings(caplog) == []
