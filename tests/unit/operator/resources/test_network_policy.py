"""What the NetworkPolicies let through, and how the status names one that may be in the way."""

from __future__ import annotations

import asyncio
import json
import socket
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import pytest

from gossip_price.adapters.signer import remote, web3signer
from gossip_price.adapters.signer.opening import open_key
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError
from gossip_price.spec.parse import SpecError
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.causes import classify
from gossip_price_operator.cluster.pusher_health import parse_pusher_health
from gossip_price_operator.cluster.workloads import find_pod_problem
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX, Condition, Truth
from gossip_price_operator.model.endpoints import Endpoint
from gossip_price_operator.model.values import (
    Database,
    Manifest,
    PusherAccess,
)
from gossip_price_operator.resources.network_policy import make_network_policies, make_pusher_policy
from gossip_price_operator.status.policy_hints import add_policy_hints, add_pusher_hint
from support.kube.access_cases import BAD_READERS, READERS
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import START, make_file, make_health, make_inputs
from support.kube.pusher_cases import WALLET, make_pusher, make_pusher_secret

EXTERNAL = {"postgres": {"external": {"secretName": "db"}}}
_NAMESPACE = "kubernetes.io/metadata.name"
TIMEOUT = "feed: timeout: no complete response within 5 s"


def render(spec: dict[str, Any], database: Database | None = None) -> list[Manifest]:
    inputs = make_inputs(spec, database=database)
    return make_network_policies(inputs, make_file(inputs))


def list_live(cluster: FakeCluster) -> list[Manifest]:
    return [one for (kind, _), one in cluster.server.objects.items() if kind == k.NETWORK_POLICY]


def selects(selector: Manifest, labels: dict[str, str]) -> bool:
    return selector.get("matchLabels", {}).items() <= labels.items() and all(
        labels.get(one["key"]) in one["values"] for one in selector.get("matchExpressions", ())
    )


def may_reach(
    policies: Iterable[Manifest], component: str, namespace: str, port: int, **pod: str
) -> bool:
    """Return whether a component may connect to a TCP port of a pod with the labels `pod`."""
    own = names.make_selector("eth", component) | {names.PUSHER_LABEL: "base"}

    def matches(peer: Manifest) -> bool:
        where = peer.get("namespaceSelector", {"matchLabels": {_NAMESPACE: "prices"}})
        is_there = "ipBlock" not in peer and selects(where, {_NAMESPACE: namespace})
        return is_there and selects(peer.get("podSelector", {}), pod)

    return any(
        (not rule.get("to") or any(map(matches, rule["to"])))
        and (
            not rule.get("ports")
            or any(one["port"] <= port <= one.get("endPort", one["port"]) for one in rule["ports"])
        )
        for policy in policies
        if selects(policy["spec"]["podSelector"], own)
        for rule in policy["spec"].get("egress", ())
    )


def make_price(url: str, **source: Any) -> dict[str, Any]:
    return {"price": {"sources": [{"name": "own", "url": url, "path": ["p"], **source}]}}


def make_keys(signer: str) -> dict[str, Any]:
    entry = {"node": 0, "secretName": "keys", "signer": signer, "address": WALLET}
    return {"keys": {"existing": [entry]}}


KMS = make_keys("awskms:alias/a")


@pytest.mark.parametrize("component", ["node", "bootstrap", "migration", "pusher", "backup"])
def test_every_pod_reaches_dns_on_any_cluster(component: str) -> None:
    policies = render({})
    assert may_reach(policies, component, "openshift-dns", 5353)
    assert may_reach(policies, component, "kube-system", 8053, **{"k8s-app": "kube-dns"})
    assert not may_reach(policies, component, "kube-system", 8053)


STREAM = {"url": "ws://feed.feeds", "subscribe": "{pair}", "marketPath": ["s"], "path": ["p"]}


@pytest.mark.parametrize(
    ("spec", "namespace"),
    [
        (make_price("http://feed/{pair}"), "prices"),
        (make_price("https://feed.feeds/{pair}"), "feeds"),
        (make_price("http://Feed.Feeds.svc.cluster.local.:80/{pair}"), "feeds"),
        (make_price("http://a.example.com/{pair}", stream=STREAM), "feeds"),
        ({"price": {"proxy": {"url": "http://squid.egress.svc:80"}}}, "egress"),
        (make_keys(f"web3signer:https://signer.vault?key={WALLET}"), "vault"),
        (make_keys("awskms:alias/a?endpoint=http://kms.mocks.svc"), "mocks"),
        (make_price("https://kraken.com/{pair}"), None),
        (make_price("http://localhost/{pair}"), None),
        (make_price("http://192.0.2.1/{pair}"), None),
        (make_price("http://feed:0/{pair}"), None),
    ],
)
def test_nodes_reach_the_target_port_of_a_named_service(
    spec: dict[str, Any], namespace: str | None
) -> None:
    policies = render(spec)
    candidates = ("prices", "feeds", "egress", "vault", "mocks", "com")
    opened = [one for one in candidates if may_reach(policies, "node", one, 8443)]
    assert opened == ([namespace] if namespace else [])
    assert not any(may_reach(policies, "node", one, 5432) for one in candidates)
    assert not any(may_reach(policies, "bootstrap", one, 8443) for one in candidates)


