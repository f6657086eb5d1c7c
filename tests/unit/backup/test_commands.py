"""What `backup` writes and `restore` refuses, with kubectl's answers taken from a list."""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Sequence
from copy import deepcopy
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from gossip_price.backup.archive import read_archive
from gossip_price.backup.backup_files import read_backup_files
from gossip_price.backup.errors import BackupError
from gossip_price.backup.kubectl import NETWORKS, Kubectl, KubectlError, Object
from gossip_price.backup.objects import KINDS, get_key, read_peer_id
from gossip_price.backup.references import list_references
from gossip_price.backup.scheduled import LATEST, choose_dump
from gossip_price.backup.waiting import explain_pods
from gossip_price.cli import run
from gossip_price.network.document import NetworkFile
from gossip_price.spec import object_names as names
from gossip_price_operator.cluster import kube as k
from support.api.response_json import make_epochs
from support.backup.saved_network import list_objects, save, select
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import make_raw
from support.pipes import open_pipe

Capture = pytest.CaptureFixture[str]
BACKUP = ["backup", "eth", "--namespace=prices", "--no-database", "--output=eth.zip"]
RESTORE = ["restore", "eth.zip", "--namespace=new", "--timeout=1s"]


@dataclass
class Listed:
    """The objects of a cluster that can only be read."""

    objects: list[Object] = field(default_factory=list)
    uid: str | None = "cluster-a"
    may_search: bool = True
    #: kubectl's errors for requests that name a kind.
    errors: dict[str, str] = field(default_factory=dict)

    def find(self, kubectl: Kubectl, arguments: Sequence[str]) -> list[Object]:
        words = {word.lower().replace(NETWORKS, "pricenetwork") for word in arguments}
        if "--all-namespaces" in words and not self.may_search:
            raise KubectlError("Error from server (Forbidden)")
        for kind, error in self.errors.items():
            if any(word.startswith(kind) for word in words):
                raise KubectlError(error)
        is_global = words & {"--all-namespaces"} or any("namespace/" in word for word in words)
        kinds = {kind.removesuffix("s") for word in words for kind in word.split(",")}
        return [
            one
            for one in self.objects
            if (get_key(one).lower() in words or one["kind"].lower() in kinds)
            and (is_global or one["metadata"]["namespace"] == kubectl.namespace)
        ]


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Listed:
    listed = Listed()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Kubectl, "find", lambda self, *words: listed.find(self, words))
    monkeypatch.setattr(Kubectl, "find_cluster_id", lambda _: listed.uid)
    monkeypatch.setattr(Kubectl, "_start", lambda _, words, *__: pytest.fail(f"kubectl {words}"))
    return listed


def place(live: Object, namespace: str, **metadata: Any) -> Object:
    return {**live, "metadata": {**live["metadata"], "namespace": namespace, **metadata}}


def test_archive_is_private_and_replaces_no_file(cluster: Listed, capsys: Capture) -> None:
    cluster.objects, path = list_objects({"deletionPolicy": "Delete"}), Path("eth.zip")
    path.write_text("earlier")
    path.chmod(0o644)
    assert run(BACKUP) == 1
    assert "pass --force" in capsys.readouterr().err
    assert path.read_text() == "earlier"
    assert run([*BACKUP, "--force"]) == 0
    assert path.stat().st_mode & 0o777 == 0o600
    assert len(read_archive(path).objects) == len(cluster.objects) == 9
    assert not any(word in path.read_bytes() for word in (b"ownerReferences", b'"uid"', b"status"))


