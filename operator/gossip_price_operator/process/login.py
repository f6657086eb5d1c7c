"""Authenticate kopf's watches."""

from __future__ import annotations

import os
import ssl
from typing import Any, cast

import aiohttp
import kopf

from gossip_price_operator.process.watch_health import WatchHealth
from gossip_price_operator.process.watch_session import WatchSession


def log_in(health: WatchHealth, **kwargs: Any) -> kopf.AiohttpSession | None:
    """Return a kopf session for the pod's ServiceAccount, or else for the kubeconfig.

    The session reports to `health`. `kwargs` are the arguments of a kopf login handler. Returns
    None if there are no credentials. kopf closes the session.
    """
    # KUBECONFIG takes precedence as in `Kube.connect`, so watches and writes use the same cluster.
    found = None if "KUBECONFIG" in os.environ else kopf.login_with_service_account(**kwargs)
    found = found or kopf.login_with_kubeconfig(**kwargs)
    if found is None:
        return None
    context = found.as_ssl_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # as in `Kube.connect`
    session = aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0, ssl=context),
        headers=found.as_http_headers(),
        proxy=found.proxy_url,
        # Ignore HTTPS_PROXY: it is meant for external traffic, and NO_PROXY rarely lists the API
        # server.
        trust_env=False,
        timeout=aiohttp.ClientTimeout(total=None),  # WatchSession sets its own timeouts
    )
    return kopf.AiohttpSession(
        server=found.server,
        default_namespace=found.default_namespace,
        expiration=found.expiration,
        aiohttp_session=cast(aiohttp.ClientSession, WatchSession(session, found.server, health)),
    )
