"""A scripted fake of a node's HTTP API, for dashboard tests.

It follows docs/reference/api.md and serves the real dashboard. Prices are signed with
deterministic test keys, so a browser can verify them. The clock starts at a fixed time and advances
in real time, but events occur only when a test triggers them.
"""

from __future__ import annotations

import asyncio
import json
import random
import time
from collections.abc import AsyncIterator, Iterable, Mapping
from datetime import UTC, datetime
from functools import cache
from types import MappingProxyType, SimpleNamespace
from typing import Any, Final, Self

import msgspec
from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import BaseRoute, Route

from gossip_price.api import AppServer, make_app
from gossip_price.api.dashboard import make_page_routes
from gossip_price.formats.price_json import make_price
from gossip_price.formats.responses.network import Network
from gossip_price.network.bands import compute_confidence, find_bands, name_edges, omit_edges
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.network.status_response import StatusDatabase, StatusSources
from gossip_price.proofs.handover import Handover
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import SignedReport, StoredRow, pack_prices
from gossip_price.readmodel.network_view import find_degraded
from gossip_price.readmodel.own_verdict import OwnVerdict
from support.api.fake_history import FakeHistory, make_pairs, make_problem
from support.api.response_json import make_epochs
from support.protocol.networks import PAIR, START, SampleNetwork, make_network

Json = dict[str, Any]

INTERVAL_S: Final = 15
SETTLE_S: Final = 30
AFTERNOON: Final = START + 17 * 3600
#: Number of rounds from the epoch's start to the test's start. The last `UNSETTLED` of them are
#: proven but not settled.
ROUNDS_BEFORE: Final = 80
UNSETTLED: Final = 2
HEARTBEAT_MS: Final = 5_000
#: Time elapsed in the current round when the test starts.
INTO_ROUND_MS: Final = 4_000
_get_page_routes: Final = cache(make_page_routes)


def format_ms(ms: float) -> str:
    """Format Unix milliseconds as RFC 3339 in UTC."""
    text = datetime.fromtimestamp(ms / 1000, UTC).isoformat(timespec="milliseconds")
    return text.replace("+00:00", "Z")


