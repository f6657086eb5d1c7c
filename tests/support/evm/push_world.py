"""Pushers between fake nodes and a modelled chain, on a manual clock."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from typing import Any

import httpx

from gossip_price.evm.calldata import encode_update
from gossip_price.evm.rpc import Provider
from gossip_price.evm.state import Answer
from gossip_price.evm.wallet import Wallet
from gossip_price.formats.price_json import make_price
from gossip_price.network.document import Document
from gossip_price.proofs.handover import Handover
from gossip_price.pusher.due import UpdatePolicy
from gossip_price.pusher.poll import Pusher
from support.api.response_json import make_epochs
from support.evm.evm_rpc import GWEI
from support.evm.model_chain import CONTRACT, ModelChain
from support.evm.model_contract import NO_ANSWER, ModelContract
from support.protocol.crafted import hand_over
from support.protocol.networks import PAIR, START, SampleNetwork, make_network
from support.verification.rotation import make_rival

E18 = 10**18
FEE_MAX = 100 * GWEI
LARGE_FEE_MAX = 1000 * GWEI


def name_pairs(count: int) -> tuple[str, ...]:
    return tuple(f"P{number:03}-USD" for number in range(count))


class PushWorld:
    """The host of a node's URL selects its behaviour.

    `node` is honest, `down` refuses connections, `recent` lists only two epochs, and `byzantine`
    passes each response through `tamper`.
    """

    def __init__(self, pairs: tuple[str, ...] = (PAIR,), version: int = 2, **terms: Any) -> None:
        self.now = START
        #: How far the clocks of the members and the pushers are ahead of the chain's.
        self.ahead_s = 0
        self.networks = [make_network(4, pairs=pairs, **terms)]
        first = self.networks[0].document
        self.epochs: dict[Document, Handover | None] = {first: ()}
        self.chain = ModelChain(ModelContract.deploy(first, version), lambda: self.now)
        self.prices: dict[str, dict[str, Any]] = {}
        self.tamper: Callable[[str], str] = lambda text: text
        self.are_nodes_up = True
        #: The state of each idle pair, by the node's host.
        self.idle: dict[str, dict[str, str]] = {}
        self.node_requests: list[str] = []
        self._pushers: list[Pusher] = []

    def close(self) -> None:
        for pusher in self._pushers:
            pusher.close()

    @property
    def active(self) -> SampleNetwork:
        return [one for one in self.networks if one.document.start <= self.now][-1]

    def start(
        self,
        number: int = 1,
        *,
        nodes: Sequence[str] = ("node",),
        pairs: Sequence[str] = (),
        retired: Sequence[str] = (),
        contract: str = CONTRACT,
        chain_id: int | None = None,
        fee_max: int = FEE_MAX,
        provider: Provider | None = None,
        **policy: Any,
    ) -> Pusher:
        """Return a new pusher with the wallet `number`."""
        provider = provider or self.chain
        wallet = Wallet(provider, number.to_bytes(32), fee_max, lambda: self.now, chain_id=chain_id)
        pusher = Pusher(
            provider,
            contract,
            wallet,
            UpdatePolicy(**{"deviation_bp": 50, "heartbeat_s": 600, **policy}),
            nodes=[f"http://{host}" for host in nodes],
            pairs=pairs,
            retired_pairs=retired,
            client=httpx.AsyncClient(transport=httpx.MockTransport(self.respond)),
            mono_s=lambda: self.now,
            wall_s=lambda: self.now + self.ahead_s,
        )
        self._pushers.append(pusher)
        return pusher

    def run(self, pusher: Pusher, polls: int = 1, seconds: int = 5) -> set[str]:
        """Poll, letting `seconds` pass before each poll, and return the problems' reasons."""
        for _ in range(polls):
            self.now += seconds
            pusher.poll()
        return set(pusher.status.problems)

    def prove(self, *dollars: int, network: SampleNetwork | None = None, ahead_s: int = 0) -> bytes:
        """Publish the current round with one price per pair or for all. Return its calldata."""
        network = network or self.active
        document = network.document
        prices = tuple(one * E18 for one in dollars) * (len(document.pairs) // len(dollars))
        index = (self.now + self.ahead_s + ahead_s - document.start) // document.interval
        rows = network.rows(network.signed(index, prices=prices, observers=()))
        shared = make_price(rows[0], document)
        for row in rows:
            self.prices[row.pair] = shared | {
                "id": f"0x{row.id.hex()}",
                "pair": row.pair,
                "price": str(row.price // E18),
                "proof": [f"0x{one.hex()}" for one in row.proof],
            }
        return encode_update(document, rows, dict(rows[0].signatures))

    def hand_over(self, in_s: int = 0, *, signers: int = 4, **changes: Any) -> SampleNetwork:
        """Append an epoch that starts about `in_s` from now."""
        last = self.networks[-1]
        index = max(1, -(-(self.now + in_s - last.document.start) // last.document.interval))
        following = make_rival(last, index, **changes)
        self.epochs[last.document] = hand_over(last, following, range(signers))
        self.epochs[following.document] = ()
        self.networks.append(following)
        return following

    def read(self, pair: str = PAIR) -> Answer:
        return self.chain.contract.answers.get(pair, NO_ANSWER)

    def dollars(self, pair: str = PAIR) -> int:
        return self.read(pair).price // E18

    def respond(self, request: httpx.Request) -> httpx.Response:
        host = request.url.host
        self.node_requests.append(str(request.url))
        if host == "down" or not self.are_nodes_up:
            raise httpx.ConnectError(f"refused {request.url}")
        status, body = self._answer(request.url)
        text = json.dumps(body)
        content = (self.tamper(text) if host == "byzantine" else text).encode()
        return httpx.Response(status, stream=httpx.ByteStream(content))

    def _answer(self, url: httpx.URL) -> tuple[int, object]:
        if url.path.endswith("/epochs"):
            if url.host == "recent" and len(self.epochs) > 2:
                return 200, make_epochs(dict(list(self.epochs.items())[-2:])) | {"partial": True}
            return 200, make_epochs(self.epochs)
        if url.path.endswith("/network"):
            idle = self.idle.get(url.host, {})
            return 200, {"idle": {pair: {"state": state} for pair, state in idle.items()}}
        pairs = url.params["pair"].split(",")
        known = {pair for document in self.epochs for pair in document.pairs}
        if not known.issuperset(pairs) or len(pairs) > 100:
            return 400, {}
        prices = [self.prices[pair] for pair in pairs if pair in self.prices]
        if not prices:
            return 404, {}
        omitted = {"document": None} if "brief" in url.params else {}
        return 200, {"prices": [price | omitted for price in prices]}