@pytest.mark.parametrize("component", ["node", "migration", "backup"])
def test_database_clients_reach_every_kind_of_database(component: str) -> None:
    server = names.make_selector("eth", names.POSTGRES)
    managed = render({})
    assert may_reach(managed, component, "prices", 5432, **server)
    (clients,) = (one for one in managed if one["metadata"]["name"] == "eth-allow-clients")
    (peer,) = clients["spec"]["ingress"][0]["from"]
    assert selects(peer["podSelector"], names.make_selector("eth", component))
    remapped = render(EXTERNAL, Database("db", ports=(6432,), hosts=(("pool.data", 6432),)))
    assert may_reach(remapped, component, "data", 5432)
    assert not may_reach(remapped, component, "other", 5432)
    extra = render({**EXTERNAL, "access": {"extraEgress": [{"ports": [{"port": 15432}]}]}})
    assert may_reach(extra, component, "other", 15432)


@pytest.mark.parametrize(
    ("signer", "ports", "has_agent"),
    [
        ("awskms:alias/a", [443], True),
        ("awskms:alias/a?endpoint=https://kms.example.com:8443", [443, 8443], True),
        ("awskms:alias/a?credentials-file=aws", [443], False),
        (f"web3signer:http://192.0.2.1:9000?key={WALLET}", [9000], False),
    ],
)
def test_member_and_pusher_reach_signer_and_aws_credentials(
    signer: str, ports: list[int], has_agent: bool
) -> None:
    wallet = {"signer": signer, "address": WALLET, "secretName": "aws"}
    part = {**make_pusher(), "wallet": wallet}
    del part["walletSecret"]
    inputs = make_inputs({**make_keys(signer), "pushers": [part]})
    access = PusherAccess(WALLET, (Endpoint(8545),), "")
    pusher = make_pusher_policy(inputs, inputs.spec.pushers[0], access)
    (member,) = (one for one in render(make_keys(signer)) if "signers" in one["metadata"]["name"])
    rules = member["spec"]["egress"]
    assert pusher["spec"]["egress"][2:] == rules
    assert [one["port"] for one in rules[0]["ports"]] == ports
    blocks = [peer["ipBlock"]["cidr"] for rule in rules[1:] for peer in rule["to"]]
    assert blocks == (["169.254.170.23/32", "fd00:ec2::23/128"] if has_agent else [])


def test_readers_get_their_own_policy_for_the_database_port_only() -> None:
    spec = {"access": {"databaseReaders": READERS}}
    (added,) = (one["spec"] for one in render(spec) if one not in render({}))
    assert added["podSelector"] == {"matchLabels": names.make_selector("eth", names.POSTGRES)}
    assert added["ingress"] == [{"from": READERS, "ports": [{"port": 5432, "protocol": "TCP"}]}]
    assert render({"access": {"databaseReaders": []}}) == render({})
    assert render({**spec, **EXTERNAL}) == render(EXTERNAL)


@pytest.mark.parametrize(("reader", "text"), BAD_READERS)
def test_reader_that_could_admit_everything_is_refused(reader: Manifest, text: str) -> None:
    with pytest.raises(SpecError, match=text):
        make_inputs({"access": {"databaseReaders": [reader]}})


async def test_disabling_removes_all_policies_and_restarts_nothing() -> None:
    cluster = FakeCluster({"pushers": [make_pusher()]})
    cluster.server.put(make_pusher_secret(), manager="kubectl")
    await cluster.start()
    before = cluster.server.find(k.NETWORK_POLICY)
    assert "eth-pusher-base" in before
    for is_on in (False, True):
        cluster.server.change(k.NETWORK, "eth", spec={"access": {"networkPolicies": is_on}})
        await cluster.reconcile()
        assert cluster.server.find(k.NETWORK_POLICY) == (before if is_on else set())
    assert not [line for line in cluster.server.writes if "Deployment" in line]


