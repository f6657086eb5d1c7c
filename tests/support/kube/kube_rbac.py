"""Grants the operator exactly the chart's RBAC permissions on the test API server.

The chart creates a Role per namespace. These helpers bind shared ClusterRoles instead, which allows
the same requests.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

import httpx

from gossip_price_operator.manifests.rbac import PARTS, make_rules
from support.kube.kube_api import eventually

_RBAC: Final = "/apis/rbac.authorization.k8s.io/v1"
_GROUP: Final = "rbac.authorization.k8s.io"
_LABEL: Final = "tests/user"


async def make_roles(client: httpx.AsyncClient) -> None:
    """Create a ClusterRole for each group of operator permissions."""
    for part, permissions in PARTS.items():
        role = {"metadata": {"name": f"operator-{part}"}, "rules": make_rules(permissions)}
        response = await client.post(f"{_RBAC}/clusterroles", json=role)
        assert response.status_code == 201, response.text


async def grant(client: httpx.AsyncClient, user: str, *, own: str, watched: Iterable[str]) -> None:
    """Bind the roles as the chart does: in the `watched` namespaces, or cluster-wide if empty."""
    watched = list(watched)
    for namespace in watched:
        await bind(client, user, "networks", namespace)
    if not watched:
        await bind(client, user, "networks", None)
    await bind(client, user, "own", own)


async def wait_for_grant(client: httpx.AsyncClient, user: str, own: str) -> None:
    """Wait until the last RoleBinding of `grant` is in effect, and with it the earlier ones."""
    lease = {"namespace": own, "verb": "get", "group": "coordination.k8s.io", "resource": "leases"}
    review = {"spec": {"user": user, "resourceAttributes": lease}}

    async def is_allowed() -> bool:
        path = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
        response = await client.post(path, json=review)
        return response.raise_for_status().json()["status"]["allowed"]

    await eventually(f"{user} has its permissions", is_allowed)


async def revoke(client: httpx.AsyncClient, user: str) -> None:
    """Delete all bindings that `grant` created for a user."""
    for plural in ("rolebindings", "clusterrolebindings"):
        response = await client.get(
            f"{_RBAC}/{plural}", params={"labelSelector": f"{_LABEL}={user}"}
        )
        for found in response.json()["items"]:
            metadata = found["metadata"]
            namespace = metadata.get("namespace")
            within = f"/namespaces/{namespace}" if namespace else ""
            await client.delete(f"{_RBAC}{within}/{plural}/{metadata['name']}")


async def bind(client: httpx.AsyncClient, user: str, part: str, namespace: str | None) -> None:
    """Bind one group of permissions in a namespace, or cluster-wide, as `<user>-<part>`."""
    binding = {
        "metadata": {"name": f"{user}-{part}", "labels": {_LABEL: user}},
        "roleRef": {"apiGroup": _GROUP, "kind": "ClusterRole", "name": f"operator-{part}"},
        "subjects": [{"apiGroup": _GROUP, "kind": "User", "name": user}],
    }
    where = "clusterrolebindings" if namespace is None else f"namespaces/{namespace}/rolebindings"
    response = await client.post(f"{_RBAC}/{where}", json=binding)
    assert response.status_code == 201, response.text


def format_request(entry: Mapping[str, Any]) -> str:
    """Format an audit entry as `verb group/resource`."""
    object_ref = entry["objectRef"]
    part = f"/{object_ref['subresource']}" if object_ref.get("subresource") else ""
    return f"{entry['verb']} {object_ref.get('apiGroup', '')}/{object_ref['resource']}{part}"


def find_denied(entries: Iterable[Mapping[str, Any]]) -> set[str]:
    """Return the requests that RBAC denied."""
    return {
        format_request(entry)
        for entry in entries
        if (entry.get("annotations") or {}).get("authorization.k8s.io/decision") == "forbid"
    }


def find_unused(entries: Iterable[Mapping[str, Any]]) -> set[str]:
    """Return the granted permissions that no request used."""
    used = set()
    for entry in (entry for entry in entries if entry.get("objectRef")):
        used.add(format_request(entry))
        # A server-side apply that creates an object also needs the create verb.
        if entry["verb"] == "patch" and entry["responseStatus"]["code"] == 201:
            used.add(format_request({**entry, "verb": "create"}))
    given = {
        f"{verb} {permission.group}/{name}"
        for permissions in PARTS.values()
        for permission in permissions
        for name in permission.resources
        for verb in permission.verbs
    }
    return given - used
