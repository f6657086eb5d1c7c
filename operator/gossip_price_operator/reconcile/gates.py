"""Deliver `halted` and `hours` to the nodes, before and apart from every other change.

They must arrive while the network is paused, blocked or invalid, so only they are patched into the
mounted ConfigMap. If the reconciliation goes on, it renders the same gates.
"""

from __future__ import annotations

import logging

import msgspec

from gossip_price.markets.gates import Gates
from gossip_price.network.epochs import EpochChain
from gossip_price.spec.controls import CONTROLS_FILE, Confirmation, Controls
from gossip_price.spec.gates import update_gates
from gossip_price.spec.price_rules import make_plan
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.drift import is_ours
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.kube import ConflictError, Kube, RefusedError
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.reconcile.observing import is_true
from gossip_price_operator.resources.network_file import make_reminders

log = logging.getLogger(__name__)


async def deliver_gates(kube: Kube, gathered: Gathered, resource: Manifest, now: int) -> Gates:
    """Pass on the gates of an unvalidated PriceNetwork, and return them. Raises KubeError."""
    network = resource["metadata"]["name"]
    name = names.network_file(network)
    live = gathered.get(k.CONFIG_MAP, name)
    controls = _read_controls(live)
    before = controls.gates or Gates()
    gates = update_gates(before, resource)
    if live is None or not is_ours(live) or gates == before:
        return gates

    text = msgspec.structs.replace(controls, gates=gates).format()
    changes = {"metadata": {"uid": live["metadata"]["uid"]}, "data": {CONTROLS_FILE: text}}
    detail = {"network": f"{gathered.namespace}/{network}"}
    try:
        gathered.put(await kube.patch(k.CONFIG_MAP, gathered.namespace, name, changes))
    except RefusedError as error:
        # The other steps go on, and the status names the members that lack the halt.
        log.warning("`halted` and `hours` have not reached the nodes: %s", error, extra=detail)
        return gates
    log.info("updated ConfigMap %s: `halted` or `hours` has changed", name, extra=detail)
    await send_reminders(kube, make_reminders(gathered.pods, (), now, is_changed=True), detail)
    return gates


def make_controls(ctx: Context, gates: Gates, confirmed: Confirmation, now: int) -> Controls:
    """Return the controls of a valid network, with what read replicas need to apply the gates.

    The gates of a removed entry are dropped once no node can use the pair any more.
    """
    controls = Controls(confirmed=confirmed if confirmed.pairs else None)
    if gates == Gates():
        return controls
    plan = make_plan(ctx.network.spec)
    status = ctx.resource.get("status") or {}
    is_current = status.get("observedGeneration") == ctx.resource["metadata"]["generation"]
    if ctx.file is not None and is_current and is_true(status, "Ready"):
        live = EpochChain(ctx.file.epochs).list_ahead(now)
        used = {*plan.pairs, *plan.all_pairs, *plan.factors}.union(*(one.pairs for one in live))
        used |= {*ctx.network.spec.gates.halted, *ctx.network.spec.gates.list_hours()}
        hours = {pair: one for pair, one in gates.list_hours().items() if pair in used}
        gates = Gates.of(gates.halted & used, hours)
    return msgspec.structs.replace(controls, gates=gates, needs=gates.list_needs(plan))


async def send_reminders(kube: Kube, reminders: list[Manifest], detail: dict[str, str]) -> None:
    """Apply the results of `make_reminders`. A failure only delays a pod's files."""
    for reminder in reminders:
        pod = reminder["metadata"]["name"]
        try:
            await kube.apply(reminder)
            log.info("updated Pod %s: requested a network file sync", pod, extra=detail)
        except (ConflictError, RefusedError) as error:
            log.info("network file sync for Pod %s is delayed: %s", pod, error, extra=detail)


def _read_controls(live: Manifest | None) -> Controls:
    text = ((live or {}).get("data") or {}).get(CONTROLS_FILE, "{}")
    try:
        return msgspec.json.decode(text, type=Controls)
    except msgspec.DecodeError:
        return Controls()  # another client has changed it
