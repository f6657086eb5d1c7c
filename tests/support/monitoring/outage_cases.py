"""Outages of a four-node network with a pusher: its metrics, and the alerts that result.

Every outage begins at minute 5. Rounds last a minute, and each is stored within that minute.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

NODES: Final = "0123"
PUSHER: Final = "base"
START = 5
END = 30
NEVER: Final = END + 1


@dataclass(frozen=True)
class Outage:
    """Faults and their alerts.

    `faults` maps each fault to the minutes in which it applies. A fault is `feed`, `database`,
    `chain`, a node's number, the pusher's name, or `signer` and a node's number. `alerts` maps each
    alert, with its node's number if it has one, to the minutes in which it fires. `notified` lists
    those that are not inhibited at some time.
    """

    faults: Mapping[str, range]
    alerts: Mapping[str, range]
    notified: tuple[str, ...]

    def has(self, fault: str, minute: int) -> bool:
        return minute in self.faults.get(fault, ())

    def list_signers(self, minute: int) -> list[str]:
        return [n for n in NODES if not self.has(n, minute) and not self.has(f"signer{n}", minute)]

    def find_newest(self, minute: int, *faults: str) -> int:
        """Return the newest round with a price. After an outage, it takes two more minutes."""

        def works(at: int) -> bool:
            return len(self.list_signers(at)) >= 3 and not any(self.has(f, at) for f in faults)

        return max(at for at in range(minute + 1) if all(map(works, range(at - 2, at + 1))))

    def export(self, target: str, minute: int) -> Iterator[tuple[str, str, float]]:
        """Yield the name, labels and value of each series that a running target exports."""
        proven = self.find_newest(minute, "feed")
        if target == PUSHER:
            yield "push_price_age_max_seconds", "", 240
            yield "push_pair_age_max_seconds", 'pair="ETH-USD"', 240
            pushed = self.find_newest(minute, "feed", "chain")
            yield "push_price_age_seconds", 'pair="ETH-USD"', 60 * (minute - pushed)
            has_chain = not self.has("chain", minute)
            has_nodes = self.list_signers(minute)
            problems = {
                "rpc_unavailable": not has_chain,
                "nodes_unavailable": has_chain and not has_nodes,
                "stale_prices": has_chain and minute - proven > 3,
            }
            yield from (("push_problem", f'reason="{k}"', int(v)) for k, v in problems.items())
            return
        # Without a quorum, heartbeats are rare, so a stopped member counts for six more minutes.
        signers = self.list_signers(minute)
        counted = {*signers, *(self.list_signers(minute - 6) if len(signers) < 3 else ())}
        stored = self.find_newest(minute, "feed", "database")
        started = max((m + 1 for m in range(minute) if self.has(target, m)), default=0)
        unobserved = minute - proven if self.has("feed", minute) else 0
        yield from (("members", "", 4), ("minimum_signers", "", 3))
        yield from (("interval_seconds", "", 60), ("settle_cap_seconds", "", 6))
        yield "rounds_expected_since_timestamp_seconds", "", 60 * started
        yield "stored_round_timestamp_seconds", "", 60 * stored
        yield "store_up", "", int(not self.has("database", minute))
        yield (
            "unstored_oldest_age_seconds",
            "",
            60 * (proven - stored) * self.has("database", minute),
        )
        yield "quorum_margin", "", len(counted) - 3
        yield "problem", 'problem="signer"', int(self.has(f"signer{target}", minute))
        yield "rounds_unobserved_in_a_row", 'pair="ETH-USD"', unobserved
        for member in NODES:
            yield "member_deaf", f'member="0x{member}"', 0
            yield "member_can_sign", f'member="0x{member}"', int(member in counted)
            if member != target:
                yield "member_connected", f'member="0x{member}"', int(not self.has(member, minute))
                yield "member_present", f'member="0x{member}"', int(member in counted)


def since(minute: int, until: int = NEVER) -> range:
    return range(minute, until)


OUTAGES: Final = {
    "feed down": Outage(
        {"feed": since(START)},
        {
            **{f"NoObservation {node}": since(7) for node in NODES},
            "NoPriceStored": since(9),
            "PusherWithoutPrices": since(15),
            "ContractOld": since(19),
        },
        ("NoPriceStored", *(f"NoObservation {node}" for node in NODES)),
    ),
    "one node down": Outage(
        {"3": since(START)},
        {"QuorumWithoutSpare": since(10), "MemberSilent 3": since(11), "NodeAbsent 3": since(15)},
        ("QuorumWithoutSpare",),
    ),
    "two nodes down, then back": Outage(
        {"2": since(START, 25), "3": since(START, 25)},
        {
            "QuorumLost": since(8, 27),
            "NoPriceStored": since(9, 27),
            "QuorumWithoutSpare": since(16, 25),
            **{f"MemberSilent {node}": since(17, 25) for node in "23"},
            **{f"NodeAbsent {node}": since(15, 25) for node in "23"},
            "PusherWithoutPrices": since(15, 27),
            "ContractOld": since(19, 27),
        },
        ("QuorumLost",),
    ),
    "one node down, then two, then all": Outage(
        {"3": since(START), "2": since(12), "1": since(20), "0": since(20)},
        {
            "QuorumWithoutSpare": since(10),
            "MemberSilent 3": since(11),
            "QuorumLost": since(15),
            "NodeAbsent 3": since(15),
            "NoPriceStored": since(16),
            "PusherWithoutPrices": since(22),
            "NodesAbsent": since(25),
            "ContractOld": since(26),
        },
        ("QuorumWithoutSpare", "QuorumLost", "NodesAbsent"),
    ),
    "all nodes down, then back": Outage(
        dict.fromkeys(NODES, since(START, 25)),
        {
            "NodesAbsent": since(10, 27),
            "PusherWithoutPrices": since(12, 27),
            "ContractOld": since(19, 27),
            "NoPriceStored": since(26, 27),
        },
        ("NodesAbsent",),
    ),
    "database down, then back": Outage(
        {"database": since(START, 25)},
        {"DatabaseDown": since(7, 27), "NoPriceStored": since(9, 27), "BacklogOld": since(16, 25)},
        ("DatabaseDown",),
    ),
    "signer down, then its node": Outage(
        {"signer3": since(START), "3": since(15)},
        {
            "SignerFailing 3": since(7),
            "QuorumWithoutSpare": since(10),
            "MemberSilent 3": since(11),
            "NodeAbsent 3": since(25),
        },
        ("SignerFailing 3", "QuorumWithoutSpare"),
    ),
    "chain down, then the pusher": Outage(
        {"chain": since(START), PUSHER: since(22)},
        {"PusherFailing": since(10), "ContractOld": since(19), "PusherAbsent": since(27)},
        ("PusherFailing", "PusherAbsent"),
    ),
    "database and chain down": Outage(
        {"database": since(START), "chain": since(START)},
        {
            "DatabaseDown": since(7),
            "NoPriceStored": since(9),
            "PusherFailing": since(10),
            "BacklogOld": since(16),
            "ContractOld": since(19),
        },
        ("DatabaseDown", "PusherFailing"),
    ),
}
