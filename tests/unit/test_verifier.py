"""Tests the public Python verifier and the eth-account example."""

from __future__ import annotations

import json
import subprocess
import sys
from dataclasses import replace
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path
from typing import Any

import msgspec
import pytest

from gossip_price.crypto import sign
from gossip_price.formats.price_json import make_price
from gossip_price.network.keys import format_address
from gossip_price.proofs.handover import compute_handover_digest
from gossip_price.verifier import PriceFormatError, UndecidedError, UnprovenError, verify
from support.api.response_json import make_epochs
from support.protocol.networks import PAIR, SampleNetwork, make_network

ROOT = Path(__file__).resolve().parents[2]
NETWORK = make_network(4)
TRUST = "0x" + NETWORK.document.hash.hex()


def make(network: SampleNetwork = NETWORK, index: int = 0) -> dict[str, Any]:
    (row,) = network.rows(network.signed(index, 2_500_100_000_000_000_000_000))
    made: dict[str, Any] = json.loads(msgspec.json.encode(make_price(row, network.document)))
    return made


def test_verifies_price_given_as_mapping_text_or_bytes() -> None:
    signers = tuple(format_address(one) for one in NETWORK.document.addresses[:3])
    began = datetime.fromtimestamp(NETWORK.round(0), UTC)
    for given in (make(), json.dumps(make()), json.dumps(make()).encode()):
        assert verify(given, trust=TRUST) == (PAIR, Decimal("2500.1"), began, signers)


def test_verifies_price_with_one_character_symbols() -> None:
    document = msgspec.structs.replace(NETWORK.document, protocol=2, pairs=("S-W",))
    price = make(replace(NETWORK, document=document))
    assert verify(price, trust="0x" + document.hash.hex())[:2] == ("S-W", Decimal("2500.1"))


def test_verification_error_names_the_failed_rule() -> None:
    with pytest.raises(UnprovenError, match="wrong_root"):
        verify({**make(), "price": "2500.2"}, trust=TRUST)
    with pytest.raises(UnprovenError, match="wrong_time"):
        verify({**make(), "time": "2027-01-16T00:00:15Z"}, trust=TRUST)
    with pytest.raises(UnprovenError, match="is not a valid date"):
        verify(make(index=10**11), trust=TRUST)
    with pytest.raises(PriceFormatError, match="signatures"):
        verify({key: part for key, part in make().items() if key != "signatures"}, trust=TRUST)


def test_later_epoch_is_trusted_only_with_a_handover() -> None:
    later = NETWORK.follow(start_index=5, members=5)
    with pytest.raises(UndecidedError):
        verify(make(later), trust=TRUST)
    digest = compute_handover_digest(NETWORK.document, later.document)
    pairs = zip(NETWORK.document.addresses, NETWORK.signing_secrets, strict=True)
    handover = tuple((address, sign(secret, digest)) for address, secret in pairs)
    epochs = msgspec.json.encode(make_epochs({NETWORK.document: handover, later.document: None}))
    assert verify(make(later), trust=TRUST, epochs=epochs).pair == PAIR


def test_verifier_works_without_package_extras() -> None:
    """Blocks the imports that a plain `pip install .` would not provide."""
    blocked = ("libp2p", "asyncpg", "httpx", "starlette", "uvicorn", "sqlalchemy", "rlp", "rich",
               "prometheus_client", "cryptography", "kopf", "kubernetes", "aiohttp")  # fmt: skip
    program = (
        f"import sys; sys.modules.update(dict.fromkeys({blocked!r}))\n"
        "from gossip_price.verifier import verify\n"
        f"print(verify(sys.stdin.read(), trust={TRUST!r}).price)"
    )
    done = subprocess.run(
        [sys.executable, "-c", program],
        input=json.dumps(make()), capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert (done.stdout, done.stderr) == ("2500.1\n", "")


@pytest.mark.slow
def test_eth_account_recovers_the_same_signers() -> None:
    done = subprocess.run(
        [sys.executable, str(ROOT / "examples" / "verify_with_eth_account.py")],
        input=json.dumps(make()), capture_output=True, text=True, check=True,
    )  # fmt: skip
    signers = (format_address(one) for one in NETWORK.document.addresses[:3])
    assert done.stdout.splitlines() == [f"{signer} signed" for signer in signers]
