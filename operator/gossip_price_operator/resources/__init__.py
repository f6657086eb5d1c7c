"""Pure functions that render a PriceNetwork as Kubernetes manifests.

`render` returns the manifests that are kept up to date with server-side apply. It omits objects
that are only created once: the key Secrets (`keys`), the database Secret
(`postgres.make_postgres_secret`), the seed (`pool_seed`) and the migration Job (`migration`). It
also omits the objects of pushers (`pusher`) and read replicas (`replicas`), which are reconciled
separately.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from gossip_price.network.document import NetworkFile
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.resources.backup import make_backup
from gossip_price_operator.resources.bootstrap import make_bootstrap, make_bootstrap_service
from gossip_price_operator.resources.disruption import make_nodes_budget, make_single_budget
from gossip_price_operator.resources.expose import make_exposing_services
from gossip_price_operator.resources.keys import make_secret_metadata
from gossip_price_operator.resources.monitoring import make_pod_monitor, make_rules
from gossip_price_operator.resources.network_file import make_network_files
from gossip_price_operator.resources.network_policy import make_network_policies
from gossip_price_operator.resources.node import make_journal_volume
from gossip_price_operator.resources.postgres import (
    make_postgres,
    make_postgres_secret_metadata,
    make_postgres_service,
    make_postgres_volume,
)
from gossip_price_operator.resources.service import make_nodes_service, make_service_account


def render(
    inputs: Inputs, file: NetworkFile, deployments: Mapping[int, Manifest], now: int
) -> list[Manifest]:
    """Return a network's manifests in the order in which they must be applied.

    `file` is the network file that the plan wants nodes to read. `deployments` holds the
    Deployments that the plan keeps, by node number; the plan also decides which of them to apply
    now. `now` (Unix seconds) selects the epochs that the disruption budget protects.
    """
    return list(_render(inputs, file, deployments, now))


def _render(
    inputs: Inputs, file: NetworkFile, deployments: Mapping[int, Manifest], now: int
) -> Iterator[Manifest]:
    spec = inputs.spec
    # Network policies, service accounts and mounted objects must exist before any pod starts.
    yield from make_network_policies(inputs, file)
    yield make_service_account(inputs, names.nodes(inputs.name), names.NODE)
    if spec.bootstrap.replicas:
        yield make_service_account(inputs, names.bootstrap(inputs.name), names.BOOTSTRAP)
    existing = {secret.secret_name for secret in spec.keys.existing}
    for number, identity in sorted(inputs.nodes.items()):
        if identity.secret_name not in existing:
            yield make_secret_metadata(inputs, identity, number)
    for _, identity in sorted(inputs.bootstraps.items()):
        yield make_secret_metadata(inputs, identity, None)
    yield from make_network_files(inputs, file)
    if spec.postgres.managed is not None:
        yield make_service_account(inputs, names.postgres(inputs.name), names.POSTGRES)
        yield make_postgres_secret_metadata(inputs)
        yield make_postgres_volume(inputs, spec.postgres.managed)
        yield make_postgres_service(inputs)
        yield make_postgres(inputs, spec.postgres.managed)
    yield from make_backup(inputs)
    yield from make_exposing_services(inputs, deployments)
    if spec.bootstrap.replicas:
        yield make_bootstrap_service(inputs)
        yield make_single_budget(inputs, names.bootstrap(inputs.name), names.BOOTSTRAP)
        yield make_bootstrap(inputs)
    yield make_nodes_service(inputs)
    yield make_nodes_budget(inputs, file, now)
    for number, deployment in sorted(deployments.items()):
        yield make_journal_volume(inputs, number)
        yield deployment
    if spec.monitoring.pod_monitor and inputs.capabilities.pod_monitor:
        yield make_pod_monitor(inputs)
    if spec.monitoring.rules and inputs.capabilities.prometheus_rule:
        yield make_rules(inputs)
