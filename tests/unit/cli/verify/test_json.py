"""`gossip-price verify` on JSON input: prices, trust options and malformed input."""

from __future__ import annotations

import io
import json
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
from msgspec import structs

from gossip_price import crypto
from gossip_price.cli import run
from gossip_price.cli.verify import PROVEN, UNDECIDED, UNPROVEN
from gossip_price.formats.price_json import make_price
from gossip_price.network.document import ZERO_HASH, Document, Member
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import compute_peer_id, format_address
from gossip_price.proofs.handover import Handover
from support.api.response_json import make_epochs
from support.protocol.crafted import hand_over
from support.protocol.networks import SampleNetwork, make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
ROWS = NETWORK.many_rows(2)
TRUST = ("--trust", NETWORK.document.hash.hex())


def show(index: int, **changes: Any) -> dict[str, Any]:
    """Return a price in the API's format, with `changes` applied."""
    return make_price(ROWS[index], NETWORK.document) | changes


FIRST = show(0)
SHAPES: dict[str, Callable[[Any], str]] = {
    "one": json.dumps,
    "one over many lines": lambda price: json.dumps(price, indent=2),
    "the API's list": lambda price: json.dumps({"prices": [show(1), price], "next": None}),
    "a bare array": lambda price: json.dumps([show(1), price]),
    "a bare array over many lines": lambda price: json.dumps([show(1), price], indent=2),
    "lines": lambda price: f"{json.dumps(show(1))}\n{json.dumps(price)}\n",
}


