"""Pure rules that decide which prices a contract needs, and what keeps it from being served."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from gossip_price.evm.calldata import hash_terms
from gossip_price.evm.state import TERMS_MAX, Answer, ContractState
from gossip_price.network.document import Document
from gossip_price.parsing.durations import format_duration
from gossip_price.proofs.epoch_book import AHEAD_MAX_S
from gossip_price.proofs.proof import Price, format_price
from gossip_price.pusher.lineage import Lineage
from gossip_price.pusher.node_reader import Wanted
from gossip_price.pusher.status import Status, list_names

#: The default threshold of a large move, in basis points.
LARGE_MOVE_BP: Final = 500
#: An epoch's prices are not sent this close to its end, because they might be mined after it.
_END_MARGIN_S: Final = 15
#: Time that the nodes get, beyond two intervals and settling, before their prices count as stale.
_STALE_MARGIN_S: Final = 60


@dataclass(frozen=True)
class UpdatePolicy:
    """The conditions under which a pusher updates a price.

    An update is due when the price has moved by `deviation_bp` basis points or is `heartbeat_s`
    seconds newer than the contract's. It is sent after it has been due for `standby_s` seconds.
    A move that also reaches `large_move_bp` may pay up to `large_move_fee_max` wei per gas if the
    wallet's own limit is too low. With `handovers_only`, no price is ever due.

    `pair_deviations_bp` and `pair_heartbeats_s` replace the first two values for some pairs. The
    rules for one price therefore take the result of `for_pair`.
    """

    deviation_bp: int
    heartbeat_s: int
    standby_s: int = 0
    large_move_bp: int = LARGE_MOVE_BP
    large_move_fee_max: int | None = None
    handovers_only: bool = False
    pair_deviations_bp: Mapping[str, int] = field(default_factory=dict)
    pair_heartbeats_s: Mapping[str, int] = field(default_factory=dict)

    @property
    def longest_heartbeat_s(self) -> int:
        """The longest heartbeat that any pair can have."""
        return max([self.heartbeat_s, *self.pair_heartbeats_s.values()])

    def for_pair(self, pair: str) -> UpdatePolicy:
        """Return this policy with the deviation and heartbeat that apply to `pair`."""
        if pair not in self.pair_deviations_bp and pair not in self.pair_heartbeats_s:
            return self
        return replace(
            self,
            deviation_bp=self.pair_deviations_bp.get(pair, self.deviation_bp),
            heartbeat_s=self.pair_heartbeats_s.get(pair, self.heartbeat_s),
        )

    def is_large(self, old: Answer, price: int) -> bool:
        """Return whether `price` is a large move from the contract's. A first price is not."""
        threshold_bp = max(self.large_move_bp, self.deviation_bp)
        return old.round != 0 and abs(price - old.price) * 10_000 >= threshold_bp * old.price


class Update(NamedTuple):
    """A verified price of epoch `document` that should replace the contract's answer `old`."""

    price: Price
    document: Document
    old: Answer
    new: Answer
    why: str
    is_large: bool


@dataclass(frozen=True)
class Situation:
    """One poll's inputs. `now_s` is the later of the wall clock `wall_s` and the block time.

    `pairs` are those that the user selected, except retired pairs and those with a frozen feed.
    `block_s` is the time that a block would have now. `idle` is from `NodeReader.find_idle`.
    """

    lineage: Lineage
    state: ContractState
    version: int
    prices: Mapping[tuple[bytes, str], Price]
    wanted: Wanted
    pairs: Sequence[str]
    now_s: float
    wall_s: float
    block_s: float
    idle: Mapping[str, str] = field(default_factory=dict)

    def get_epoch_start(self, document: Document) -> int:
        """Return the start that the contract records for an epoch's prices. Version 1 has none."""
        return document.start if self.version > 1 else 0


def rank(answer: Answer) -> tuple[int, int]:
    """Return the key by which the contract orders a pair's answers."""
    return answer.epoch_start, answer.round


def select_wanted(
    lineage: Lineage, pairs: Sequence[str], policy: UpdatePolicy, now_s: float
) -> Wanted:
    """Return the active and imminent epochs, and those of their pairs that the user selected."""
    live = [one for one, end in lineage.list_ends() if end > now_s] or [lineage.documents[-1]]
    documents = [live[0], *(one for one in live[1:TERMS_MAX] if one.start <= now_s + AHEAD_MAX_S)]
    if policy.handovers_only:
        return Wanted((), tuple(documents))
    known = {pair for document in documents for pair in document.listed_pairs}
    return Wanted(tuple(sorted(known.intersection(pairs or known))), tuple(documents))


