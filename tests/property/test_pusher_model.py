"""Seeded runs of pushers against a chain that drops, delays, reorganises and reprices.

At all times no fee exceeds the limit, no retired epoch's price is sent, and no pusher claims to be
healthy while a price is overdue. Paid reverts are bounded, and once the faults end, every due price
lands. With a higher limit for large moves, only they exceed the normal one, and they land at a fee
between the two. Set PUSHER_SEEDS to run more seeds.
"""

from __future__ import annotations

import os
import random
from collections import Counter
from collections.abc import Callable
from contextlib import closing, suppress

import pytest

from gossip_price.evm import bidding, fees, rpc, wallet
from gossip_price.evm.calldata import encode_follow, hash_terms
from gossip_price.evm.rpc import Rpc
from gossip_price.evm.state import list_state_calls
from gossip_price.pusher import attempts, due, poll, sender
from support.evm.evm_chain import Chain, RevertedError
from support.evm.evm_rpc import GWEI, RpcError
from support.evm.model_contract import ModelContract, parse_call
from support.evm.push_world import E18, FEE_MAX, LARGE_FEE_MAX, PushWorld, name_pairs

SEEDS = range(int(os.environ.get("PUSHER_SEEDS", "4")))
TICK_S = 30
FAULTY_TICKS = 40
#: The longest backoff, and some minutes for the transactions that follow it.
RECOVERY_TICKS = 70
#: A healthy pusher may wait for a standby delay, another pusher, and the batches before a pair's.
OVERDUE_TICKS = 14
FAULTS = (
    *("drop", "delay", "halt", "reorganise", "reprice", "reprice", "minimum_tip", "lag"),
    *("stale_calls", "lose_responses", "rate_limit", "empty_wallet", "nodes_down"),
    *("restart", "competitor", "handover"),
)
#: Faults after which a transaction may revert although the pusher did nothing wrong.
EXCUSES = {"reorganise", "lag", "stale_calls", "restart", "competitor", "handover"}


