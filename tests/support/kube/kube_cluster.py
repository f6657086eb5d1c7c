"""Runs a real etcd, kube-apiserver and garbage collector on loopback for one test session.

The binaries come from $KUBEBUILDER_ASSETS, the directory that setup-envtest creates. There is no
kubelet, so pods do not run (see kube_kubelet). An audit log records every request and its user.
"""

from __future__ import annotations

import asyncio
import json
import os
import ssl
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import httpx
import yaml
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from support.kube.kube_rbac import make_roles
from support.ports import reserve_ports

PROGRAMS: Final = ("etcd", "kube-apiserver", "kube-controller-manager", "kubectl")
REMEDY: Final = (
    "tests/kube need a real API server: set KUBEBUILDER_ASSETS to a directory with etcd,"
    " kube-apiserver, kube-controller-manager and kubectl, e.g."
    " `export KUBEBUILDER_ASSETS=$(setup-envtest use -p path 1.34)`, and put"
    " kube-controller-manager of the same version there (https://dl.k8s.io)"
)
#: Users with full access. They have separate names so that the audit log distinguishes them.
USERS: Final = ("admin", "kubelet", "person")
#: Users that get only the chart's RBAC permissions (see kube_rbac).
OPERATORS: Final = ("operator", "second")
#: An operator whose permissions tests withdraw, so that its requests may be denied.
REVOCABLE_USER: Final = "revocable"
#: A user without any permissions.
UNPRIVILEGED_USER: Final = "stranger"
WRITES: Final = frozenset({"create", "update", "patch", "delete", "deletecollection"})
#: Below the ephemeral range: there, an outgoing connection could take a port before its server
#: binds it. The start varies, because the processes of another user have other reservations.
_PORTS: Final = iter(range(10_000 + os.getpid() % 80 * 50, 15_000))
_POLICY: Final = """
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{level: Metadata}]
"""


