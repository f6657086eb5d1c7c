"""Generation of a fault scenario from a seed: network, clocks, Byzantine members and faults.

Each seed enables only a few kinds of fault (swarm testing), because faults can mask each other.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from gossip_price.core.limits import JOURNAL_AGE_S
from gossip_price.network.document import compute_faulty_default, compute_minimum_signers
from gossip_price_simulator.byzantine import BEHAVIOURS
from gossip_price_simulator.changes import Change, draw_changes, draw_terms
from gossip_price_simulator.faults import BOUNDARIES, KINDS, Fault
from gossip_price_simulator.rng import Rng

#: Start of the first round: midnight UTC in 2027, a multiple of any interval that divides a day.
START_MS: Final = 20_834 * 86_400_000
_BEFORE_MS: Final = 20_000
#: The first epoch's settle time and default settle cap, in seconds.
SETTLE_S: Final = 30
CAP_S: Final = 3 * SETTLE_S
#: Maximum number of randomly drawn faults in one scenario.
_FAULTS_MAX: Final = 7
_PPM: Final = 100
#: Share of seeds that simulate hours instead of minutes. Each costs as much as ten others.
_LONG_PERMILLE: Final = 80
#: Other seeds that end in this digit have rounds so short that fallbacks propose during later ones.
_SHORT_DIGIT: Final = 9
_SHORT_INTERVALS: Final = (1, 1, 2, 2, 3, 5)
#: Shorter rounds are multiplied to fill this time, so that faults can outlast a voting window.
_ROUND_SPAN_S: Final = 5
#: Share of seeds whose settle cap is short enough to cut off late signers, and the possible
#: differences between that cap and the settle time, in seconds.
_CAPPED_PERMILLE: Final = 200
_CAP_BEYOND_S: Final = (0, 1, 4)
#: In those seeds, f members have one of these extra latencies and so sign late.
_TRICKLE_MS: Final = (1_500, 3_000)
#: Share of seeds in which the number of Byzantine members is one below the quorum.
_MANY_PERMILLE: Final = 80
#: Share of seeds in which every Byzantine member also has the "overstate" behaviour.
_OVERSTATING_PERMILLE: Final = 200
#: Share of seeds with epoch changes that may also change the settle time or the pairs.
_TERMS_PERMILLE: Final = 400
#: Share of seeds in which the first pair has a band.
_BANDED_PERMILLE: Final = 100
#: Faults of the storage tiers, and the share of seeds that add some of them to their other faults.
_STORAGE: Final = ("compact", "packed", "flood", "backlog")
_STORAGE_PERMILLE: Final = 300
#: Faults that follow a script. They occur only when they are selected by name, and then alone.
SCRIPTED: Final = (
    "pages", "crawl", "expire", "rewind", "relive", "amnesia", "mislead", "ahead", "fork",
    "outage",
)  # fmt: skip
#: Faults that occur only when they are selected by name, but may be combined with others.
_ON_REQUEST: Final = ("damage",)
#: The longest `outage`, and the most by which the members' recoveries from one differ.
_OUTAGE_MS: Final = 25_000
_STAGGER_MS: Final = 3_000
#: Large clock errors and faults of remote signers, and the share of seeds that add each group. If
#: the second group is selected, all nodes have remote signers.
_JUMPS: Final = ("jump", "jumpboot", "jumpvolume")
_SIGNERS: Final = ("remote", "slowsigner", "nosigner", "novotes")
_JUMPS_PERMILLE: Final = 200
_SIGNERS_PERMILLE: Final = 200
_JUMPS_MS: Final = (10_000, 40_000, 8 * 3_600_000, 8 * 86_400_000, 1_000 * 86_400_000)
#: Fault combinations outside the fault model (docs/development/simulator.md). With a lost volume
#: and a clock beyond the skew, a node cannot tell in which rounds it may have voted. With a lost
#: volume and an old network file, it cannot tell that its epoch has ended.
_NEVER_TOGETHER: Final = (
    {"clock", "volume"}, {"oldfile", "volume"}, {"clock", "away"}, {"oldfile", "away"},
    *({jump, loss} for jump in _JUMPS for loss in ("volume", "away")),
    *({"jumpvolume", other} for other in ("clock", "jump", "jumpboot", "oldfile")),
)  # fmt: skip


class Options(NamedTuple):
    """Constraints on scenario generation. The seed chooses any value that is None.

    `faults` limits the kinds of fault; an empty tuple disables them. If `behaviours` is not empty,
    f members are Byzantine and use only those behaviours. `pairs` is the number of pairs in the
    first epoch. `epochs` forces epoch changes, `long` forces a scenario that lasts hours,
    `capped` forces a short settle cap with late signers, and `banded` forces a band.
    """

    members: int | None = None
    interval: int | None = None
    rounds: int | None = None
    faults: tuple[str, ...] | None = None
    byzantine: bool = True
    behaviours: tuple[str, ...] = ()
    epochs: bool = False
    long: bool = False
    capped: bool = False
    pairs: int | None = None
    banded: bool = False

    @property
    def is_free(self) -> bool:
        """Whether the seed chooses the faults, the behaviours, the epochs and the length."""
        return self.faults is None and not (self.behaviours or self.epochs or self.rounds)


class ByzantinePlan(NamedTuple):
    """A Byzantine node's index and behaviours."""

    node: int
    behaviours: tuple[str, ...]


