"""A running node reports its files exactly if a second node cannot start with them.

Both are the real `run_member` or `run_bootstrap`, in this process and without signal handlers.
"""

import asyncio
import json
import random
from contextlib import asynccontextmanager
from pathlib import Path

import httpx
import pytest
from msgspec.structs import replace

from gossip_price.adapters import network_file
from gossip_price.api.routes import network as network_route
from gossip_price.config.host_manifest import HostManifest
from gossip_price.network.document import DocumentError, NetworkFile, Peers
from gossip_price.network.status_response import NO_ADDRESS
from gossip_price.parsing.problems import ProblemsError
from gossip_price.readmodel import own_verdict
from gossip_price.runtime import app, member
from gossip_price.runtime.manifest_watch import ManifestWatch
from support.api.canned_node import run_node
from support.protocol.networks import make_network

pytestmark = pytest.mark.slow

NETWORK = make_network(4, start=20_000 * 86_400)
MANIFEST = """\
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {name: shared}
spec:
  networkId: "NETWORK_ID"
  pairs:
    - {name: ETH-USD, minPrice: 10}
  price:
    sources:
      - name: feed
        url: URL
        path: ["{pair}"]
"""
ROLES = {
    "member": {"GP_SIGNINGKEY_FILE": "signing.key", "GP_DATABASEURL_FILE": "url"},
    "listener": {},
    "bootstrap": {"GP_BOOTSTRAP": "true"},
}


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Write a node's files, and return a context manager that runs it and gives its URL."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(network_file, "POLL_S", 0.005)
    monkeypatch.setattr(network_route, "CACHE_FACTOR", 0)
    monkeypatch.setattr(own_verdict, "VERDICT_CACHE_S", 0)
    Path("network.json").write_bytes(NetworkFile((NETWORK.document,)).encode())
    for name, digit in (("signing.key", "1"), ("identity.key", "2")):
        Path(name).touch(0o600)
        Path(name).write_text(digit * 64)

    @asynccontextmanager
    async def run(role, journal, **variables):
        given = (
            ROLES[role]
            | variables
            | {
                "GP_NETWORK_FILE": "network.json",
                "GP_IDENTITYKEY_FILE": "identity.key",
                "GP_JOURNAL_FILE": journal,
                "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
                "GP_HTTPADDR": "127.0.0.1:0",
            }
        )
        stop = asyncio.Event()
        server = asyncio.Future()
        module = app if role == "bootstrap" else member
        monkeypatch.setattr(module, "catch_signals", lambda: stop)
        monkeypatch.setattr(
            module, "log_listening", lambda *parts, **_: server.set_result(parts[2])
        )
        manifest = HostManifest(Path("manifest.yaml"), {})
        main = app.run_bootstrap if role == "bootstrap" else member.run_member
        settings = manifest.load_settings(given)
        task = asyncio.create_task(main(settings, ManifestWatch(manifest, given)))
        try:
            await asyncio.wait([server, task], return_when=asyncio.FIRST_COMPLETED)
            if task.done():
                task.result()
            yield f"http://{server.result().address}"
        finally:
            stop.set()
            await task

    with run_node() as feed:
        text = MANIFEST.replace("URL", feed.url).replace("NETWORK_ID", NETWORK.document.network_id)
        Path("manifest.yaml").write_text(text)
        yield run


async def read(url):
    """Return the response to a request. Timers fire in order, so the node has polled by then."""
    await asyncio.sleep(3 * network_file.POLL_S)
    async with httpx.AsyncClient(trust_env=False, verify=False, timeout=30) as client:  # noqa: S501  # no TLS
        return await client.get(url)


async def read_fault_kinds(url):
    return {one["kind"] for one in (await read(f"{url}/api/v1/network")).json()["faults"]}


async def read_problems(url):
    """Return the problems about a start."""
    degraded = (await read(f"{url}/api/v1/status")).json()["degraded"]
    return [one for one in degraded if "start again" in one["problem"]]


async def can_start(start, role, **variables):
    try:
        async with start(role, "second.sqlite", **variables):
            return True
    except (ProblemsError, DocumentError, OSError):
        return False