async def test_old_source_stays_reachable_until_the_rollout_ends() -> None:
    cluster = FakeCluster(make_price("http://192.0.2.1:81/{pair}"))
    await cluster.start()
    cluster.server.change(k.NETWORK, "eth", spec=make_price("http://192.0.2.1:82/{pair}"))
    seen = []
    for _ in range(6):
        await cluster.reconcile()
        seen.append([port for port in (81, 82) if may_reach(list_live(cluster), "node", "", port)])
    assert seen == [[81, 82]] * 4 + [[82]] * 2


async def test_status_names_the_policy_and_the_field() -> None:
    cluster = FakeCluster({"pushers": [make_pusher()]})
    cluster.server.put(make_pusher_secret(), manager="kubectl")
    await cluster.start()
    failing = make_health(START + 100, prices=(), priced=0, source_problem=TIMEOUT)
    cluster.health = dict.fromkeys(range(4), failing)
    problem = {"reason": "rpc_unavailable", "detail": "the RPC endpoint failed (timed out)"}
    cluster.pusher_health["base"] = parse_pusher_health(
        json.dumps({"problems": [problem]}).encode()
    )
    await cluster.reconcile()
    ready, pushers = (cluster.conditions[name]["message"] for name in ("Ready", "PushersReady"))
    assert "NetworkPolicy eth-allow-sources" in ready
    assert "spec.access.extraEgress" in ready
    assert "NetworkPolicy eth-pusher-base" in pushers


@pytest.mark.parametrize(
    ("spec", "reason", "message", "policy"),
    [
        ({}, "SourcesFailing", TIMEOUT + "x" * 2000, "sources"),
        ({}, "SourcesFailing", "feed: http_4xx: status 404", None),
        ({}, "SourcesFailing", "[Errno -3] Temporary failure in name resolution", "dns"),
        ({"access": {"networkPolicies": False}}, "SourcesFailing", TIMEOUT, None),
        (EXTERNAL, "MigrationFailing", "Postgres at a:1 did not respond within 5 s", "postgres"),
        (EXTERNAL, "NotReachable", "cannot connect to Postgres at a:1", "postgres"),
        (EXTERNAL, "NotReachable", "password authentication failed", None),
        ({}, "NotReachable", "cannot connect to Postgres at a:1", None),
        (KMS, "QuorumLost", "node 0: AWS KMS key alias/a: no response within 2 s", "signers"),
        (KMS, "QuorumLost", "node 0: ImagePullBackOff: dial tcp: i/o timeout", None),
        ({}, "QuorumLost", "node 0: Error: the journal's lock timed out", None),
    ],
    ids=lambda value: str(value)[:30],
)
def test_only_connection_failures_get_a_hint(
    spec: dict[str, Any], reason: str, message: str, policy: str | None
) -> None:
    condition = Condition("Any", Truth.FALSE, reason, message, cause=classify(message))
    (hinted,) = add_policy_hints("eth", make_inputs(spec).spec, [condition])
    if policy is None:
        assert hinted == condition
    else:
        assert f"NetworkPolicy eth-allow-{policy} " in hinted.message
        assert len(hinted.message) <= MESSAGE_LENGTH_MAX


@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize("is_dropped", [False, True], ids=["refused", "dropped"])
async def test_exit_because_of_a_blocked_signer_names_the_policy(
    scheme: str, is_dropped: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote, "RETRY_DELAYS_S", ())
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if is_dropped:
            monkeypatch.setattr(web3signer, "fetch", lambda *_, **__: asyncio.Event().wait())
            monkeypatch.setattr(remote, "TIMEOUT_S", 0.01)
        uri = f"web3signer:{scheme}://127.0.0.1:{server.getsockname()[1]}/{'a' * 80}?key={WALLET}"
        with pytest.raises(SignerError) as raised:
            await open_key(SignerUri.parse(uri), None)
    ended = {"exitCode": 1, "reason": "Error", "message": f"{raised.value}\n"}
    pod = {"status": {"containerStatuses": [{"name": "node", "state": {"terminated": ended}}]}}
    problem = find_pod_problem(pod) or ""
    pusher = {**make_pusher(), "wallet": {"signer": uri, "address": WALLET}}
    del pusher["walletSecret"]
    spec = make_inputs({**make_keys(uri), "pushers": [pusher]}).spec

    nodes = Condition("NodesReady", Truth.FALSE, "NotReady", problem, cause=classify(problem))
    assert "NetworkPolicy eth-allow-signers " in add_policy_hints("eth", spec, [nodes])[0].message
    state = replace(nodes, type="PushersReady", reason="NotRunning")
    assert "NetworkPolicy eth-pusher-base " in add_pusher_hint("eth", spec, "base", state).message
