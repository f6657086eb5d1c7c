from __future__ import annotations

import json
import re
from pathlib import Path

import certifi
import pytest

from gossip_price.config.settings import (
    HostPort,
    LogFormat,
    LogLevel,
    Settings,
    SettingsError,
    check_against,
    load_settings,
)
from gossip_price.markets.presets import PRESETS
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain, Role, RoleError, find_role
from gossip_price.network.keys import compute_peer_id, parse_address
from gossip_price.spec.access import Access
from gossip_price.spec.parse import make_document, parse_network
from gossip_price.spec.parts import Weights
from settings_page import fill_page
from support.protocol.spec_cases import NETWORK_ID, make_members, make_raw

PAGE = Path(__file__).parents[3] / "docs/reference/configuration.md"
PEER = compute_peer_id((7).to_bytes(32, "big"))
SECRET = "hunter2"
URL = f"postgresql://me:{SECRET}@db.example:5432/prices"

PROXY = f"http://me:{SECRET}@proxy.example:3128"

Environ = dict[str, str]


@pytest.fixture
def environ(tmp_path: Path) -> Environ:
    """The minimal environment of a member node."""
    files = {}
    for name in ("NETWORK", "SIGNINGKEY", "IDENTITYKEY"):
        path = tmp_path / name.lower()
        path.write_text("not read by the settings")
        files[f"GP_{name}_FILE"] = str(path)
    return {**files, "GP_JOURNAL_FILE": str(tmp_path / "journal.db"), "HOME": "/nobody"}


def find_problems(environ: Environ) -> list[str]:
    with pytest.raises(SettingsError) as caught:
        load_settings(environ)
    return [str(problem) for problem in caught.value.problems]


def test_unset_settings_use_their_defaults(environ: Environ) -> None:
    settings = load_settings(environ)
    assert settings.bootstrap is False
    assert settings.read_database_url() is None
    assert settings.connection_addr == "/ip4/0.0.0.0/tcp/8000"
    assert (settings.announce_addr, settings.bootstrap_addr) == ((), ())
    assert (settings.minimum_signer_count, settings.fetch_price_interval_s) == (None, None)
    assert settings.http_addr == HostPort("0.0.0.0", 8080)  # noqa: S104  # the documented default
    assert (settings.sources, settings.min_sources) == ((PRESETS["coinbase"],), 1)
    assert (settings.source_timeout_s, settings.source_max_age_s) == (5, 60)
    assert (settings.access, settings.log_format) == (Access.PRIVATE, LogFormat.TEXT)
    assert settings.log_level is LogLevel.INFO


@pytest.mark.parametrize("text", ["[coinbase, kraken]", '["coinbase", {"name": "kraken"}]'])
def test_a_source_list_accepts_plain_names(environ, text):
    sources = load_settings(environ | {"GP_SOURCES": text}).sources
    assert sources == (PRESETS["coinbase"], PRESETS["kraken"])


