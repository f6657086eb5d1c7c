"""Pod annotations that prompt kubelets to sync a changed network file."""

from __future__ import annotations

from typing import Any

from gossip_price_operator.model import names
from gossip_price_operator.resources.network_file import make_reminders
from support.kube.operator_cases import START


def make_pod(component: str, number: int | None = None, **metadata: Any) -> dict[str, Any]:
    labels = names.make_labels("eth", component, number)
    name = component if number is None else f"{component}-{number}"
    identity = {"name": name, "namespace": "prices", "uid": f"uid of {name}"}
    return {"metadata": {**identity, "labels": labels, **metadata}}


def test_changed_file_reminds_live_pods_that_mount_it_by_uid() -> None:
    mounting = [make_pod(names.NODE, 0), make_pod(names.NODE, 1), make_pod(names.BOOTSTRAP)]
    others = [make_pod(names.POSTGRES), make_pod(names.NODE, 2, deletionTimestamp="now")]
    reminders = make_reminders([*mounting, *others], (), START, is_changed=True)
    assert [reminder["metadata"]["uid"] for reminder in reminders] == [
        "uid of node-0",
        "uid of node-1",
        "uid of bootstrap",
    ]
    assert make_reminders(mounting, (), START, is_changed=False) == []


def test_node_without_newest_epoch_is_reminded_every_ten_seconds() -> None:
    def remind(requested_at: str, now: int) -> list[str]:
        annotations = {names.FILE_SYNC_REQUESTED: requested_at}
        pods = [make_pod(names.NODE, number, annotations=annotations) for number in range(3)]
        reminders = make_reminders(pods, (1,), now, is_changed=False)
        return [reminder["metadata"]["name"] for reminder in reminders]

    assert remind(str(START), START + 9) == []
    assert remind(str(START), START + 10) == ["node-1"]
    # An invalid annotation value must not suppress the reminder.
    assert remind("soon", START) == ["node-1"]
