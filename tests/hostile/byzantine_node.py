"""A Byzantine member: the real node, patched to send well-formed but dishonest messages.

- `bend` omits the lowest observation from its proposals.
- `vouch` sends a receipt for each report before any other member can, but writes nothing.
- `split` signs two reports in every round and, as leader, sends conflicting proposals.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from itertools import combinations
from pathlib import Path
from typing import Any, Final

from msgspec.structs import replace

from faults import watched_node
from faults.watched import WatchedSending, WatchedStore
from gossip_price import crypto
from gossip_price.adapters.keyfiles import read_key
from gossip_price.adapters.libp2p.builtin.transport import BuiltinTransport
from gossip_price.core import outbox
from gossip_price.core.consensus import Consensus
from gossip_price.core.observations import compute_report
from gossip_price.core.rounds import Round
from gossip_price.core.storage import write_queue
from gossip_price.core.storage.write_queue import WriteQueue
from gossip_price.core.wire import decode, encode
from gossip_price.network.document import NetworkFile
from gossip_price.proofs.types import Now, Report, SignedReport, StoredRow, Vote
from support.protocol.crafted import pack
from support.protocol.networks import SampleNetwork

#: Delay of the false receipt. It must arrive within the half second for which honest members batch
#: their writes.
_VOUCH_MS: Final = 200


def bend() -> None:
    """Propose a report without the lowest price as soon as all members have observed."""
    propose = Consensus._propose

    def propose_the_highest(self: Consensus, round_: Round, now: Now) -> None:
        seen = round_.observations
        if len(seen) == len(round_.document.members):
            lowest = min(seen, key=lambda member: seen[member].prices)
            round_.observations = {i: one for i, one in seen.items() if i != lowest}
            propose(self, round_, now)
            round_.observations = seen

    _patch(Consensus, "_propose", propose_the_highest)
    _patch(Round, "compute_proposal_ms", Round.compute_slot_ms)


def vouch() -> None:
    """Take the first write slot and send a receipt without storing the report."""
    _patch(write_queue, "WRITE_GATHER_MS", 0)
    _patch(outbox, "RECEIPT_LINGER_MS", _VOUCH_MS)
    _patch(WriteQueue, "_compute_delay_ms", lambda *_: 0)
    PARTS["PostgresStore"] = DiscardingStore


class DiscardingStore(WatchedStore):
    """A store that acknowledges every row and stores none."""

    async def insert(self, rows: Sequence[StoredRow]) -> tuple[bytes, ...]:
        return tuple(row.id for row in rows)


def split() -> None:
    """Replace the transport with one that equivocates. Only the honest members' is under test."""
    PARTS["load_transport"] = lambda _name: EquivocatingTransport


class EquivocatingTransport(WatchedSending, BuiltinTransport):
    """Adds a conflicting vote to each vote, and sends different proposals to different peers."""

    def __init__(self, *arguments: Any, **named: Any) -> None:
        super().__init__(*arguments, **named)
        document = NetworkFile.parse(Path(os.environ["GP_NETWORK_FILE"]).read_bytes()).epochs[0]
        secret = read_key(Path(os.environ["GP_SIGNINGKEY_FILE"]))
        self._me = document.index_by_address[crypto.get_address(secret)]
        self._network = SampleNetwork(document, (secret,) * len(document.members), ())

    async def publish(self, data: bytes) -> None:
        message = decode(data)
        for proposal in message.proposals:
            others = self._list_proposals(proposal)
            for target, peer in enumerate(self._list_subscribers()):
                self._send_to(peer, pack(others[target % len(others)]))
        votes = tuple(self._make_conflicting_vote(vote) for vote in message.votes)
        altered = encode(replace(message, proposals=(), votes=message.votes + votes))
        if votes:  # the checkers have seen only the state machine's own message
            self.tracer.record("published", altered)
        await super().publish(altered)

    def _list_proposals(self, proposal: SignedReport) -> list[SignedReport]:
        """Return one proposal per distinct report that a quorum of the observations can produce."""
        document = self._network.document
        round_ = proposal.report.round
        found: dict[Report, SignedReport] = {}
        for chosen in combinations(proposal.observations, document.minimum_signers):
            outcome = compute_report(document, round_, chosen)
            if outcome is not None:
                signature = self._network.sign(outcome.report, self._me)
                signed = SignedReport(outcome.report, outcome.prices, (signature,), chosen)
                found.setdefault(outcome.report, signed)
        return [proposal, *(one for report, one in found.items() if report != proposal.report)]

    def _make_conflicting_vote(self, vote: Vote) -> Vote:
        """Return a vote for a nonexistent report in the same round."""
        other = replace(vote.report, prices=crypto.keccak256(vote.report.prices))
        return self._network.vote(other, self._me)

    def _list_subscribers(self) -> list[str]:
        peers = self._gossip._peers.items()
        return [name for name, (peer, *_) in peers if self._message_topic in peer.topics]

    def _send_to(self, peer: str, data: bytes) -> None:
        """Send a message to a single peer."""
        self.tracer.record("published", data)
        all_peers = self._gossip._peers
        self._gossip._peers = {peer: all_peers[peer]}
        self._gossip.publish(self._message_topic, data)
        self._gossip._peers = all_peers


PARTS = dict(watched_node.PARTS)
BEHAVIOURS: Final[dict[str, Callable[[], None]]] = {
    behaviour.__name__: behaviour for behaviour in (bend, vouch, split)
}


def _patch(target: object, name: str, value: object) -> None:
    assert hasattr(target, name), f"cannot patch {target}: it has no attribute {name}"
    setattr(target, name, value)


def run_forked(
    behaviours: tuple[str, ...],
    environment: dict[str, str],
    log: str,
    arguments: watched_node.Arguments,
) -> None:
    """Run a node like `watched_node.run_forked`, with these Byzantine behaviours."""
    for behaviour in behaviours:
        BEHAVIOURS[behaviour]()
    watched_node.run_forked(environment, log, arguments, PARTS)
