"""Signer URIs."""

import pytest
from coincurve import PrivateKey

from gossip_price.crypto import get_address
from gossip_price.parsing.signer_uri import SignerUri, SignerUriError

SECRET = bytes.fromhex("7a" * 32)
PUBLIC = PrivateKey(SECRET).public_key.format(compressed=False)
KEY = f"key=0x{get_address(SECRET).hex()}"
ARN = "arn:aws:kms:eu-west-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab"


@pytest.mark.parametrize(
    ("text", "host", "port", "files"),
    [
        ("file:a%3Fb+c%25", None, None, ("/keys/a?b+c%",)),
        ("file:///run/key", None, None, ("/run/key",)),
        ("keystore:k.json?password-file=/run/p", None, None, ("/keys/k.json", "/run/p")),
        (f"awskms:{ARN}", None, 443, ()),
        ("awskms:alias/a?endpoint=http://kms:4566&credentials-file=c", "kms", 4566, ("/keys/c",)),
        (f"web3signer:http://signer/a%20b?{KEY}", "signer", 80, ()),
        (f"web3signer:https://[::1]:9000?{KEY}&ca-file=a%26b", "::1", 9000, ("/keys/a&b",)),
    ],
)
def test_host_port_and_files(text, host, port, files):
    uri = SignerUri.parse(text).resolve("/keys")
    assert (uri.host, uri.port, uri.files) == (host, port, files)
    assert SignerUri.parse(str(uri)) == uri


@pytest.mark.parametrize("key", [get_address(SECRET), PUBLIC, PUBLIC[1:]])
def test_address_or_public_key_selects_the_key(key):
    assert SignerUri.parse(f"web3signer:http://a?key=0x{key.hex()}").address == get_address(SECRET)


def test_region_comes_from_the_arn():
    assert SignerUri.parse(f"awskms:{ARN}").region == "eu-west-1"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (SECRET.hex(), "must be one of file:PATH"),
        (f"file:0x{SECRET.hex()}", "looks like a private key"),
        (f"web3signer:http://a?key=0x{SECRET.hex()}", "looks like a private key"),
        ("file:", "incomplete"),
        ("file://a/b", "write file:/absolute/path"),
        ("file:a%00", "control character"),
        ("file:" + "a" * 3000, "longer than 2048"),
        ("keystore:a", "keystore:PATH?password-file=PATH"),
        ("keystore:a?password=7a7a", "only these options: password-file"),
        ("keystore:a?password-file=a&password-file=b", "exactly one value"),
        ("awskms:oracle", "alias/NAME"),
        ("awskms:alias/a?region=evil.example/", "such as eu-west-1"),
        (f"awskms:{ARN}?region=us-east-1", "differs"),
        ("awskms:alias/a?endpoint=kms:443", "must have the form"),
        (f"web3signer:http://a:70000?{KEY}", "must have the form"),
        (f"web3signer:http://a#b?{KEY}", "must have the form"),
        (f"web3signer:http://me:7a7a@a?{KEY}", "user name or password"),
        ("web3signer:http://a?key=0x12", "must be an address"),
        (f"web3signer:http://a?{KEY}&ca-file=a", "need an https:// URL"),
        (f"web3signer:https://a?{KEY}&key-file=a", "needs a cert-file"),
    ],
    ids=lambda text: text[:30],
)
def test_invalid_uri_is_explained_but_not_quoted(text, message):
    with pytest.raises(SignerUriError) as raised:
        SignerUri.parse(text)
    assert message in str(raised.value)
    assert "7a7a" not in str(raised.value)