def test_every_setting_is_read(environ: Environ, tmp_path: Path) -> None:
    full = f"/dns4/boot.example/tcp/8000/p2p/{PEER}"
    given = {
        "GP_BOOTSTRAP": "true",
        "GP_PRICE_BOUNDS": '{"ETH-USD": {"minPrice": 1}}',
        "GP_DATABASEURL": URL,
        "GP_CONNECTIONADDR": "/ip6/::/tcp/0",
        "GP_ANNOUNCEADDR": "/ip4/192.0.2.1/tcp/8000, /dns/a.example/tcp/1",
        "GP_BOOTSTRAPADDR": full,
        "GP_MINIMUMSIGNERCOUNT": "3",
        "GP_FETCHPRICEINTERVAL": "10m",
        "GP_HTTPADDR": "[::1]:0",
        "GP_CORSORIGINS": "https://a.example, http://localhost:3000",
        "GP_TRUSTEDPROXIES": "10.0.0.0/8, ::1",
        "GP_RATELIMIT": "100",
        "GP_MAXSTREAMS": "5000",
        "GP_PYTH_FEEDS": "ETH-USD:6, BTC-USD",
        "GP_PYTH_GRID": "1m",
        "GP_SOURCES": "coinbase,kraken",
        "GP_MINSOURCES": "2",
        "GP_SOURCE_TIMEOUT": "7",
        "GP_SOURCE_MAXAGE": "2m",
        "GP_DERIVED": '{"ETH-BTC": ["ETH-USD", "BTC-USD"], "USD-ETH": "ETH-USD"}',
        "GP_WEIGHTS": "Volume",
        "GP_STREAMS": "false",
        "GP_POOL_SEED": f" {'ab' * 32}\r\n",
        "GP_SOURCE_PROXY": PROXY,
        "GP_SOURCE_CAFILE": certifi.where(),
        "GP_ACCESS": "Open",
        "GP_TRANSPORT": "py-libp2p",
        "GP_LOGFORMAT": "json",
        "GP_LOGLEVEL": "WARNING",
        "GP_COMPACT_AFTER": "6h",
        "GP_RETENTION": "365d",
        "GP_JOURNAL_MAX_SIZE": "2Gi",
        "GP_EVIDENCE_MAX_SIZE": "1Mi",
        "GP_MAX_ROLLOUT_CHANGE": "7%",
        "GP_FORCE_HANDOVER": "0x" + "AB" * 32,
    }
    settings = load_settings(environ | given)
    assert settings.bootstrap is True
    assert settings.read_database_url() == URL
    assert settings.transport.value == "py-libp2p"
    assert settings.connection_addr == "/ip6/::/tcp/0"
    assert settings.announce_addr == ("/ip4/192.0.2.1/tcp/8000", "/dns/a.example/tcp/1")
    assert settings.bootstrap_addr == (full,)
    assert (settings.minimum_signer_count, settings.fetch_price_interval_s) == (3, 600)
    assert settings.network_file == tmp_path / "network"
    assert settings.signing_key_file == tmp_path / "signingkey"
    assert settings.identity_key_file == tmp_path / "identitykey"
    assert settings.journal_file == tmp_path / "journal.db"
    assert settings.http_addr == HostPort("::1", 0)
    assert settings.cors_origins == ("https://a.example", "http://localhost:3000")
    assert [source.name for source in settings.sources] == ["coinbase", "kraken"]
    assert (settings.min_sources, settings.source_timeout_s) == (2, 7)
    assert settings.source_max_age_s == 120
    assert settings.derived == {"ETH-BTC": ("ETH-USD", "BTC-USD"), "USD-ETH": ("ETH-USD",)}
    assert settings.pyth_feeds == ("ETH-USD:6", "BTC-USD")
    assert settings.pyth_grid_s == 60
    assert settings.max_edit_bp == 700
    assert settings.weights is Weights.VOLUME
    assert settings.pool_seed.get_secret_value() == b"ab" * 32
    assert settings.read_source_proxy() == PROXY
    assert settings.source_ca_file == Path(certifi.where())
    assert (settings.access, settings.log_format) == (Access.OPEN, LogFormat.JSON)
    assert settings.log_level is LogLevel.WARNING
    assert (settings.compact_after_s, settings.retention_s) == (6 * 3_600, 365 * 86_400)
    assert (settings.journal_max_bytes, settings.evidence_max_bytes) == (2 * 2**30, 2**20)
    assert settings.force_handover == b"\xab" * 32
    # Check that this test covers every field.
    aliases = {str(field.alias) for field in Settings.model_fields.values()}
    files = {"GP_DATABASEURL_FILE", "GP_SOURCE_PROXY_FILE"}
    signer = {"GP_SIGNER", "GP_SIGNER_ADDRESS"}  # see runtime/test_signing_key.py
    assert aliases == {*given, *environ, *files, *signer} - {"HOME"}


@pytest.mark.parametrize("text", ["true", "1", "yes", "True"])
def test_a_bootstrap_node_needs_neither_signing_key_nor_journal(
    environ: Environ, text: str
) -> None:
    del environ["GP_JOURNAL_FILE"], environ["GP_SIGNINGKEY_FILE"]
    assert load_settings({**environ, "GP_BOOTSTRAP": text}).bootstrap is True


