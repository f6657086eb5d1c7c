"""A real API server accepts the rendered manifests and admits their pods."""

from __future__ import annotations

import json

import httpx
import pytest

from gossip_price_operator.cluster.drift import matches_rendered
from gossip_price_operator.model.values import Manifest
from support.kube.kube_api import Api
from support.kube.rendered import CASES, render_all

RESTRICTED = {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}


async def apply_dry(api: Api, plural: str, manifest: Manifest) -> httpx.Response:
    """Send a dry-run server-side apply that rejects unknown fields."""
    return await api.client.patch(
        api.path(plural, manifest["metadata"]["name"]),
        params={"fieldManager": "test", "fieldValidation": "Strict", "dryRun": "All"},
        content=json.dumps(manifest),
        headers={"content-type": "application/apply-patch+yaml"},
    )


def place(api: Api, manifest: Manifest) -> Manifest:
    return {**manifest, "metadata": {**manifest["metadata"], "namespace": api.namespace}}


@pytest.mark.parametrize("case", CASES)
async def test_rendered_objects_pass_strict_validation(api: Api, case: str) -> None:
    for manifest in render_all(CASES[case]):
        if manifest["apiVersion"].startswith("monitoring."):
            continue  # this server lacks the Prometheus Operator's CRDs
        placed = place(api, manifest)
        if placed["kind"] == "Secret" and "data" not in placed:
            continue  # a metadata-only manifest for an existing Secret
        plural = f"{manifest['kind'].lower()}s".replace("ys", "ies")
        response = await apply_dry(api, plural, placed)
        assert response.status_code in (200, 201), response.text
        assert matches_rendered(response.json(), placed), (
            "the stored object would be treated as drift"
        )


@pytest.mark.parametrize("case", CASES)
async def test_pods_meet_restricted_pod_security_standard(api: Api, case: str) -> None:
    labelled = await api.client.patch(
        f"/api/v1/namespaces/{api.namespace}",
        json=RESTRICTED,
        headers={"content-type": "application/merge-patch+json"},
    )
    assert labelled.status_code == 200, labelled.text
    # The example refers to this PriorityClass, which users create themselves.
    priority = {"metadata": {"name": "oracles"}, "value": 1000}
    made = await api.client.post("/apis/scheduling.k8s.io/v1/priorityclasses", json=priority)
    assert made.status_code in (201, 409), made.text
    manifests = render_all(CASES[case])
    for manifest in manifests:
        if manifest["kind"] == "ServiceAccount":
            await api.create("serviceaccounts", place(api, manifest))
    for manifest in manifests:
        if template := manifest.get("spec", {}).get("template"):
            metadata = {**template["metadata"], "name": "pod", "namespace": api.namespace}
            pod = {"apiVersion": "v1", "kind": "Pod", **template, "metadata": metadata}
            response = await apply_dry(api, "pods", pod)
            assert response.status_code in (200, 201), response.text


async def test_restricted_namespace_rejects_unhardened_pod(api: Api) -> None:
    """Shows that the previous test can fail."""
    await api.client.patch(
        f"/api/v1/namespaces/{api.namespace}",
        json=RESTRICTED,
        headers={"content-type": "application/merge-patch+json"},
    )
    container = {"name": "c", "image": "i:1"}
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "pod", "namespace": api.namespace},
        "spec": {"containers": [container]},
    }
    assert (await apply_dry(api, "pods", pod)).status_code == 403
