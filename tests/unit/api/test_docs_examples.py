"""The examples in `/docs` are valid requests for the node's own network."""

import re
from html import unescape

import pytest

from gossip_price.api.openapi.document import ENDPOINTS
from support.monitoring.monitored_world import MonitoredWorld
from support.protocol.networks import make_network


@pytest.mark.slow
async def test_every_route_has_a_working_example(monkeypatch):
    world = MonitoredWorld(make_network(1, pairs=("ACME-EUR",)), monkeypatch)
    world.run_minutes(3)
    page = (await world.request(0, "/docs")).text
    examples = re.findall(r"<p>Example.*", page)
    assert len(examples) == len(ENDPOINTS)
    for endpoint, example in zip(ENDPOINTS, examples, strict=True):
        assert endpoint.path.removesuffix("{id}") in example
        link = re.search(r'href="\.(.*?)"', example)
        # The simulated node has no source results or evidence, and its history gives 503.
        if link is None or endpoint.path.startswith(("/api/v1/sources", "/evidence")):
            continue
        response = await world.request(0, unescape(link[1]))
        assert response.status_code in (200, 503), (example, response.text)
