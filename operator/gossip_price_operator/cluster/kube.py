"""Kubernetes API client that reads and writes manifests as plain dictionaries.

Kinds are listed in a static table. API discovery would cost a dozen requests and use a cache file
in the temporary directory that can be stale.
"""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Self

import aiohttp
import yaml
from kubernetes.aio import client as _client
from kubernetes.aio import config as _config
from kubernetes.aio import dynamic as _dynamic
from kubernetes.aio.client.exceptions import ApiException

from gossip_price.system.user_files import YAML_BYTES_MAX, UserFileError, read_text, require_regular
from gossip_price_operator.model.names import FIELD_MANAGER, GROUP, PLURAL
from gossip_price_operator.model.values import Manifest

# These modules lack type annotations although the package declares itself typed.
api_client: Any = _client
api_config: Any = _config
dynamic: Any = _dynamic

#: Timeout of one request, which also detects connections that died silently.
REQUEST_TIMEOUT_S: Final = 30.0
#: Maximum number of objects in a list response. A 256-node network has fewer of any one kind.
LIST_MAX: Final = 2_000
#: Connection pool size. Each connection buffers 300 kB, and more would not add throughput.
CONNECTIONS_MAX: Final = 8
_APPLY: Final = "application/apply-patch+yaml"
_SERVICE_ACCOUNT: Final = Path("/var/run/secrets/kubernetes.io/serviceaccount/token")


@dataclass(frozen=True)
class Kind:
    """A Kubernetes kind with its API version and the plural name used in URLs."""

    api_version: str
    kind: str
    plural: str


NETWORK: Final = Kind(f"{GROUP}/v1alpha1", "PriceNetwork", PLURAL)
LEASE: Final = Kind("coordination.k8s.io/v1", "Lease", "leases")
EVENT: Final = Kind("v1", "Event", "events")
POD: Final = Kind("v1", "Pod", "pods")
SECRET: Final = Kind("v1", "Secret", "secrets")
CONFIG_MAP: Final = Kind("v1", "ConfigMap", "configmaps")
VOLUME_CLAIM: Final = Kind("v1", "PersistentVolumeClaim", "persistentvolumeclaims")
SERVICE: Final = Kind("v1", "Service", "services")
SERVICE_ACCOUNT: Final = Kind("v1", "ServiceAccount", "serviceaccounts")
DEPLOYMENT: Final = Kind("apps/v1", "Deployment", "deployments")
STATEFUL_SET: Final = Kind("apps/v1", "StatefulSet", "statefulsets")
JOB: Final = Kind("batch/v1", "Job", "jobs")
CRON_JOB: Final = Kind("batch/v1", "CronJob", "cronjobs")
BUDGET: Final = Kind("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets")
NETWORK_POLICY: Final = Kind("networking.k8s.io/v1", "NetworkPolicy", "networkpolicies")
INGRESS: Final = Kind("networking.k8s.io/v1", "Ingress", "ingresses")
HTTP_ROUTE: Final = Kind("gateway.networking.k8s.io/v1", "HTTPRoute", "httproutes")
POD_MONITOR: Final = Kind("monitoring.coreos.com/v1", "PodMonitor", "podmonitors")
PROMETHEUS_RULE: Final = Kind("monitoring.coreos.com/v1", "PrometheusRule", "prometheusrules")
#: Exists only on OpenShift.
SECURITY: Final = Kind(
    "security.openshift.io/v1", "SecurityContextConstraints", "securitycontextconstraints"
)
CLUSTER_PG: Final = Kind("postgresql.cnpg.io/v1", "Cluster", "clusters")

KINDS: Final[Mapping[tuple[str, str], Kind]] = {
    (kind.api_version, kind.kind): kind for kind in list(globals().values()) if type(kind) is Kind
}


def get_kind(manifest: Mapping[str, Any]) -> Kind:
    """Return a manifest's kind. Raises KeyError if the kind is not in `KINDS`."""
    return KINDS[manifest["apiVersion"], manifest["kind"]]


class KubeError(Exception):
    """A Kubernetes API request failed. `retry_s` is the server's Retry-After delay, if any."""

    def __init__(
        self, operation: str, status: int, message: str, retry_s: float | None = None
    ) -> None:
        super().__init__(f"{operation}: {message}")
        self.status = status
        self.message = message
        self.retry_s = retry_s

    @property
    def is_general(self) -> bool:
        """Whether the failure affects all objects: no response, 401 or 429."""
        return self.status in (0, 401, 429)


class NoClusterError(Exception):
    """No usable in-cluster configuration or kubeconfig was found."""


class UnreachableError(KubeError):
    """The API server did not respond, so the request may or may not have taken effect."""


class ConflictError(KubeError):
    """The object already exists or has changed since it was read (409)."""


class RefusedError(KubeError):
    """The request is invalid or forbidden (400, 403, 422, or a server-side apply type error)."""