class Plan(NamedTuple):
    """A complete fault scenario.

    The first `members` of the `nodes` form the first epoch, and `changes` defines later epochs.
    `clocks` holds each node's (offset in ms, drift in ppm).
    """

    seed: int
    members: int
    nodes: int
    changes: tuple[Change, ...]
    #: Nodes whose software supports only protocol version 1.
    outdated: tuple[int, ...]
    interval: int
    rounds: int
    clocks: tuple[tuple[int, int], ...]
    latency_ms: int
    jitter_ms: int
    fetch_ms: int
    byzantine: tuple[ByzantinePlan, ...]
    faults: tuple[Fault, ...]
    #: The first epoch's settle cap in seconds. Later epochs keep its ratio to the settle time.
    settle_cap: int = CAP_S
    #: Number of pairs in the first epoch.
    pairs: int = 1
    #: Whether the nodes have remote signers.
    is_remote: bool = False
    #: Whether the first pair has a band, whose edges are not counted in `pairs`.
    is_banded: bool = False

    @property
    def begin_ms(self) -> int:
        """The true time at which the simulation starts."""
        return START_MS - _BEFORE_MS

    @property
    def faults_end_ms(self) -> int:
        """The true time at which the fault period ends."""
        return START_MS + self.rounds * self.interval * 1000


class _Shape(NamedTuple):
    """The size of a scenario. Only `is_long` ones exercise catch-up, as after a long absence."""

    members: int
    pairs: int
    interval: int
    rounds: int
    is_long: bool


def make_plan(seed: int, options: Options = Options()) -> Plan:  # noqa: B008  # immutable default
    """Generate the scenario for a seed. Recorded seeds depend on the order of the draws."""
    for kind in SCRIPTED:
        if kind in (options.faults or ()):
            return _make_scripted_plan(seed, kind, options)
    rng = Rng(seed, "plan")
    shape = _draw_shape(seed, options, rng)
    kinds = _list_fault_kinds(options, shape)
    has_faults = bool(kinds)
    changes = _draw_epochs(seed, options, shape, rng, has_faults=has_faults)
    nodes = max((shape.members, *(max(change.roster) + 1 for change in changes)))
    has_outdated = any(change.protocol > 1 for change in changes) and rng.chance(500)
    outdated = tuple(rng.sample(range(nodes), 1)) if has_outdated else ()
    byzantine_count = _draw_byzantine_count(seed, options, shape, rng, has_faults=has_faults)
    byzantine = _draw_byzantine(
        seed, options, shape, rng.sample(range(nodes), byzantine_count), rng
    )
    plan = Plan(
        seed=seed,
        members=shape.members,
        nodes=nodes,
        changes=changes,
        outdated=outdated,
        interval=shape.interval,
        rounds=shape.rounds,
        clocks=_draw_clocks(shape, nodes, rng, has_faults=has_faults),
        latency_ms=rng.pick((2, 20, 80)),
        jitter_ms=rng.pick((0, 20, 60)),
        fetch_ms=rng.pick((30, 80, 300)),
        byzantine=byzantine,
        faults=(),
        pairs=shape.pairs,
        is_banded=_draw_band(seed, options),
    )
    plan = plan._replace(faults=_draw_faults(plan, kinds, rng))
    if options.is_free:
        plan = _add_storage_faults(plan)
    plan = _add_signing_faults(plan, kinds, is_free=options.is_free)
    cap_rng = Rng(seed, "cap")
    if options.capped or (options.is_free and cap_rng.chance(_CAPPED_PERMILLE)):
        return _shorten_cap(plan, cap_rng)
    return plan