def test_failed_backup_keeps_the_earlier_archive(cluster: Listed, capsys: Capture) -> None:
    cluster.objects = [one for one in list_objects() if get_key(one) != "Secret/eth-node-1"]
    Path("eth.zip").write_text("earlier")
    assert run([*BACKUP, "--force"]) == 1
    assert "lacks Secret/eth-node-1 (the keys of node 1)" in capsys.readouterr().err
    assert {path.name: path.read_text() for path in Path().iterdir()} == {"eth.zip": "earlier"}
    assert run([*BACKUP, "--force", "--allow-missing"]) == 0
    cluster.objects = []
    assert run(RESTORE) == 1
    assert "neither the backup nor the namespace has Secret/eth-node-1" in capsys.readouterr().err


def make_operator(pull_secrets: str, namespaces: str) -> Object:
    settings = {"GPO_IMAGE_PULL_SECRETS": pull_secrets, "GPO_NAMESPACES": namespaces}
    pod = {"containers": [{"env": [{"name": k, "value": v} for k, v in settings.items()]}]}
    metadata = {"name": "operator", "namespace": "system", "labels": {}}
    return {"kind": "Deployment", "metadata": metadata, "spec": {"template": {"spec": pod}}}


def test_restore_names_everything_that_the_target_lacks(cluster: Listed, capsys: Capture) -> None:
    network, *objects = list_objects()
    network["spec"] |= {
        "backup": {"claimName": "dumps", "priorityClassName": "low"},
        "ingress": {"className": "nginx", "tlsSecretName": "tls"},
    }
    save(Path("eth.zip"), [network, *objects])
    cluster.objects = [make_operator("first,second", ""), make_operator("foreign", "other")]
    cluster.objects.append({"kind": "Secret", "metadata": {"name": "first", "namespace": "new"}})
    cluster.errors = {
        "pricenetwork": 'the server doesn\'t have a resource type "pricenetworks"',
        "priorityclass": "Error from server (Forbidden)",
    }
    assert run(RESTORE) == 1
    notes, problems = capsys.readouterr().err.split("nothing was changed, because:\n")
    assert "not permitted to check PriorityClass/low" in notes
    assert "warning: the cluster lacks IngressClass/nginx" in notes
    assert "Secret/tls" in notes
    crd, claim, secret, _ = problems.splitlines()
    assert crd.endswith("install the operator")
    assert "PersistentVolumeClaim/dumps (spec.backup.claimName); create it in namespace" in claim
    assert "Secret/second (the operator's networkImagePullSecrets)" in secret
    assert run([*RESTORE, "--allow-missing"]) == 1
    assert capsys.readouterr().err.endswith(f"because:\n{crd}\n")


def test_timeout_says_what_pods_wait_for(cluster: Listed) -> None:
    waiting = {"reason": "ImagePullBackOff", "message": "Back-off\x1b pulling"}
    status = {"containerStatuses": [{"name": "node", "state": {"waiting": waiting}}]}
    pod = {"kind": "Pod", "metadata": {"name": "eth-0", "uid": "1"}, "status": status}
    event = {"kind": "Event", "metadata": {"name": "e"}, "reason": "NoSecret", "message": "pull"}
    cluster.objects = [
        place(one, "new")
        for one in (
            pod,
            {**pod, "metadata": {"name": "eth-job", "uid": "2"}, "status": {"phase": "Succeeded"}},
            {**event, "involvedObject": {"kind": "Pod", "name": "eth-0", "uid": "1"}},
            {**event, "involvedObject": {"kind": "Pod", "name": "eth-gone", "uid": "3"}},
        )
    ]
    assert explain_pods(Kubectl(namespace="new"), "eth-", "--selector=any").splitlines()[1:] == [
        "  Pod/eth-0: container node: ImagePullBackOff: Back-off pulling",
        "  Pod/eth-0: NoSecret: pull",
    ]
    cluster.errors = {"pods": "Error from server (Forbidden)"}
    assert not explain_pods(Kubectl(namespace="new"), "eth-", "--selector=any")


