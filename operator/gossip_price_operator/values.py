"""The frozen values that go between the operator's parts: given, observed, planned. Pure.

Keys are never here: a Secret is made once by `resources.keys` from keys that are handed to it,
and from then on only its name and what the public may know of it matter. What could not be asked
is missing or None, never False: `status` says Unknown of it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from types import MappingProxyType
from typing import Any, Final

from gossip_price.network.document import Member, NetworkFile
from gossip_price.network.spec_parts import NetworkSpec, PriceNetwork

Manifest = dict[str, Any]

P2P_PORT: Final = 8000
HTTP_PORT: Final = 8080
POSTGRES_PORT: Final = 5432
#: Where a Secret has a URL under this key, too, migrations take that one.
OWNER_KEY: Final = "owner-url"
#: Where each alert's page is, in this repository.
RUNBOOKS: Final = "docs/runbooks"


@dataclass(frozen=True)
class Identity:
    """Whose keys a Secret holds. `address` (EIP-55) is None for a bootstrap: it never signs."""

    secret_name: str
    peer_id: str
    address: str | None = None

    @property
    def member(self) -> Member:
        """The roster's entry of this identity; a bootstrap has none (ValueError)."""
        if self.address is None:
            raise ValueError(f"{self.secret_name} holds no signing key")
        return Member(self.address, self.peer_id)


@dataclass(frozen=True)
class Capabilities:
    """Which foreign kinds this cluster knows, and how its pods' addresses look (ip4 or ip6).

    `chooses_users`: it says itself, for each namespace, as which user pods run (OpenShift).
    """

    pod_monitor: bool = False
    prometheus_rule: bool = False
    cloud_native_pg: bool = False
    chooses_users: bool = False
    ip_family: str = "ip4"


@dataclass(frozen=True)
class Defaults:
    """What the operator was told at its start, for fields that a spec leaves out."""

    node_image: str
    postgres_image: str = "postgres:17"
    image_pull_policy: str = "IfNotPresent"
    image_pull_secrets: tuple[str, ...] = ()
    #: What an alert's name and `.md` are added to.
    runbooks: str = RUNBOOKS


@dataclass(frozen=True)
class Database:
    """Where prices are stored: the Secret and key with the URL, and what the URL says in public.

    `fingerprint` changes with the URLs (never holds them); `ports` are its hosts'. `owner_key` has
    the URL of who may make tables, where nodes may not. Of a managed one: `major` is the Postgres
    version that has opened its volume, None before the first, and `roles_hash` changes with the
    passwords.
    """

    secret_name: str
    key: str = "url"
    ports: tuple[int, ...] = (POSTGRES_PORT,)
    fingerprint: str = ""
    owner_key: str | None = None
    major: str | None = None
    roles_hash: str = ""
    #: The managed database was created by release c496f34 and has a single role.
    is_format1: bool = False


@dataclass(frozen=True)
class Inputs:
    """All that is rendered comes from this. `nodes` and `bootstraps` by number and by ordinal.

    `addresses`: where other clusters reach them, by the name of the Service that leads there; of
    those that are to be reached, each: empty where the cluster has given none yet.
    """

    network: PriceNetwork
    uid: str
    defaults: Defaults
    database: Database
    nodes: Mapping[int, Identity] = field(default_factory=lambda: MappingProxyType({}))
    bootstraps: Mapping[int, Identity] = field(default_factory=lambda: MappingProxyType({}))
    capabilities: Capabilities = Capabilities()
    addresses: Mapping[str, tuple[str, ...]] = field(default_factory=lambda: MappingProxyType({}))
    #: The record says that the epochs came from outside: others' members are in them.
    has_supplied: bool = False
    #: The network file carries price bounds from release c496f34, which the spec must override.
    has_format1_bounds: bool = False

    @property
    def name(self) -> str:
        """The resource's name."""
        return self.network.metadata.name

    @property
    def namespace(self) -> str:
        """The resource's namespace."""
        return self.network.metadata.namespace or "default"

    @property
    def spec(self) -> NetworkSpec:
        """What is wanted."""
        return self.network.spec

    @property
    def node_image(self) -> str:
        """The image of every node."""
        return self.spec.nodes.image or self.defaults.node_image

    def has_others(self, file: NetworkFile | None) -> bool:
        """Tell whether the newest epoch has members that are not ours."""
        ours = {identity.address for identity in self.nodes.values()}
        members = () if file is None else file.epochs[-1].members
        return any(member.address not in ours for member in members)


# --- what reconcile saw, in the API and from the nodes themselves -------------------------------


@dataclass(frozen=True)
class Workload:
    """A Deployment or StatefulSet: what it was told, and how far it is.

    `template_hash` is the annotation of that name; `image` the (first) container's.
    """

    template_hash: str | None
    image: str = ""
    replicas: int = 1
    updated: int = 0
    ready: int = 0
    #: The controller has seen the newest spec, else the counts are those of an older one.
    is_current: bool = True
    #: Applying what is rendered would change its pods, though the hash is the same: edited by hand.
    is_drifted: bool = False
    #: Why no pod gets ready, in the API's words ("ImagePullBackOff: …"), where it says so.
    trouble: str | None = None
    #: A pod of it is on some machine, and may run there.
    is_placed: bool = True
    #: Where the newest pod is (`spec.nodeName`); which machine has fallen silent with a pod on it.
    machine: str | None = None
    lost_machine: str | None = None
    #: The node runs release c496f34, which cannot sign together with later releases.
    is_format1: bool = False

    @property
    def is_ready(self) -> bool:
        """Every replica is of the newest template and ready."""
        return self.is_current and min(self.updated, self.ready) >= self.replicas


