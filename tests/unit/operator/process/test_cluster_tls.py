"""The operator accepts the cluster certificates that kubectl accepts, and no others."""

import logging
import runpy
import ssl
from asyncio import to_thread
from pathlib import Path

import aiohttp
import kopf
import pytest
import yaml
from aiohttp import web
from aiohttp.test_utils import TestServer

from gossip_price_operator.cluster import kube
from gossip_price_operator.process.login import log_in
from support.sources.certificates import make_private_ca_certificates

HELM_TEST = Path(__file__).parents[4] / "charts/gossip-price/files/check.py"


@pytest.fixture(autouse=True)
def _verify_like_python_313(monkeypatch):
    create = ssl.create_default_context

    def create_strict(*arguments, **options):
        context = create(*arguments, **options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict)


@pytest.fixture
async def port(tmp_path):
    """The port of a server whose certificate and CA have no key identifiers."""

    async def respond(_):
        return web.json_response({"kind": "Secret"})

    authority, certificate = make_private_ca_certificates(tmp_path)
    authority.rename(tmp_path / "ca.crt")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    app = web.Application()
    app.router.add_get("/{path:.*}", respond)
    server = TestServer(app)
    await server.start_server(ssl=context)
    yield server.port
    await server.close()


async def reconcile(_):
    async with kube.Kube.connect(lambda *_: None) as client:
        return await client.get(kube.SECRET, "prices", "keys")


async def watch(_):
    login = log_in(None, logger=logging.getLogger(), settings=kopf.OperatorSettings())
    try:
        async with login.aiohttp_session.get(login.server) as response:
            return await response.json()
    finally:
        await login.aiohttp_session.close()


async def run_helm_test(directory):
    get = runpy.run_path(str(HELM_TEST))["get"]
    get.__globals__["ACCOUNT"] = directory
    return await to_thread(get, "/")


@pytest.fixture(params=[reconcile, watch, run_helm_test])
def send(request, port, tmp_path, monkeypatch):
    def send(host):
        server = {"server": f"https://{host}:{port}", "certificate-authority": f"{tmp_path}/ca.crt"}
        config = {
            "current-context": "here",
            "contexts": [{"name": "here", "context": {"cluster": "one", "user": "me"}}],
            "clusters": [{"name": "one", "cluster": server}],
            "users": [{"name": "me", "user": {"token": "me"}}],
        }
        (tmp_path / "kubeconfig").write_text(yaml.safe_dump(config))
        (tmp_path / "token").write_text("me")
        monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", host)
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(port))
        monkeypatch.setenv("no_proxy", "*")
        return request.param(tmp_path)

    return send


REFUSALS = (kube.UnreachableError, aiohttp.ClientError, OSError)


async def test_certificate_without_key_identifiers_is_accepted(send):
    assert await send("127.0.0.1") == {"kind": "Secret"}


async def test_wrong_host_name_is_refused(send):
    with pytest.raises(REFUSALS, match="Hostname mismatch"):
        await send("localhost")


async def test_certificate_of_another_authority_is_refused(send, tmp_path):
    make_private_ca_certificates(tmp_path)[0].rename(tmp_path / "ca.crt")
    with pytest.raises(REFUSALS, match="CERTIFICATE_VERIFY_FAILED"):
        await send("127.0.0.1")
