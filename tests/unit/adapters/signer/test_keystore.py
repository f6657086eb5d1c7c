"""Encrypted V3 keystores."""

import hashlib
import json
import os
import resource
import sys
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.ciphers import Cipher
from cryptography.hazmat.primitives.ciphers.algorithms import AES
from cryptography.hazmat.primitives.ciphers.modes import CTR

from gossip_price.adapters.keyfiles import KeyFileError
from gossip_price.adapters.signer import keystore
from gossip_price.adapters.signer.keystore import read_keystore, read_password
from gossip_price.crypto import get_address, keccak256
from support.signers.keystores import PASSWORD, RECORDED, write_keystore, write_password

SECRET = bytes.fromhex("7a" * 32)


def edit(directory, change, kdf="scrypt"):
    write_keystore(directory, SECRET, kdf)
    path = directory / "signing.json"
    fields = json.loads(path.read_text())
    change(fields)
    path.write_text(json.dumps(fields))
    return path


def set_cost(**cost):
    return lambda fields: fields["crypto"]["kdfparams"].update(cost)


def test_vector_of_the_web3_secret_storage_definition(tmp_path):
    salt = "ae3cd4e7013836a3df6bd7241b12db061dbe2c6785853cce422d148a624ce0bd"
    encrypted = {
        "cipher": "aes-128-ctr",
        "cipherparams": {"iv": "6087dab2f9fdbbfaddc31a909735c1e6"},
        "ciphertext": "5318b4d5bcd28de64ee5559e671353e16f075ecae9f99c7a79a38af5f869aa46",
        "kdf": "pbkdf2",
        "kdfparams": {"c": 262144, "dklen": 32, "prf": "hmac-sha256", "salt": salt},
        "mac": "517ead924a9d0dc3124507e3393d175ce3ff7c1e96529c6c555ce9e51205e9b2",
    }
    (tmp_path / "k").write_text(json.dumps({"crypto": encrypted, "version": 3}))
    secret = read_keystore(tmp_path / "k", b"testpassword")
    assert secret.hex() == "7a28b5ba57c53603b0b07b56bba752f7784bf506fa95edc395f5cf6c7514fe9d"


@pytest.mark.parametrize(
    ("tool", "line", "address"),
    [
        ("cast-1.7.1", "pa\u0308ss\u00b2 \r\n", "3e20ab25eb721dd4b691516238df14f0f5d3f7a3"),
        ("ethers-6.17.0", "pa\u0308ss\u00b2 \r\n", "3e20ab25eb721dd4b691516238df14f0f5d3f7a3"),
        ("go-ethereum-1.17.10", "\ufeffwörd\r\n", "e3ef701e56af98ca78d79d7ca16679aef5623adb"),
    ],
)
def test_keystore_of_another_tool_opens_with_the_same_password_file(tmp_path, tool, line, address):
    """cast drops trailing spaces, ethers normalises, and geth keeps a byte order mark."""
    password = read_password(write_password(tmp_path, line))
    assert get_address(read_keystore(RECORDED / f"{tool}.json", password)).hex() == address


def test_key_without_its_leading_zeros_is_padded(tmp_path):
    """Early versions of geth encrypted the key as an integer of minimal length."""
    derived = hashlib.pbkdf2_hmac("sha256", b"word", b"\0", 1)
    ciphertext = Cipher(AES(derived[:16]), CTR(bytes(16))).encryptor().update(SECRET[1:])
    encrypted = {
        "cipherparams": {"iv": "00" * 16},
        "ciphertext": ciphertext.hex(),
        "kdfparams": {"c": 1, "dklen": 32, "prf": "hmac-sha256", "salt": "00"},
        "mac": keccak256(derived[16:] + ciphertext).hex(),
    }
    path = edit(
        tmp_path, lambda one: one.update(address="", crypto=one["crypto"] | encrypted), "pbkdf2"
    )
    assert read_keystore(path, b"word") == b"\0" + SECRET[1:]


