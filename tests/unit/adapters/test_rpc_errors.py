"""Classification of the clients' error messages."""

from __future__ import annotations

import pytest

from gossip_price.adapters.rpc_errors import Cause, classify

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
        "|Transaction gas limit cap exceeded|RLPTooLong"
    ),
    Cause.FEE_CAP: (
        "Transaction fee cap exceeded|tx fee (1.20 ether) exceeds the configured cap (1.00 ether)"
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
