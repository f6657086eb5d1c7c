"""Redaction of the keys in URLs."""

from __future__ import annotations

import json
from base64 import b64encode
from urllib.parse import quote

import pytest

from gossip_price.parsing.redaction import redact_url, show_url


@pytest.mark.parametrize("key", ["zqxj", "zqxjKey-withoutDigs", "zqxj+é/ \\'<key"])
@pytest.mark.parametrize(
    "template",
    ["h/v2/{}", "h/{}/rpc", "h?key={}", "h?{}", "me:{}@h", "{}@h", "h/a;{}", "me:{}/x@h"],
)
def test_no_form_of_a_key_survives(template: str, key: str) -> None:
    url = "https://" + template.format(quote(key, safe=""))
    echoes = (url, repr(url), key, key.upper(), ascii(key), json.dumps(key), quote(key), key[:9])
    for echo in echoes:
        hidden = redact_url(f"bad key {echo} at eth_call", "https://other", url)
        assert "zqxj" not in hidden.lower(), echo
    assert show_url(url) in ("https://h", "https://***")


def test_subdomains_basic_credentials_and_other_urls_are_redacted() -> None:
    url = "https://me:pw@zqxjzqxj.eth.example.com/eth"
    text = f"zqxjzqxj.eth.example.com {b64encode(b'me:pw').decode()} http://b/other eth_call"
    assert redact_url(text, url) == "***.***.example.com *** <URL> eth_call"


def test_text_without_a_secret_is_unchanged() -> None:
    assert redact_url("status 503: busy", "http://h:8080/") == "status 503: busy"


def test_run_of_backslashes_is_shortened_and_does_not_shield_a_key() -> None:
    run = "\\" * 3000
    kept = "\\" * 64
    assert redact_url(f"{run} zq{run}xj{run}Key", "https://h/zqxjKey") == f"{kept} ***"


def test_small_numbers_are_secret_only_in_the_userinfo() -> None:
    url = "https://me:77@h/1/2468?limit=500"
    assert redact_url("status 500 at 10.0.0.1: 77 2468", url) == "status 500 at 10.0.0.1: *** ***"
