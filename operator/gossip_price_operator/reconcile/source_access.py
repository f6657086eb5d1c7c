"""Keep the network's own secrets from its price sources.

Members copy `spec.price` from a manifest that another organisation wrote, and a source sends its
credentials to any URL. Secrets are judged by name, so it does not matter whether they exist yet.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from gossip_price.markets.source_keys import list_refusals
from gossip_price.network.document import MEMBERS_MAX
from gossip_price.parsing.problems import Problem
from gossip_price.spec.ca import CaKind
from gossip_price.spec.parts import BOOTSTRAPS_MAX, PriceNetwork, PricePart
from gossip_price.spec.price_rules import make_source_problems
from gossip_price.spec.source_secrets import list_secrets
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.kube import Kube, RefusedError
from gossip_price_operator.model import names
from gossip_price_operator.model.cloud_native_pg import list_login_secrets
from gossip_price_operator.resources.keys import read_identity_annotations


async def check_source_access(
    kube: Kube, gathered: Gathered, network: PriceNetwork
) -> list[Problem]:
    """Return an error for everything that `spec.price` names but may not read. Raises KubeError."""
    price = network.spec.price
    problems = make_source_problems(list_refusals(price.sources))
    references = dict.fromkeys(_list_references(price))
    if not references:
        return problems
    contents = {
        **dict.fromkeys(await _list_database_secrets(kube, gathered, network), "database access"),
        **dict.fromkeys(_list_wallet_secrets(network), "wallet"),
        **dict.fromkeys(_list_key_secrets(gathered, network), "keys"),
        names.pool_seed(network.metadata.name): "pool seed",
    }
    for path, secret in references:
        if secret in contents:
            message = (
                f"Secret {secret} is for this network's {contents[secret]}, so price sources may"
                " not use it; put what they need into a Secret of its own"
            )
            problems.append(Problem(path, None, message, is_sentence=True))
    return problems


def _list_references(price: PricePart) -> Iterator[tuple[str, str]]:
    """Yield the field and the name of each Secret that the nodes would mount for their sources."""
    for credential in list_secrets(price):
        yield "spec.price.sources", credential.name.partition("/")[0]
    if price.proxy is not None and price.proxy.secret is not None:
        yield "spec.price.proxy.secret", price.proxy.secret.name
    if price.ca is not None and price.ca.kind is CaKind.SECRET:
        yield "spec.price.ca", price.ca.name


def _list_key_secrets(gathered: Gathered, network: PriceNetwork) -> Iterator[str]:
    name = network.metadata.name
    # A removed node's Secret is kept, and a future node's would be mounted as soon as it exists.
    yield from (names.node(name, number) for number in range(MEMBERS_MAX))
    yield from (names.bootstrap_identity(name, ordinal) for ordinal in range(BOOTSTRAPS_MAX))
    yield names.replicas(name)
    yield from (entry.secret_name for entry in network.spec.keys.existing)
    # During a rotation, a node still signs with a Secret that has left the spec.
    for deployment in gathered.find(k.DEPLOYMENT):
        if (identity := read_identity_annotations(deployment)) is not None:
            yield identity.secret_name


def _list_wallet_secrets(network: PriceNetwork) -> Iterator[str]:
    for pusher in network.spec.pushers:
        if pusher.wallet_secret is not None:
            yield pusher.wallet_secret.name
        if pusher.wallet is not None and pusher.wallet.secret_name is not None:
            yield pusher.wallet.secret_name


async def _list_database_secrets(
    kube: Kube, gathered: Gathered, network: PriceNetwork
) -> list[str]:
    name = network.metadata.name
    spec = network.spec
    found: list[str | None] = [names.postgres(name), names.connection(name)]
    if spec.read_replicas is not None:
        found.append(spec.read_replicas.database_secret_name)
    if spec.postgres.external is not None:
        found.append(spec.postgres.external.secret_name)
    if (part := spec.postgres.cloud_native_pg) is not None:
        cluster = None
        with suppress(RefusedError):  # reported when the database is resolved
            cluster = await kube.get(k.CLUSTER_PG, gathered.namespace, part.cluster_name)
        found += [part.writer_secret_name, *list_login_secrets(part.cluster_name, cluster)]
    return [secret for secret in found if secret is not None]