@pytest.mark.parametrize("form", ["'{}'", "[{}]"])
def test_listen_addresses_are_a_list_without_repeats(
    environ: Environ, tmp_path: Path, form: str
) -> None:
    listed = form.format("/ip4/0.0.0.0/tcp/1, /ip6/::/tcp/1,/ip4/0.0.0.0/tcp/1")
    file = tmp_path / "node.yaml"
    file.write_text(f"GP_CONNECTIONADDR: {listed}")
    settings = load_settings(environ, file)
    assert settings.connection_addr == "/ip4/0.0.0.0/tcp/1,/ip6/::/tcp/1"
    assert settings.get_listen_addresses() == ("/ip4/0.0.0.0/tcp/1", "/ip6/::/tcp/1")


CASES: list[tuple[Environ, str]] = [
    ({"GP_BOOTSTRAP": "maybe"}, "GP_BOOTSTRAP: got 'maybe', expected true or false"),
    ({"GP_DATABASEURL": f"mysql://{SECRET}"}, "GP_DATABASEURL: .* begin with postgresql://"),
    ({"GP_DATABASEURL_FILE": "/"}, r"GP_DATABASEURL_FILE: / \(Is a directory"),
    ({"GP_CONNECTIONADDR": "0.0.0.0:8000"}, "GP_CONNECTIONADDR: got '0.0.0.0:8000', .*/ip4/0"),
    ({"GP_CONNECTIONADDR": "/dns4/a.example/tcp/1"}, "a listen address"),
    ({"GP_CONNECTIONADDR": ","}, "a listen address"),
    ({"GP_CONNECTIONADDR": "/ip6/::/tcp/1,/ip6/1.2.3.4/tcp/1"}, "an IPv6 address after /ip6/"),
    ({"GP_CONNECTIONADDR": ",".join(f"/ip6/::/tcp/{port}" for port in range(5))}, "at most 4"),
    ({"GP_CONNECTIONADDR": "/ip4/1.2.3/tcp/1"}, "an IPv4 address after /ip4/"),
    ({"GP_CONNECTIONADDR": "/ip4/1.2.3.4/tcp/65536"}, "a port from 0 to 65535"),
    ({"GP_CONNECTIONADDR": "/ip4/1.2.3.4/udp/1/quic-v1"}, "a listen address"),
    ({"GP_CONNECTIONADDR": f"/ip4/1.2.3.4/tcp/1/p2p/{PEER}"}, "a listen address"),
    ({"GP_CORSORIGINS": "https://a.example/"}, r"GP_CORSORIGINS\[0\]: got .*a.example/'"),
    ({"GP_CORSORIGINS": "*,a.example"}, r"GP_CORSORIGINS\[1\]: .*without a path"),
    ({"GP_TRUSTEDPROXIES": "::1,10.1.2.3/8"}, r"GP_TRUSTEDPROXIES\[1\]: .*without host bits"),
    ({"GP_TRUSTEDPROXIES": "*"}, "an IP address"),
    ({"GP_TRUSTEDPROXIES": "proxy.example"}, "an IP address"),
    ({"GP_TRUSTEDPROXIES": "0.0.0.0/0"}, "any client could choose its own"),
    ({"GP_TRUSTEDPROXIES": "::1," * 65}, "GP_TRUSTEDPROXIES.*64"),
    ({"GP_RATELIMIT": "0"}, "GP_RATELIMIT"),
    ({"GP_MAXSTREAMS": "20001"}, "GP_MAXSTREAMS.*20000"),
    ({"GP_PYTH_GRID": "0s"}, "GP_PYTH_GRID.*1"),
    ({"GP_ANNOUNCEADDR": "/ip4/1.2.3.4/tcp/0"}, r"GP_ANNOUNCEADDR\[0\]: got .*/tcp/0'"),
    ({"GP_ANNOUNCEADDR": "/dns4/-a-/tcp/1"}, "a DNS name after /dns4/"),
    ({"GP_BOOTSTRAPADDR": "/ip4/1.2.3.4/tcp/1"}, r"GP_BOOTSTRAPADDR\[0\]: .*followed by /p2p/"),
    ({"GP_BOOTSTRAPADDR": "/ip4/1.2.3.4/tcp/1/p2p/Qm"}, "peer ID must be that of a secp256k1 key"),
    ({"GP_MINIMUMSIGNERCOUNT": "three"}, "GP_MINIMUMSIGNERCOUNT: got 'three', .*whole number"),
    ({"GP_MINIMUMSIGNERCOUNT": "0"}, "GP_MINIMUMSIGNERCOUNT: got '0', .*or equal to 1"),
    ({"GP_FETCHPRICEINTERVAL": "10 ms"}, "GP_FETCHPRICEINTERVAL: got '10 ms', .*30s, 10m"),
    ({"GP_FETCHPRICEINTERVAL": "1:30"}, "GP_FETCHPRICEINTERVAL: .*ambiguous: write 1m30s or 1h30m"),
    ({"GP_NETWORK_FILE": ""}, "GP_NETWORK_FILE: required but not set"),
    ({"GP_IDENTITYKEY_FILE": ""}, "GP_IDENTITYKEY_FILE: required but not set"),
    ({"GP_SIGNINGKEY_FILE": "/"}, "GP_SIGNINGKEY_FILE: .*an existing, readable file"),
    ({"GP_JOURNAL_FILE": ""}, "GP_JOURNAL_FILE: .*required unless GP_BOOTSTRAP"),
    ({"GP_JOURNAL_FILE": "/nowhere/journal.db"}, "GP_JOURNAL_FILE: .*in an existing directory"),
    ({"GP_HTTPADDR": "8080"}, "GP_HTTPADDR: got '8080', expected host:port"),
    ({"GP_HTTPADDR": "a:99999"}, "GP_HTTPADDR: got 'a:99999'"),
    ({"GP_SOURCES": "coinbas"}, "GP_SOURCES: .*did you mean coinbase"),
    ({"GP_SOURCES": "coinbase,coinbase"}, "GP_SOURCES: .*unique name"),
    ({"GP_SOURCES": ","}, "GP_SOURCES: .*1 to 32"),
    ({"GP_SOURCES": "[{"}, "GP_SOURCES: .*not valid JSON"),
    ({"GP_SOURCES": '[{"name": "a", "url": "ftp://x", "path": ["p"]}]'}, "GP_SOURCES: .*http://"),
    ({"GP_MINSOURCES": "2"}, r"GP_MINSOURCES: got 2, expected at most .*\(1\)"),
    ({"GP_SOURCE_TIMEOUT": "0"}, "GP_SOURCE_TIMEOUT: got '0'"),
    ({"GP_DERIVED": "ETH-BTC"}, "GP_DERIVED: got 'ETH-BTC', expected JSON such as"),
    ({"GP_WEIGHTS": "volume"}, "GP_WEIGHTS: got 'volume', expected 'Equal' or 'Volume'"),
    ({"GP_SOURCE_PROXY": f"me:{SECRET}@h:1"}, "GP_SOURCE_PROXY: expected a URL of the form http"),
    ({"GP_POOL_SEED": SECRET[:15]}, "GP_POOL_SEED: expected text of 16 to 256 ASCII"),
    ({"GP_POOL_SEED": f"{SECRET} {'ab' * 16}"}, "GP_POOL_SEED: expected text"),
    ({"GP_POOL_SEED": f"{SECRET}\udcff{'ab' * 16}"}, "GP_POOL_SEED: expected text"),
    ({"GP_POOL_SEED": SECRET.ljust(257, "x")}, "GP_POOL_SEED: expected text"),
    ({"GP_SOURCE_PROXY_FILE": "/nowhere"}, "GP_SOURCE_PROXY_FILE: .*an existing, readable file"),
    ({"GP_SOURCE_CAFILE": __file__}, "GP_SOURCE_CAFILE: .*PEM certificates"),
    (
        {"GP_SOURCE_CAFILE": f"/{'x' * 300}"},
        r"GP_SOURCE_CAFILE: .*readable file \(File name too long",
    ),
    ({"GP_SOURCE_MAXAGE": "-1"}, "GP_SOURCE_MAXAGE: got '-1'"),
    ({"GP_ACCESS": "private"}, "GP_ACCESS: got 'private', expected 'Private' or 'Open'"),
    ({"GP_LOGFORMAT": "xml"}, "GP_LOGFORMAT: got 'xml', expected 'text' or 'json'"),
    ({"GP_LOGLEVEL": "loud"}, "GP_LOGLEVEL: got 'loud', expected 'debug', 'info'"),
    (
        {"GP_DATABASURL": URL},
        r"GP_DATABASURL: unknown setting.*did you mean GP_DATABASEURL\?",
    ),
    ({"GP_CONFIGFILE": "x"}, r"GP_CONFIGFILE: .*did you mean GP_CONFIG_FILE\?"),
    ({"GP_CONFIG_FILE": "/nowhere"}, "GP_CONFIG_FILE: /nowhere .No such file"),
]


