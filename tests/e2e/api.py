"""Access to Kubernetes objects as plain dictionaries, through the official Python client."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode

from kubernetes import config as _config

# The package declares type hints, but this module has none.
_api_config: Any = _config

Object = dict[str, Any]

#: API group path by resource plural. Resources that are not listed belong to the core group.
_GROUPS: Final[Mapping[str, str]] = {
    "pricenetworks": "apis/gossip-price.io/v1alpha1",
    "deployments": "apis/apps/v1",
    "statefulsets": "apis/apps/v1",
    "replicasets": "apis/apps/v1",
    "jobs": "apis/batch/v1",
    "ingresses": "apis/networking.k8s.io/v1",
    "networkpolicies": "apis/networking.k8s.io/v1",
    "poddisruptionbudgets": "apis/policy/v1",
    "customresourcedefinitions": "apis/apiextensions.k8s.io/v1",
    "leases": "apis/coordination.k8s.io/v1",
    "podmonitors": "apis/monitoring.coreos.com/v1",
    "prometheusrules": "apis/monitoring.coreos.com/v1",
}
_REQUEST_TIMEOUT_S: Final = 30


class ApiError(Exception):
    """An error response from the API server, with its HTTP status and body."""

    def __init__(self, status: int, body: str) -> None:
        super().__init__(f"{status}: {body}")
        self.status = status


class Api:
    """Kubernetes API client that raises `ApiError` for any non-2xx response."""

    def __init__(self, kubeconfig: Path) -> None:
        self._client = _api_config.new_client_from_config(str(kubeconfig))

    def get(self, plural: str, name: str, namespace: str | None = None) -> Object:
        found: Object = self._call("GET", _path(plural, namespace, name))
        return found

    def find(self, plural: str, name: str, namespace: str | None = None) -> Object | None:
        """Return the object, or None if it does not exist."""
        try:
            return self.get(plural, name, namespace)
        except ApiError as error:
            if error.status == 404:
                return None
            raise

    def list(
        self, plural: str, namespace: str | None = None, labels: Mapping[str, str] | None = None
    ) -> list[Object]:
        """List the objects that match `labels` in one namespace, or in all namespaces."""
        selector = ",".join(f"{key}={value}" for key, value in (labels or {}).items())
        query = {"labelSelector": selector} if selector else {}
        items: list[Object] = self._call("GET", _path(plural, namespace), query)["items"]
        return items

    def patch(
        self, plural: str, name: str, namespace: str | None, body: Object, subresource: str = ""
    ) -> Object:
        """Apply a JSON merge patch and return the updated object."""
        path = _path(plural, namespace, name) + (f"/{subresource}" if subresource else "")
        changed: Object = self._call(
            "PATCH", path, body=body, content_type="application/merge-patch+json"
        )
        return changed

    def _call(
        self,
        verb: str,
        path: str,
        query: Mapping[str, str] | None = None,
        body: Object | None = None,
        content_type: str = "application/json",
    ) -> Any:
        url = f"{self._client.configuration.host}{path}" + (f"?{urlencode(query)}" if query else "")
        headers = {"Accept": "application/json", "Content-Type": content_type}
        response = self._client.call_api(
            verb, url, header_params=headers, body=body, _request_timeout=_REQUEST_TIMEOUT_S
        )
        raw = response.read()
        if not 200 <= response.status < 300:
            raise ApiError(response.status, raw.decode(errors="replace"))
        return json.loads(raw)


def _path(plural: str, namespace: str | None, name: str = "") -> str:
    inside = f"/namespaces/{namespace}" if namespace else ""
    return f"/{_GROUPS.get(plural, 'api/v1')}{inside}/{plural}" + (f"/{name}" if name else "")


def get_condition(resource: Object, name: str) -> Object:
    """Return the named condition of a PriceNetwork, or an empty dictionary if it is absent."""
    listed = (resource.get("status") or {}).get("conditions") or ()
    return next((item for item in listed if item["type"] == name), {})