def _draw_shape(seed: int, options: Options, rng: Rng) -> _Shape:
    members = options.members or rng.pick((4, 4, 4, 4, 5, 7))
    pairs = options.pairs or rng.pick((1, 1, 1, 3))
    is_long = options.long or (options.is_free and Rng(seed, "long").chance(_LONG_PERMILLE))
    interval = options.interval or rng.pick((300, 600) if is_long else (15, 15, 15, 15, 30, 60))
    rounds = options.rounds or rng.between(8, 16)
    may_be_short = options.is_free and not (is_long or options.interval)
    if may_be_short and seed % 10 == _SHORT_DIGIT:
        short_rng = Rng(seed, "short rounds")
        members = options.members or short_rng.pick((members, members, 7, 10))
        interval = short_rng.pick(_SHORT_INTERVALS)
    if not options.rounds:
        rounds = max(rounds, rounds * _ROUND_SPAN_S // interval)
    return _Shape(members, pairs, interval, rounds, is_long)


def _list_fault_kinds(options: Options, shape: _Shape) -> tuple[str, ...]:
    """Return the kinds that were selected, or else all that have no draw of their own."""
    if options.faults is not None:
        return options.faults
    omitted = {*_STORAGE, *SCRIPTED, *_ON_REQUEST, *_JUMPS, *_SIGNERS}
    if not shape.is_long:
        omitted.add("away")
    return tuple(kind for kind in KINDS if kind not in omitted)


def _draw_epochs(
    seed: int, options: Options, shape: _Shape, rng: Rng, *, has_faults: bool
) -> tuple[Change, ...]:
    may_change = has_faults and options.members is None and shape.members == 4
    has_changes = options.epochs or (may_change and rng.chance(250))
    changes = draw_changes(shape.members, shape.interval, rng) if has_changes else ()
    terms_rng = Rng(seed, "terms")
    if terms_rng.chance(_TERMS_PERMILLE):
        return draw_terms(changes, terms_rng)
    return changes


def _draw_byzantine_count(
    seed: int, options: Options, shape: _Shape, rng: Rng, *, has_faults: bool
) -> int:
    faulty = compute_faulty_default(shape.members)
    count = 0
    if options.byzantine and has_faults and rng.chance(600):
        count = rng.between(0, faulty)
    if options.is_free and options.byzantine and Rng(seed, "many").chance(_MANY_PERMILLE):
        count = compute_minimum_signers(shape.members, faulty) - 1
    return faulty if options.behaviours else count


def _draw_byzantine(
    seed: int, options: Options, shape: _Shape, nodes: Iterable[int], rng: Rng
) -> tuple[ByzantinePlan, ...]:
    """Draw the behaviours of each of the Byzantine `nodes`."""
    omitted = {"overstate", "babble", "resign"}
    if not shape.is_long:
        omitted.add("days")
    choices = options.behaviours or tuple(name for name in BEHAVIOURS if name not in omitted)
    all_overstate = options.is_free and Rng(seed, "habits").chance(_OVERSTATING_PERMILLE)
    shared = ("overstate",) if all_overstate else ()
    return tuple(
        ByzantinePlan(node, (*rng.sample(choices, rng.between(1, 4)), *shared)) for node in nodes
    )


def _draw_clocks(
    shape: _Shape, nodes: int, rng: Rng, *, has_faults: bool
) -> tuple[tuple[int, int], ...]:
    # Drift is simulated for at most a day. Over longer periods, time servers would correct it.
    has_drift = has_faults and shape.rounds * shape.interval <= 86_400
    drift_ppm = _PPM if has_drift else 0
    clocks = []
    for _ in range(nodes):
        offset_ms = rng.between(-400, 400) if has_faults else 0
        clocks.append((offset_ms, rng.between(-drift_ppm, drift_ppm)))
    return tuple(clocks)


def _draw_band(seed: int, options: Options) -> bool:
    may_have_band = options.is_free and options.pairs is None
    return options.banded or (
        may_have_band and Rng(seed, "pair with a band").chance(_BANDED_PERMILLE)
    )


def _add_storage_faults(plan: Plan) -> Plan:
    rng = Rng(plan.seed, "storage")
    if not rng.chance(_STORAGE_PERMILLE):
        return plan
    return plan._replace(faults=(*plan.faults, *_draw_faults(plan, _STORAGE, rng)))


def _add_signing_faults(plan: Plan, names: tuple[str, ...], *, is_free: bool) -> Plan:
    """Add remote signers if they are selected and, to some free seeds, their faults and jumps."""
    rng = Rng(plan.seed, "keys")
    has_signers = is_free and rng.chance(_SIGNERS_PERMILLE)
    has_jumps = is_free and Rng(plan.seed, "clock corrections").chance(_JUMPS_PERMILLE)
    faults = plan.faults
    for new in _draw_faults(plan, _SIGNERS * has_signers + _JUMPS * has_jumps, rng):
        if not any(_is_conflict(new, old) for old in plan.faults):
            faults += (new,)
    return plan._replace(faults=faults, is_remote=has_signers or bool({*names} & {*_SIGNERS}))


def _is_conflict(new: Fault, old: Fault) -> bool:
    is_same_process = new.kind in _PROCESS and old.kind in _PROCESS and old.node in (-1, new.node)
    return is_same_process or {new.kind, old.kind} in _NEVER_TOGETHER


class _Script(NamedTuple):
    """The rounds of a scripted scenario, and when its fault starts and ends."""

    interval: int
    rounds: int
    start_s: int
    end_s: int


_SCRIPTS: Final = {
    "pages": _Script(interval=15, rounds=6, start_s=0, end_s=90),
    "crawl": _Script(interval=15, rounds=24, start_s=0, end_s=270),
    # The nodes store two rounds, and return 5 s before the first one is 7 days old.
    "expire": _Script(120, rounds=JOURNAL_AGE_S // 120, start_s=230, end_s=JOURNAL_AGE_S - 5),
    "rewind": _Script(interval=15, rounds=24, start_s=0, end_s=305),
    "relive": _Script(interval=15, rounds=48, start_s=0, end_s=660),
    "amnesia": _Script(interval=15, rounds=20, start_s=0, end_s=230),
    "mislead": _Script(interval=15, rounds=32, start_s=0, end_s=130),
    "ahead": _Script(interval=15, rounds=20, start_s=0, end_s=210),
    "fork": _Script(interval=15, rounds=6, start_s=0, end_s=90),
}


def _make_scripted_plan(seed: int, kind: str, options: Options) -> Plan:
    """Return a scenario with one scripted fault, which also sets the interval and the rounds."""
    if kind == "outage":
        return _make_outage_plan(seed, options)
    interval, rounds, start_s, end_s = _SCRIPTS[kind]
    calm = Options(options.members or 4, interval, rounds, faults=(), pairs=options.pairs or 1)
    fault = Fault(kind, START_MS + start_s * 1000, START_MS + end_s * 1000)
    return make_plan(seed, calm)._replace(faults=(fault,))


def _make_outage_plan(seed: int, options: Options) -> Plan:
    """Return a scenario in which all members' sources are down at the start of every round."""
    rng = Rng(seed, "outage")
    members = options.members or rng.pick((4, 5, 7))
    interval = options.interval or 60
    # Selecting any fault gives the clocks their errors.
    skewed = Options(members, interval, options.rounds, ("sources",), byzantine=False)
    plan = make_plan(seed, skewed._replace(pairs=options.pairs))
    faults = []
    for start_ms in range(START_MS, plan.faults_end_ms, interval * 1000):
        end_ms = start_ms + rng.below(_OUTAGE_MS)
        for node in range(members):
            until_ms = min(end_ms + rng.below(_STAGGER_MS), start_ms + interval * 1000 - 2_000)
            faults.append(Fault("outage", start_ms - 1_000, until_ms, node))
    return plan._replace(faults=tuple(faults))


def _shorten_cap(plan: Plan, rng: Rng) -> Plan:
    """Return the plan with a short settle cap and f slow signers, so that the cap takes effect."""
    attackers = {attacker.node for attacker in plan.byzantine}
    honest = [node for node in range(plan.members) if node not in attackers]
    slow = rng.sample(honest, compute_faulty_default(plan.members))
    trickle = tuple(
        Fault("far", plan.begin_ms, plan.faults_end_ms, node, rng.pick(_TRICKLE_MS))
        for node in slow
    )
    settle_cap = SETTLE_S + rng.pick(_CAP_BEYOND_S)
    return plan._replace(faults=(*trickle, *plan.faults), settle_cap=settle_cap)


def _draw_faults(plan: Plan, names: tuple[str, ...], rng: Rng) -> tuple[Fault, ...]:
    if not names:
        return ()
    chosen = rng.sample(names, rng.between(0, min(4, len(names))))
    for pair in _NEVER_TOGETHER:
        if pair <= set(chosen):
            chosen.remove(rng.pick(sorted(pair)))
    honest = [
        i
        for i in range(len(plan.clocks))
        if i not in {attacker.node for attacker in plan.byzantine}
    ]
    busy: set[tuple[str, int]] = set()
    faults = []
    for _ in range(rng.between(1, _FAULTS_MAX) if chosen else 0):
        kind = rng.pick(chosen)
        fault = _draw_fault(kind, plan, honest, rng)
        group = "process" if kind in _PROCESS else KINDS[kind].disables or kind
        # Allow one fault of each group per node, so that their starts and ends cannot interleave.
        where = {(group, fault.node)}
        if kind == "blackout":
            where = {(group, node) for node in range(-1, len(plan.clocks))}
        if not where & busy:
            busy |= where
            faults.append(fault)
    return tuple(sorted(faults, key=lambda fault: (fault.start_ms, fault.kind, fault.node)))


#: Faults that stop, suspend or restart a process.
_PROCESS: Final = ("kill", "volume", "away", "leave", "stop", "blackout", "oldfile", *_JUMPS)


def _draw_fault(kind: str, plan: Plan, honest: list[int], rng: Rng) -> Fault:
    length_ms = plan.faults_end_ms - START_MS
    start_ms = START_MS - 5_000 + rng.below(length_ms)
    if kind in _PROCESS or kind == "disk":
        # Start these faults early in a round, while nodes are voting.
        rounds = (start_ms - START_MS) // (plan.interval * 1000)
        start_ms = START_MS + rounds * plan.interval * 1000 + rng.below(5_000)
    span_ms = max(plan.interval, _ROUND_SPAN_S) * 1000
    lasts_ms = rng.pick((500, 2_000, 6_000, span_ms, 4 * span_ms))
    if kind in ("nosigner", "novotes") and lasts_ms > span_ms:
        lasts_ms *= 2  # Peers need several rounds to notice.
    end_ms = min(start_ms + lasts_ms + rng.below(2_000), plan.faults_end_ms)
    start_ms = min(start_ms, end_ms - 100)
    if kind == "away":
        start_ms = START_MS + rng.below(length_ms // 4)
        end_ms = plan.faults_end_ms - rng.below(length_ms // 4)
    if kind == "backlog":
        start_ms = START_MS + rng.below(length_ms // 4)
        end_ms = plan.faults_end_ms
    node = rng.pick(honest)
    value = 0
    where = -1
    group: tuple[int, ...] = ()
    if kind in _VALUES:
        value = _VALUES[kind](rng)
    if kind in ("partition", "oneway"):
        nodes = range(len(plan.clocks))
        group = tuple(rng.sample(nodes, rng.between(1, len(nodes) // 2)))
    elif KINDS[kind].disturbs == "node" or kind in ("far", "unreachable", "damage"):
        where = node
    return Fault(kind, start_ms, end_ms, where, value, group)


_VALUES: Final[dict[str, Callable[[Rng], int]]] = {
    "loss": lambda rng: rng.pick((20, 100, 300, 900)),
    "copies": lambda rng: rng.pick((100, 1_000)),
    "slow": lambda rng: rng.pick((200, 1_000, 4_000)),
    "clock": lambda rng: rng.pick((-60_000, -16_000, -3_000, -1_000, 1_000, 3_000, 60_000)),
    **dict.fromkeys(_JUMPS, lambda rng: rng.pick(_JUMPS_MS) * rng.pick((1, 1, -1))),
    "slowsigner": lambda rng: rng.pick((500, 2_000, 9_000)),
    "kill": lambda rng: rng.below(len(BOUNDARIES) * 3),
    "volume": lambda rng: rng.below(len(BOUNDARIES) * 3),
    "away": lambda rng: rng.below(3),
    "damage": lambda rng: rng.pick((0, 1, rng.below(16))),
    "slowbase": lambda rng: rng.pick((200, 2_000, 20_000)),
    "answers": lambda rng: rng.pick((300, 1_000)),
    "squat": lambda rng: rng.between(1, 3),
    "tamper": lambda rng: rng.between(1, 5),
    "delete": lambda rng: rng.pick((1, 3, 300)),
    "invent": lambda rng: rng.between(1, 3),
    "packed": lambda rng: rng.between(1, 3),
    "flood": lambda rng: rng.pick((300, 800)),
    "backlog": lambda rng: rng.pick((4_000, 8_000)),
    "poison": lambda rng: rng.between(1, 2),
    "lag": lambda rng: rng.pick((30, 300, 1_800)),
    "disagree": lambda rng: rng.pick((-5_000, -150, -95, 95, 150, 90_000)),
    "far": lambda rng: rng.pick((300, 1_500, 6_000)),
    "slowsource": lambda rng: rng.pick((1_000, 4_000, 12_000)),
}