@pytest.mark.slow
def test_restore_neither_runs_keys_twice_nor_overwrites(cluster: Listed, capsys: Capture) -> None:
    ours, theirs = list_objects(), list_objects()
    save(Path("eth.zip"), ours)
    labels = {names.INSTANCE: "eth"}
    annotations = {names.PEER_ID: read_peer_id(select(ours).objects["Secret/eth-node-0"])}
    node = {"metadata": {"name": "n", "labels": labels, "annotations": annotations}}
    paused = {**ours[0], "spec": {"paused": True}}
    deleted = place(ours[1], "new", deletionTimestamp="2026-01-01T00:00:00Z")
    for live, expected in [
        ([ours[0]], "PriceNetwork prices/eth is this network"),
        ([place(ours[0], "third", name="copy")], "PriceNetwork third/copy is this network"),
        ([place({"kind": "Deployment", **node}, "third")], "Deployment third/n runs one of these"),
        ([place({"kind": "Pod", **node}, "prices")], "pod prices/n of the original still exists"),
        ([place(theirs[0], "new")], "PriceNetwork eth in namespace new belongs to a different"),
        ([place(one, "new") for one in theirs[1:]], "eth-epochs in namespace new belongs to a"),
        ([place(theirs[1], "new")], "exists and holds other keys than the backup"),
        ([place(paused, "new")], "remove spec.paused first"),
        ([deleted], "is being deleted"),
    ]:
        cluster.objects = deepcopy(live)
        assert run(RESTORE) == 1
        assert expected in capsys.readouterr().err
    cluster.objects = []
    cluster.uid = "cluster-b"
    assert run(RESTORE) == 1
    assert "pass --original-stopped" in capsys.readouterr().err
    assert run([*RESTORE, "--database-only"]) == 1
    assert "no running network eth in this namespace" in capsys.readouterr().err


@pytest.mark.parametrize(("uid", "may_search"), [(None, True), ("cluster-a", False)])
def test_original_that_cannot_be_looked_for_needs_a_confirmation(
    cluster: Listed, capsys: Capture, uid: str | None, may_search: bool
) -> None:
    save(Path("eth.zip"), ours := list_objects())
    cluster.objects = ours
    cluster.uid = uid
    cluster.may_search = may_search
    assert run(RESTORE) == 1
    assert "pass --original-stopped" in capsys.readouterr().err
    assert run([*RESTORE, "--original-stopped"]) == 1
    assert "PriceNetwork prices/eth is this network" in capsys.readouterr().err


def test_advice_to_discard_a_network_keeps_scheduled_dumps(
    cluster: Listed, capsys: Capture
) -> None:
    save(Path("eth.zip"), list_objects())
    cluster.objects = [place(list_objects()[0], "new")]
    assert run(RESTORE) == 1
    assert capsys.readouterr().err.endswith(f",{names.COMPONENT}!=backup'\n")


def test_archive_from_before_a_rotation_does_not_bring_the_old_key_back(
    cluster: Listed, capsys: Capture
) -> None:
    def read(live: KeyCluster) -> list[Object]:
        return deepcopy([one for one in live.server.objects.values() if one["kind"] in KINDS])

    asyncio.run((live := KeyCluster()).start())
    save(Path("old.zip"), read(live))
    live.set_keys(live.add_keys(2, 50))
    cluster.objects = [place(one, "prices") for one in read(live)]
    assert run(BACKUP) == 0
    assert "take another archive" in capsys.readouterr().err
    asyncio.run(live.finish())
    cluster.objects = [place(one, "prices") for one in read(live)]
    assert run([*BACKUP, "--force"]) == 0
    assert "warning" not in capsys.readouterr().err
    del cluster.objects[0]  # the PriceNetwork, whose other objects are retained
    assert run(["restore", "old.zip"]) == 1
    assert "would make Secret/eth-node-2 a member again" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["-", "pipe"])
@pytest.mark.usefixtures("cluster")
def test_pipe_is_refused_with_a_remedy(capsys: Capture, name: str) -> None:
    os.mkfifo("pipe")
    assert run(["restore", name]) == 1
    assert "save it to a file" in capsys.readouterr().err


