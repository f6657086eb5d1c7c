"""Signers and service accounts of members and pushers."""

from __future__ import annotations

import base64
from typing import Any

import pytest

from gossip_price.spec.parse import SpecError, parse_network
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.resources.node import make_node
from support.kube.fake_api_server import FakeCluster
from support.kube.key_cases import (
    ACCEPTED,
    KEYSTORE,
    KMS,
    REJECTED,
    KeyCluster,
    make_signer_pusher,
    make_text_secret,
)
from support.kube.operator_cases import make_identity, make_inputs, make_raw
from support.kube.pusher_cases import KEY, WALLET, make_pusher, make_pusher_secret

KEYS = "/etc/gossip-price/keys"
FILES = {"keystore.json": "{}", "password": "hunter2"}
OTHER = str(make_identity(9).address)


def with_signer(signer: str, address: str = WALLET) -> dict[str, Any]:
    entry = {"node": 0, "secretName": "keys", "signer": signer, "address": address}
    return {"keys": {"existing": [entry]}}


@pytest.mark.parametrize(
    ("spec", "text"),
    [
        *REJECTED,
        (with_signer("awskms:hunter2"), "key id"),
        (with_signer("keystore:../hunter2?password-file=p"), "key of the Secret"),
        (with_signer(KMS, WALLET.replace("E", "e", 1)), "checksum"),
        (with_signer(f"web3signer:http://signer?key={OTHER}"), f"has the address {OTHER}"),
        (with_signer(KMS, f"0x{KEY}"), "40 hexadecimal"),
    ],
)
def test_invalid_spec_is_explained_without_quoting_secrets(spec: Manifest, text: str) -> None:
    with pytest.raises(SpecError, match=text) as caught:
        parse_network(make_raw(spec=spec))
    assert "hunter2" not in str(caught.value)
    assert KEY[:40] not in str(caught.value)


@pytest.mark.parametrize("spec", ACCEPTED)
def test_valid_spec_is_accepted(spec: Manifest) -> None:
    assert parse_network(make_raw(spec=spec)).spec.model_fields_set


async def move_to_signer(uri: str, files: dict[str, str], **fields: str) -> KeyCluster:
    """Start a network, and give node 1 a signer for the key that it already has."""
    cluster = KeyCluster()
    await cluster.start()
    old = cluster.server.objects[k.SECRET, "eth-node-1"]
    identity = {"identity.key": base64.b64decode(old["data"]["identity.key"]).decode()}
    cluster.server.put(make_text_secret("mine", identity | files), manager="kubectl")
    address = old["metadata"]["annotations"][names.ADDRESS].lower()
    entry = {"node": 1, "secretName": "mine", "signer": uri, "address": address}
    cluster.set_keys(entry | fields)
    return cluster


@pytest.mark.parametrize(
    ("signer", "expected", "memory"),
    [
        (KEYSTORE, f"keystore:{KEYS}/keystore.json?password-file={KEYS}/password", "512Mi"),
        (KMS, KMS, "384Mi"),
        ("file:/mnt/$(HOME)", "file:/mnt/%24%28HOME%29", "384Mi"),
    ],
)
async def test_moving_a_key_to_a_signer_restarts_one_node_and_needs_no_epoch(
    signer: str, expected: str, memory: str
) -> None:
    cluster = await move_to_signer(signer, FILES, serviceAccountName="node-1")
    await cluster.finish()
    assert len(cluster.chain.documents) == 1
    changed = [write for write in cluster.server.writes if "eth-node" in write]
    assert changed == ["apply Deployment eth-node-1"]
    variables = cluster.get_variables(1)
    pod = cluster.get_pod(1)
    assert variables["GP_SIGNER"] == expected
    assert variables["GP_JOURNAL_FILE"].endswith("/journal.sqlite")
    assert "GP_SIGNINGKEY_FILE" not in variables
    assert pod["containers"][0]["resources"]["limits"]["memory"] == memory
    assert pod["serviceAccountName"] == "node-1"
    assert cluster.get_pod(0)["serviceAccountName"] == "eth-nodes"


@pytest.mark.parametrize(
    ("files", "fields", "reason", "text"),
    [
        ({"keystore.json": "{}"}, {}, "IdentityUnreadable", "lacks a file"),
        (FILES, {"address": OTHER}, "IdentityDiffers", f"the address {OTHER}"),
        ({"signing.key": KEY}, {"signer": None}, "IdentityUnreadable", f"the address {WALLET}"),
    ],
)
async def test_mistake_in_an_entry_leaves_the_member_running(
    files: dict[str, str], fields: dict[str, str], reason: str, text: str
) -> None:
    cluster = await move_to_signer(KEYSTORE, files, **fields)
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == reason
    assert text in cluster.conditions["Stalled"]["message"]
    assert not [write for write in cluster.server.writes if "Deployment" in write]
    assert len(cluster.chain.documents) == 1