def explain_due(
    old: Answer, new: Answer, policy: UpdatePolicy, block_s: float = 0, wall_s: float = 0
) -> str:
    """Return why `new` should replace `old` at these times, or an empty string if it should not."""
    if rank(new) <= rank(old):
        return ""
    price = format_price(new.price)
    if old.round == 0:
        return f"{price}, first price"
    if old.epoch_start and old.epoch_start < new.epoch_start <= old.round:
        return f"{price}, previous price was signed after its epoch ended"
    if abs(new.price - old.price) * 10_000 >= policy.deviation_bp * old.price:
        return f"{price}, moved by {(new.price - old.price) / old.price:+.2%}"
    if new.round - old.round >= policy.heartbeat_s:
        return f"{price}, previous price is {format_duration(new.round - old.round)} old"
    # A chain that is ahead adds its lead to every age. Earlier updates make up for that, at no more
    # than twice the usual rate, and not if even a new price would look too old.
    lead_s = max(0, block_s - wall_s)
    early_s = min(lead_s, policy.heartbeat_s / 2) if lead_s < policy.heartbeat_s else 0
    if min(new.round, block_s) - old.updated_at >= policy.heartbeat_s - early_s:
        age = format_duration(int(block_s - old.updated_at))
        return f"{price}, previous price is {age} old by block time"
    return ""


def find_due(situation: Situation, policy: UpdatePolicy, status: Status) -> list[Update]:
    """Return the due updates, oldest on-chain price first, and add any problems to `status`."""
    _check_epochs(situation.lineage, situation.now_s, status)
    active = situation.wanted.documents[0]
    ends = dict(situation.lineage.list_ends())
    if policy.handovers_only or ends[active] <= situation.now_s:
        return []
    _check_pair_names(situation.pairs, active, status)
    _check_thresholds(policy, situation.wanted.pairs, status)
    _check_prices(situation, active, status)
    usable = _find_usable_epochs(situation, ends)
    updates = (
        _find_update(situation, policy.for_pair(pair), usable, pair)
        for pair in situation.wanted.pairs
    )
    due = [update for update in updates if update is not None]
    return sorted(due, key=lambda update: (update.old.round, update.price.pair))


def _find_usable_epochs(situation: Situation, ends: Mapping[Document, int]) -> dict[Document, int]:
    """Return the end of each wanted epoch whose prices would be mined in time, oldest first."""
    usable = {}
    for document in situation.wanted.documents:
        # The pusher ends an epoch when its successor starts, even though version 1 does not.
        end = min(ends[document], situation.state.ends.get(hash_terms(document), 0))
        margin_s = min(_END_MARGIN_S, document.interval / 2)
        if situation.now_s < end - margin_s:
            usable[document] = end
    return usable


def _find_update(
    situation: Situation, policy: UpdatePolicy, usable: dict[Document, int], pair: str
) -> Update | None:
    """Return the update with a pair's price from the newest epoch that has one, if it is due."""
    for document, end in reversed(usable.items()):
        price = situation.prices.get((document.hash, pair))
        if price is None or price.report.round >= end:
            continue
        old = situation.state.answers[pair]
        new = Answer(price.price, price.report.round, situation.get_epoch_start(document))
        why = explain_due(old, new, policy, situation.block_s, situation.wall_s)
        if not why:
            return None
        return Update(price, document, old, new, f"{pair} {why}", policy.is_large(old, new.price))
    return None


def is_handover_urgent(situation: Situation, policy: UpdatePolicy) -> bool:
    """Return whether a large move is signed by an active epoch that the contract does not know."""
    lineage = situation.lineage
    wanted = situation.wanted
    active = wanted.documents[0]
    return active.epoch > lineage.documents[lineage.position].epoch and any(
        policy.for_pair(pair).is_large(situation.state.answers[pair], price.price)
        for pair in wanted.pairs
        if (price := situation.prices.get((active.hash, pair)))
    )