@pytest.fixture
def verify(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Any:
    """Return a function that verifies text on stdin and returns the exit code and all output."""

    def verify(text: str, *options: str) -> tuple[int, str]:
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
        code = run(["verify", "-", *options])
        output = capsys.readouterr()
        return code, output.out + output.err

    return verify


@pytest.mark.parametrize("shape", SHAPES)
def test_api_output_is_proven(verify: Any, shape: str) -> None:
    code, output = verify(SHAPES[shape](FIRST), *TRUST)
    assert code == PROVEN
    assert "all proven" in output


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize(
    ("field", "value", "reason"),
    [
        ("price", "9999", "wrong_root"),
        ("pair", "ETH-USD", "wrong_root"),
        ("proof", [], "wrong_root"),
        ("id", show(1)["id"], "wrong_id"),
        ("signatures", FIRST["signatures"][:2], "few_signers"),
        ("time", "2031-01-01T00:00:00Z", "wrong_time"),
        ("time", FIRST["time"].replace("Z", "+01:00"), "wrong_time"),
        ("time", "\x1b[2J", "wrong_time"),
    ],
)
def test_tampered_price_is_not_proven(
    verify: Any, shape: str, field: str, value: Any, reason: str
) -> None:
    tampered = show(0, **{field: value})
    code, output = verify(SHAPES[shape](tampered))
    assert code == UNPROVEN
    assert f"NOT PROVEN {tampered['id']}\n  {reason}: " in output
    assert "\x1b" not in output


def test_ignores_unsigned_fields(verify: Any) -> None:
    changed = show(0, observed="?", local=None, state=7, more={})
    assert verify(json.dumps(changed), *TRUST)[0] == PROVEN


def test_accepts_equivalent_timestamp_formats(verify: Any) -> None:
    moment = FIRST["time"].replace("Z", ".000+00:00")
    assert verify(json.dumps(show(0, time=moment)), *TRUST)[0] == PROVEN


def follow(network: SampleNetwork, keys: str) -> SampleNetwork:
    """Return the next epoch, with one member per letter in `keys`; the letter seeds its key."""
    following = network.follow(start_index=8, members=len(keys))
    secrets = sorted((crypto.keccak256(key.encode()) for key in keys), key=crypto.get_address)
    members = tuple(
        Member(format_address(crypto.get_address(secret)), compute_peer_id(secret))
        for secret in secrets
    )
    document = structs.replace(following.document, members=members)
    return SampleNetwork(document, tuple(secrets), ())


def make_chain() -> list[SampleNetwork]:
    """Return epochs that grow from four to six members, rotate one key and shrink to four."""
    chain = [follow(make_network(4), "abcd")]
    first = structs.replace(chain[0].document, epoch=1, previous=ZERO_HASH)
    chain = [SampleNetwork(first, chain[0].signing_secrets, ())]
    for keys in ("abcde", "abcdef", "abcde", "Abcde", "Abcd"):
        chain.append(follow(chain[-1], keys))
    return chain


CHAIN = make_chain()
EpochChain([network.document for network in CHAIN])  # raises if the chain is invalid
TODAY = json.dumps(make_price(CHAIN[-1].many_rows(1)[0], CHAIN[-1].document))
OLD = json.dumps(make_price(CHAIN[0].many_rows(1)[0], CHAIN[0].document))


def write_epochs(directory: Path, signers: int = 6, *, without: int | None = None) -> str:
    """Write an /api/v1/epochs response with at most `signers` signatures per handover."""
    epochs: dict[Document, Handover | None] = {CHAIN[-1].document: ()}
    for network, following in pairwise(CHAIN):
        quorum = min(signers, network.document.minimum_signers)
        epochs[network.document] = hand_over(network, following, range(quorum))
    if without is not None:
        del epochs[CHAIN[without].document]
    path = directory / "epochs.json"
    path.write_text(json.dumps(make_epochs(epochs)))
    return str(path)


def get_hash(index: int) -> str:
    return "0x" + CHAIN[index].document.hash.hex()


def test_trusting_any_epoch_proves_old_and_current_prices(verify: Any, tmp_path: Path) -> None:
    epochs = write_epochs(tmp_path)
    for index in range(len(CHAIN)):
        for price in (TODAY, OLD, f"{OLD}\n{TODAY}"):
            assert verify(price, "--trust", get_hash(index), "--epochs", epochs)[0] == PROVEN
    document = tmp_path / "document.json"
    document.write_bytes(CHAIN[0].document.canonical)
    assert verify(TODAY, "--network", str(document), "--epochs", epochs)[0] == PROVEN


def test_rejects_epoch_without_handover_quorum(verify: Any, tmp_path: Path) -> None:
    code, output = verify(TODAY, "--trust", get_hash(0), "--epochs", write_epochs(tmp_path, 2))
    assert code == UNPROVEN
    assert "epoch_untrusted: 2 members of epoch 1 signed the handover to epoch 2" in output


@pytest.mark.parametrize(
    ("price", "trusted", "without", "detail"),
    [
        (TODAY, 0, None, "the epoch with the trusted hash is missing"),
        (OLD, 5, None, "the epoch with the trusted hash is missing"),
        (TODAY, 0, 2, "epoch 3"),
        (f"{OLD}\n{TODAY}", None, None, "epoch 1"),
    ],
)
def test_undecided_price_names_missing_data_and_the_fix(
    verify: Any, tmp_path: Path, price: str, trusted: int | None, without: int | None, detail: str
) -> None:
    trust = () if trusted is None else ("--trust", get_hash(trusted))
    epochs = () if without is None else ("--epochs", write_epochs(tmp_path, without=without))
    code, output = verify(price, *trust, *epochs)
    assert code == UNDECIDED
    assert "NOT DECIDED" in output
    assert detail in output
    assert "pass --epochs FILE" in output
    code, output = verify(price, *trust, *epochs, "--json")
    assert code == UNDECIDED
    result = json.loads(output)
    assert (result["proven"], result["failed"], result["undecided"]) == (
        None,
        0,
        price.count("\n") + 1,
    )


@pytest.mark.parametrize("shape", SHAPES)
def test_valid_price_without_trust_is_undecided(verify: Any, shape: str) -> None:
    text = SHAPES[shape](FIRST)
    code, output = verify(text)
    assert code == UNDECIDED
    assert "NOT DECIDED" in output
    assert "--trust HASH" in output
    assert "proven" not in output
    assert NETWORK.document.hash.hex() not in output, "a forger's hash must not be offered"
    code, output = verify(text, "--json")
    assert (code, json.loads(output)["proven"]) == (UNDECIDED, None)


def test_price_without_document_needs_network_option(verify: Any, tmp_path: Path) -> None:
    price = json.dumps(show(0, document=None))
    assert verify(price)[0] == UNDECIDED
    document = tmp_path / "document.json"
    document.write_bytes(NETWORK.document.canonical)
    assert verify(price, "--network", str(document))[0] == PROVEN


@pytest.mark.parametrize("text", ["{}", '{"epochs": [{}]}', "", "[1]"])
def test_error_names_malformed_epochs_file(verify: Any, tmp_path: Path, text: str) -> None:
    path = tmp_path / "epochs.json"
    path.write_text(text)
    code, output = verify(TODAY, "--epochs", str(path))
    assert code == UNDECIDED
    assert f"--epochs {path}: " in output


@pytest.mark.parametrize("text", ["", "\n", "  \n \n"])
def test_empty_input_is_undecided(verify: Any, text: str) -> None:
    code, output = verify(text)
    assert code == UNDECIDED
    assert "could not check: standard input: the input is empty" in output
    assert "curl -fsS" in output
    code, output = verify(text, "--json")
    assert code == UNDECIDED
    assert json.loads(output)["proven"] is None


@pytest.mark.parametrize("text", ['{"prices": [], "next": null}', "[]"])
def test_empty_list_passes_and_is_reported_as_empty(verify: Any, text: str) -> None:
    code, output = verify(text)
    assert code == PROVEN
    assert "there are no prices to verify" in output


API_ERROR = {
    "type": "about:blank",
    "title": "Bad Request",
    "status": 400,
    "detail": "pair: 'XXX\x1b' is not ETH-USD",
    "parameter": "pair",
}


@pytest.mark.parametrize(
    "text", [json.dumps(API_ERROR), json.dumps(API_ERROR, indent=1), json.dumps([API_ERROR])]
)
def test_shows_api_error_found_instead_of_a_price(verify: Any, text: str) -> None:
    code, output = verify(text)
    assert code == UNDECIDED
    assert "error response from a node: Bad Request: pair: 'XXX ' is not ETH-USD" in output
    assert "required field" not in output


def test_missing_file_error_names_it_once_with_the_fix(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = str(tmp_path / "nofile.json")
    assert run(["verify", path]) == UNDECIDED
    output = capsys.readouterr().err
    assert output.count(path) == 1
    assert "no such file; pass a file of prices, or -" in output
    assert "Errno" not in output
    assert run(["verify", str(tmp_path)]) == UNDECIDED
    assert f"{tmp_path}: Is a directory" in capsys.readouterr().err


def test_unreachable_database_error_gives_address_and_hint(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for url, place in (
        ("postgresql://u:secret@127.0.0.1:1/prices", "at 127.0.0.1:1 (Connection refused)"),
        (f"postgresql://u@/prices?host={tmp_path}", f"at the socket in {tmp_path} (No such file"),
    ):
        assert run(["verify", "--database", url]) == UNDECIDED
        output = capsys.readouterr().err
        assert f"could not check: cannot connect to Postgres {place}" in output
        assert "available only while `gossip-price up` (make run) is running" in output
        assert "Errno" not in output
        assert "secret" not in output


def test_no_input_error_lists_the_accepted_inputs(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["verify"]) == UNDECIDED
    assert (
        "pass a file of prices, - for standard input, or --database URL" in capsys.readouterr().err
    )
