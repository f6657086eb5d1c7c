"""Check that a network without bootstrap nodes of its own can still find its peers."""

from __future__ import annotations

from gossip_price.network.document import NetworkFile
from gossip_price.network.multiaddrs import parse_multiaddr
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Blocker, Wait
from gossip_price_operator.reconcile.context import Context


def check_bootstrap_peers(ctx: Context, supplied: NetworkFile | None) -> None:
    """Stall a network that has neither bootstrap nodes nor other organisations' bootstrap peers."""
    spec = ctx.inputs.spec
    file = (supplied or ctx.file) if spec.document_ref else None
    if spec.bootstrap.replicas or (spec.document_ref and file is None):
        return  # the planner reports a missing file
    addresses = (*spec.access.peers.bootstrap, *(file.peers.bootstrap if file else ()))
    # The Secrets outlive the bootstrap nodes, whose addresses a shared file may still have.
    secrets = (one["metadata"].get("annotations") or {} for one in ctx.gathered.find(k.SECRET))
    ours = {one.get(names.PEER_ID) for one in secrets}
    ours.update(one.peer_id for one in ctx.inputs.nodes.values())
    if any(parse_multiaddr(address).peer_id not in ours for address in addresses):
        return
    message = (
        "spec.bootstrap.replicas is 0, but the network file names no other bootstrap peer, so nodes"
        " could not find their peers; remedy: add one to the file or to"
        " spec.access.peers.bootstrap, or set spec.bootstrap.replicas to 1"
    )
    if ctx.gathered.get(k.STATEFUL_SET, names.bootstrap(ctx.inputs.name)) is None:
        ctx.waits.append(Wait("BootstrapMissing", message, is_stalled=True))
    else:  # keep the running ones, and the addresses of their load balancers
        ctx.blockers.append(Blocker("BootstrapMissing", message))
