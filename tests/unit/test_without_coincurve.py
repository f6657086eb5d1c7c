"""Where coincurve is missing, the same signatures verify, and nothing handles a private key.

These tests hide coincurve. tests/install/test_client.py uses an installation that lacks it.
"""

import importlib
import os
import random
import subprocess
import sys

import pytest
from coincurve import PublicKey

from gossip_price import crypto, pure_recovery
from gossip_price.adapters.keyfiles import make_keys
from gossip_price.crypto import CURVE_ORDER, SignatureError
from gossip_price.system.extras import WITHOUT_COINCURVE
from support.localnet.live_network import ROOT
from support.project.dependencies import list_declared

FIELD_SIZE = 2**256 - 2**32 - 977
HALF = CURVE_ORDER // 2
EDGES = (0, 1, 2, HALF, HALF + 1, CURVE_ORDER - 1, CURVE_ORDER, FIELD_SIZE, 2**256 - 1)
#: The least r above the order that is a point's x, which only a range check refuses.
POINT_ABOVE_ORDER = CURVE_ORDER + 2


def encode(number):
    return number.to_bytes(32, "big")


def pack(r, s, v):
    return encode(r) + encode(s) + bytes([v])


def draw_cases(rng):
    """Yield digests and signatures: a valid one, and what can be made of it."""
    digest = rng.choice([rng.randbytes(32), encode(rng.choice(EDGES))])
    signature = crypto.sign(encode(rng.randrange(1, CURVE_ORDER)), digest)
    r = int.from_bytes(signature[:32], "big")
    s = int.from_bytes(signature[32:64], "big")
    v = signature[64]
    other_v = 55 - v
    yield digest, signature
    yield digest, pack(r, s, other_v)
    yield digest, pack(r, CURVE_ORDER - s, other_v)
    yield digest, pack(r, s, rng.choice([0, 1, 26, 29, 30, 35, 255]))
    yield digest, (int.from_bytes(signature, "big") ^ 1 << rng.randrange(520)).to_bytes(65, "big")
    yield digest, rng.choice([b"", signature[:64], signature + b"\0"])
    yield rng.choice([digest[1:], digest + b"\0"]), signature
    yield digest, pack(rng.choice(EDGES), s, v)
    yield digest, pack(r, rng.choice(EDGES), v)
    yield digest, pack(POINT_ABOVE_ORDER, s, v)
    # With this digest, one v recovers the point at infinity, and the other adds a point to itself.
    nonce = rng.randrange(1, CURVE_ORDER)
    x, _ = PublicKey.from_secret(encode(nonce)).point()
    for parity in (27, 28):
        yield encode(s * nonce % CURVE_ORDER), pack(x, s, parity)


def recover(digest, signature):
    try:
        return crypto.recover(digest, signature)
    except SignatureError as error:
        return str(error)


@pytest.mark.parametrize("seed", range(4))
def test_both_libraries_give_the_same_address_or_error(seed, monkeypatch):
    rng = random.Random(seed)  # noqa: S311 - test data
    cases = [case for _ in range(5) for case in draw_cases(rng)]
    expected = [recover(*case) for case in cases]
    assert {type(one) for one in expected} == {bytes, str}

    monkeypatch.setenv("ECC_BACKEND_CLASS", "eth_keys.backends.CoinCurveECCBackend")
    monkeypatch.delattr(PublicKey, "from_signature_and_message")
    monkeypatch.setattr(crypto, "_HAS_COINCURVE", False)
    monkeypatch.setattr(crypto, "pure_recovery", importlib.reload(pure_recovery), raising=False)
    assert [recover(*case) for case in cases] == expected


def test_each_python_installs_one_library():
    major, minor = WITHOUT_COINCURVE
    for version, library in ((minor - 1, "coincurve"), (minor, "eth-keys")):
        python = {"python_version": f"{major}.{version}"}
        marked = [one for one in list_declared([]) if one.marker]
        assert [one.name for one in marked if one.marker.evaluate(python)] == [library]


#: Runs a program as on a newer Python in which an application has installed eth-keyfile.
PROGRAM = """
import importlib, sys
sys.modules["coincurve"] = None
from gossip_price.system import extras
extras.WITHOUT_COINCURVE = (3, 0)
sys.exit(importlib.import_module(sys.argv.pop(1) + ".__main__").main())
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "gossip_price keys new --data new --password-file password",
        "gossip_price keys encrypt --password-file password",
        "gossip_price network new --data new.d",
        "gossip_price backup eth-usd",
        "gossip_price restore archive",
        "gossip_price up --feed simulated --for 1s",
        "gossip_price simulate --seeds 1",
        "gossip_price_operator",
    ],
)
def test_command_with_keys_says_how_to_build_it_and_writes_no_key(command, tmp_path):
    make_keys(tmp_path)
    (tmp_path / "password").write_text("secret")
    (tmp_path / "password").chmod(0o600)
    before = set(tmp_path.rglob("*.*"))
    environment = {"PYTHONPATH": f"{ROOT}/node:{ROOT}/operator", "PATH": os.environ["PATH"]}
    arguments = [sys.executable, "-c", PROGRAM, *command.split()]
    done = subprocess.run(
        arguments, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
    )
    (line,) = done.stderr.splitlines()
    assert (done.returncode, done.stdout) == (2, "")
    assert line.endswith(" -m gossip_price.install_coincurve")
    assert {path for path in tmp_path.rglob("*.*") if path.name != ".lock"} == before


@pytest.mark.parametrize(
    ("module", "function", "arguments"),
    [
        ("network.keys", "generate_secret", ()),
        ("network.keys", "parse_secret", ("11" * 32,)),
        ("network.keys", "compute_peer_id", (encode(1),)),
        ("crypto", "get_address", (encode(1),)),
        ("crypto", "make_signer", (encode(1),)),
    ],
)
def test_key_can_be_neither_created_nor_read_nor_used(module, function, arguments, monkeypatch):
    monkeypatch.setattr(crypto, "_HAS_COINCURVE", False)
    with pytest.raises(ModuleNotFoundError, match="coincurve"):
        getattr(importlib.import_module(f"gossip_price.{module}"), function)(*arguments)