@pytest.fixture(autouse=True)
def _skip_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each refusal stands for a rate limit that outlasts the pauses."""
    monkeypatch.setattr(rpc, "_PAUSES_S", ())


class Run:
    def __init__(self, seed: int, large_fee_max: int | None) -> None:
        self.large_fee_max = large_fee_max
        self.random = random.Random(seed)  # noqa: S311  seeded, for repeatable runs
        self.world = PushWorld(name_pairs(3), 1 + seed % 2, interval=TICK_S)
        self.chain = chain = self.world.chain
        chain.auto_mine = False
        chain.has_mempool = self.random.random() < 0.7
        chain.gas_limit = self.random.choice([300_000, 30_000_000])  # one pair per batch, or all
        self.is_legacy = seed % 4 == 3
        self.pushers = [self.start(0), *([self.start(1)] if seed % 3 == 2 else [])]
        self.faults: Counter[str] = Counter()
        self.dollars = 3000
        self.calls = []
        self.overdue: Counter[str] = Counter()
        self.heal()

    def start(self, index: int) -> poll.Pusher:
        policy = {"standby_s": 90 * index, "large_move_fee_max": self.large_fee_max}
        return self.world.start(index + 1, **policy)

    def heal(self) -> None:
        chain = self.chain
        chain.base_fee = None if self.is_legacy else 10 * GWEI
        chain.tip = GWEI
        chain.balance = 10**21
        chain.lag = chain.call_lag = chain.block_tip_min = 0
        chain.overrides.clear()
        self.is_mining = self.world.are_nodes_up = True

    def inject(self, fault: str) -> None:  # noqa: PLR0912  one branch per fault
        chain = self.chain
        world = self.world
        choose = self.random.choice
        self.faults[fault] += 1
        match fault:
            case "drop":
                chain.pool.clear()
            case "delay":
                chain.ignored |= {one.hash for one in chain.pool.values()}
            case "halt":
                self.is_mining = False
            case "reorganise":
                chain.reorganise(choose([1, 2, 4]), requeue=choose([True, False]))
            case "reprice":
                fee = choose([1, 30, 60, 95, 300]) * GWEI
                setattr(chain, "tip" if self.is_legacy else "base_fee", fee)
            case "minimum_tip":
                chain.block_tip_min = choose([2, 200]) * GWEI
            case "lag":
                chain.lag = choose([1, 3, 50])
            case "stale_calls":
                chain.call_lag = choose([2, 50])
            case "lose_responses":
                chain.overrides["eth_sendRawTransaction"] = self.lose_response
            case "rate_limit":
                chain.overrides["*"] = self.limit_rate
            case "empty_wallet":
                chain.balance = 0
            case "nodes_down":
                world.are_nodes_up = False
            case "restart":
                self.pushers[0] = self.start(0)
            case "competitor" if self.calls:
                with suppress(RevertedError):
                    chain.submit(choose(self.calls[-3:]))
            case "handover":
                renamed = tuple(f"{pair[:4]}-E{len(world.networks)}" for pair in name_pairs(3))
                world.hand_over(choose([60, 150]), **choose([{}, {"pairs": renamed}]))

    def lose_response(self, send: Callable[[str], str], raw: str) -> None:
        if self.random.random() < 0.5:
            send(raw)
        raise TimeoutError

    def limit_rate(self, handle: Callable[..., object], *params: object) -> object:
        if self.random.random() < 0.2:
            raise RpcError("rate limit exceeded")
        return handle(*params)

    def tick(self, *, moves: bool, is_proven: bool = True) -> list[str]:
        """Play one round, and return the pairs that were not given its price or a later one."""
        world = self.world
        world.now += TICK_S
        self.dollars += 100 * moves
        if is_proven:
            self.calls.append(world.prove(self.dollars))
        if self.is_mining:
            self.chain.mine()
        before = {pair: world.read(pair) for pair in world.active.document.pairs}
        known = len(self.chain.received)
        for one in self.pushers:
            one.poll()
        self.check_raised_fees(known)
        behind = [pair for pair in before if world.dollars(pair) != self.dollars]
        is_quiet = not self.pushers[0].status.problems and not self.chain.lag + self.chain.call_lag
        self.overdue = Counter(
            {(pair, before[pair]): self.overdue[pair, before[pair]] + is_quiet for pair in behind}
        )
        assert max(self.overdue.values(), default=0) <= OVERDUE_TICKS, "overdue but healthy"
        return behind

    def play(self) -> None:
        for _ in range(FAULTY_TICKS):
            if self.random.random() < 0.15:
                self.heal()
            if self.random.random() < 0.5:
                self.inject(self.random.choice(FAULTS))
            # Without a new round, a pusher that believes stale state repeats itself.
            is_proven = self.chain.call_lag < 50
            self.tick(moves=self.random.random() < 0.7 and is_proven, is_proven=is_proven)
        self.heal()
        if self.random.random() < 0.5:
            self.inject("delay")
            self.inject("restart")
        elif not self.is_legacy:  # the pool drops a transaction at the fee limit
            self.chain.base_fee = 95 * GWEI
            self.tick(moves=True)
            self.inject("drop")
            self.heal()
        assert any(self.is_settled() for _ in range(RECOVERY_TICKS)), "prices never land"
        # A later epoch may rename the pairs, and a first price is not a large move.
        if self.large_fee_max and self.world.active is self.world.networks[-1]:
            setattr(self.chain, "tip" if self.is_legacy else "base_fee", 200 * GWEI)
            self.dollars = self.dollars * 76 // 100
            assert any(self.is_settled() for _ in range(OVERDUE_TICKS)), "a large move never lands"
        self.check_transactions()

    def is_settled(self) -> bool:
        behind = self.tick(moves=False)
        newest = hash_terms(self.world.networks[-1].document)
        problems = [one.status.problems for one in self.pushers]
        return not behind and self.chain.contract.newest == newest and not any(problems)

    def check_raised_fees(self, known: int) -> None:
        """Check the transactions after the first `known` against the state that was served."""
        if self.chain.lag + self.chain.call_lag:
            return
        repeated = {one.hash for one in self.chain.received[:known]}
        for sent in self.chain.received[known:]:
            name, arguments = parse_call(sent.data)
            # test_fee_markets.py checks when a replacement may have a higher fee.
            is_replacement = any(one.nonce == sent.nonce for one in self.chain.received[:known])
            offered = sent.tip if is_replacement else sent.fee
            if name == "update" and offered > FEE_MAX and sent.hash not in repeated:
                for pair, price, _ in arguments[2]:
                    old = self.world.dollars(pair.rstrip(b"\0").decode())
                    assert 0 < old <= 20 * abs(price // E18 - old), "small move at a high fee"

    def check_transactions(self) -> None:
        documents = [one.document for one in self.world.networks]
        ends = {bytes.fromhex(one.previous[2:]): one.start for one in documents}
        for sent in self.chain.received:
            assert sent.tip <= sent.fee <= (self.large_fee_max or FEE_MAX), "fee above the limit"
            name, arguments = parse_call(sent.data)
            if name == "update" and not self.faults["nodes_down"]:
                assert sent.time < ends.get(arguments[0][0], 2**64), "retired epoch's price"
        reverted = self.chain.list_mined(succeeded=False)
        repeats = len(reverted) - len({(one.sender, one.data) for one in reverted})
        assert repeats <= self.faults["restart"] + self.faults["reorganise"], "paid twice"
        excuses = sum(self.faults[fault] for fault in EXCUSES) + 3 * (len(self.pushers) - 1)
        assert len(reverted) <= 2 * excuses, "too many paid reverts"


def play(seed: int, large_fee_max: int | None = None) -> None:
    run = Run(seed, large_fee_max)
    with closing(run.world):
        run.play()


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_every_due_price_lands_once_the_faults_end(seed: int) -> None:
    play(seed)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_only_large_moves_exceed_the_normal_limit(seed: int) -> None:
    play(seed, LARGE_FEE_MAX)


@pytest.mark.parametrize("seed", SEEDS[::2])
def test_every_due_price_lands_although_polls_are_idle(seed: int, monkeypatch) -> None:
    monkeypatch.setattr(poll, "IDLE_S", 4 * TICK_S)
    play(seed)


def never_resend(patch: pytest.MonkeyPatch) -> None:
    choose = bidding.Bidding.choose_offer

    def outbid_or_give_up(one: bidding.Bidding, rejections) -> fees.Offer | None:
        if one.pending and fees.bump(one.pending.fee) > FEE_MAX:
            raise fees.FeeLimitError
        return choose(one, rejections)

    patch.setattr(wallet.Wallet, "rebroadcast", lambda _: None)
    patch.setattr(bidding.Bidding, "choose_offer", outbid_or_give_up)


def ignore_fee_limit(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(fees.Limits, "active", property(lambda _: 10**30))


def trust_pending_state(patch: pytest.MonkeyPatch) -> None:
    call = Rpc.call
    patch.setattr(Rpc, "call", lambda rpc, to, data, _: call(rpc, to, data, "pending"))


def require_base_fee(patch: pytest.MonkeyPatch) -> None:
    read = wallet.Wallet.read_market
    patch.setattr(
        wallet.Wallet,
        "read_market",
        lambda one, head: read(one, head._replace(base_fee=head.base_fee or 2 * FEE_MAX)),
    )


def sort_by_name(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(poll, "find_due", lambda *a: sorted(due.find_due(*a), key=lambda one: one.why))


def follow_only_for_known_pairs(patch: pytest.MonkeyPatch) -> None:
    make = poll.make_handover_step
    patch.setattr(
        poll,
        "make_handover_step",
        lambda one: make(one) if one.documents[-1].pairs == one.documents[0].pairs else None,
    )


def forget_mistakes(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(attempts.Attempts, "find_hold", lambda *_: None)
    patch.setattr(sender.Sender, "find_hidden", lambda *_: {})


def hide_problems(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(poll.Status, "add", lambda *_: None)


#: Each mutant with a seed that exposes it. Search again after changing the random choices.
MUTANTS = {
    never_resend: 4,
    ignore_fee_limit: 17,
    trust_pending_state: 9,
    require_base_fee: 3,
    sort_by_name: 84,
    follow_only_for_known_pairs: 0,
    forget_mistakes: 10,
    hide_problems: 26,
}


@pytest.mark.slow
@pytest.mark.parametrize("mutate", MUTANTS)
def test_model_finds_mutant(mutate: Callable, monkeypatch: pytest.MonkeyPatch) -> None:
    mutate(monkeypatch)
    with pytest.raises(AssertionError):
        play(MUTANTS[mutate])


@pytest.mark.parametrize("version", [1, 2])
def test_modelled_contract_agrees_with_the_real_one(version: int) -> None:
    world = PushWorld(name_pairs(2))
    first = world.active
    chain = Chain(time=world.now)
    deploy = chain.deploy_network if version == 2 else chain.deploy_released_network
    address = deploy(first.document)
    model = ModelContract.deploy(first.document, version)
    second = world.hand_over(300)
    follow = encode_follow(first.document, second.document, dict(world.epochs[first.document]))
    calls = [
        (10, world.prove(1)),
        (20, world.prove(1)),
        (30, world.prove(2, ahead_s=4000)),
        (40, world.prove(3, network=second, ahead_s=300)),
        (50, world.prove(4, 0, ahead_s=600)),
        (60, follow),
        (70, follow),
        (310, world.prove(5, ahead_s=285)),
        (320, world.prove(6, network=second, ahead_s=300)),
    ]
    terms = [hash_terms(first.document), hash_terms(second.document)]
    (read,) = list_state_calls(address, version, terms, name_pairs(2))
    for offset, call in calls:
        chain.set_time(world.now + offset)
        errors = ["", ""]
        try:
            model, _ = model.execute(call, chain.time)
        except RevertedError as error:
            errors[0] = str(error)
        try:
            chain.send(address, call)
        except RevertedError as error:
            errors[1] = str(error)
        assert errors[0] == errors[1], offset
    viewed = model.view(read.data, chain.time, is_creation=read.to is None)
    assert read.decode(viewed) == read.decode(chain.run(read.to, read.data))
