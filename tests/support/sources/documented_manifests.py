"""Observe every complete manifest of a checkout's examples and manual, with each source down.

`python -m support.sources.documented_manifests CHECKOUT` prints the prices as JSON, also with the
last release. The quotes replace the sources' requests. Exchanges list only the `LISTED` coins.
"""

from __future__ import annotations

import asyncio
import json
import re
import sys
from contextlib import aclosing
from decimal import Decimal
from pathlib import Path

import yaml

from gossip_price.adapters.sources.fetch import explain_status
from gossip_price.pricing.quotes import Quote
from gossip_price.spec.parse import make_resource, parse_network
from support.sources.price_observer import make_observer

LISTED = {"BTC", "ETH", "SOL", "STETH", "USDC", "USDT"}


def list_manifests(root):
    texts = {f"examples/{path.name}": path.read_text() for path in root.glob("examples/*.yaml")}
    for page in [root / "README.md", *root.glob("docs/**/*.md")]:
        blocks = re.findall(r"(?ms)^(apiVersion: gossip-price.io.*?)^(?:```|END)", page.read_text())
        texts |= {f"{page.relative_to(root)}#{at}": text for at, text in enumerate(blocks)}
    for name, text in texts.items():
        for resource in yaml.safe_load_all(text):
            if resource["kind"] == "PriceNetwork":
                given = resource.get("spec") or {}
                written = {key: given[key] for key in given.keys() & {"pairs", "price"}}
                yield name, parse_network(make_resource(written)).spec


async def observe(spec, down):
    sources = spec.price.sources
    node = make_observer(
        *sources,
        min_sources=spec.price.min_sources,
        derived=spec.price.derived,
        bounds=spec.price_bounds,
        may_stream=False,
    )

    async def query(name, pairs, results, _observation):
        place, source = next(one for one in enumerate(sources) if one[1].name == name)
        for pair in pairs:
            base = pair.partition("-")[0]
            if name == down:
                results[pair] = explain_status(503, b"", "")
            elif source.is_custom or base in LISTED:
                results[pair] = Quote((1 if "USD" in base else 50) * (1 + Decimal(place) / 10**4))
            else:
                results[pair] = explain_status(404, b"", "")

    node._query = query
    async with aclosing(node):
        return {one.pair: one.price for one in await node.observe(spec.pairs, 5)}


async def main(root):
    return {
        name: {
            down: await observe(spec, down) for down in ["", *(s.name for s in spec.price.sources)]
        }
        for name, spec in list_manifests(root)
    }


if __name__ == "__main__":
    print(json.dumps(asyncio.run(main(Path(sys.argv[1])))))
