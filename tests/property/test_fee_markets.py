"""No history of fees blocks the wallet, and no offer exceeds its limit.

`make bench-fees` runs more of the same markets.
"""

from __future__ import annotations

import random
from statistics import fmean, median

import pytest

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.evm import bidding, fees
from gossip_price.evm.bidding import Bidding, Rejection
from gossip_price.evm.fees import GWEI, Limits, Market, Offer
from support.evm.chain_kinds import KINDS, play_kind
from support.evm.fee_market import play

GAS = 100_000


@pytest.mark.slow
@pytest.mark.parametrize("first", [0, 15])
def test_pusher_recovers_from_every_market_at_a_fair_price(first) -> None:
    outcomes = {seed: play(seed) for seed in range(first, first + 15)}
    assert [seed for seed, one in outcomes.items() if one.has_failed] == []
    accurate = [one for one in outcomes.values() if one.suggestions == "accurate"]
    assert fmean(paid / needed for one in accurate for paid, needed in one.prices) < 1.1


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_prices_arrive_promptly_on_every_kind_of_chain(kind) -> None:
    for seed in range(6):
        outcome = play_kind(kind, seed)
        assert not outcome.has_failed, seed
        assert outcome.late_blocks <= 10, seed
        assert median(paid - needed for paid, needed in outcome.prices) == 0, seed


class Pool:
    """One nonce in geth's pool, without the pusher, so that many more histories can be tried."""

    def __init__(self, seed):
        self.random = random.Random(seed)  # noqa: S311  seeded, for repeatable runs
        self.normal = self.random.choice([10**5, GWEI // 20, 100 * GWEI, 10**20])
        factor = self.random.choice([None, 1.11, 1.2, 1.5, 10, 10])
        self.large = factor and int(factor * self.normal)
        self.is_legacy = self.random.random() < 0.2
        self.balance = GAS * self.random.choice([self.normal, 3 * self.normal, 10**30])
        self.pending = None

    def draw_fee(self, limit):
        """Return a fee below `limit`, often one near a limit."""
        near = self.random.choice([self.normal, limit])
        share = self.random.choice([self.random.uniform(0.6, 1), 0.001 ** self.random.random()])
        return int(near * share)

    def send(self, limits):
        """Make offers in a random market until one is accepted, sometimes after a restart."""
        base_fee = 0 if self.is_legacy else self.draw_fee(limits.active)
        tip = self.draw_fee(limits.active) * self.random.choice([0, 1, 100, 1000]) // 100
        known = self.random.choice([self.pending, self.pending, None])
        gas_price = self.random.choice([None, self.draw_fee(2 * limits.active)])
        market = Market(base_fee, tip, self.is_legacy, gas_price)
        search = Bidding(market, limits, GAS, "", self.balance, known)
        rejections = []
        while (offer := search.choose_offer(rejections)) is not None:
            assert offer.pool_tip <= min(offer.fee, limits.active)
            assert offer.fee <= min(limits.highest, self.balance // GAS)
            if self.pending is None or self.replaces(offer):
                assert offer.fee <= limits.active or self.pending.fee > limits.active
                self.pending = offer
                return
            rejections.append(Rejection(offer, RpcError(Cause.REPLACEMENT_UNDERPRICED, "")))
        if limits.active * GAS <= self.balance:
            assert self.pending.covers(Offer(limits.active, limits.active)), "blocked"
        assert any(unit in str(search.explain(rejections)) for unit in ("gwei", "ether"))

    def replaces(self, offer):
        pairs = (offer.fee, self.pending.fee), (offer.pool_tip, self.pending.pool_tip)
        return all(new > old and new >= old * 110 // 100 for new, old in pairs)


def check_histories(count):
    for seed in range(count):
        pool = Pool(seed)
        for _ in range(6):
            is_large_move = bool(pool.large) and pool.random.random() < 0.4
            pool.send(Limits(pool.normal, pool.large, is_large_move))


def test_pending_offer_is_replaceable_or_pays_the_whole_limit() -> None:
    check_histories(300)


MUTANTS = {
    "final offer has a lower tip": (
        fees.Ladder,
        "final",
        property(lambda one: Offer(one.ceiling, one.limits.active // 2)),
    ),
    "tip follows the ceiling": (
        fees.Ladder,
        "final",
        property(lambda one: Offer(one.ceiling, one.ceiling)),
    ),
    "large move ignores the normal limit": (
        fees.Ladder,
        "_blocks_ordinary_updates",
        lambda *_: False,
    ),
    "large move is never replaced": (Bidding, "_may_exceed_limit", lambda *_: False),
    "no room for the next large move": (bidding, "leave_room", lambda wei: wei),
    "balance is ignored": (Bidding, "_find_budget", lambda *_: 10**40),
}


@pytest.mark.parametrize("mutant", MUTANTS)
def test_histories_expose_mutant(mutant, monkeypatch) -> None:
    monkeypatch.setattr(*MUTANTS[mutant])
    with pytest.raises(AssertionError):
        check_histories(300)