@pytest.mark.parametrize(("changes", "message"), CASES, ids=[message[:30] for _, message in CASES])
def test_invalid_value_is_reported_with_its_name_and_the_expected_value(
    environ: Environ, changes: Environ, message: str
) -> None:
    (problem,) = find_problems(environ | changes)
    assert re.search(message, problem)
    assert SECRET not in problem


def test_all_problems_are_reported_together(environ: Environ) -> None:
    wrong: Environ = {}
    for changes, _ in CASES:
        if not set(changes) & {"GP_CONFIG_FILE", "GP_BOOTSTRAP"}:
            wrong |= changes
    named = {problem.split(":")[0].split("[")[0] for problem in find_problems(environ | wrong)}
    # GP_MINSOURCES cannot be checked against an invalid list of sources.
    assert named == set(wrong) - {"GP_MINSOURCES"}


def test_only_one_database_url_is_allowed(environ: Environ, tmp_path: Path) -> None:
    path = tmp_path / "url"
    path.write_text(URL)
    both = {"GP_DATABASEURL": URL, "GP_DATABASEURL_FILE": str(path)}
    (problem,) = find_problems(environ | both)
    assert (
        problem
        == "GP_DATABASEURL_FILE: cannot be combined with GP_DATABASEURL; set only one of them"
    )