#: The API server returns 500 with this message when a server-side apply contains an unknown field
#: or a value of the wrong type.
_UNTYPED: Final = "failed to create typed patch object"

Count = Callable[[str, str, int], None]
"""Receives the method, kind and HTTP status of each request; 0 means no response."""


def _check_readable(paths: list[str]) -> None:
    """Raise UserFileError for a file that the client would skip without giving the cause."""
    missing = []
    for path in paths:
        try:
            expanded = os.path.expanduser(path)  # noqa: PTH111  # Path's raises without a home
            read_text(expanded, limit=YAML_BYTES_MAX, check=require_regular)
        except UserFileError as error:
            if error.errno != errno.ENOENT:
                raise
            missing.append(error)
    if missing and len(missing) == len(paths):
        raise missing[0]


async def _load_kubeconfig(configuration: Any) -> None:
    """Load the files that KUBECONFIG lists. Raises OSError, ConfigException or NoClusterError."""
    paths = os.environ.get("KUBECONFIG") or "~/.kube/config"
    _check_readable([path for path in paths.split(os.pathsep) if path])
    try:
        await api_config.load_kube_config(paths, client_configuration=configuration)
    except (yaml.YAMLError, ValueError, TypeError, KeyError, AttributeError):
        # The client does not validate the structure, and a parser's message may quote a token.
        raise NoClusterError(
            f"{paths}: not a valid kubeconfig in UTF-8; check it with `kubectl config view`"
        ) from None