class FakeNode:
    """A fake of member 0's HTTP API.

    `deviations` maps a member index to the bias of its observations: 0.05 is 5% above the market.
    Only the first of the `pairs` has rounds and signed prices. With `band`, it also has a band,
    which reaches from 0.05% below the price to 0.06% above. Its market starts at `price`, and
    observations have `decimals` decimal places.
    """

    def __init__(
        self,
        members: int = 4,
        *,
        pairs: int = 1,
        band: bool = False,
        price: float = 2933.9565,
        decimals: int = 4,
        seed: int = 7,
        deviations: Mapping[int, float] = MappingProxyType({}),
    ) -> None:
        signed = (PAIR, *name_edges(PAIR)) if band else (PAIR,)
        self.network = make_network(members, interval=INTERVAL_S, start=AFTERNOON, pairs=signed)
        self.document = self.network.document
        self.addresses = [format_address(address) for address in self.document.addresses]
        self.pair = self.document.pairs[0]
        self.pairs = make_pairs(pairs)
        self.history = FakeHistory(
            lambda: self.pairs, lambda: self.prices[0]["report"]["round"] if self.prices else None
        )
        self.deviations = deviations
        self.simulated = False
        #: Settled prices, and those that are only proven. Both lists are newest first.
        self.prices: list[Json] = []
        self.proven: list[Json] = []
        self.epochs: dict[Document, Handover | None] = {self.document: None}
        self.rounds: list[Json] = []
        self.names: dict[int, str] = {}
        self.silent: dict[int, int] = {}
        #: The reason why a member cannot sign, by index.
        self.cannot_sign: dict[int, str] = {}
        self.adoption: dict[int, str] = {}
        self.elsewhere: set[int] = set()
        self.network_file: Json | None = None
        self.isolated: list[int] = []
        self.deaf: list[int] = []
        self.relays: list[int] = []
        self.versions = ["0.1.0"] * members
        #: The age in seconds of each pair's last price, if the pair has stopped.
        self.stopped: dict[str, int] = {}
        #: Longer than a real node's, because no price arrives while a slow test runs.
        self.overdue_age_s = 3600
        self.problems: dict[str, str] = {}
        self.database = True
        self.older_problem: str | None = None
        #: Responses that replace those of "latest" or "epochs".
        self.responses: dict[str, Response] = {}
        self.unproven = 0
        self.disagreement: Json | None = None
        #: This node's source results for the pair. See `add_source_result`.
        self.sources: list[Json] = []
        self.events: list[Json] = []
        self._rng = random.Random(seed)  # noqa: S311  # simulated prices only
        self._value = price
        self._tick: int = 10 ** (18 - decimals)
        #: Observations in the most recently started round, by member index.
        self._observations: dict[int, int] = {}
        self._server: AppServer | None = None
        self._streams: set[asyncio.Queue[str | None]] = set()
        self._sequence = 0
        self._started = time.monotonic()
        self._base_ms = 1000 * self.network.round(ROUNDS_BEFORE) + INTO_ROUND_MS
        for index in range(ROUNDS_BEFORE - UNSETTLED):
            self.add_price(index)
        for index in range(ROUNDS_BEFORE - UNSETTLED, ROUNDS_BEFORE):
            self.add_price(index, stored=None)

    # Time

    def now_ms(self) -> float:
        """Return the node's wall clock: the fixed start time plus the elapsed time."""
        return self._base_ms + 1000 * (time.monotonic() - self._started)

    def advance(self, seconds: float) -> None:
        """Move the node's clock forward."""
        self._base_ms += 1000 * seconds

    @property
    def round_index(self) -> int:
        """The index of the round in progress when the test starts."""
        return ROUNDS_BEFORE

    # Actions for tests

    def add_price(
        self, index: int, *, stored: bool | None = True, signers: int | None = None
    ) -> Json:
        """Add the price for round `index` as the latest price, and return it.

        `stored` selects its state: True is stored, False is settled, and None is proven. A price
        that is only proven is missing from the price list.
        """
        count = len(self.addresses)
        self._move_market()
        observations = {member: self._sample_price(member) for member in range(count)}
        missing = index % 7 == 3 and count > self.document.minimum_signers
        members = [(index + step) % count for step in range(count)]
        members = members[: signers or (count - 1 if missing else count)]
        price = self.make_price(index, observations, members, stored=stored is True)
        if stored is None:
            self.proven.insert(0, price | {"state": "proven"})
        else:
            self.prices.insert(0, price)
        record = self._make_round(index)
        record["state"] = {True: "stored", False: "settled", None: "proven"}[stored]
        record["observed"] = price["observed"]
        record["reports"] = [self._make_report(index, price["price"], members, record["state"])]
        self.rounds.insert(0, record)
        return price

    def make_price(
        self, index: int, observations: dict[int, int], members: list[int], *, stored: bool = True
    ) -> Json:
        """Return the API's JSON for the median of `observations`, signed by `members`."""
        row, *edges = _make_rows(self.network, index, tuple(observations.items()), tuple(members))
        report = row.report
        settled_ms = 1000 * (report.round + 2 + SETTLE_S)
        return make_price(row, self.document) | {
            **({"band": _describe_band(row, *edges)} if edges else {}),
            "storedAt": format_ms(settled_ms + 200) if stored else None,
            "state": "stored" if stored else "settled",
        }

    def forget_prices(self) -> None:
        """Remove all prices and rounds."""
        self.prices = []
        self.proven = []
        self.rounds = []

    def begin_round(self, index: int) -> Json:
        """Start a round with no observations."""
        record = self._make_round(index)
        self.rounds.insert(0, record)
        self._move_market()
        self._observations = {}
        return record

    def observe(self, record: Json, member: int) -> None:
        """Publish a member's observation."""
        price = self._observations[member] = self._sample_price(member)
        observation = {"member": self.addresses[member], "price": format_price(price)}
        record["observed"].append(observation)
        self.emit("observation", self._describe(record, **observation))

    def propose(self, record: Json, member: int) -> None:
        """Publish a member's proposal of the median, followed by its signature."""
        index = self._find_index(record)
        price = format_price(_find_median(self._observations.values()))
        record["reports"].append(self._make_report(index, price, [], "signing"))
        record["state"] = "signing"
        self._emit_report_event(record, "proposal", member)
        self.sign(record, member)

    def sign(self, record: Json, member: int) -> None:
        """Add a member's signature, and mark the report as proven when it reaches the quorum."""
        report = record["reports"][0]
        report["signers"].append(self.addresses[member])
        if len(report["signers"]) >= record["needed"]:
            self.proven.insert(0, self._sign_round(record) | {"state": "proven", "storedAt": None})
        self._emit_report_event(record, "signature", member)
        if len(report["signers"]) == record["needed"]:
            now = self.now_ms()
            report["provenAt"] = format_ms(now)
            report["settlesAt"] = format_ms(now + 1000 * SETTLE_S)
            record["state"] = "proven"
            self._emit_report_event(record, "proven", None)

    def store(self, record: Json) -> Json:
        """Settle and store the round's report, and return the price."""
        report = record["reports"][0]
        price = self._sign_round(record)
        self.prices.insert(0, price)
        report["settledAt"] = report["storedAt"] = format_ms(self.now_ms())
        record["state"] = "stored"
        self._emit_report_event(record, "stored", None)
        return price

    def lose(self, record: Json, reason: str) -> None:
        """End a round without a price."""
        record["state"] = "lost"
        record["reason"] = reason
        self.emit("lost", self._describe(record))

    def silence(self, member: int, ms: int = 194_000) -> None:
        """Mark a member as isolated and as silent for the last `ms` milliseconds."""
        self.silent[member] = ms
        self.isolated = [*self.isolated, member]
        self.emit("network", {"member": self.addresses[member]})

    def add_source_result(self, source: str, price: str | None = None, **fields: object) -> None:
        """Add a source result for the pair. `fields` override the response's defaults."""
        result = {"source": source, "pair": self.pair, "market": self.pair, "price": price}
        defaults = dict.fromkeys(("ratio", "time", "latencyMs", "reason", "detail", "failingSince"))
        self.sources.append(result | defaults | fields)

    def emit(self, name: str, data: Json) -> None:
        """Send an event to all subscribers."""
        data = {"at": format_ms(self.now_ms())} | data
        self._sequence += 1
        self.events.append(data)
        lines = f"id: 1-{self._sequence}\nevent: {name}\ndata: {json.dumps(data)}\n\n"
        for stream in self._streams:
            stream.put_nowait(lines)

    # HTTP server

    async def start(self, address: str = "127.0.0.1:0") -> Self:
        """Start serving on `address`. Port 0 selects a free port."""
        self._server = AppServer(address, make_app([*_get_page_routes(), *self.make_routes()]))
        await self._server.start()
        return self

    async def stop(self) -> None:
        """Close the event streams and then the server, as a real node does on shutdown."""
        for stream in self._streams:
            stream.put_nowait(None)
        if self._server is not None:
            await self._server.aclose()
            self._server = None

    @property
    def address(self) -> str:
        """The listening address as host:port."""
        assert self._server is not None
        return self._server.address

    @property
    def url(self) -> str:
        """The dashboard's URL."""
        return f"http://{self.address}/"

    def make_routes(self) -> list[BaseRoute]:
        """Return the API routes."""

        async def prices(request: Request) -> Response:
            pair = request.query_params.get("pair")
            limit = int(request.query_params["limit"])
            before = request.query_params.get("cursor")
            if before and self.older_problem is not None:
                return make_problem(503, self.older_problem)
            known = [one for one in self.prices if pair in (None, one["pair"])]
            if before:
                known = [one for one in known if one["report"]["round"] < int(before)]
            cursor = str(known[limit - 1]["report"]["round"]) if limit < len(known) else None
            body: Json = {"prices": known[:limit], "next": cursor}
            if self.unproven:
                body["unproven"] = self.unproven
            return JSONResponse(body)

        async def latest(request: Request) -> Response:
            query = request.query_params
            known = self.prices + (self.proven if query.get("state") == "proven" else [])
            known = [one for one in known if one["pair"] == query["pair"]]
            if not known:
                return self.responses.get("latest") or make_problem(404, "no price yet")
            newest = max(known, key=lambda one: one["report"]["round"])
            return self.responses.get("latest") or JSONResponse({"prices": [newest]})

        async def price_at(request: Request) -> Response:
            unix_s = datetime.fromisoformat(request.query_params["time"]).timestamp()
            price = next((one for one in self.prices if one["report"]["round"] <= unix_s), None)
            return make_problem(404, "no price") if price is None else JSONResponse(price)

        async def network(_request: Request) -> Response:
            described = self.describe_network()
            return JSONResponse(described | {"faults": self._find_faults(described)})

        async def rounds(request: Request) -> Response:
            pair = request.query_params["pair"]
            limit = int(request.query_params["limit"])
            known = self.rounds[:limit] if pair == self.pair else []
            return JSONResponse({"now": format_ms(self.now_ms()), "pair": pair, "rounds": known})

        async def sources(_request: Request) -> Response:
            return JSONResponse(self.describe_sources())

        async def epochs(_request: Request) -> Response:
            return self.responses.get("epochs") or JSONResponse(make_epochs(self.epochs))

        async def events(_request: Request) -> Response:
            headers = {"cache-control": "no-store"}
            return StreamingResponse(
                self._stream(), headers=headers, media_type="text/event-stream"
            )

        async def feeds(_request: Request) -> Response:
            # The query matches part of a name, so it also finds other pairs.
            ids = {f"CB{PAIR}": "cd" * 32, PAIR: "ab" * 32}
            return JSONResponse(
                [{"id": ids[pair], "attributes": {"pair": pair, "decimals": "6"}} for pair in ids]
            )

        return [
            Route("/api/v1/prices", prices),
            Route("/api/v1/prices/latest", latest),
            Route("/api/v1/prices/at", price_at),
            Route("/api/v1/network", network),
            Route("/api/v1/rounds", rounds),
            Route("/api/v1/sources", sources),
            Route("/api/v1/epochs", epochs),
            Route("/api/v1/events", events),
            Route("/hermes/v2/price_feeds", feeds),
            *self.history.make_routes(),
        ]

    async def _stream(self) -> AsyncIterator[str]:
        stream: asyncio.Queue[str | None] = asyncio.Queue()
        self._streams.add(stream)
        try:
            yield ": here\n\n"
            while (lines := await stream.get()) is not None:
                yield lines
        finally:
            self._streams.discard(stream)

    # Response bodies

    def describe_sources(self) -> Json:
        """Return the response body for /api/v1/sources."""
        healthy = sum(one["reason"] in (None, "outlier") for one in self.sources)
        counted = {self.pairs[0]: healthy if healthy >= 2 else 0} if self.sources else {}
        return {
            "askedAt": format_ms(self.now_ms()),
            "needed": 2,
            "answers": self.sources,
            "counted": counted,
        }

    def describe_network(self) -> Json:
        """Return the response body for /api/v1/network."""
        now = self.now_ms()
        count = len(self.addresses)
        alive = count - len(self.silent)
        able = alive - len(self.cannot_sign)
        needed = self.document.minimum_signers
        return {
            "now": format_ms(now),
            "networkId": self.document.network_id,
            "me": self.addresses[0],
            "role": "member",
            "simulated": self.simulated,
            "epoch": {
                "number": self.document.epoch,
                "hash": "0x" + self.document.hash.hex(),
                "start": format_ms(1000 * self.document.start),
            },
            "interval": INTERVAL_S,
            "minimumSigners": needed,
            "settle": SETTLE_S,
            "overdueAge": self.overdue_age_s,
            "skew": self.document.skew,
            "maxDeviation": self.document.max_deviation,
            "jumpRatio": 0.1,
            "disagreement": self.disagreement,
            "pairs": list(omit_edges(self.pairs)),
            "bands": list(find_bands(self.pairs) | self.document.bands),
            "members": [
                self._describe_member(index, now)
                | {
                    "cannotSign": self.cannot_sign.get(index),
                    "adoption": self.adoption.get(index, "adopted"),
                    "inOtherEpoch": index in self.elsewhere,
                }
                for index in range(count)
            ],
            "matrix": {
                "members": self.addresses,
                "rows": [self._describe_row(index) for index in range(count)],
            },
            "isolated": [self.addresses[index] for index in self.isolated],
            "deaf": [self.addresses[index] for index in self.deaf],
            "relays": [self.addresses[index] for index in self.relays],
            "connections": {
                "peers": max(0, alive - 1),
                "members": max(0, alive - 1),
                "inbound": 1,
                "outbound": max(0, alive - 2),
                "list": [],
            },
            "quorum": {"alive": alive, "able": able, "needed": needed, "margin": able - needed},
            "problems": self.problems,
            "networkFile": self.network_file,
        }

    def _find_faults(self, network: Json) -> list[Json]:
        """Apply the node's real rules. Every pair counts as priced unless it is in `stopped`."""
        # Some tests add an invalid pair.
        valid = msgspec.convert(network | {"pairs": []}, Network)
        status = SimpleNamespace(
            network_file=valid.network_file,
            sources=StatusSources(priced=None, problem=None),
            outliers=[],
            idle={},
            withheld={},
            disagreement=valid.disagreement,
            degraded=find_degraded(valid),
            database=StatusDatabase(reachable=self.database, problem=None),
        )
        now_s = int(self.now_ms()) // 1000
        board: Any = SimpleNamespace(
            describe_without_prices=lambda: status,
            find_price_rounds=lambda pairs: {p: now_s - self.stopped.get(p, 0) for p in pairs},
            list_own_problems=list,
        )
        verdict = OwnVerdict(
            lambda: json.dumps(network).encode(),
            board,
            lambda pair, limit: {"rounds": self.rounds[:limit] if pair == self.pair else []},
        )
        return list(msgspec.to_builtins(verdict.list_faults()))

    def _describe_member(self, index: int, now: float) -> Json:
        silent_ms = self.silent.get(index)
        last_seen = now - (silent_ms if silent_ms is not None else 400 * index)
        others = [one for one in range(len(self.addresses)) if one != index]
        return {
            "index": index,
            "address": self.addresses[index],
            "name": self.names.get(index),
            "peerId": self.document.members[index].peer_id,
            "me": index == 0,
            "connected": index != 0 and silent_ms is None,
            "version": self.versions[index],
            "boot": format_ms(now - 3_600_000),
            "lastSeen": format_ms(last_seen),
            "silentMs": silent_ms if silent_ms is not None else 0,
            "state": "alive" if silent_ms is None else "silent",
            "clockOffsetMs": 0 if index == 0 else (-1) ** index * 7 * index,
            "peers": [one for one in others if one not in self.silent],
            "database": self.database if index == 0 else True,
            "deviation": {
                "pair": self.pair,
                "ratio": self.deviations.get(index, 0.0001),
                "roundsOff": ROUNDS_BEFORE if index in self.deviations else 0,
            },
        }

    def _describe_row(self, index: int) -> Json:
        counts: list[int | None] = []
        hears: list[bool | None] = []
        for other in range(len(self.addresses)):
            if other == index:
                counts.append(None)
            elif index in self.deaf:
                counts.append(0 if other % 2 else 11)
            elif other in self.isolated and other not in self.silent:
                counts.append(0)
            else:
                missed = self.silent.get(other, 0) // HEARTBEAT_MS
                counts.append(940 + (37 * index + 101 * other) % 160 - missed)
            is_heard = other not in self.silent and other not in self.isolated
            hears.append(None if other == index else is_heard and counts[-1] != 0)
        return {"member": self.addresses[index], "heard": counts, "hears": hears}

    def _make_round(self, index: int) -> Json:
        round_ = self.network.round(index)
        return {
            "round": round_,
            "time": format_ms(1000 * round_),
            "state": "observing",
            "reason": None,
            "needed": self.document.minimum_signers,
            "observed": [],
            "reports": [],
            "pair": self.pair,
        }

    def _make_report(self, index: int, price: str, members: list[int], state: str) -> Json:
        proven_ms = 1000 * (self.network.round(index) + 2)
        settled_ms = proven_ms + 1000 * SETTLE_S
        is_proven = state != "signing"
        is_settled = state in ("settled", "stored")
        return {
            "id": f"0x{index:064x}",
            "price": price,
            "signers": [self.addresses[member] for member in members],
            "receipts": [],
            "provenAt": format_ms(proven_ms) if is_proven else None,
            "settlesAt": format_ms(settled_ms) if is_proven else None,
            "settledAt": format_ms(settled_ms) if is_settled else None,
            "storedAt": format_ms(settled_ms + 200) if state == "stored" else None,
        }

    def _sign_round(self, record: Json) -> Json:
        members = [self.addresses.index(address) for address in record["reports"][0]["signers"]]
        return self.make_price(self._find_index(record), self._observations, members)

    def _find_index(self, record: Json) -> int:
        index: int = (record["round"] - self.document.start) // INTERVAL_S
        return index

    def _emit_report_event(self, record: Json, name: str, member: int | None) -> None:
        report = record["reports"][0]
        data = {
            "id": report["id"],
            "price": report["price"],
            "signers": len(report["signers"]),
            "needed": record["needed"],
        }
        if member is not None:
            data["member"] = self.addresses[member]
        self.emit(name, self._describe(record, **data))

    def _describe(self, record: Json, **more: Any) -> Json:
        return {"pair": self.pair, "round": record["round"], "time": record["time"]} | more

    def _move_market(self) -> None:
        self._value *= 1 + self._rng.gauss(0, 0.00022)

    def _sample_price(self, member: int) -> int:
        """Return the market price plus random noise and the member's configured deviation."""
        value = self._value * (1 + self._rng.gauss(0, 0.00013) + self.deviations.get(member, 0))
        return int(value * 10**18) // self._tick * self._tick


