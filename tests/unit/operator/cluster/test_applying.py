"""Drift detection, ownership checks and backoff for objects that other controllers modify."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price_operator.cluster.applying import (
    CONTESTED,
    Contest,
    format_contest,
    record_apply,
)
from gossip_price_operator.cluster.drift import (
    add_applied_hash,
    compute_shape,
    explain,
    find_other_manager,
    is_ours,
    matches_rendered,
    must_apply,
)

WANTED: dict[str, Any] = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "eth-nodes", "annotations": {"a": "1"}},
    "spec": {"ports": [{"port": 8080}], "type": "ClusterIP"},
}
DIGEST = "0123"


def make_live(**spec: Any) -> dict[str, Any]:
    """Return the applied object with extra fields added by the server and other controllers."""
    applied = add_applied_hash(WANTED, DIGEST)
    return {
        **applied,
        "metadata": {**applied["metadata"], "labels": {"cloud/zone": "a"}, "uid": "u"},
        "spec": {**WANTED["spec"], "clusterIP": "10.0.0.1", **spec},
    }


def must(live: dict[str, Any] | None, shape: str | None = None, digest: str = DIGEST) -> bool:
    return must_apply(WANTED, digest, live, shape)


def test_fields_added_by_others_cause_no_apply() -> None:
    assert not must(make_live())
    assert not must(make_live(sessionAffinity="ClientIP"))


def test_applies_missing_or_outdated_object() -> None:
    assert must(None)
    assert must(make_live(), digest="4567")


def test_applies_drifted_object() -> None:
    assert must(make_live(type="NodePort"))
    assert must(make_live(ports=[]))


def test_mutating_webhook_causes_no_hot_loop() -> None:
    # The webhook overrides the type and adds a port on every apply.
    mutated = make_live(type="LoadBalancer", ports=[{"port": 8080}, {"port": 9}])
    shape = compute_shape(WANTED, mutated)  # the server's response to the apply
    assert not must(mutated, shape)
    # A later change is drift again.
    assert must(make_live(type="ExternalName", ports=[{"port": 8080}]), shape)
    # A restarted operator does not know the shape, so it applies once.
    assert must(mutated)


def test_explanation_names_differing_fields_and_their_manager() -> None:
    assert explain(WANTED, DIGEST, None) == "it did not exist"
    edited = make_live(type="NodePort", ports=[{"port": 9}])
    edited["metadata"]["managedFields"] = [{"manager": "kubectl-edit", "time": "2026"}]
    message = "kubectl-edit had changed spec.ports[0].port, spec.type"
    assert explain(WANTED, DIGEST, edited) == message
    assert explain(WANTED, "4567", make_live(type="NodePort")) == "new desired value for spec.type"
    assert explain(WANTED, "4567", make_live()) == "some fields are no longer desired"


@pytest.mark.parametrize(
    ("metadata", "expected"),
    [
        ({"managedFields": [{"manager": "gossip-price-operator"}]}, True),
        ({"managedFields": [{"manager": "kubectl-create"}]}, False),
        # Restored from a backup, or created by hand for the operator.
        ({"labels": {"app.kubernetes.io/managed-by": "gossip-price-operator"}}, True),
        ({"labels": {"app.kubernetes.io/managed-by": "Helm"}}, False),
        ({}, False),
    ],
)
def test_ownership_follows_field_manager_or_label(metadata: dict[str, Any], expected: bool) -> None:
    assert is_ours({"metadata": metadata}) is expected


# --- Drift ---


RENDERED = {
    "metadata": {"labels": {"a": "1"}},
    "spec": {"ports": [{"port": 8080}], "paused": False, "cpu": "0.1", "memory": "1024Mi"},
}


def make_seen(**spec: object) -> dict[str, object]:
    held = {"ports": [{"port": 8080, "protocol": "TCP"}], "cpu": "100m", "memory": "1Gi"}
    return {"metadata": {"labels": {"a": "1", "b": "2"}, "uid": "u"}, "spec": {**held, **spec}}


def test_server_defaults_and_normalisation_are_not_drift() -> None:
    assert matches_rendered(make_seen(), RENDERED)


@pytest.mark.parametrize(
    "spec",
    [
        {"ports": [{"port": 8081}]},
        {"ports": [{"port": 8080}, {"port": 1}]},
        {"ports": None},
        {"paused": True},
        {"cpu": "200m"},
        {"memory": "1G"},
    ],
)
def test_changed_rendered_field_is_drift(spec: dict[str, object]) -> None:
    assert not matches_rendered(make_seen(**spec), RENDERED)


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [("1", 1, True), ("1k", "1000", True), ("1e3", "1k", True), ("1Ki", "1k", False),
     ("x", "y", False), ("0.5", "500m", True), ("2", "two", False)],
)  # fmt: skip
def test_quantities_are_compared_numerically(one: object, other: object, same: bool) -> None:
    assert matches_rendered(one, other) is same
    assert matches_rendered(other, one) is same


@pytest.mark.parametrize("nothing", [{}, [], None, False, 0, ""])
def test_empty_value_matches_missing_field(nothing: object) -> None:
    assert matches_rendered({}, {"field": nothing})


# --- Conflicts with other controllers ---


def simulate_conflict(times: int, *, now_s: float = 0.0) -> list[Contest]:
    """Return the successive conflict states when each apply happens as early as allowed."""
    rounds: list[Contest] = []
    for _ in range(times):
        rounds.append(record_apply(rounds[-1] if rounds else None, "hash", "mesh", now_s))
        now_s = max(now_s + 0.1, rounds[-1].next_s)
    return rounds


def test_manual_edits_are_reverted_without_backoff() -> None:
    assert [contest.is_contested for contest in simulate_conflict(CONTESTED - 1)] == [False] * (
        CONTESTED - 1
    )
    assert simulate_conflict(CONTESTED - 1)[-1].next_s <= 0.1 * CONTESTED


def test_conflict_backoff_grows_to_a_limit() -> None:
    contests = simulate_conflict(CONTESTED + 20)
    pauses = [
        round(after.next_s - max(before.next_s, 0.0), 1)
        for before, after in zip(contests[CONTESTED - 2 :], contests[CONTESTED - 1 :], strict=False)
    ]
    assert pauses == sorted(pauses)
    assert pauses[-1] == 300
    assert sum(contest.next_s < 600 for contest in contests) <= CONTESTED + 7


def test_conflict_outlasts_its_backoff() -> None:
    assert all(contest.expires_s > contest.next_s for contest in simulate_conflict(CONTESTED + 20))


def test_new_manifest_resets_conflict() -> None:
    known = simulate_conflict(CONTESTED + 3)[-1]
    assert record_apply(known, "other", "mesh", 1000.0).count == 1


def test_conflict_message_is_stable_and_names_latest_other_manager() -> None:
    live = {
        "metadata": {
            "managedFields": [
                {"manager": "kubectl", "time": "2026-01-01T00:00:00Z"},
                {"manager": "mesh-controller", "time": "2026-01-01T00:00:09Z"},
                {"manager": "gossip-price-operator", "time": "2026-01-01T00:01:00Z"},
            ]
        }
    }
    assert find_other_manager(live) == "mesh-controller"
    assert find_other_manager(None) == find_other_manager({"metadata": {}}) == ""
    contests = simulate_conflict(CONTESTED + 3)
    message = {format_contest("Service eth-nodes", contest) for contest in contests}
    assert len(message) == 1
    assert "mesh" in message.pop()
    assert "remedy: stop another client" in format_contest("x", record_apply(None, "hash", "", 0.0))