@dataclass(frozen=True)
class LastPrice:
    """A proven price as a node tells of it: in the quote currency, times in Unix seconds."""

    pair: str
    price: str
    round: int
    signers: int
    time: int


@dataclass(frozen=True)
class NodeHealth:
    """What a node said of itself when it was asked; None is what it does not tell.

    `peers` counts connections; `peer_ids` are their names. `known_epoch` is the newest epoch that
    it has read, `proven_epoch` the newest in which it saw a round proven. `settled_round` is the
    newest round that it saw settled. `store_up`: the database answers it;
    `store_problem`: why it does not. `priced`: of how many pairs its price sources gave a price
    when they were asked last; `source_problem`: why not of the others. `degraded` are the members
    (address, what is wrong) that it calls so.
    """

    ready: bool
    problems: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    peers: int | None = None
    peer_ids: frozenset[str] | None = None
    known_epoch: int | None = None
    proven_epoch: int | None = None
    prices: tuple[LastPrice, ...] = ()
    settled_round: int | None = None
    store_up: bool | None = None
    store_problem: str | None = None
    priced: int | None = None
    source_problem: str | None = None
    degraded: tuple[tuple[str, str], ...] = ()


class JobState(Enum):
    """How far the migration of the wanted image and database is."""

    MISSING = "missing"
    RUNNING = "running"
    DONE = "done"


@dataclass(frozen=True)
class Trouble:
    """What keeps the network from being what was wanted until a person acts: reason and message."""

    reason: str
    message: str


@dataclass(frozen=True)
class Observed:
    """The network as it is. `nodes` and `health` by number, a node's Deployment and its answer.

    `file` are the epochs and peers on record (None before the first); `proven_epoch` the newest
    epoch in which a round is known to have been proven. `postgres` is the managed StatefulSet.
    `is_file_shown`: nodes that start now would read it. `migration_trouble` is what keeps the
    migration's Job from its end.
    `troubles` are what reconcile itself found wrong: an identity that is gone, a foreign object.
    """

    nodes: Mapping[int, Workload] = field(default_factory=lambda: MappingProxyType({}))
    bootstrap: Workload | None = None
    postgres: Workload | None = None
    migration: JobState = JobState.MISSING
    migration_trouble: str | None = None
    health: Mapping[int, NodeHealth] = field(default_factory=lambda: MappingProxyType({}))
    file: NetworkFile | None = None
    is_file_shown: bool = False
    troubles: tuple[Trouble, ...] = ()

    def find_late(self, epoch: int) -> list[int]:
        """Return the nodes that answer and do not say that they have read this epoch."""
        answers = sorted(self.health.items())
        return [number for number, health in answers if (health.known_epoch or 0) < epoch]

    @property
    def proven_epoch(self) -> int:
        """The newest epoch in which any node saw a round proven; 0 where none is known."""
        return max((health.proven_epoch or 0 for health in self.health.values()), default=0)


# --- what `plan` decides, for reconcile to carry out and for `status` to tell -------------------


@dataclass(frozen=True)
class Wait:
    """Why something that is wanted is not done yet. `message` holds no time that runs.

    `is_stalled`: no waiting helps, a person must act.
    """

    reason: str
    message: str
    is_stalled: bool = False


@dataclass(frozen=True)
class Plan:
    """What to do now, in this order: write `file`, apply, remove; then look again.

    `file` is what the nodes should see; None where there can be none yet, and then nothing that
    mounts it is made. `keep` are the numbers of the nodes that are rendered at all, `apply` those
    whose Deployment is created or changed now; another Deployment in `keep` is left as it is.
    `remove` are Deployments to delete (never a Secret, never a volume). `remind` are nodes that
    have not read the newest epoch. `waits`: what is not reached yet, and why. `recheck_s`: when it
    is time alone that changes the plan, seconds until then.
    """

    file: NetworkFile | None
    keep: tuple[int, ...] = ()
    apply: tuple[int, ...] = ()
    remove: tuple[int, ...] = ()
    remind: tuple[int, ...] = ()
    waits: tuple[Wait, ...] = ()
    recheck_s: int | None = None

    @property
    def is_done(self) -> bool:
        """Nothing is left of what was wanted."""
        return not self.waits and not self.remove


@dataclass(frozen=True)
class Outcome:
    """What came of a look. `is_settled`: nothing is on its way; `recheck_s`: look again then.

    `is_ready`, `is_stalled`: what the status says of it.
    """

    exists: bool
    is_settled: bool = False
    recheck_s: float | None = None
    is_ready: bool = False
    is_stalled: bool = False