def test_database_url_file_is_reread_and_may_be_missing_at_startup(
    environ: Environ, tmp_path: Path
) -> None:
    path = tmp_path / "url"
    settings = load_settings(environ | {"GP_DATABASEURL_FILE": str(path)})
    path.write_text(URL + "\n")
    assert settings.read_database_url() == URL
    path.write_text("postgres://other.example/prices")
    assert settings.read_database_url() == "postgres://other.example/prices"
    path.write_text(f"{SECRET}: not a URL")
    with pytest.raises(SettingsError, match=r"GP_DATABASEURL_FILE: .*/url: the") as caught:
        settings.read_database_url()
    assert SECRET not in str(caught.value)
    path.unlink()
    with pytest.raises(SettingsError, match="No such file"):
        settings.read_database_url()


def test_invalid_database_url_file_is_rejected_at_startup(environ: Environ, tmp_path: Path) -> None:
    path = tmp_path / "url"
    path.write_text(SECRET)
    (problem,) = find_problems(environ | {"GP_DATABASEURL_FILE": str(path)})
    assert f"{path}: the database URL does not begin with postgresql://" in problem
    assert SECRET not in problem


def test_repr_contains_no_secrets(environ: Environ) -> None:
    given = {"GP_DATABASEURL": URL, "GP_SOURCE_PROXY": PROXY, "GP_POOL_SEED": SECRET * 8}
    settings = load_settings(environ | given)
    for text in (repr(settings), str(settings), str(settings.model_dump())):
        assert SECRET not in text


def test_users_pool_seed_replaces_the_operators(environ: Environ, tmp_path: Path) -> None:
    environ = environ | {"GOSSIP_PRICE_POOL_SEED": "a" * 16}
    config = tmp_path / "config.yaml"
    config.write_text(f"GP_POOL_SEED: {'b' * 16}")
    found = (
        load_settings(environ),
        load_settings(environ, config),
        load_settings(environ | {"GP_POOL_SEED": "c" * 16}, config),
    )
    assert [one.pool_seed.get_secret_value() for one in found] == [b"a" * 16, b"b" * 16, b"c" * 16]


def test_repr_omits_source_urls(environ: Environ) -> None:
    source = {"name": "mine", "url": f"http://127.0.0.1:1/{SECRET}/{{pair}}", "path": ["price"]}
    assert SECRET not in repr(load_settings(environ | {"GP_SOURCES": json.dumps([source])}))


def test_custom_source_is_parsed_from_json(environ: Environ) -> None:
    source = {"name": "mine", "url": "http://127.0.0.1:1/{pair}", "path": ["price"]}
    given = json.dumps([{"name": "kraken"}, source | {"timePath": ["at"], "simulated": True}])
    first, second = load_settings(environ | {"GP_SOURCES": given}).sources
    assert first == PRESETS["kraken"]
    assert (second.name, second.time_path, second.simulated) == ("mine", ("at",), True)


