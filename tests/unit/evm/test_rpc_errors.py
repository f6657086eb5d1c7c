"""Classification of the clients' error messages, and redaction of the endpoint's URL."""

from __future__ import annotations

import json
from base64 import b64encode
from urllib.parse import quote

import pytest

from gossip_price.adapters.sources.credentials import find_keys
from gossip_price.evm.redaction import redact_url
from gossip_price.evm.rpc_errors import Cause, classify

#: Messages of geth and its forks, Nethermind, Besu, Erigon, Reth and anvil.
MESSAGES = {
    Cause.ALREADY_KNOWN: (
        "already known|AlreadyKnown|Known transaction|ALREADY_EXISTS: already known"
        "|existing txn with same hash|transaction already imported"
    ),
    Cause.NONCE_USED: (
        "nonce too low: next nonce 5, tx nonce 4|Nonce too low|invalid transaction nonce"
        "|OldNonce, Current nonce: 5, nonce of rejected tx: 4"
    ),
    Cause.REPLACEMENT_UNDERPRICED: (
        "replacement transaction underpriced|ReplacementNotAllowed|OwnNonceAlreadyUsed"
        "|INTERNAL_ERROR: could not replace existing tx"
    ),
    Cause.UNDERPRICED: (
        "transaction underpriced|transaction gas price below minimum|FeeTooLowToCompete"
        "|Gas price below configured minimum gas price|Gas price below current base fee"
        "|fee too low|max fee per gas less than block base fee|gas price too low"
    ),
    Cause.INSUFFICIENT_FUNDS: (
        "insufficient funds for gas * price + value|InsufficientFunds, Account balance: 0"
        "|Upfront cost exceeds account balance|not enough funds for gas"
    ),
    Cause.TOO_LARGE: (
        "exceeds block gas limit|oversized data: transaction size 140000, limit 131072"
        "|GasLimitExceeded|gas limit reached|transaction too large|gas limit is too high"
        "|Transaction gas limit cap exceeded|Transaction fee cap exceeded|RLPTooLong"
        "|tx fee (1.20 ether) exceeds the configured cap (1.00 ether)"
    ),
    Cause.GAS_TOO_LOW: "intrinsic gas too low|Intrinsic gas exceeds gas limit|IntrinsicGas",
    Cause.TYPE_UNSUPPORTED: (
        "transaction type not supported|unsupported transaction type|Invalid transaction type"
        "|fork supporting this transaction type is not activated yet"
    ),
    Cause.REVERTED: "execution reverted|Execution reverted|VM execution error revert",
    Cause.BEHIND: "header not found|Unknown block|World state unavailable|node is syncing",
    Cause.RATE_LIMITED: "rate limit exceeded|Too Many Requests|limit exceeded",
    Cause.UNAVAILABLE: "Timeout expired|502 Bad Gateway",
    Cause.OTHER: "txpool is full|invalid sender|unknown transaction|nonce too high",
}


@pytest.mark.parametrize("cause", Cause)
def test_messages_of_the_major_clients_are_classified(cause: Cause) -> None:
    messages = MESSAGES[cause].split("|")
    assert {one: classify(-32000, one) for one in messages} == dict.fromkeys(messages, cause)


@pytest.mark.parametrize("key", ["zqxj", "zqxjKey-withoutDigs", "zqxj+é/ \\'<key"])
@pytest.mark.parametrize(
    "template",
    ["h/v2/{}", "h/{}/rpc", "h?key={}", "h?{}", "me:{}@h", "{}@h", "h/a;{}"],
)
def test_no_form_of_a_key_survives(template: str, key: str) -> None:
    url = "https://" + template.format(quote(key, safe=""))
    echoes = (url, repr(url), key, key.upper(), ascii(key), json.dumps(key), quote(key), key[:9])
    for echo in echoes:
        assert "zqxj" not in redact_url(f"bad key {echo} at eth_call", url).lower(), echo


def test_subdomains_basic_credentials_and_other_urls_are_redacted() -> None:
    url = "https://me:pw@zqxjzqxj.eth.example.com/eth"
    text = f"zqxjzqxj.eth.example.com {b64encode(b'me:pw').decode()} http://b/other eth_call"
    assert redact_url(text, url) == "***.***.example.com *** <URL> eth_call"


def test_price_sources_key_needs_no_digit() -> None:
    assert find_keys("https://h/v2/madeUpKey-withoutDigs") == ["madeUpKey-withoutDigs"]
