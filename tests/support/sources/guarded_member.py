"""A member's real manifest, sources, price check and files. Its API and journal are imitated."""

from __future__ import annotations

import json
from functools import cache
from unittest.mock import AsyncMock, patch

import httpx

from gossip_price.adapters.http_client import make_tls
from gossip_price.adapters.sources import observer
from gossip_price.adapters.sources.retries import Retries
from gossip_price.adapters.wait_files import WaitFiles
from gossip_price.cli import run
from gossip_price.config import price_source
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.price_source import make_price_source
from gossip_price.network.bands import add_edges
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now
from gossip_price.runtime.controls_watch import ControlsWatch
from gossip_price.runtime.manifest_watch import ManifestWatch
from gossip_price.runtime.price_guard import PriceGuard
from gossip_price.runtime.source_switch import SourceSwitch
from gossip_price.spec.parse import make_resource
from support.protocol.networks import make_network

ONE = 10**18
ACME, ETH = "ACME-USD", "ETH-USD"
_make_tls = cache(make_tls)
_NO_RETRIES = patch.object(Retries, "wait", AsyncMock(return_value=False))


def make_spec(acme=None, eth=None, limits=None, **price):
    """Return a spec in which each pair has its own source. `limits` are those of ACME-USD."""
    sources = [
        {"name": name, "url": f"http://{name}.test/", "path": ["{base}"], **(fields or {})}
        for name, fields in (("acme", acme), ("eth", eth))
    ]
    pairs = [
        {"name": ACME, "sources": ["acme"], **(limits or {})},
        {"name": ETH, "sources": ["eth"]},
    ]
    return {"pairs": pairs, "price": {"sources": sources, **price}}


class GuardedMember:
    """`market` is the API's response, and `proven` has the journal's last prices, in units."""

    def __init__(self, directory, interval_s=60):
        directory.mkdir(exist_ok=True)
        self.directory = directory
        self.files = WaitFiles.beside(directory / "journal.sqlite")
        self.market = {"ACME": 1, "ETH": 2000}
        #: The names of the sources that answer with an error.
        self.failing = set()
        #: The time that the API gives its prices, if it has frozen.
        self.frozen_s = None
        self.proven = {}
        self.rounds = {}
        #: Without a manifest, the limit for edits is the operator's or the default.
        self.has_manifest = True
        self.interval_s = interval_s
        self.now_s = make_network(1).document.start
        self._spec = None

    async def start(self, spec=None, *, may_probe=False):
        """Start or restart, with another spec if one is given."""
        if spec is not None and spec != self._spec:
            self._load(spec)
        self.manifest = ManifestWatch(self._host_manifest, {})
        self.manifest.start(EpochChain([self._document]), self.now_s)
        respond = httpx.MockTransport(self._respond)
        with (
            patch.object(observer, "make_client", lambda *_: httpx.AsyncClient(transport=respond)),
            patch.object(observer, "make_tls", _make_tls),
            patch.object(price_source, "SystemClock", lambda: self),
        ):
            source = make_price_source(self._settings, self._document.pairs)
        self.controls = ControlsWatch(
            self.directory / "network.json",
            pricing="own",
            max_edit_bp=self._settings.max_edit_bp if self.has_manifest else None,
        )
        self.guard = PriceGuard(
            SourceSwitch(source, lambda: self.now_s),
            self.files,
            get_policy=self.controls.get_edit_policy,
            get_proven=lambda: self.proven,
            find_round=lambda pair: self.rounds.get(pair) if pair in self.proven else None,
            get_current=lambda: self._document,
            wall_s=lambda: self.now_s,
            find_gated=self._find_gated,
        )
        if may_probe:
            with _NO_RETRIES:
                await self.guard.probe(self._document.pairs, 30)

    def save(self, spec):
        """Edit the running member's manifest. A string replaces the whole file."""
        text = spec if isinstance(spec, str) else json.dumps(make_resource(spec))
        (self.directory / "manifest.json").write_text(text)
        self.manifest.poll(EpochChain([self._document]), self.now_s, None, None)
        self.guard.poll()

    def now(self):
        return Now(wall_ms=self.now_s * 1_000, mono_ms=self.now_s * 1_000)

    async def observe(self):
        """Return the member's prices in the current round, in units."""
        with _NO_RETRIES:
            prices = await self.guard.observe(self._document.pairs, 30, 30, 100)
        assert tuple(one.pair for one in prices) == self._document.pairs
        return {one.pair: one.price for one in prices if one.price}

    async def run_round(self, **market):
        """Run the next round as a sole member, and return its prices."""
        self.market |= market
        self.now_s += self.interval_s
        observed = await self.observe()
        self.proven |= observed
        self.rounds |= dict.fromkeys(observed, self.now_s)
        return {pair: price / ONE for pair, price in observed.items()}

    async def offer(self, *prices):
        """Run a round for each price of ACME, and return what each signed."""
        return [(await self.run_round(ACME=price)).get(ACME) for price in prices]

    def accept(self, *pairs):
        """Run the command, and return its exit code."""
        return run(["accept", *pairs, "--data", str(self.directory)])

    def _find_gated(self, round_):
        return self.manifest.gates.find_idle(round_)

    def _load(self, spec):
        self._spec = spec
        path = self.directory / "manifest.json"
        path.write_text(json.dumps(make_resource(spec)))
        manifest = self._host_manifest = HostManifest(path, {})
        names = ("GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE", "GP_SIGNINGKEY_FILE", "GP_JOURNAL_FILE")
        self._settings = manifest.load_settings(dict.fromkeys(names, str(path)))
        banded = [one["name"] for one in spec["pairs"] if one.get("band")]
        pairs = add_edges(manifest.spec.listed_pairs, banded)
        self._document = make_network(1, pairs=pairs, interval=self.interval_s).document

    def _respond(self, request):
        if request.url.host.removesuffix(".test") in self.failing:
            return httpx.Response(503, stream=httpx.ByteStream(b""))
        quoted = {name: str(price) for name, price in self.market.items() if price}
        quoted["time"] = self.frozen_s or self.now_s
        return httpx.Response(200, stream=httpx.ByteStream(json.dumps(quoted).encode()))