class Kube:
    """Client for one Kubernetes API server. Every request times out after REQUEST_TIMEOUT_S."""

    def __init__(self, api: Any, count: Count) -> None:
        self._count = count
        self._client = dynamic.DynamicClient(api)
        self._resources: dict[Kind, Any] = {}
        #: Event loop time of the last response from the API server, including error responses.
        self.last_response_s = 0.0

    @classmethod
    @asynccontextmanager
    async def connect(cls, count: Count) -> AsyncIterator[Self]:
        """Connect with the pod's ServiceAccount, or with a kubeconfig.

        The kubeconfig is used outside a pod or if KUBECONFIG is set. Raises NoClusterError if the
        credentials cannot be loaded.
        """
        configuration = api_client.Configuration()
        # Ignore HTTPS_PROXY: it is meant for external traffic, and NO_PROXY rarely lists the API
        # server.
        configuration.proxy = None
        configuration.connection_pool_maxsize = CONNECTIONS_MAX
        # Python 3.13 demands key identifiers, which the CAs of older clusters lack and kubectl
        # does not need. The chain and the host name are still verified.
        configuration.disable_strict_ssl_verification = True
        try:
            if _SERVICE_ACCOUNT.exists() and "KUBECONFIG" not in os.environ:
                api_config.load_incluster_config(client_configuration=configuration)
            else:
                await _load_kubeconfig(configuration)
        except (api_config.ConfigException, OSError) as error:
            raise NoClusterError(str(error)) from error
        try:
            api = api_client.ApiClient(configuration)
        except OSError as error:
            raise NoClusterError(f"cannot load the TLS certificates or key: {error}") from error
        async with api:
            yield cls(api, count)

    async def get(self, kind: Kind, namespace: str, name: str) -> Manifest | None:
        """Return an object, or None if it does not exist. Raises KubeError."""
        return await self._call("get", kind, namespace, name, absent_ok=True)

    async def list(
        self, kind: Kind, namespace: str, labels: str = "", fields: str = ""
    ) -> list[Manifest]:
        """Return the objects that match the label and field selectors. Raises KubeError."""
        selectors = {"label_selector": labels, "field_selector": fields}
        given = {name: selector for name, selector in selectors.items() if selector}
        result = await self._call(
            "get", kind, namespace, None, **given, limit=LIST_MAX, absent_ok=True
        )
        found: list[Manifest] = (result or {}).get("items") or []
        # The API server omits apiVersion and kind from list items.
        return [{"apiVersion": kind.api_version, "kind": kind.kind, **item} for item in found]

    async def create(self, manifest: Manifest) -> Manifest:
        """Create an object. Raises ConflictError if it already exists."""
        return await self._call_required(
            "post",
            get_kind(manifest),
            manifest["metadata"]["namespace"],
            None,
            body=manifest,
            field_manager=FIELD_MANAGER,
        )

    async def replace(self, manifest: Manifest) -> Manifest:
        """Replace an object. Raises ConflictError if the manifest's resourceVersion is stale."""
        metadata = manifest["metadata"]
        return await self._call_required(
            "put",
            get_kind(manifest),
            metadata["namespace"],
            metadata["name"],
            body=manifest,
            field_manager=FIELD_MANAGER,
        )

    async def apply(self, manifest: Manifest, subresource: str = "") -> Manifest:
        """Apply a manifest server-side, taking ownership of its fields and keeping all others."""
        metadata = manifest["metadata"]
        return await self._call_required(
            "patch",
            get_kind(manifest),
            metadata["namespace"],
            metadata["name"],
            subresource=subresource,
            body=manifest,
            content_type=_APPLY,
            field_manager=FIELD_MANAGER,
            force_conflicts="true",
        )

    async def patch(self, kind: Kind, namespace: str, name: str, changes: Manifest) -> Manifest:
        """Change an existing object with a JSON merge patch, in which None removes a field."""
        return await self._call_required(
            "patch",
            kind,
            namespace,
            name,
            body=changes,
            content_type="application/merge-patch+json",
            field_manager=FIELD_MANAGER,
        )

    async def delete(
        self, kind: Kind, namespace: str, name: str, uid: str, version: str | None = None
    ) -> None:
        """Delete the object with this UID, and its dependents in the background.

        Raises ConflictError if the UID, or the resourceVersion given as `version`, does not match.
        """
        preconditions = {"uid": uid} | ({} if version is None else {"resourceVersion": version})
        body = {"preconditions": preconditions, "propagationPolicy": "Background"}
        await self._call("delete", kind, namespace, name, body=body, absent_ok=True)

    async def serves(self, kind: Kind) -> bool:
        """Return whether the cluster serves this kind, for example through an installed CRD."""
        path = f"/apis/{kind.api_version}"
        operation = f"discover {kind.api_version}"
        try:
            result = await self._send("get", path, operation, "APIResourceList", absent_ok=True)
        except KubeError as error:
            if error.status != 503:
                raise
            # An aggregated API is unavailable, but the API server itself knows whether it exists.
            path = path.rpartition("/")[0]
            return bool(await self._send("get", path, operation, "APIGroup", absent_ok=True))
        return any(found.get("kind") == kind.kind for found in (result or {}).get("resources", ()))

    async def _call_required(
        self, method: str, kind: Kind, namespace: str, name: str | None, **params: Any
    ) -> Manifest:
        result = await self._call(method, kind, namespace, name, **params)
        if result is None:
            raise KubeError(f"{method} {kind.kind}", 404, "empty response")
        return result

    async def _call(
        self,
        method: str,
        kind: Kind,
        namespace: str,
        name: str | None,
        *,
        subresource: str = "",
        **params: Any,
    ) -> Manifest | None:
        path = self._get_resource(kind).path(name=name, namespace=namespace)
        operation = f"{method} {kind.kind} {namespace}/{name or ''}"
        return await self._send(
            method,
            path + (f"/{subresource}" if subresource else ""),
            operation,
            kind.kind,
            **params,
        )

    async def _send(
        self,
        method: str,
        path: str,
        operation: str,
        kind: str,
        *,
        absent_ok: bool = False,
        **params: Any,
    ) -> Manifest | None:
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_S):
                # Pass a new list because the library shares its default between calls. Strict
                # validation rejects unknown fields on create, as an apply always does.
                query = [("fieldValidation", "Strict")] if method == "post" else []
                response = await self._client.request(
                    method, path, serialize=False, query_params=query, header_params={}, **params
                )
                result: Manifest = await response.json()
        except ApiException as error:
            self._record_response(method, kind, int(error.status or 0))
            if error.status == 404 and absent_ok:
                return None
            raise _explain(operation, error) from None
        except (aiohttp.ClientError, TimeoutError, OSError, ValueError) as error:
            self._count(method, kind, 0)
            reason = str(error) or type(error).__name__
            raise UnreachableError(
                operation, 0, f"no response from the API server: {reason}"
            ) from error
        self._record_response(method, kind, int(response.status))
        return result

    def _record_response(self, method: str, kind: str, status: int) -> None:
        self._count(method, kind, status)
        self.last_response_s = asyncio.get_running_loop().time()

    def _get_resource(self, kind: Kind) -> Any:
        if kind not in self._resources:
            group, _, version = kind.api_version.rpartition("/")
            self._resources[kind] = dynamic.Resource(
                prefix="apis" if group else "api",
                group=group,
                api_version=version,
                kind=kind.kind,
                namespaced=True,
                name=kind.plural,
                client=self._client,
            )
        return self._resources[kind]


def _explain(operation: str, error: Any) -> KubeError:
    status = int(error.status or 0)
    message = _read_message(error)
    kind: type[KubeError] = KubeError
    if status == 409:
        kind = ConflictError
    elif status in (400, 403, 422) or _UNTYPED in message:
        kind = RefusedError
    return kind(operation, status, message, read_retry_after(error.headers))


def _read_message(error: Any) -> str:
    try:
        summary = error.summary()
    except (AttributeError, ValueError):
        summary = error.reason
    if isinstance(summary, bytes):
        summary = summary.decode(errors="replace")
    return f"{error.status} {str(summary).strip()[:1_000]}"


def read_retry_after(headers: Any) -> float | None:
    """Return the delay that a response's Retry-After header requests, up to a minute."""
    text = (headers or {}).get("Retry-After", "")
    return min(float(text), 60.0) if str(text).isdecimal() else None