def test_source_error_does_not_reveal_a_password(environ: Environ) -> None:
    url = f"https://me:{SECRET}@host.example/"
    for given in (url, json.dumps([{"name": "a", "url": url, "path": ["p"]}]), f'["{url}"]'):
        (problem,) = find_problems(environ | {"GP_SOURCES": given})
        assert SECRET not in problem


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        (
            {"GP_DERIVED": '{"A1-B1": "B1-A1", "B1-A1": "A1-B1"}'},
            "GP_DERIVED: dependency cycle: A1-B1 → B1-A1 → A1-B1",
        ),
        (
            {"GP_DERIVED": '{"ETH-BTC": ["ETH-USD", "BTC-EUR"]}'},
            "GP_DERIVED: ETH-BTC: cannot be derived from ETH-USD and BTC-EUR; list pairs that",
        ),
        ({"GP_DERIVED": '{"ETH-BTC": []}'}, "GP_DERIVED.ETH-BTC: got []"),
    ],
)
def test_rejects_invalid_derived_pairs(environ: Environ, changes: Environ, message: str) -> None:
    (problem,) = find_problems(environ | changes)
    assert problem.startswith(message)


def test_rejects_secret_credential_and_suggests_file_or_env(environ: Environ) -> None:
    query = {"key": {"secret": {"name": "paid", "key": "token"}}}
    paid = {"name": "mine", "url": "https://a.example/", "path": ["p"], "query": query}
    (problem,) = find_problems(environ | {"GP_SOURCES": json.dumps([paid])})
    assert problem.startswith("GP_SOURCES: credential key of source mine refers to a Secret")
    assert problem.endswith("use file or env instead")


def test_proxy_url_is_read_from_a_file(environ: Environ, tmp_path: Path) -> None:
    path = tmp_path / "proxy"
    path.write_text(PROXY + "\n")
    given = {"GP_SOURCE_PROXY_FILE": str(path)}
    assert load_settings(environ | given).read_source_proxy() == PROXY
    (problem,) = find_problems(environ | given | {"GP_SOURCE_PROXY": PROXY})
    assert (
        problem
        == "GP_SOURCE_PROXY_FILE: cannot be combined with GP_SOURCE_PROXY; set only one of them"
    )
    path.write_text(f"{SECRET} is no URL")
    (problem,) = find_problems(environ | given)
    assert "a file that contains a URL of the form http(s)://" in problem
    assert SECRET not in problem


def test_settings_are_frozen(environ: Environ) -> None:
    settings = load_settings(environ)
    with pytest.raises(ValueError, match="frozen"):
        settings.bootstrap = True  # type: ignore[misc]  # the assignment must fail


def test_empty_variable_counts_as_unset(environ: Environ) -> None:
    assert load_settings({**environ, "GP_DATABASEURL": "", "GP_LOGLEVEL": ""}) == load_settings(
        environ
    )


@pytest.mark.parametrize(
    "name",
    [
        *("GP_SERVICE_HOST", "GP_SERVICE_PORT", "GP_SERVICE_PORT_HTTP", "GP_PORT"),
        *("GP_PORT_80_TCP", "GP_PORT_80_TCP_ADDR", "GP_TEST_SERVICE_HOST"),
        "GP_TEST_PORT_5432_TCP_PROTO",
    ],
)
def test_kubernetes_service_variables_are_ignored(environ: Environ, name: str) -> None:
    assert load_settings({**environ, name: "10.0.0.1"}) == load_settings(environ)