def test_every_object_that_the_spec_names_is_saved() -> None:
    variable = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "token", "key": "k"}}}
    template = {"metadata": {"labels": {"secretName": "text"}}, "spec": {"env": [variable]}}
    spec = {
        "nodes": {"count": 2, "podTemplate": template},
        "keys": {"existing": [{"node": 1, "secretName": "rotated"}]},
        "documentRef": {"name": "shared"},
        "postgres": {"external": {"secretName": "url", "ca": {"kind": "Secret", "name": "ca"}}},
        "pushers": [{"walletSecret": {"name": "wallet"}}],
    }
    secrets = ("eth-node-0", "eth-bootstrap-0", "token", "rotated", "url", "ca", "wallet")
    found = {one.key for one in list_references(make_raw(spec=spec))}
    assert found == {"ConfigMap/shared", *(f"Secret/{name}" for name in secrets)}


def test_newest_dump_is_chosen_only_among_those_of_one_database() -> None:
    dumps = {f"eth-2026010{day}T000000Z-aaaaaaaa.dump": 900 for day in (1, 2)}
    newest = choose_dump(dumps, LATEST)
    assert newest == "eth-20260102T000000Z-aaaaaaaa.dump"
    dumps["eth-20260103T000000Z-bbbbbbbb.dump"] = 10
    assert choose_dump(dumps, newest) == newest
    for given, wanted, expected in [
        (dumps, LATEST, "dumps of 2 databases"),
        (dumps, "../etc", "--list shows"),
        ({}, LATEST, "holds no dump"),
    ]:
        with pytest.raises(BackupError, match=expected):
            choose_dump(given, wanted)


#: An earlier CRD admitted this, so the operator creates epochs from such a spec.
UNITLESS_MEMORY = {"resources": {"requests": {"memory": 512}}}


class Changed:
    """A network that has changed since `eth.zip` was taken, with its manifest and network file."""

    def __init__(self, change) -> None:
        asyncio.run((live := KeyCluster()).start())
        save(Path("eth.zip"), self.read(live))
        change(live)
        asyncio.run(live.finish())
        self.objects = self.read(live)
        self.epochs = live.chain.documents
        self.network = next(one for one in self.objects if one["kind"] == "PriceNetwork")
        Path("eth.yaml").write_text(json.dumps(self.network))
        Path("network.json").write_bytes(NetworkFile(self.epochs).encode())

    @staticmethod
    def read(live: KeyCluster) -> list[Object]:
        return deepcopy([one for one in live.server.objects.values() if one["kind"] in KINDS])


def edit(**spec: Any):
    return lambda live: live.server.change(k.NETWORK, "eth", spec=spec)


@pytest.fixture
def restore(cluster: Listed, monkeypatch: pytest.MonkeyPatch, capsys: Capture):
    """Return the error of a restore, or else the objects that it would have created."""

    class CreatedError(Exception):
        pass

    def create(_self, objects, _network=None):
        raise CreatedError({get_key(one): one for one in objects})

    def call(*arguments: str):
        try:
            assert run([*RESTORE[:2], *arguments, *RESTORE[2:]]) == 1
        except CreatedError as created:
            return created.args[0]
        return capsys.readouterr().err

    monkeypatch.setattr("gossip_price.backup.restoring.Restore._create", create)
    monkeypatch.setattr("gossip_price.backup.restoring.pin_network_id", lambda *_: None)
    return call


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"pairs": ["ETH-USD", "BTC-USD"]}, "pairs"),
        ({"pairs": ["BTC-USD"], "migration": UNITLESS_MEMORY}, "pairs"),
        ({"price": {"maxDeviation": "3%"}}, "maxDeviation"),
        ({"consensus": {"minimumSigners": 4}}, "minimumSigners"),
    ],
)
def test_restore_stops_if_the_spec_would_create_an_epoch(cluster, restore, spec, field) -> None:
    changed = Changed(edit(**spec))
    assert f"because the manifest differs from epoch 1 in {field}," in restore("eth.yaml")
    assert "differs from epoch 2" in restore("--epochs=network.json")
    assert "ConfigMap/eth-epochs" in restore("eth.yaml", "--no-missing-epochs")
    cluster.objects = [place(changed.network, "new")]
    assert "the PriceNetwork in the cluster differs from epoch 1" in restore()
    created = restore("--epochs=network.json")
    for name in ("ConfigMap/eth-epochs", "ConfigMap/eth-network"):
        file = NetworkFile.parse(created[name]["data"]["network.json"])
        assert (file.epochs, ".new.svc/" in file.peers.bootstrap[0]) == (changed.epochs, True)


