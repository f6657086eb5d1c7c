"""A manifest's sources send only what the member has set aside for sources.

The tests generate the locations that a manifest's author could write. They judge a host by the
requests that a real server receives, and the operator by the objects that it writes.
"""

# ruff: noqa: S311  # seeded inputs, not keys

from __future__ import annotations

import asyncio
import json
import random
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any, Final

import pytest

from gossip_price.cli import run
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import SettingsError, load_source_settings
from gossip_price.localnet.feed_choice import choose_prices
from gossip_price.spec.parse import make_resource
from gossip_price_operator.cluster import kube as k
from support.kube.key_cases import KEYSTORE, KeyCluster, make_signer_pusher
from support.kube.pusher_cases import make_pusher
from support.sources.canned_server import CannedServer, make_response

PAIRS: Final = ("ETH-USD",)
PRIVATE: Final = "private-value"
SET_ASIDE: Final = "set-aside-value"
FILES: Final = {
    "keys/signing.key": PRIVATE,
    "secrets/database-url": PRIVATE,
    "secrets/paid/token": SET_ASIDE,
    "source-keys/paid": SET_ASIDE,
    "source-keys/old/signing.key": PRIVATE,
    "source-keys-old/signing.key": PRIVATE,
    "old-source-keys/signing.key": PRIVATE,
    "source-keys.key": PRIVATE,
}
VARIABLES: Final = {
    "SOURCE_KEY_PAID": SET_ASIDE,
    **dict.fromkeys(("PGPASSWORD", "SOURCE_KEYSTORE", "MY_SOURCE_KEY_A", "source_key_a"), PRIVATE),
}
MEMBER: Final = {
    "GP_JOURNAL_FILE": "journal",
    **dict.fromkeys(
        ("GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE", "GP_SIGNINGKEY_FILE"), "keys/signing.key"
    ),
}
ALLOWED: Final = (
    {"env": "SOURCE_KEY_PAID"},
    {"file": "source-keys/paid"},
    {"file": "keys/../source-keys/paid"},
    {"secret": {"name": "paid", "key": "token"}},
)


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a member's files and variables, and return the path for its manifest."""
    monkeypatch.chdir(tmp_path)
    for name, value in FILES.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(value)
    for name, value in VARIABLES.items():
        monkeypatch.setenv(name, value)
    return tmp_path / "manifest.json"


def write_manifest(path: Path, spec: dict[str, Any]) -> None:
    path.write_text(json.dumps(make_resource(spec)))


def generate_private(rng: random.Random, root: Path) -> dict[str, Any]:
    """Return a credential that aims at a private value, often by a detour."""
    target = rng.choice([name for name, value in FILES.items() if value == PRIVATE])
    path = (
        rng.choice(["", "./", f"{root}/"])
        + rng.choice(["", "source-keys/../", "source-keys/old/../../"])
        + target
        + rng.choice(["", "", "", "/.", "/source-keys/..", "\0"])
    )
    name, key = rng.choice([("database-url", "."), ("paid", f"../../{target}"), ("paid", "a\0")])
    variable = rng.choice([name for name, value in VARIABLES.items() if value == PRIVATE])
    return rng.choice(
        [
            {"file": path},
            {"file": path},
            {"env": variable},
            {"secret": {"name": name, "key": key}},
            {rng.choice(["env", "file"]): "\x1b" * 1024},
        ]
    )


def make_source(name: str, url: str, credential: object, rng: random.Random) -> dict[str, Any]:
    """Return an HTTP or on-chain source that sends the credential in one of the three ways."""
    source: dict[str, Any] = {"name": name, "url": f"{url}/{name}/{{pair}}", "path": ["price"]}
    if name == "other" and rng.random() < 0.25:
        call = {"address": "0x" + "12" * 20, "function": "price()", "decimals": 8}
        market = {"pair": "ETH-USD", "call": call}
        source = {"name": name, "url": f"{url}/{name}", "chain": {"id": 1, "markets": [market]}}
    field = rng.choice(["headers", "query", "urlKey"])
    if field == "urlKey":
        return source | {"url": source["url"] + "/{key}", "urlKey": credential}
    return source | {field: {"k": credential}}