@pytest.mark.parametrize(
    ("kdf", "change", "message"),
    [
        ("scrypt", set_cost(n=32), "the password is wrong"),
        ("scrypt", set_cost(n=1 << 30), "n·r·p at most"),
        ("scrypt", set_cost(n=1000), "power of two"),
        ("scrypt", set_cost(r=1 << 20), "kdfparams.r"),
        ("scrypt", set_cost(dklen=1 << 30), "kdfparams.dklen"),
        ("scrypt", set_cost(salt="xyz"), "kdfparams.salt"),
        ("pbkdf2", set_cost(c=10**9), "kdfparams.c"),
        ("pbkdf2", set_cost(prf="hmac-md5"), "kdfparams.prf"),
        ("scrypt", lambda fields: fields.update(version=4), "version"),
        ("scrypt", lambda fields: fields["crypto"].update(cipher="aes-128-cbc"), "crypto.cipher"),
        (
            "scrypt",
            lambda fields: fields["crypto"].update(cipherparams={"iv": "0" * 32}),
            "damaged",
        ),
    ],
)
def test_unusable_keystore_is_refused(tmp_path, kdf, change, message):
    with pytest.raises(KeyFileError, match=message):
        read_keystore(edit(tmp_path, change, kdf), PASSWORD.encode())


@pytest.mark.parametrize(
    "text", [SECRET.hex(), f'"{SECRET.hex()}"', "", '{"a":' + "[" * 50_000], ids=len
)
def test_other_file_is_refused_without_being_quoted(tmp_path, text):
    (tmp_path / "k").write_text(text)
    with pytest.raises(KeyFileError, match="not a supported V3 keystore") as raised:
        read_keystore(tmp_path / "k", b"")
    assert "7a7a" not in str(raised.value)


def test_memory_limit_is_reported_before_the_kernel_enforces_it(tmp_path, monkeypatch):
    (tmp_path / "limit").write_text(f"{256 << 20}\n")
    monkeypatch.setattr(keystore, "MEMORY_LIMIT_FILES", (tmp_path / "absent", tmp_path / "limit"))
    with pytest.raises(KeyFileError, match="limited to 256 MiB; remedy: raise the memory limit"):
        read_keystore(edit(tmp_path, set_cost(n=1 << 18)), PASSWORD.encode())
    (tmp_path / "limit").write_text("max\n")
    assert read_keystore(edit(tmp_path, set_cost()), PASSWORD.encode()) == SECRET


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's memory limits")
def test_failed_allocation_is_not_a_wrong_password(tmp_path):
    path = edit(tmp_path, set_cost(n=1 << 20))
    used = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()
    limits = resource.getrlimit(resource.RLIMIT_AS)
    resource.setrlimit(resource.RLIMIT_AS, (used + (512 << 20), limits[1]))
    try:
        with pytest.raises(KeyFileError, match="needs 1024 MiB of memory"):
            read_keystore(path, PASSWORD.encode())
    finally:
        resource.setrlimit(resource.RLIMIT_AS, limits)


@pytest.mark.parametrize("ending", ["", "\n", "\r\n", "\nanother line\n"])
def test_password_is_the_first_line_with_its_spaces(tmp_path, ending):
    assert read_password(write_password(tmp_path, PASSWORD + ending)) == PASSWORD.encode()


def test_password_may_come_from_a_pipe(tmp_path):
    reader, writer = os.pipe()
    os.write(writer, b"word\n")
    os.close(writer)
    assert read_password(tmp_path / f"/dev/fd/{reader}") == b"word"
    os.close(reader)


def test_password_file_must_be_private_and_is_not_named_if_missing(tmp_path):
    write_password(tmp_path).chmod(0o644)
    with pytest.raises(KeyFileError, match="chmod 600"):
        read_password(tmp_path / "password")
    with pytest.raises(KeyFileError, match="No such file") as raised:
        read_password(tmp_path / "zqxj")
    assert "zqxj" not in str(raised.value)
