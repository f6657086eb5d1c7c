"""NetworkPolicies that deny all traffic of a network's pods except what they need.

One policy denies everything, and each of the others allows the traffic it is named after. Policies
cannot match host names, so an exchange is allowed as "TCP 443 to any address". Extra traffic from
nodes and Jobs, for example from a sidecar, must be listed in `access.extraEgress`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Any, Final
from urllib.parse import urlsplit

from gossip_price.network.admission import Access
from gossip_price.network.document import NetworkFile
from gossip_price.network.multiaddrs import parse_multiaddr
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.spec.pushers import PusherPart
from gossip_price.spec.serving import ReadReplicasPart
from gossip_price_operator.model import names
from gossip_price_operator.model.endpoints import Endpoint, locate, locate_url
from gossip_price_operator.model.values import (
    HTTP_PORT,
    P2P_PORT,
    POSTGRES_PORT,
    Database,
    Inputs,
    Manifest,
    PusherAccess,
)
from gossip_price_operator.resources.metadata import make_metadata

_P2P_COMPONENTS = (names.NODE, names.BOOTSTRAP)
_DATABASE_COMPONENTS = (names.NODE, names.MIGRATION, names.BACKUP)
#: OpenShift's DNS Service maps port 53 to 5353.
_DNS_PORTS: Final = (53, 5353)
#: The pods behind the cluster's DNS Service, whatever port they listen on.
_CLUSTER_DNS: Final = {
    "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}},
    "podSelector": {"matchLabels": {"k8s-app": "kube-dns"}},
}
#: IRSA gets its credentials from AWS STS, and EKS Pod Identity from an agent at these addresses.
_STS: Final = Endpoint(443)
_POD_IDENTITY_AGENT: Final = ("169.254.170.23/32", "fd00:ec2::23/128")
#: The policies whose destinations are part of the nodes' pod template.
_ROLLED_PURPOSES: Final = ("sources", "postgres", "signers")
#: The default NodePort range, in which nodes of other clusters may be exposed.
_NODE_PORTS: Final = {"port": 30000, "endPort": 32767, "protocol": "TCP"}


def make_network_policies(inputs: Inputs, file: NetworkFile) -> list[Manifest]:
    """Return all NetworkPolicies of a network, except those of its pushers and read replicas."""
    return list(_make_policies(inputs, file)) if inputs.spec.access.has_policies else []


def _make_policies(inputs: Inputs, file: NetworkFile) -> Iterator[Manifest]:
    spec = inputs.spec
    everything = names.make_selector(inputs.name)
    nodes = names.make_selector(inputs.name, names.NODE)
    yield _make_policy(inputs, "nothing", everything, ingress=[], egress=[])
    dns = [_port(port, protocol) for port in _DNS_PORTS for protocol in ("UDP", "TCP")]
    yield _make_policy(inputs, "dns", everything, egress=[{"ports": dns}, {"to": [_CLUSTER_DNS]}])
    yield _make_p2p(inputs, file)
    yield _make_policy(inputs, "sources", nodes, egress=_allow(inputs, _list_sources(inputs)))
    http = [_make_http_ingress()]
    yield _make_policy(inputs, "http", _select(inputs, _P2P_COMPONENTS), ingress=http)
    if spec.has_route:
        yield _make_route(inputs)
    yield from _make_database(inputs)
    if signers := _allow_signers(inputs, (one.signer_uri for one in spec.keys.existing)):
        yield _make_policy(inputs, "signers", nodes, egress=signers)
    if extra := [dict(rule) for rule in spec.access.extra_egress]:
        yield _make_policy(inputs, "extra", _select(inputs, _DATABASE_COMPONENTS), egress=extra)


def _make_route(inputs: Inputs) -> Manifest:
    """Return the policy that opens the pods to which a route points, now or after its update."""
    wanted = names.NODE if inputs.spec.read_replicas is None else names.REPLICA
    components = sorted({wanted, *inputs.backends.values()})
    is_moving = len(components) > 1
    pods = _select(inputs, components) if is_moving else names.make_selector(inputs.name, wanted)
    # Cloud load balancers and controllers on the host network belong to no namespace.
    return _make_policy(inputs, "route", pods, ingress=[{"ports": [_port(HTTP_PORT)]}])


def keep_old_egress(
    inputs: Inputs, wanted: Sequence[Manifest], live: Iterable[Manifest]
) -> list[Manifest]:
    """Return the `wanted` objects, with the egress rules of the `live` policies added.

    During a rollout, the nodes that are not replaced yet still need their previous sources,
    database and signers. Without them, the quorum would be lost.
    """
    purposes = _ROLLED_PURPOSES if inputs.spec.access.has_policies else ()
    by_name = {names.network_policy(inputs.name, purpose): purpose for purpose in purposes}
    old = {
        one["metadata"]["name"]: one["spec"].get("egress") or []
        for one in live
        if one["metadata"]["name"] in by_name
    }
    kept = []
    for one in wanted:
        rules = old.pop(one["metadata"]["name"], None) if one["kind"] == "NetworkPolicy" else None
        if rules is None:
            kept.append(one)
            continue
        new = one["spec"].get("egress", [])
        egress = [*new, *(rule for rule in rules if rule not in new)]
        kept.append({**one, "spec": {**one["spec"], "egress": egress}})
    nodes = names.make_selector(inputs.name, names.NODE)
    unwanted = (_make_policy(inputs, by_name[name], nodes, egress=old[name]) for name in old)
    return [*unwanted, *kept]


def make_pusher_policy(inputs: Inputs, part: PusherPart, access: PusherAccess) -> Manifest:
    """Return the policy that lets a pusher serve HTTP and reach nodes, chain and signer."""
    nodes = {"podSelector": {"matchLabels": names.make_selector(inputs.name, names.NODE)}}
    policy = _make_policy(
        inputs,
        names.PUSHER,
        names.make_pusher_selector(inputs.name, part.name),
        ingress=[_make_http_ingress()],
        egress=[
            {"to": [nodes], "ports": [_port(HTTP_PORT)]},
            *_allow(inputs, access.endpoints),
            *_allow_signers(inputs, [part.signer_uri]),
            *map(dict, part.extra_egress),
        ],
    )
    name = names.pusher(inputs.name, part.name)
    return {**policy, "metadata": make_metadata(inputs, name, names.PUSHER)}


def make_replica_policy(inputs: Inputs, part: ReadReplicasPart, reader: Database) -> Manifest:
    """Return the policy that lets read replicas serve HTTP and reach our peers and the database.

    Unlike the nodes, they get no whole namespace for an external database, and no ports for
    external peers, because a signer or a source could be there.
    """
    peers = [{"podSelector": _select(inputs, _add_replicas(inputs, _P2P_COMPONENTS))}]
    database: Manifest = {"ports": [_port(port) for port in reader.ports]}
    if server := _select_server(inputs):
        database["to"] = [{"podSelector": {"matchLabels": server}}]
    policy = _make_policy(
        inputs,
        names.REPLICA,
        names.make_selector(inputs.name, names.REPLICA),
        ingress=[_make_http_ingress(), {"from": peers, "ports": [_port(P2P_PORT)]}],
        egress=[{"to": peers, "ports": [_port(P2P_PORT)]}, database, *map(dict, part.extra_egress)],
    )
    return {**policy, "metadata": make_metadata(inputs, policy["metadata"]["name"], names.REPLICA)}


def _add_replicas(inputs: Inputs, components: Sequence[str]) -> Sequence[str]:
    return (*components, names.REPLICA) if inputs.replicas.count else components


def _allow(
    inputs: Inputs, endpoints: Sequence[Endpoint], *, is_database: bool = False
) -> list[Manifest]:
    """Return egress rules for the endpoints' ports at any address, and for their namespaces.

    A namespace is open on all ports, since any may be a Service's target port. The database's
    ports are left out, unless the endpoints are the database.
    """
    ports = [_port(port) for port in sorted({one.port for one in endpoints})]
    rules: list[Manifest] = [{"ports": ports}] if ports else []  # no ports would mean all
    if namespaces := sorted({one.namespace for one in endpoints if one.namespace is not None}):
        to = [
            {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}
            for namespace in namespaces
        ]
        closed = () if is_database else (POSTGRES_PORT, *inputs.database.ports)
        rules.append({"to": to, "ports": _list_other_ports(closed)})
    return rules


def _allow_signers(inputs: Inputs, uris: Iterable[SignerUri | None]) -> list[Manifest]:
    """Return egress rules for remote signers and for the services that issue AWS credentials."""
    endpoints = []
    uses_agent = False
    for uri in filter(None, uris):
        if uri.port is not None:
            endpoints.append(locate(uri.host or "", uri.port, inputs.namespace))
        if uri.scheme == "awskms":
            endpoints.append(_STS)
            uses_agent |= "credentials-file" not in uri.options
    if not uses_agent:
        return _allow(inputs, endpoints)
    agent = [{"ipBlock": {"cidr": cidr}} for cidr in _POD_IDENTITY_AGENT]
    return [*_allow(inputs, endpoints), {"to": agent, "ports": [_port(80)]}]


def _make_http_ingress() -> Manifest:
    """Return a rule that admits the whole cluster: the operator, Prometheus and API clients."""
    return {"from": [{"namespaceSelector": {}}], "ports": [_port(HTTP_PORT)]}


def _list_other_ports(excluded: Iterable[int]) -> list[Manifest]:
    """Return ranges that cover all TCP ports except the given ones."""
    gaps = pairwise(sorted({0, *excluded, 65_536}))
    return [{**_port(low + 1), "endPort": high - 1} for low, high in gaps if high - low > 1]


def _make_p2p(inputs: Inputs, file: NetworkFile) -> Manifest:
    ours = [{"podSelector": _select(inputs, _add_replicas(inputs, _P2P_COMPONENTS))}]
    ports = [_port(P2P_PORT)]
    ingress: list[Manifest] = [{"from": ours, "ports": ports}]
    egress: list[Manifest] = [{"to": ours, "ports": ports}]
    if _is_shared(inputs, file):
        # External peers' addresses are not known in advance, so only ports are restricted. The
        # Noise handshake authenticates the peers.
        ingress = [{"ports": ports}]
        foreign = [_port(port) for port in _list_foreign_ports(file)]
        egress += [{"ports": [*foreign, _NODE_PORTS]}]
    return _make_policy(
        inputs, "p2p", _select(inputs, _P2P_COMPONENTS), ingress=ingress, egress=egress
    )


def _is_shared(inputs: Inputs, file: NetworkFile) -> bool:
    """Return whether peers outside this PriceNetwork may connect."""
    ours = {identity.peer_id for identity in (*inputs.nodes.values(), *inputs.bootstraps.values())}
    ours.update(inputs.replicas.peer_ids)
    peers = file.peers
    theirs = {*peers.admitted, *peers.listeners}
    theirs |= {parse_multiaddr(address).peer_id or "" for address in peers.bootstrap}
    if inputs.spec.document_ref is not None:
        # Generated epochs contain only our own members, including any that were scaled down.
        theirs |= {member.peer_id for document in file.epochs for member in document.members}
    is_open = inputs.spec.access.mode is Access.OPEN or inputs.spec.nodes.expose is not None
    return is_open or not theirs <= ours


def _list_foreign_ports(file: NetworkFile) -> list[int]:
    return sorted({P2P_PORT, *(parse_multiaddr(text).port for text in file.peers.bootstrap)})


def _list_sources(inputs: Inputs) -> list[Endpoint]:
    price = inputs.spec.price
    if price.proxy is not None:  # all source traffic goes through the proxy
        if price.proxy.port is not None:
            return [Endpoint(price.proxy.port)]
        return [locate_url(price.proxy.url or "", inputs.namespace)]
    urls = [source.url for source in price.sources]
    if price.streams:
        urls += [source.stream.url for source in price.sources if source.stream]
    # The spec accepts port 0, which no server has.
    return [locate_url(url, inputs.namespace) for url in urls if urlsplit(url).port != 0]


def _make_database(inputs: Inputs) -> Iterator[Manifest]:
    database = inputs.database
    server = _select_server(inputs)
    clients = _select(inputs, _DATABASE_COMPONENTS)
    if inputs.spec.postgres.managed is not None:
        ours = [{"podSelector": _select(inputs, _add_replicas(inputs, _DATABASE_COMPONENTS))}]
        readers = [
            reader.model_dump(mode="json", by_alias=True, exclude_defaults=True)
            for reader in inputs.spec.access.database_readers
        ]
        # Readers have their own policy, so that a rejected selector cannot lock out the nodes.
        for purpose, peers in (("clients", ours), ("readers", readers)):
            if peers:
                ingress = [{"from": peers, "ports": [_port(POSTGRES_PORT)]}]
                yield _make_policy(inputs, purpose, server, ingress=ingress)
    elif not server:
        endpoints = [Endpoint(port) for port in database.ports]
        endpoints += [locate(host, port, inputs.namespace) for host, port in database.hosts]
        egress = _allow(inputs, endpoints, is_database=True)
        yield _make_policy(inputs, "postgres", clients, egress=egress)
        return
    to = [{"podSelector": {"matchLabels": server}}]
    rule = {"ports": [_port(port) for port in database.ports], "to": to}
    yield _make_policy(inputs, "postgres", clients, egress=[rule])


def _select_server(inputs: Inputs) -> dict[str, str]:
    """Return the labels of the database's pods, or none for an external database."""
    postgres = inputs.spec.postgres
    if postgres.cloud_native_pg is not None:
        return {"cnpg.io/cluster": postgres.cloud_native_pg.cluster_name}
    return {} if postgres.managed is None else names.make_selector(inputs.name, names.POSTGRES)


def _select(inputs: Inputs, components: Sequence[str]) -> Manifest:
    return {
        "matchLabels": names.make_selector(inputs.name),
        "matchExpressions": [
            {"key": names.COMPONENT, "operator": "In", "values": list(components)}
        ],
    }


def _port(number: int, protocol: str = "TCP") -> Manifest:
    return {"port": number, "protocol": protocol}


def _make_policy(
    inputs: Inputs,
    purpose: str,
    selector: Manifest,
    *,
    ingress: list[Any] | None = None,
    egress: list[Any] | None = None,
) -> Manifest:
    spec: Manifest = {
        "podSelector": selector if "matchLabels" in selector else {"matchLabels": selector},
        "policyTypes": [],
    }
    for kind, rules in (("Ingress", ingress), ("Egress", egress)):
        if rules is not None:
            spec["policyTypes"].append(kind)
            if rules:
                spec[kind.lower()] = rules
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": make_metadata(
            inputs, names.network_policy(inputs.name, purpose), names.NETWORK
        ),
        "spec": spec,
    }
