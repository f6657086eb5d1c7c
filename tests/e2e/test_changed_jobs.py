"""A network works in a cluster that adds a sidecar or a TTL to its Jobs."""

from __future__ import annotations

import json

import pytest

from e2e.network import make_network, open_network
from e2e.recovery import run_command
from e2e.sidecar_injector import inject_sidecars
from e2e.waiting import eventually

pytestmark = pytest.mark.long


@pytest.fixture
def network(cluster, release):
    with open_network(cluster, "changed-jobs") as network:
        yield network


def list_jobs(network):
    selector = "--selector=app.kubernetes.io/component=migration"
    return json.loads(network.kubectl("get", "jobs", selector, "-o=json"))["items"]


def wait_for_next_dump(network):
    def read_success():
        return network.get()["status"]["backup"].get("lastSuccessTime")

    before = read_success()
    eventually("another dump has succeeded", lambda: read_success() != before, 300)


def wait_for_repetition(network, jobs):
    earlier = {job["metadata"]["uid"] for job in jobs}

    def are_repeated():
        done = {
            job["metadata"]["uid"] for job in list_jobs(network) if "succeeded" in job["status"]
        }
        return len(done - earlier) == len(earlier)

    eventually("the Jobs have been repeated", are_repeated, 300)


def test_jobs_finish_despite_a_sidecar_and_are_repeated_after_a_ttl(network, tmp_path):
    spec = {"backup": {"schedule": "* * * * *"}}
    with inject_sidecars(network.cluster, network.namespace, tmp_path):
        network.apply(make_network(**spec))
        network.wait()
        assert [job["status"].get("active") for job in list_jobs(network)] == [1]
        for _ in range(3):  # the first dump, and two of which one would block the other
            wait_for_next_dump(network)

        failing = {"name": "backup", "env": [{"name": "PGTARGETSESSIONATTRS", "value": "standby"}]}
        network.patch_spec(backup={"podTemplate": {"spec": {"containers": [failing]}}})
        network.wait_condition("BackupSucceeded", "False", "BackupFailed")
        network.patch_spec(backup={"podTemplate": None})
        network.wait_condition("BackupSucceeded", "True")

        network.patch_spec(backup={"schedule": "@monthly"})
        run_command(network, "backup", network.name, "--output", tmp_path / "all.zip")
        output = run_command(network, "restore", tmp_path / "all.zip", "--database-only")
        assert "waiting for the migration" in output

    jobs = list_jobs(network)
    network.kubectl("delete", "jobs", *(job["metadata"]["name"] for job in jobs))
    wait_for_repetition(network, jobs)
    since = network.wait_condition("Ready", "True")["lastTransitionTime"]
    jobs = list_jobs(network)
    for job in jobs:
        ttl = json.dumps({"spec": {"ttlSecondsAfterFinished": 5}})
        network.kubectl("patch", "job", job["metadata"]["name"], "-p", ttl)
    wait_for_repetition(network, jobs)
    assert network.wait_condition("Ready", "True")["lastTransitionTime"] == since
