"""Rows and digests in a real Postgres, compared with a plain implementation of the protocol."""

from __future__ import annotations

import json
import random
from decimal import Decimal
from hashlib import sha256
from typing import Any

import asyncpg
import pytest
from msgspec.structs import replace

from gossip_price.adapters.postgres.audit import read_digests
from gossip_price.adapters.postgres.insert import INSERT_PRICES, to_columns
from gossip_price.crypto import keccak256
from gossip_price.network.keys import format_address
from gossip_price.proofs.leaders import order_leaders
from gossip_price.proofs.merkle import compute_leaf, hash_pair
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.row_digest import compute_rows_digest
from gossip_price.proofs.types import PRICE_MAX, DigestQuery, SignedReport, unpack_prices
from support.protocol.networks import SampleNetwork, make_network

READ = """
SELECT id, price::text, pair, proof, observed, round, epoch, prices, sign_data, first_signer,
       (extract(epoch FROM lastsigned_time) * 1000)::bigint AS last_signed_ms, writer
FROM prices WHERE round = $1
"""


def draw_prices(rng: random.Random, count: int) -> tuple[int, ...]:
    """Return prices of every magnitude, of which some are missing and some repeat."""
    prices = [
        rng.choice((0, 1, 10**18, PRICE_MAX, rng.randrange(10**9) * 10 ** rng.randrange(20)))
        for _ in range(count)
    ]
    prices[rng.randrange(count)] = rng.randint(1, PRICE_MAX)
    return tuple(prices)


def draw_report(rng: random.Random, network: SampleNetwork, index: int) -> SignedReport:
    count = len(network.document.pairs)
    signers = tuple(rng.sample(range(4), rng.choice((3, 4))))
    signed = network.signed(index, members=signers, prices=draw_prices(rng, count), observers=())
    observations = tuple(
        network.observation(member, index, prices=draw_prices(rng, count))
        for member in rng.sample(range(4), rng.randrange(5))
    )
    return replace(signed, observations=observations)


def to_decimal(price: int) -> str:
    return f"{Decimal(f'{price}e-18'):.18f}".rstrip("0").rstrip(".")


def list_expected(network: SampleNetwork, signed: SignedReport, writer: int) -> list[Any]:
    """Return the columns of a report's rows, each computed on its own."""
    document = network.document
    record = network.record(signed)
    names = [format_address(address) for address in document.addresses]
    priced = [(at, price) for at, price in enumerate(unpack_prices(signed.prices)) if price]
    leaves = [compute_leaf(document.pairs[at], price) for at, price in priced]
    nodes = [b""] * (len(leaves) - 1) + sorted(leaves, reverse=True)
    for node in reversed(range(len(leaves) - 1)):
        nodes[node] = hash_pair(nodes[2 * node + 1], nodes[2 * node + 2])
    signers = {document.addresses[one.member]: one.signature for one in signed.signatures}
    leaders = order_leaders(document, signed.report.round)
    rows = []
    for (at, price), leaf in zip(priced, leaves, strict=True):
        node = nodes.index(leaf)
        proof = []
        while node:
            proof.append("0x" + nodes[node + 1 if node % 2 else node - 1].hex())
            node = (node - 1) // 2
        seen = sorted((one.member, unpack_prices(one.prices)[at]) for one in signed.observations)
        observed = [{"member": names[by], "price": to_decimal(p) if p else None} for by, p in seen]
        rows.append(
            {
                "id": "0x" + keccak256(record.id + leaf).hex(),
                "price": to_decimal(price),
                "pair": document.pairs[at],
                "proof": proof,
                "observed": observed or None,
                "round": signed.report.round,
                "epoch": "0x" + document.hash.hex(),
                "prices": "0x" + nodes[0].hex(),
                "sign_data": [
                    {"signer": format_address(signer), "signature": "0x" + signature.hex()}
                    for signer, signature in sorted(signers.items())
                ],
                "first_signer": format_address(next(one for one in leaders if one in signers)),
                "last_signed_ms": record.last_signed_ms,
                "writer": names[writer],
            }
        )
    return rows


def digest(rows: list[Any]) -> bytes:
    hashes = []
    for row in rows:
        bounds = f"[1:{len(row['proof'])}]" if row["proof"] else ""
        line = f"{row['id']} {row['pair']} {row['price']} {bounds}{{{','.join(row['proof'])}}}"
        hashes.append(sha256(line.encode()).digest())
    return sha256(b"".join(sorted(hashes))).digest()


@pytest.mark.parametrize("pairs", [1, 2, 7, 64, 101])
async def test_batch_of_reports_has_the_expected_columns_and_digests(
    pairs: int, sql: asyncpg.Connection
) -> None:
    rng = random.Random(pairs)  # noqa: S311
    network = make_network(4, pairs=tuple(f"P{number:03}-USD" for number in range(pairs)))
    document = network.document
    reports = [draw_report(rng, network, at) for at in range(4)]
    rows = [row for at, one in enumerate(reports) for row in network.rows(one, writer=at)]

    inserted = await sql.fetch(INSERT_PRICES, *to_columns(rows))

    assert [one["id"] for one in inserted] == sorted("0x" + row.id.hex() for row in rows)
    for writer, signed in enumerate(reports):
        record = network.record(signed)
        round_ = signed.report.round
        expected = list_expected(network, signed, writer)
        stored = {one["id"]: dict(one) for one in await sql.fetch(READ, round_)}
        for row in stored.values():
            row |= {name: row[name] and json.loads(row[name]) for name in ("observed", "sign_data")}
        assert stored == {row["id"]: row for row in expected}
        (found,), _ = await read_digests(sql, DigestQuery(round_, round_, 999, 9, 4), 10)
        assert (found.digest, len(found.quorums)) == (digest(expected), 1)
        assert compute_rows_digest(record.id, document.pairs, signed.prices) == found.digest
        singles = [row for pair in document.pairs for row in make_rows(record, document, b"", pair)]
        assert tuple(singles) == make_rows(record, document, b"")


async def test_digest_lists_every_quorum_of_interleaved_reports(sql: asyncpg.Connection) -> None:
    rng = random.Random(0)  # noqa: S311
    network = make_network(4, pairs=tuple(f"P{number:03}-USD" for number in range(12)))
    quorums = ((0, 1, 2), (1, 2, 3), (0, 1, 2, 3))
    rows = []
    expected = {}
    for price in range(1, 9):
        variants = [network.rows(network.signed(0, price, members)) for members in quorums]
        usual, odd = rng.sample(variants, 2)
        chosen = [(odd if at == price and price % 2 else usual)[at] for at in range(12)]
        expected["0x" + usual[0].report.prices.hex()] = 1 + price % 2
        rows += chosen
    await sql.execute(INSERT_PRICES, *to_columns(rows))

    round_ = network.round(0)
    found, _ = await read_digests(sql, DigestQuery(round_, round_, 999, 99, 4), 10)

    assert {one.root: len(one.quorums) for one in found} == expected
