"""Additional simulated feeds, built from the manifests of `make kind FEED=simulated`."""

from __future__ import annotations

import yaml

from e2e.api import Object
from e2e.programs import ROOT

NAMESPACE = "price-sources"
_MANIFESTS = ROOT / "deploy" / "kind"


def make_feed(name: str, image: str) -> list[Object]:
    """Return a feed's Namespace, Deployment and Service. All feeds serve the same prices."""
    text = (_MANIFESTS / "feed.yaml").read_text()
    return list(
        yaml.safe_load_all(text.replace(": feed", f": {name}").replace("NODE_IMAGE", image))
    )


def make_source(name: str) -> Object:
    """Return the entry of `spec.price.sources` for a feed."""
    patch = yaml.safe_load((_MANIFESTS / "simulated.patch.yaml").read_text())
    (source,) = patch["spec"]["price"]["sources"]
    return {**source, "name": name, "url": source["url"].replace("//feed.", f"//{name}.")}