def _check_epochs(lineage: Lineage, now_s: float, status: Status) -> None:
    last = lineage.documents[-1]
    if conflict := lineage.conflict:
        status.add(
            "epoch_conflict",
            f"{conflict}, so the pusher submits no handover from that epoch; treat its keys as"
            " compromised and deploy a new contract",
        )
    elif lineage.unsigned is not None and lineage.unsigned.start <= now_s:
        status.add(
            "left_behind",
            f"epoch {last.epoch + 1} has started, but no node has a handover signed by a quorum of"
            f" epoch {last.epoch}; bring those members online, or deploy a new contract",
        )


def _check_pair_names(selected: Sequence[str], active: Document, status: Status) -> None:
    """Report the pairs that the user selected but that the active epoch does not list."""
    listed = set(active.listed_pairs)
    unknown = [pair for pair in selected if pair not in listed]
    if not unknown:
        return
    edges = [pair for pair in unknown if pair in active.pair_set]
    names = list_names([ascii(pair[:40]) for pair in edges or unknown])
    if edges:
        cause = f"the edge of a band is not pushed: {names}"
    else:
        cause = f"epoch {active.epoch} has no pair {names}"
    status.add("unknown_pair", f"{cause}; give --pairs one of {list_names(active.listed_pairs)}")


def _check_thresholds(policy: UpdatePolicy, pushed: Sequence[str], status: Status) -> None:
    """Warn of thresholds that have no effect, because the name of their pair may be misspelled."""
    named = policy.pair_deviations_bp.keys() | policy.pair_heartbeats_s.keys()
    if unused := sorted(named.difference(pushed)):
        status.add(
            "unused_threshold",
            f"a deviation or heartbeat is set for {list_names(unused)}, which this pusher does not"
            " update; correct the name, or remove the setting",
        )


def _check_prices(situation: Situation, active: Document, status: Status) -> None:
    """Report the pairs of the active epoch that have no usable price."""
    trusted = situation.lineage.documents[situation.lineage.position]
    if active.epoch < trusted.epoch and not situation.state.ends.get(hash_terms(active)):
        detail = f"the contract's first epoch is later than the active epoch {active.epoch}"
        status.add("no_prices", f"{detail}; wait for it to start")
        return
    listed = set(active.listed_pairs)
    pairs = [pair for pair in situation.wanted.pairs if pair in listed]
    due = [pair for pair in pairs if pair not in situation.idle]
    _check_node_prices(situation, active, due, status)
    if halted := [pair for pair in pairs if situation.idle.get(pair) == "halted"]:
        status.add(
            "pair_halted",
            f"the network has halted {list_names(halted)}, so the contract keeps its last price;"
            " tell the feed's consumers",
        )
    _check_contract_dates(situation, active, pairs, status)


def _check_node_prices(
    situation: Situation, active: Document, pairs: Sequence[str], status: Status
) -> None:
    """Report the pairs for which the nodes have no price, or only an old one."""
    age_max_s = 2 * active.interval + active.settle_cap + _STALE_MARGIN_S
    is_new_epoch = abs(situation.wall_s - active.start) <= age_max_s
    missing = []
    stale_ages_s = {}
    for pair in pairs:
        price = situation.prices.get((active.hash, pair))
        if price is None:
            # A new epoch gets some time to replace the price of an earlier one.
            if not (is_new_epoch and situation.state.answers[pair].round):
                missing.append(pair)
        elif (age_s := situation.wall_s - price.report.round) > age_max_s:
            stale_ages_s[pair] = int(age_s)
    fix = "check the network with `gossip-price status`"
    if missing:
        status.add("no_prices", f"no node has a proven price of {list_names(missing)}; {fix}")
    if stale_ages_s:
        names = list_names(stale_ages_s)
        age = format_duration(max(stale_ages_s.values()))
        status.add("stale_prices", f"the nodes' prices of {names} are {age} old; {fix}")


def _check_contract_dates(
    situation: Situation, active: Document, pairs: Sequence[str], status: Status
) -> None:
    """Report the pairs whose price in the contract outranks any that the nodes can sign now."""
    start = situation.get_epoch_start(active)
    future = []
    for pair in pairs:
        answer = situation.state.answers[pair]
        if answer.round > situation.now_s + AHEAD_MAX_S and answer.epoch_start >= start:
            future.append(pair)
    if future:
        status.add(
            "future_round",
            f"the contract's price of {list_names(future)} is dated in the future and blocks"
            " updates until then; check the clocks of this host and the members, or suspect stolen"
            " keys",
        )