WRONG_KEY = f"AWS KMS key alias/node: its key has address {OTHER}, but {WALLET} is expected"


@pytest.mark.parametrize(
    ("code", "output", "reason", "text"),
    [
        (2, f'{{"event": "starting"}}\n{WRONG_KEY}\n', "SignerRefused", f"start: {WRONG_KEY};"),
        (2, "GP_FUTURE: unknown setting; expected one of …", "NotStalled", ""),
        (1, "AWS KMS key alias/node: timeout", "NotStalled", ""),
    ],
)
async def test_refusal_of_a_node_is_reported(
    code: int, output: str, reason: str, text: str
) -> None:
    cluster = await move_to_signer(KMS, {})
    await cluster.reconcile()
    assert cluster.get_pod(1)["containers"][0]["terminationMessagePolicy"] != "File"
    last = {"terminated": {"exitCode": code, "message": output}}
    status = {"containerStatuses": [{"name": "node", "ready": False, "lastState": last}]}
    cluster.server.change(k.POD, "eth-node-1-pod", status=status)
    await cluster.reconcile()
    assert cluster.conditions["Stalled"]["reason"] == reason
    assert text in cluster.conditions["Stalled"]["message"]


async def run_pushers(*entries: Manifest) -> FakeCluster:
    cluster = FakeCluster({"pushers": list(entries)})
    for secret in (make_pusher_secret(), make_pusher_secret("b"), make_text_secret("mine", FILES)):
        cluster.server.put(secret, manager="kubectl")
    await cluster.start()
    return cluster


async def test_pusher_gets_its_signer_files_and_service_account() -> None:
    entry = make_signer_pusher(signer=KEYSTORE, secretName="mine") | {"serviceAccountName": "pay"}
    cluster = await run_pushers(entry)
    (status,) = cluster.server.objects[k.NETWORK, "eth"]["status"]["pushers"]
    assert (status["reason"], status["wallet"]) == ("Ready", WALLET)
    pod = cluster.server.objects[k.DEPLOYMENT, "eth-pusher-base"]["spec"]["template"]["spec"]
    folder = "/etc/gossip-price/pusher/signer"
    options = dict(option.split("=", 1) for option in pod["containers"][0]["args"][1:])
    assert options["--signer"] == f"keystore:{folder}/keystore.json?password-file={folder}/password"
    assert options["--signer-address"] == WALLET
    assert "--key" not in options
    sources = pod["volumes"][0]["projected"]["sources"]
    paths = [source["secret"]["items"][0]["path"] for source in sources]
    assert paths == ["rpc-url", "signer/keystore.json", "signer/password"]
    assert pod["serviceAccountName"] == "pay"
    cluster.server.put(make_text_secret("mine", {"password": "new"}), manager="kubectl")
    await cluster.reconcile()
    assert "apply Deployment eth-pusher-base" in cluster.server.writes


@pytest.mark.parametrize(
    ("entries", "reason"),
    [
        ([make_signer_pusher(), make_pusher("b")], "WalletShared"),
        ([make_signer_pusher(), make_signer_pusher("b", address=WALLET.lower())], "WalletShared"),
        ([make_signer_pusher(signer="awskms:hunter2")], "SignerInvalid"),
        ([make_signer_pusher(signer=KEYSTORE)], "SecretMissing"),
        ([make_signer_pusher(signer="file:hunter2", secretName="mine")], "SecretMissing"),
    ],
)
async def test_unusable_wallet_stops_only_its_pusher(entries: list[Manifest], reason: str) -> None:
    cluster = await run_pushers(*entries)
    assert cluster.conditions["PushersReady"]["reason"] == reason
    assert "hunter2" not in cluster.conditions["PushersReady"]["message"]
    assert "eth-pusher-base" not in cluster.server.find(k.DEPLOYMENT)


def test_pod_template_can_mount_one_volume_twice() -> None:
    mounts = [{"name": "vault", "mountPath": f"/mnt/{name}", "subPath": name} for name in FILES]
    container = {"name": "node", "volumeMounts": [*mounts, {"name": "tmp", "mountPath": "/temp"}]}
    inputs = make_inputs({"nodes": {"podTemplate": {"spec": {"containers": [container]}}}})
    merged = make_node(inputs, 0)["spec"]["template"]["spec"]["containers"][0]["volumeMounts"]
    assert merged[-3:] == [{"name": "tmp", "mountPath": "/temp"}, *mounts]
