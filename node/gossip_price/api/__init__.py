"""The HTTP API and dashboard: the server, the ASGI app and the route factories."""

from gossip_price.api.dashboard import make_page_routes
from gossip_price.api.docs_page import make_docs_routes
from gossip_price.api.http.app import (
    Health,
    make_app,
    make_metrics_routes,
    make_probe_routes,
    make_status_routes,
)
from gossip_price.api.http.server import AppServer, HttpServer
from gossip_price.api.routes.bootstrap import make_absent_routes
from gossip_price.api.routes.events import make_event_routes
from gossip_price.api.routes.evidence import make_evidence_routes
from gossip_price.api.routes.hermes import make_hermes_routes
from gossip_price.api.routes.monitors import make_monitor_routes
from gossip_price.api.routes.network import NetworkPage, make_network_routes
from gossip_price.api.routes.prices import make_price_routes
from gossip_price.api.routes.rounds import make_round_routes
from gossip_price.api.routes.sources import make_source_routes
from gossip_price.readmodel.network_view import NetworkFacts

__all__ = [
    "AppServer",
    "Health",
    "HttpServer",
    "NetworkFacts",
    "NetworkPage",
    "make_absent_routes",
    "make_app",
    "make_docs_routes",
    "make_event_routes",
    "make_evidence_routes",
    "make_hermes_routes",
    "make_metrics_routes",
    "make_monitor_routes",
    "make_network_routes",
    "make_page_routes",
    "make_price_routes",
    "make_probe_routes",
    "make_round_routes",
    "make_source_routes",
    "make_status_routes",
]
