"""An external Postgres server: a Deployment and volume that the operator does not manage."""

from __future__ import annotations

from typing import Any
from urllib.parse import quote

from e2e.api import Object
from e2e.database import Database
from e2e.images import get_postgres
from e2e.network import Network, make_network
from e2e.programs import ROOT

NAME = "prices-db"
URL_SECRET = "prices-db-url"
PASSWORD = "correct horse/battery@staple"
_USER = 999


def make_external_network() -> Object:
    """Return a PriceNetwork that stores its prices in the external server."""
    return make_network(postgres={"external": {"secretName": URL_SECRET}})


class ExternalPostgres:
    """Manages the external server in a network's namespace, and the Secret with its URLs."""

    def __init__(self, network: Network, name: str = NAME) -> None:
        self.name = name
        self._network = network
        self.database = Database(network.cluster, network.namespace, self.name, URL_SECRET)

    def start(self) -> None:
        """Create the server without waiting for it to become ready."""
        self._network.cluster.apply(*_make_server(self.name, self._network.namespace))

    def wait(self) -> None:
        """Wait until the server is ready."""
        self._network.kubectl("rollout", "status", f"deployment/{self.name}", "--timeout=5m")

    def scale(self, replicas: int) -> None:
        """Stop the server (0 replicas) or start it (1 replica)."""
        self._network.kubectl("scale", f"deployment/{self.name}", f"--replicas={replicas}")

    def copy_to(self, other: ExternalPostgres) -> None:
        """Copy the database, including its store ID, to another server."""
        login = ("--username=postgres", "prices")
        dump = self._network.kubectl("exec", f"deployment/{self.name}", "--", "pg_dump", *login)
        psql = ("psql", "--set=ON_ERROR_STOP=1", *login)
        self._network.kubectl("exec", "-i", f"deployment/{other.name}", "--", *psql, stdin=dump)

    def write_secret(self, password: str) -> None:
        """Create or update the Secret that contains the network's database URLs."""
        host = f"{self.name}.{self._network.namespace}.svc"
        login = f"{quote(password, safe='')}@{host}:5432/prices"
        secret = {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": URL_SECRET, "namespace": self._network.namespace},
            "stringData": {
                "url": f"postgresql://prices_writer:{login}",
                "owner-url": f"postgresql://prices_owner:{login}",
            },
        }
        self._network.cluster.apply(secret)


def _make_server(server: str, namespace: str) -> list[Object]:
    labels = {"app": server}
    metadata = {"name": server, "namespace": namespace, "labels": labels}
    environ = {
        "POSTGRES_PASSWORD": PASSWORD,
        **{f"PRICES_{role}_PASSWORD": PASSWORD for role in ("OWNER", "WRITER", "READER")},
        "PGDATA": "/var/lib/postgresql/data/pgdata",
    }
    mounts = {
        "data": "/var/lib/postgresql/data",
        "run": "/var/run/postgresql",
        "roles": "/docker-entrypoint-initdb.d",
    }
    container: dict[str, Any] = {
        "name": "postgres",
        "image": get_postgres(),
        "imagePullPolicy": "IfNotPresent",
        "env": [{"name": key, "value": value} for key, value in environ.items()],
        "ports": [{"containerPort": 5432}],
        "readinessProbe": {
            "exec": {"command": ["pg_isready", "-h", "127.0.0.1", "-U", "prices_reader"]},
            "periodSeconds": 2,
        },
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
        },
        "volumeMounts": [{"name": name, "mountPath": path} for name, path in mounts.items()],
    }
    pod = {
        "automountServiceAccountToken": False,
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": _USER,
            "runAsGroup": _USER,
            "fsGroup": _USER,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
        "volumes": [
            {"name": "data", "persistentVolumeClaim": {"claimName": server}},
            {"name": "run", "emptyDir": {}},
            {"name": "roles", "configMap": {"name": server}},
        ],
    }
    claim = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": metadata,
        "spec": {
            "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1Gi"}},
        },
    }
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": metadata,
        "spec": {
            "strategy": {"type": "Recreate"},
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    }
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": metadata,
        "spec": {"selector": labels, "ports": [{"port": 5432}]},
    }
    roles = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": metadata,
        "data": {"roles.sql": (ROOT / "deploy" / "roles.sql").read_text()},
    }
    return [claim, roles, deployment, service]
