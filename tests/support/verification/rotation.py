"""A network that has replaced all four keys, and what the holders of the retired keys can sign."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

from msgspec.structs import replace

from gossip_price.formats.price_json import make_price
from gossip_price.network.planner import plan_next
from support.api.response_json import make_epochs
from support.protocol.crafted import hand_over
from support.protocol.networks import SampleNetwork, make_network

Json = dict[str, Any]


def plan_chain(first: SampleNetwork, *joining: SampleNetwork, **wanted: Any) -> list[SampleNetwork]:
    """Return `first` and the epochs that the planner needs to reach the `wanted` fields."""
    keys = {
        address: secret
        for one in (first, *joining)
        for address, secret in zip(one.document.addresses, one.signing_secrets, strict=True)
    }
    goal = replace(first.document, **wanted)
    chain = [first]
    while step := plan_next(
        last := chain[-1].document, goal, is_proven=True, now_s=last.start
    ).document:
        chain.append(SampleNetwork(step, tuple(keys[one] for one in step.addresses), ()))
    return chain


def make_rival(before: SampleNetwork, rounds: int, **changes: Any) -> SampleNetwork:
    """Return a successor with the same keys, which starts `rounds` rounds after `before`."""
    fields = {"epoch": before.document.epoch + 1, "previous": hash_of(before)} | changes
    document = replace(before.document, start=before.round(rounds), **fields)
    return SampleNetwork(document, before.signing_secrets, ())


def list_invalid_successors(
    before: SampleNetwork, others: SampleNetwork
) -> dict[str, SampleNetwork]:
    """Return a successor that breaks each rule of a link. `others` has other members."""
    replaced = make_rival(before, 1, members=others.document.members).document
    invalid = {
        "members": SampleNetwork(replaced, others.signing_secrets, ()),
        "number": make_rival(before, 1, epoch=99),
        "network": make_rival(before, 1, network_id=hash_of(before)),
        "start": make_rival(before, 0),
    }
    if before.document.interval > 1:
        early = replace(make_rival(before, 1).document, interval=1, start=before.round(1) - 1)
        invalid["alignment"] = SampleNetwork(early, before.signing_secrets, ())
    return invalid


def list_link(before: SampleNetwork, after: SampleNetwork) -> list[Json]:
    """Return the entries of an epoch list for a quorum-signed handover."""
    handover = hand_over(before, after, range(before.document.minimum_signers))
    return [*make_epochs({before.document: handover})["epochs"], make_entry(after)]


def list_chain(chain: list[SampleNetwork]) -> list[Json]:
    """Return the epoch list that an honest node serves."""
    return [*(list_link(*link)[0] for link in pairwise(chain)), make_entry(chain[-1])]


def make_entry(network: SampleNetwork, **changes: Any) -> Json:
    """Return an entry with an empty handover."""
    entry: Json = make_epochs({network.document: ()})["epochs"][0]
    return entry | changes


def sign_price(network: SampleNetwork, round_: int) -> Json:
    """Return a price of this round that a minimal quorum has signed."""
    index = (round_ - network.document.start) // network.document.interval
    return make_price(network.rows(network.signed(index, observers=()))[0], network.document)


def hash_of(network: SampleNetwork) -> str:
    return "0x" + network.document.hash.hex()


_NEW = make_network(4, seed="new")
CHAIN = plan_chain(make_network(4), _NEW, members=_NEW.document.members)
OLD = CHAIN[0]
NEW = CHAIN[-1]
EPOCHS = list_chain(CHAIN)
#: A round half an hour after the rotation.
NOW = NEW.round(120)
