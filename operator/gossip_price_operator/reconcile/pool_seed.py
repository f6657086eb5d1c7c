"""Generate the seed with which a network's nodes all read the same samples of pools."""

from __future__ import annotations

import secrets

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.gather import gather_named
from gossip_price_operator.cluster.kube import Kube
from gossip_price_operator.model import names
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.resources.pool_seed import make_pool_seed_secret


async def ensure_pool_seed(kube: Kube, ctx: Context) -> str | None:
    """Return the UID of the seed's Secret, or None if there is no pool or no Secret yet."""
    chains = (source.chain for source in ctx.inputs.spec.price.sources if source.chain)
    if not any(market.pool for chain in chains for market in chain.markets):
        return None
    key = (k.SECRET, names.pool_seed(ctx.inputs.name))
    await gather_named(kube, ctx.gathered, [key])
    live = ctx.gathered.get(*key)
    if live is None and ctx.may_write:
        secret = make_pool_seed_secret(ctx.inputs, secrets.token_hex())
        live = await ctx.writer.create(secret, "the nodes need one seed for the samples of pools")
    return None if live is None else str(live["metadata"]["uid"])