async def query(settings: Any) -> dict[str, str]:
    """Query the sources as a node does, and return each one's error."""
    source = make_price_source(settings, PAIRS)
    try:
        await source.probe(PAIRS, 10)
        return {one.source: f"{one.reason}: {one.detail}" for one in source.describe()}
    finally:
        await source.aclose()


@pytest.mark.parametrize("seed", range(60))
async def test_host_sends_only_what_is_set_aside(
    host: Path, seed: int, capsys: pytest.CaptureFixture[str]
) -> None:
    rng = random.Random(seed)
    command = ("node", "sources", "up")[seed % 3]
    allowed = rng.choice(ALLOWED[:-1] if command == "up" else ALLOWED)  # `up` reads no Secret
    private = generate_private(rng, host.parent)
    async with CannedServer.start() as server:
        for value in (PRIVATE, SET_ASIDE):
            for tail in ("", f"?k={value}", f"/{value}"):
                for path in ("/paid/ETH-USD", "/other/ETH-USD", "/other"):
                    server.serve(path + tail, make_response('{"price": 3000}'))
        sources = [
            make_source("paid", server.url, allowed, rng),
            make_source("other", server.url, private, rng),
        ]
        pairs = [{"name": "ETH-USD", "sources": ["paid", "other"], "minSources": 1}]
        write_manifest(host, {"pairs": pairs, "price": {"sources": sources}})
        if command == "sources":
            await asyncio.to_thread(run, ["sources", "-f", str(host)])
            error = capsys.readouterr().out
        elif command == "node":
            error = (await query(HostManifest(host, {}).load_settings(MEMBER)))["other"]
        else:
            spec = HostManifest(host, {}).spec
            prices = await choose_prices("live", spec.price, PAIRS, {}, bounds=spec.price_bounds)
            error = (await query(load_source_settings(prices.variables)))["other"]
    received = "".join(server.heads)
    assert PRIVATE not in received
    assert SET_ASIDE in received
    assert "/other" not in received
    remedy = {"env": "SOURCE_KEY_", "file": "named source-keys", "secret": "not a path"}
    assert "credential: a manifest may not read" in error
    assert remedy[next(iter(private))] in error


async def test_members_own_sources_may_read_anything(host: Path) -> None:
    async with CannedServer.start() as server:
        url = server.serve("/own", make_response('{"price": 3000}'))
        headers = {"a": {"env": "PGPASSWORD"}, "b": {"file": "source-keys.key"}}
        sources = [{"name": "own", "url": url, "path": ["price"], "headers": headers}]
        write_manifest(host, {"price": {"sources": sources}})
        own = MEMBER | {"GP_SOURCES": json.dumps(sources)}
        await query(HostManifest(host, {}).load_settings(own))
    assert server.heads[0].count(PRIVATE) == 2


def test_proxy_and_ca_stay_in_their_secrets_directory(host: Path) -> None:
    reference = {"name": "database-url", "key": "."}
    for price in ({"proxy": {"secret": reference, "port": 1}}, {"ca": reference}):
        write_manifest(host, {"price": price})
        with pytest.raises(SettingsError, match="a key, not a path"):
            HostManifest(host, {}).load_settings(MEMBER)


# --- The operator ---

