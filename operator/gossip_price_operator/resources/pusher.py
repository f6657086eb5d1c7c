"""Manifests for the pushers: a Deployment and a NetworkPolicy each, and the objects they share.

A pusher has one replica and the strategy Recreate, because two processes with one wallet would
replace each other's transactions. Its pod template depends on no other part of the spec, so
scaling, epoch changes and member rollouts do not restart it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from gossip_price.spec.keys import list_secret_keys
from gossip_price.spec.pushers import PusherPart, strip_gwei
from gossip_price_operator.model import names
from gossip_price_operator.model.values import HTTP_PORT, Inputs, Manifest, PusherAccess
from gossip_price_operator.resources.metadata import add_template_hash, make_metadata
from gossip_price_operator.resources.monitoring import make_own_monitor
from gossip_price_operator.resources.network_policy import make_pusher_policy
from gossip_price_operator.resources.pods import (
    NODE_GRACE_S,
    fit_resources,
    make_container_security,
    make_http_probes,
    make_override,
    make_pod_template,
    merge,
)
from gossip_price_operator.resources.service import make_http_service, make_service_account

SECRETS_PATH: Final = "/etc/gossip-price/pusher"
DEFAULT_RESOURCES: Final = {
    "requests": {"cpu": "50m", "memory": "128Mi"},
    "limits": {"memory": "256Mi"},
}
#: Number of members that a pusher reads directly. One honest member is enough, and a Byzantine one
#: could stay behind the nodes' shared Service for as long as a connection lasts.
MEMBERS_READ: Final = 4
_URL_FILE: Final = "rpc-url"
_KEY_FILE: Final = "wallet.key"
_SIGNER_FOLDER: Final = "signer"


def render_shared(inputs: Inputs) -> Iterator[Manifest]:
    """Yield the objects that exist once if the network has any pusher."""
    if not inputs.spec.pushers:
        return
    yield make_service_account(inputs, names.pushers(inputs.name), names.PUSHER)
    for index in range(MEMBERS_READ):
        # With fewer nodes, Services repeat a node, so that the pushers' URLs never change.
        number = index % inputs.spec.nodes.count
        yield make_http_service(inputs, names.member_api(inputs.name, index), names.PUSHER, number)
    if inputs.spec.monitoring.pod_monitor and inputs.capabilities.pod_monitor:
        yield make_own_monitor(inputs, names.pushers(inputs.name), names.PUSHER, names.PUSHER_LABEL)


def render_pusher(inputs: Inputs, part: PusherPart, access: PusherAccess) -> list[Manifest]:
    """Return one pusher's objects in the order in which they must be applied."""
    policy = [make_pusher_policy(inputs, part, access)] if inputs.spec.access.has_policies else []
    return [*policy, make_pusher(inputs, part, access)]


def make_pusher(inputs: Inputs, part: PusherPart, access: PusherAccess) -> Manifest:
    """Return a pusher's Deployment."""
    own = {
        "labels": {names.PUSHER_LABEL: part.name},
        "annotations": {names.SECRETS_HASH: access.fingerprint},
    }
    sources = [
        {"secret": {"name": name, "items": [{"key": key, "path": path}]}}
        for name, key, path in _list_files(part)
    ]
    template = make_pod_template(
        inputs,
        merge(make_override(part), {"metadata": own}),
        component=names.PUSHER,
        container={
            "name": "pusher",
            "image": part.image or inputs.defaults.node_image,
            "imagePullPolicy": inputs.defaults.image_pull_policy,
            "args": ["push", *_make_options(inputs, part)],
            "ports": [{"name": "http", "containerPort": HTTP_PORT, "protocol": "TCP"}],
            "resources": part.resources or fit_resources(DEFAULT_RESOURCES, part.signer_uri),
            "securityContext": make_container_security(),
            # Lets the status quote the error of a pusher that exits.
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "volumeMounts": [{"name": "secrets", "mountPath": SECRETS_PATH, "readOnly": True}],
            **make_http_probes(),
        },
        volumes=[{"name": "secrets", "projected": {"defaultMode": 0o440, "sources": sources}}],
        spec={
            "serviceAccountName": part.service_account_name or names.pushers(inputs.name),
            "terminationGracePeriodSeconds": NODE_GRACE_S,
        },
    )
    return add_template_hash(
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": make_metadata(inputs, names.pusher(inputs.name, part.name), names.PUSHER),
            "spec": {
                "replicas": 1,
                "revisionHistoryLimit": 2,
                "strategy": {"type": "Recreate"},
                "selector": {"matchLabels": names.make_pusher_selector(inputs.name, part.name)},
                "template": template,
            },
        }
    )


def _list_files(part: PusherPart) -> Iterator[tuple[str, str, str]]:
    """Yield the Secret, key and relative path of each mounted file."""
    yield part.rpc_url_secret.name, part.rpc_url_secret.key, _URL_FILE
    if part.wallet_secret is not None:
        yield part.wallet_secret.name, part.wallet_secret.key, _KEY_FILE
    if part.wallet and part.wallet.secret_name and part.signer_uri:
        for key in list_secret_keys(part.signer_uri):
            yield part.wallet.secret_name, key, f"{_SIGNER_FOLDER}/{key}"


def _make_wallet_options(part: PusherPart) -> list[tuple[str, str]]:
    if part.wallet is None or part.signer_uri is None:
        return [("key", f"{SECRETS_PATH}/{_KEY_FILE}")]
    uri = part.signer_uri.resolve(f"{SECRETS_PATH}/{_SIGNER_FOLDER}")
    return [("signer", str(uri)), ("signer-address", part.wallet.address)]


def _make_threshold_options(part: PusherPart) -> list[tuple[str, object]]:
    if part.handovers_only:
        return []
    options: list[tuple[str, object]] = [
        ("deviation", part.deviation),
        ("heartbeat", part.heartbeat),
    ]
    for threshold in part.thresholds or ():
        pairs = ",".join(sorted(set(threshold.pairs)))
        if threshold.deviation is not None:
            options.append(("deviation", f"{pairs}={threshold.deviation}"))
        if threshold.heartbeat is not None:
            options.append(("heartbeat", f"{pairs}={threshold.heartbeat}"))
    return options


def _make_options(inputs: Inputs, part: PusherPart) -> list[str]:
    services = [names.member_api(inputs.name, index) for index in range(MEMBERS_READ)]
    services.append(names.nodes(inputs.name))  # any ready node, in case those members are down
    options = [
        ("chain-file", f"{SECRETS_PATH}/{_URL_FILE}"),
        ("chain-id", part.chain_id),
        *_make_wallet_options(part),
        ("contract", part.contract),
        *(("node", f"http://{name}.{inputs.namespace}.svc:{HTTP_PORT}") for name in services),
        *(("pair", pair) for pair in sorted(set(part.pairs))),
        ("retired-pairs", ",".join(sorted(set(part.retired_pairs or ()))) or None),
        *_make_threshold_options(part),
        ("standby", part.standby),
        ("every", part.poll_interval),
        ("fee-max", strip_gwei(part.max_fee)),
        ("large-move-fee-max", part.large_move_max_fee and strip_gwei(part.large_move_max_fee)),
        ("large-move", part.large_move),
        ("metrics", HTTP_PORT),
        ("log-format", "json"),
    ]
    flags = ["--handovers-only"] if part.handovers_only else []
    return flags + [f"--{name}={value}" for name, value in options if value is not None]