@cache  # every test signs the same history
def _make_rows(
    network: SampleNetwork,
    index: int,
    observations: tuple[tuple[int, int], ...],
    members: tuple[int, ...],
) -> tuple[StoredRow, ...]:
    def widen(price: int) -> tuple[int, ...]:
        """Return the price and any edges in the document's order: the high one is first."""
        prices = (price, price + price * 6 // 10_000, price - price * 5 // 10_000)
        return prices[: len(network.document.pairs)]

    prices = widen(_find_median(price for _, price in observations))
    report = network.report(index, prices=prices)
    signed = SignedReport(
        report,
        pack_prices(prices),
        tuple(network.sign(report, member) for member in members),
        tuple(network.observation(one, index, prices=widen(price)) for one, price in observations),
    )
    return network.rows(signed)


def _describe_band(row: StoredRow, high: StoredRow, low: StoredRow) -> Json:
    edges = {
        side: {"price": format_price(edge.price), "proof": [f"0x{one.hex()}" for one in edge.proof]}
        for side, edge in (("low", low), ("high", high))
    }
    confidence = compute_confidence(row.price, low.price, high.price)
    return edges | {"confidence": format_price(confidence)}


def _find_median(prices: Iterable[int]) -> int:
    ordered = sorted(prices)
    return (ordered[(len(ordered) - 1) // 2] + ordered[len(ordered) // 2]) // 2