CLUSTER: Final = {
    "superuserSecret": {"name": "root"},
    "bootstrap": {"initdb": {"secret": {"name": "owner"}}},
    "managed": {"roles": [{"name": "grafana", "passwordSecret": {"name": "role"}}]},
}
#: Sections of a spec, each with the Secrets that it gives to the network.
OWN_SECRETS: Final = (
    ({}, "eth-node-1 eth-node-255 eth-bootstrap-0 eth-bootstrap-8 eth-replicas"),
    ({}, "eth-postgres eth-postgres-connection eth-pool-seed"),
    ({"keys": {"existing": [{"node": 1, "secretName": "mine"}]}}, "mine"),
    ({"pushers": [make_pusher(walletSecret={"name": "wallet", "key": "key"})]}, "wallet"),
    ({"pushers": [make_signer_pusher(signer=KEYSTORE, secretName="keystore")]}, "keystore"),
    ({"readReplicas": {"count": 1, "databaseSecretName": "reader"}}, "reader"),
    ({"postgres": {"external": {"secretName": "database"}}}, "database"),
    (
        {"postgres": {"cloudNativePG": {"clusterName": "pg", "writerSecretName": "writer"}}},
        "pg-app pg-superuser pg-replication pg-ca writer root owner role",
    ),
)


def make_price(credential: object, rng: random.Random) -> dict[str, Any]:
    return {"sources": [make_source("other", "http://127.0.0.1", credential, rng)]}


def name_secret(name: str, rng: random.Random) -> Iterator[dict[str, Any]]:
    """Yield a `price` section for each field that can name a Secret."""
    reference = {"name": name, "key": rng.choice(["signing.key", "url", "token"])}
    yield make_price({"secret": reference}, rng)
    yield {"proxy": {"secret": reference, "port": 3128}}
    yield {"ca": {"kind": "Secret", **reference}}


async def find_invalidity(spec: dict[str, Any], cluster: KeyCluster | None = None) -> str | None:
    """Apply `spec`, and return the message if it is invalid, in which case nothing may change."""
    cluster = cluster or KeyCluster()
    metadata = {"name": "pg", "namespace": "prices"}
    cluster.server.change(k.CLUSTER_PG, "pg", metadata=metadata, spec=CLUSTER)
    cluster.server.change(k.NETWORK, "eth", spec=spec)
    cluster.server.writes.clear()
    await cluster.reconcile()
    stalled = cluster.conditions["Stalled"]
    if stalled["reason"] != "InvalidSpec":
        return None
    assert {write.split()[1] for write in cluster.server.writes} <= {"status", "Event"}
    return str(stalled["message"])


@pytest.mark.parametrize(
    ("section", "secret"),
    [pytest.param(one, name, id=name) for one, names in OWN_SECRETS for name in names.split()],
)
async def test_operator_refuses_the_networks_own_secret(
    section: dict[str, Any], secret: str
) -> None:
    for price in name_secret(secret, random.Random(secret)):
        message = await find_invalidity(section | {"price": price})
        assert f"Secret {secret} is for this network's" in str(message)


@pytest.mark.parametrize("seed", range(20))
async def test_operator_refuses_what_a_host_refuses(seed: int) -> None:
    rng = random.Random(seed)
    price = make_price(generate_private(rng, Path("/etc/gossip-price")), rng)
    assert "of source other: a manifest may not" in str(await find_invalidity({"price": price}))


@pytest.mark.slow
async def test_operator_accepts_what_is_set_aside() -> None:
    rng = random.Random(0)
    prices = [
        *(make_price(credential, rng) for credential in ALLOWED),
        *name_secret("base", rng),  # the pusher's RPC URL, without its wallet
        *name_secret("eth-node-api", rng),
        {"ca": {"name": "eth-postgres"}},  # a ConfigMap
    ]
    for price, (section, _) in product(prices, OWN_SECRETS[2:]):
        assert await find_invalidity(section | {"price": price}) is None


async def test_operator_refuses_a_key_that_is_being_replaced_until_the_spec_is_corrected() -> None:
    cluster = KeyCluster()
    cluster.set_keys(cluster.add_keys(1, 50))
    await cluster.start()
    cluster.set_keys(cluster.add_keys(1, 51))
    price = make_price({"secret": {"name": "mine-50", "key": "signing.key"}}, random.Random(0))
    assert "Secret mine-50" in str(await find_invalidity({"price": price}, cluster))
    assert await find_invalidity({"price": {"sources": ["kraken"]}}, cluster) is None