def test_edit_that_needs_no_epoch_is_restored(restore) -> None:
    Changed(edit(pairs=[{"name": "ETH-USD", "minPrice": "10"}], history={"retention": "30d"}))
    assert "ConfigMap/eth-epochs" in restore("eth.yaml")


@pytest.mark.parametrize(
    "change",
    [edit(nodes={"count": 5}), lambda live: live.set_keys(live.add_keys(2, 50))],
    ids=["added", "rotated"],
)
def test_missing_epochs_need_their_keys(restore, change) -> None:
    changed = Changed(change)
    for manifest in ((), ("eth.yaml", "--allow-missing")):
        error = restore(*manifest, "--epochs=network.json", "--no-missing-epochs")
        assert "whose keys are not in the backup" in error
    secrets = [one for one in changed.objects if one["kind"] == "Secret"]
    Path("keys.yaml").write_text(json.dumps({"items": secrets}))
    assert "differs from epoch 1 in members" in restore("eth.yaml", "keys.yaml")
    assert "ConfigMap/eth-epochs" in restore("eth.yaml", "keys.yaml", "--epochs=network.json")


def test_epochs_may_come_from_a_pipe(restore) -> None:
    changed = Changed(edit(pairs=["ETH-USD", "BTC-USD"]))
    with open_pipe(Path("network.json").read_bytes()) as pipe:
        assert "ConfigMap/eth-epochs" in restore("eth.yaml", "--epochs", pipe)
    response = make_epochs(dict.fromkeys(changed.epochs, ()))
    with open_pipe(json.dumps(response).encode()) as pipe:
        assert "epoch 2 has no handover from a quorum" in restore("eth.yaml", "--epochs", pipe)


def test_unusable_epochs_are_refused(restore, capsys: Capture) -> None:
    changed = Changed(edit(pairs=["ETH-USD", "BTC-USD"]))
    assert run(["restore", "eth.zip", "eth.yaml", "--check"]) == 0
    assert "warning: the spec differs from epoch 1" in capsys.readouterr().err
    Path("epochs.json").write_text(json.dumps(make_epochs(dict.fromkeys(changed.epochs, ()))))
    assert "epoch 2 has no handover from a quorum" in restore("eth.yaml", "--epochs=epochs.json")
    assert "nor is it a network file" in restore("--epochs=eth.yaml")
    assert "omit one of the options" in restore("--epochs=network.json", "--database-only")
    save(Path("eth.zip"), list_objects())
    assert "does not extend the backup's epochs" in restore("--epochs=network.json")


def test_manifest_keeps_the_field_manager_of_the_archive(tmp_path: Path) -> None:
    network, *objects = list_objects()
    annotations = {f"{names.GROUP}/applied-by": "argocd"}
    save(tmp_path / "eth.zip", [place(network, "prices", annotations=annotations), *objects])
    (tmp_path / "eth.yaml").write_text(json.dumps(network))
    contents = read_backup_files([tmp_path / "eth.zip", tmp_path / "eth.yaml"]).select(None)
    assert contents.network["metadata"]["annotations"] == annotations