def test_environment_overrides_the_file(environ: Environ, tmp_path: Path) -> None:
    path = tmp_path / "node.yaml"
    path.write_text(
        "GP_SOURCES: [{name: coinbase}, {name: own, url: 'http://127.0.0.1:1/', path: [price]}]\n"
        "GP_MINSOURCES: 2\nGP_BOOTSTRAP: false\nGP_LOGLEVEL: debug\nGP_SOURCE_TIMEOUT: 4s\n"
        "GP_DATABASEURL:\n"
    )
    named = load_settings(environ | {"GP_CONFIG_FILE": str(path), "GP_LOGLEVEL": "error"})
    assert [source.name for source in named.sources] == ["coinbase", "own"]
    assert (named.min_sources, named.source_timeout_s) == (2, 4)
    assert named.log_level is LogLevel.ERROR
    assert load_settings(environ | {"GP_LOGLEVEL": "error"}, path) == named


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("GP_LOGLEVL: info", r"GP_LOGLEVL: unknown setting.*did you mean GP_LOGLEVEL\?"),
        ("GP_CONFIG_FILE: x", "GP_CONFIG_FILE: unknown setting"),
        ("loglevel: info", "loglevel: unknown setting"),
        (f"GP_DATABASEURL: [{SECRET}]", "GP_DATABASEURL: the database URL does not begin"),
        (f"GP_DATABASEURL: 'p:{SECRET}\n  x: [", "line 2: invalid YAML: "),
        ("GP_LOGLEVEL: info\nGP_LOGLEVEL: debug", "line 2: .*duplicate key GP_LOGLEVEL"),
        ("- GP_LOGLEVEL", "the file contains a list; expected `name: value` lines"),
        ("GP_BOOTSTRAPADDR: 5", "GP_BOOTSTRAPADDR: got 5, expected a comma-separated list"),
    ],
)
def test_rejects_invalid_configuration_file(
    environ: Environ, tmp_path: Path, text: str, message: str
) -> None:
    path = tmp_path / "node.yaml"
    path.write_text(text)
    (problem,) = find_problems(environ | {"GP_CONFIG_FILE": str(path)})
    assert re.search(message, problem)
    assert SECRET not in problem


@pytest.fixture
def document() -> Document:
    return make_document(
        parse_network(make_raw()).spec, make_members(4), network_id=NETWORK_ID, start=6000
    )


@pytest.mark.parametrize("now_s", [0, 6000, 9000])
@pytest.mark.parametrize(
    ("changes", "names"),
    [
        ({}, []),
        ({"GP_MINIMUMSIGNERCOUNT": "3", "GP_FETCHPRICEINTERVAL": "600"}, []),
        ({"GP_MINIMUMSIGNERCOUNT": "4"}, ["GP_MINIMUMSIGNERCOUNT: got 4, expected 3, as"]),
        ({"GP_FETCHPRICEINTERVAL": "30s"}, ["GP_FETCHPRICEINTERVAL: got 30s, expected 10m, as"]),
        (
            {"GP_MINIMUMSIGNERCOUNT": "2", "GP_FETCHPRICEINTERVAL": "1h"},
            ["GP_MINIMUMSIGNERCOUNT: got 2", "GP_FETCHPRICEINTERVAL: got 1h"],
        ),
    ],
)
def test_rejects_settings_that_conflict_with_the_epoch(
    environ: Environ, document: Document, changes: Environ, names: list[str], now_s: int
) -> None:
    settings = load_settings(environ | changes)
    message = []
    try:
        check_against(settings, EpochChain([document]), now_s)
    except SettingsError as error:
        message = [str(problem) for problem in error.problems]
    assert len(message) == len(names)
    assert all(text.startswith(start) for text, start in zip(message, names, strict=True))


def test_role_is_member_only_if_the_roster_lists_the_address(document: Document) -> None:
    member = document.members[1]
    address = parse_address(member.address)
    assert find_role(document, address, member.peer_id) is Role.MEMBER
    assert find_role(document, bytes(20), PEER) is Role.LISTENER
    assert find_role(document, None, PEER) is Role.LISTENER


def test_keys_that_conflict_with_the_roster_are_reported_with_both_ids(document: Document) -> None:
    member = document.members[1]
    with pytest.raises(RoleError, match=f"{member.peer_id}.*this node's peer ID is {PEER}"):
        find_role(document, parse_address(member.address), PEER)
    with pytest.raises(RoleError, match=f"{member.peer_id} belongs to member {member.address}"):
        find_role(document, bytes(20), member.peer_id)
    with pytest.raises(RoleError, match="this node has no signing key"):
        find_role(document, None, member.peer_id)


def test_configuration_page_is_up_to_date() -> None:
    text = PAGE.read_text()
    assert fill_page(text) == text, (
        "run: python scripts/settings_page.py docs/reference/configuration.md"
    )