@dataclass(frozen=True)
class Cluster:
    """A running API server, with helpers to send requests and read its audit log."""

    url: str
    directory: Path
    assets: Path

    def make_client(self, user: str = "person") -> httpx.AsyncClient:
        context = ssl.create_default_context()
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        return httpx.AsyncClient(
            base_url=self.url,
            headers={"Authorization": f"Bearer {user}-token"},
            verify=context,
            trust_env=False,
            timeout=30,
        )

    def write_kubeconfig(self, user: str, url: str | None = None) -> Path:
        path = self.directory / f"kubeconfig-{user}-{abs(hash(url))}"
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [
                {
                    "name": "c",
                    "cluster": {"server": url or self.url, "insecure-skip-tls-verify": True},
                }
            ],
            "users": [{"name": user, "user": {"token": f"{user}-token"}}],
            "contexts": [{"name": "x", "context": {"cluster": "c", "user": user}}],
            "current-context": "x",
        }
        path.write_text(json.dumps(config))
        return path

    async def kubectl(self, *arguments: str, text: str | None = None) -> str:
        """Run kubectl as a cluster user. Raises AssertionError with its output on failure."""
        process = await asyncio.create_subprocess_exec(
            str(self.assets / "kubectl"),
            f"--kubeconfig={self.write_kubeconfig('person')}",
            *arguments,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        out, _ = await process.communicate(None if text is None else text.encode())
        assert process.returncode == 0, f"kubectl {' '.join(arguments)}: {out.decode()}"
        return out.decode()

    def read_audit(self, user: str, namespace: str) -> list[dict[str, Any]]:
        """Return the audit entries of a user's writes in a namespace, oldest first."""
        return [
            entry
            for entry in self.read_requests(user)
            if entry["verb"] in WRITES
            and (entry.get("objectRef") or {}).get("namespace") == namespace
        ]

    def read_requests(self, *users: str) -> list[dict[str, Any]]:
        """Return the audit entries of the users' requests, oldest first."""
        # The server may be in the middle of writing the last line.
        *lines, _ = (self.directory / "audit.log").read_text().split("\n")
        # Parsing the whole log would block the fake kubelet's event loop.
        names = [f'"username":"{user}"' for user in users]
        entries = [json.loads(line) for line in lines if any(name in line for name in names)]
        return [entry for entry in entries if entry["user"]["username"] in users]


def format_write(entry: Mapping[str, Any]) -> str:
    object_ref = entry["objectRef"]
    part = f"/{object_ref['subresource']}" if object_ref.get("subresource") else ""
    return f"{entry['verb']} {object_ref['resource']}{part} {object_ref.get('name', '')}"


@contextmanager
def run_cluster(directory: Path, *, bare_server: Path | None = None) -> Iterator[Cluster]:
    """Run a cluster with the CRD, or only another kube-apiserver with nothing installed."""
    assets = find_assets()
    _write_keys(directory)
    etcd_port, peer_port, api_port, manager_port = (allocate_port() for _ in range(4))
    with ExitStack() as stack:
        stack.enter_context(
            _run(
                directory / "etcd.log",
                str(assets / "etcd"),
                f"--data-dir={directory / 'etcd'}",
                f"--listen-client-urls=http://127.0.0.1:{etcd_port}",
                f"--advertise-client-urls=http://127.0.0.1:{etcd_port}",
                f"--listen-peer-urls=http://127.0.0.1:{peer_port}",
                "--unsafe-no-fsync",
            )
        )
        stack.enter_context(
            _run(
                directory / "apiserver.log",
                str(bare_server or assets / "kube-apiserver"),
                f"--etcd-servers=http://127.0.0.1:{etcd_port}",
                f"--cert-dir={directory / 'certs'}",
                f"--secure-port={api_port}",
                "--bind-address=127.0.0.1",
                "--service-cluster-ip-range=10.0.0.0/16",
                "--service-account-issuer=https://tests.invalid",
                f"--service-account-key-file={directory / 'sa.key'}",
                f"--service-account-signing-key-file={directory / 'sa.key'}",
                f"--token-auth-file={directory / 'tokens.csv'}",
                "--authorization-mode=RBAC",
                "--disable-admission-plugins=ServiceAccount",
                f"--audit-policy-file={directory / 'audit-policy.yaml'}",
                f"--audit-log-path={directory / 'audit.log'}",
                "--audit-log-mode=blocking",
                "--audit-log-maxsize=100000",  # MB; avoids rotation while tests read it
                "--enable-priority-and-fairness=false",
            )
        )
        cluster = Cluster(f"https://127.0.0.1:{api_port}", directory, assets)
        asyncio.run(_prepare(cluster))
        if bare_server:
            yield cluster
            return
        asyncio.run(_install_crd(cluster))
        stack.enter_context(
            _run(
                directory / "manager.log",
                str(assets / "kube-controller-manager"),
                f"--kubeconfig={cluster.write_kubeconfig('admin')}",
                "--controllers=garbage-collector-controller,namespace-controller",
                "--leader-elect=false",
                f"--secure-port={manager_port}",
                "--bind-address=127.0.0.1",
                f"--cert-dir={directory / 'manager-certs'}",
            )
        )
        yield cluster


def find_assets() -> Path:
    given = os.environ.get("KUBEBUILDER_ASSETS")
    assert given, REMEDY
    assets = Path(given)
    missing = [name for name in PROGRAMS if not (assets / name).exists()]
    assert not missing, f"{assets} lacks {', '.join(missing)}; {REMEDY}"
    return assets


@contextmanager
def _run(log: Path, *command: str) -> Iterator[None]:
    # Less frequent garbage collection saves CPU, which limits the suite's speed.
    environ = {"GOGC": "300", **os.environ}
    with log.open("wb") as out:
        process = subprocess.Popen(command, stdout=out, stderr=out, env=environ)
    try:
        yield
    finally:
        # The data is disposable, and an API server takes seconds to drain.
        process.kill()
        process.wait()


async def _prepare(cluster: Cluster) -> None:
    async with cluster.make_client("admin") as client:
        async with asyncio.timeout(60):
            while not await _is_ready(client):  # noqa: ASYNC110 - another process
                await asyncio.sleep(0.1)
        await make_roles(client)


async def _install_crd(cluster: Cluster) -> None:
    async with cluster.make_client("admin") as client:
        crd = yaml.load(find_crd().read_text(), yaml.CSafeLoader)
        response = await client.post(
            "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", json=crd
        )
        assert response.status_code == 201, response.text
        async with asyncio.timeout(30):
            while True:
                response = await client.get("/apis/gossip-price.io/v1alpha1/pricenetworks")
                if response.status_code == 200:
                    break
                await asyncio.sleep(0.1)


def find_crd() -> Path:
    return Path(__file__).parents[3] / "crds" / "pricenetworks.gossip-price.io.yaml"


async def _is_ready(client: httpx.AsyncClient) -> bool:
    try:
        return (await client.get("/readyz")).status_code == 200
    except httpx.TransportError:
        return False


def allocate_port() -> int:
    """Return a free port for a server that starts later."""
    return next(port for port in _PORTS if reserve_ports(port, 1))


def _write_keys(directory: Path) -> None:
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    (directory / "sa.key").write_bytes(
        key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.TraditionalOpenSSL,
            serialization.NoEncryption(),
        )
    )
    lines = [f'{user}-token,{user},{user},"system:masters"' for user in USERS]
    lines += [
        f"{user}-token,{user},{user}" for user in (*OPERATORS, REVOCABLE_USER, UNPRIVILEGED_USER)
    ]
    (directory / "tokens.csv").write_text("\n".join(lines) + "\n")
    (directory / "audit-policy.yaml").write_text(_POLICY)