def list_edits():
    """Return (file, content) for mistakes and for harmless edits. None deletes the file."""
    rng = random.Random(0)  # noqa: S311  # seeded
    manifest = Path("manifest.yaml").read_bytes()
    network = Path("network.json").read_bytes()
    edits = [
        ("network.json", json.dumps(json.loads(network), indent=4).encode()),
        ("network.json", NetworkFile((NETWORK.document,), Peers(("127.0.0.1:1",))).encode()),
        ("manifest.yaml", manifest.replace(b"minPrice: 10", b"minPrice: 20")),
        ("manifest.yaml", manifest.replace(b"minPrice", b"minprice")),
        ("manifest.yaml", manifest.replace(NETWORK.document.network_id[2:].encode(), b"1" * 64)),
        ("manifest.yaml", manifest + b"    minSources: 2\n"),
        ("manifest.yaml", manifest + b"    ca: {name: absent}\n"),
        ("url", b"mysql://localhost"),
    ]
    for name, content in (("manifest.yaml", manifest), ("network.json", network)):
        edits += [(name, None), (name, b""), (name, b"\xff\x00\x81" + content)]
        edits += [(name, content.replace(b"\n", b"\r\n")), (name, b"\xef\xbb\xbf" + content)]
        # The first half of the manifest alone would select a real exchange.
        shortest = content.find(b"- name: feed") + 1
        edits += [(name, content[: rng.randrange(shortest, len(content))]) for _ in range(4)]
    return edits


def save(name, content):
    if content is None:
        Path(name).unlink()
    else:
        Path(name).write_bytes(content)


def load(name):
    return Path(name).read_bytes() if Path(name).exists() else None


@pytest.mark.parametrize("role", ROLES)
async def test_status_agrees_with_a_real_start(start, role):
    async with start(role, "first.sqlite", GP_RATELIMIT="1000") as url:
        for name, content in list_edits():
            original = load(name)
            save(name, content)
            problems = await read_problems(url)
            assert await can_start(start, role) == (not problems), (name, content)
            assert all((one["member"] == NO_ADDRESS) == (role != "member") for one in problems)
            save(name, original)
            assert await read_problems(url) == [], (name, content)


@pytest.mark.parametrize("role", ROLES)
async def test_refused_file_reaches_the_dashboard_and_the_metric(start, role):
    whole = load("network.json")
    async with start(role, "first.sqlite") as url:
        for content in (whole[:100], whole):
            save("network.json", content)
            metrics = (await read(f"{url}/metrics")).text
            assert ('gossip_price_degraded{fault="node"' in metrics) == (content != whole)
            assert ("node" in await read_fault_kinds(url)) == (content != whole)


@pytest.mark.parametrize(("role", "kind"), [("member", "database"), ("listener", "no_database")])
async def test_missing_database_is_a_failure_only_if_one_is_configured(start, role, kind):
    async with start(role, "first.sqlite", GP_RATELIMIT="1000") as url, asyncio.timeout(60):
        found = set()
        while not found:
            found = await read_fault_kinds(url) & {"database", "no_database"}
        assert found == {kind}


@pytest.mark.parametrize("role", ROLES)
async def test_edited_name_is_served_without_a_restart(start, role):
    address = NETWORK.document.members[2].address
    manifest = load("manifest.yaml")
    async with start(role, "first.sqlite") as url:
        for name in ("Globex", "Hooli"):
            save("manifest.yaml", manifest + f"  memberNames: {{'{address}': {name}}}\n".encode())
            members = (await read(f"{url}/api/v1/network")).json()["members"]
            assert [one["name"] for one in members] == [None, None, name, None]
            series = f'gossip_price_member_info{{member="{address}",name="{name}"}} 1'
            assert (series in (await read(f"{url}/metrics")).text) == (role != "bootstrap")


async def test_epoch_that_contradicts_a_setting_is_reported(start):
    async with start("member", "first.sqlite", GP_MINIMUMSIGNERCOUNT="3") as url:
        following = replace(NETWORK.follow(start_index=4).document, minimum_signers=4)
        save("network.json", NetworkFile((NETWORK.document, following)).encode())
        assert not await can_start(start, "member", GP_MINIMUMSIGNERCOUNT="3")
        assert await read_problems(url)
