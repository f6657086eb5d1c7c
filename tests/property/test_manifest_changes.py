"""A member on a host keeps a pair's rules through any order of edits, epochs and restarts.

The manifests, their watch, the switch and the pricing rules are real. Only the exchange is
imitated. It lists a namesake of each token, which a member would sign without the token's rules.
"""

from __future__ import annotations

import json
import random
import re
from decimal import Decimal

import pytest

from gossip_price.adapters.sources import observer
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.price_source import make_price_source
from gossip_price.network.epochs import EpochChain
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.runtime.manifest_watch import ManifestWatch
from gossip_price.runtime.source_switch import SourceSwitch
from gossip_price.spec.parse import make_resource
from support.protocol.networks import START, make_network

INTERVAL = 15
ETH = "ETH-USD"
#: Each token's price as a multiple of the market. Their rules are of different kinds.
TOKENS = {"POOL-USD": 2, "ALIAS-USD": 3, "DERIVED-USD": 500, "CAPPED-USD": 0}
QUOTES = {"ETH-USD": 100, "REAL-USD": 3}
NAMESAKE = 900


def make_manifest(tokens, exchange):
    def make_source(name):
        return {"name": name, "url": f"http://127.0.0.1/{name}/{{pair}}", "path": ["price"]}

    sources = [make_source(exchange)]
    derived = {}
    components = []
    entries = {pair: {"name": pair, "sources": [exchange]} for pair in (ETH, *tokens)}
    if "POOL-USD" in tokens:
        sources.append(make_source("pool"))
        entries["POOL-USD"]["sources"] = ["pool"]
    if "ALIAS-USD" in tokens:
        sources[0]["aliases"] = {"ALIAS": "REAL"}
    if "DERIVED-USD" in tokens:
        derived["DERIVED-USD"] = ["DERIVED-ETH", ETH]
        entries["DERIVED-USD"] = "DERIVED-USD"
        components.append({"name": "DERIVED-ETH", "sources": [exchange]})
    if "CAPPED-USD" in tokens:
        entries["CAPPED-USD"]["maxPrice"] = 10
    price = {"sources": sources, "derived": derived, "components": components}
    return json.dumps(make_resource({"pairs": list(entries.values()), "price": price}))


class Host:
    def __init__(self, folder, rng):
        self.rng = rng
        self.path = folder / "manifest.yaml"
        self.now_s = START
        self.market = 1
        names = ("GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE", "GP_SIGNINGKEY_FILE")
        self.given = dict.fromkeys(names, str(self.path)) | {"GP_JOURNAL_FILE": "journal"}
        self.edit()
        self.newest = make_network(4, pairs=(ETH, *self.listed))
        self.chain = EpochChain([self.newest.document])
        self.switches = []
        self.restart()

    def draw_tokens(self):
        return [token for token in TOKENS if self.rng.random() < 0.6]

    def edit(self):
        self.listed = self.draw_tokens()
        self.is_valid = True
        self.path.write_text(make_manifest(self.listed, self.rng.choice("ab")))

    def damage(self):
        self.path.write_text("spec: [")
        self.is_valid = False

    def adopt(self):
        start_s = max(self.now_s, self.newest.document.start) + INTERVAL * self.rng.randint(1, 4)
        index = (start_s - self.newest.document.start) // INTERVAL
        pairs = self.rng.choice([(), (ETH, *self.listed), (ETH, *self.draw_tokens())])
        self.newest = self.newest.follow(start_index=index, pairs=pairs)
        self.chain = EpochChain([*self.chain.documents, self.newest.document])

    def restart(self):
        if not self.is_valid:
            return
        manifest = HostManifest(self.path, {})
        self.watch = ManifestWatch(manifest, self.given)
        self.watch.start(self.chain, self.now_s)
        source = self.make_source(manifest.load_settings(self.given), self.chain)
        self.switches.append(SourceSwitch(source, lambda: self.now_s, self.watch.list_allowed()))
        #: The current and pending pairs that a manifest has listed during this run.
        self.protected = set()

    def wait(self):
        self.now_s += INTERVAL * self.rng.randint(1, 3)
        self.market = self.rng.randint(1, 9)

    def make_source(self, settings, chain):
        source = make_price_source(settings, chain.newest.pairs)
        by_name = {one.name: one for one in settings.sources}

        async def query(name, pairs, results, _observation):
            for pair in pairs:
                market = by_name[name].expand(pair).url.rpartition("/")[2]
                results[pair] = self.quote(name, market)

        source._query = query
        return source

    def quote(self, source, market):
        if source == "pool" and market != "POOL-USD":
            return SourceError(Reason.UNLISTED, "no such market")
        if market == "DERIVED-ETH":
            return Quote(Decimal(5), 0)
        usd = 2 if source == "pool" else QUOTES.get(market, NAMESAKE)
        return Quote(Decimal(usd * self.market), 0)

    def list_ahead(self):
        return {pair for epoch in self.chain.list_ahead(self.now_s) for pair in epoch.pairs}

    async def check_prices(self):
        switch = self.switches[-1]
        self.watch.poll(self.chain, self.now_s, switch, self.make_source)
        switch.poll()
        if self.is_valid:
            self.protected.update(self.listed)
        self.protected &= self.list_ahead()
        for seen in await switch.observe(self.chain.get_current(self.now_s).pairs, 30, 30, 100):
            if seen.pair in self.protected:
                assert seen.price == TOKENS[seen.pair] * self.market * 10**18, seen
            elif seen.pair == ETH:
                assert seen.price == QUOTES[ETH] * self.market * 10**18, seen
            else:
                assert seen.price in (0, TOKENS[seen.pair] * self.market * 10**18), seen

    def check_status(self):
        if self.is_valid:
            problems = str(list(self.watch.find_problems(self.chain, self.now_s)))
            assert set(re.findall(r"\w+-USD", problems)) == self.list_ahead() - {ETH, *self.listed}


@pytest.mark.parametrize("seed", range(20))
async def test_pair_keeps_its_rules_and_the_status_names_what_is_missing(
    seed, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(observer, "make_tls", lambda _: False)  # loading the CAs is slow
    rng = random.Random(seed)  # noqa: S311  # seeded
    host = Host(tmp_path, rng)
    actions = {host.edit: 6, host.adopt: 4, host.wait: 8, host.damage: 1, host.restart: 2}
    try:
        for act in rng.choices(list(actions), list(actions.values()), k=40):
            await host.check_prices()
            host.check_status()
            act()
    finally:
        for switch in host.switches:
            await switch.aclose()
