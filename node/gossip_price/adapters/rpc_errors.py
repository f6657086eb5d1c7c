"""Classifies the errors of JSON-RPC endpoints by what the sender should do next.

Clients agree on neither codes nor wording, so the class comes from the message. The patterns cover
geth and its forks (OP Stack, Arbitrum Nitro, Bor, BNB Chain), Nethermind, Besu, Erigon, Reth,
anvil, Cosmos EVM and ZKsync Era.
"""

from __future__ import annotations

import re
from enum import Enum, auto
from typing import Final


class Cause(Enum):
    """The class of a failed request."""

    #: No valid response arrived. A transaction may have been accepted all the same.
    UNAVAILABLE = auto()
    RATE_LIMITED = auto()
    #: The endpoint does not have the requested block.
    BEHIND = auto()
    REVERTED = auto()
    ALREADY_KNOWN = auto()
    NONCE_USED = auto()
    #: Another transaction with this nonce is pending, and the new one does not outbid it.
    REPLACEMENT_UNDERPRICED = auto()
    UNDERPRICED = auto()
    INSUFFICIENT_FUNDS = auto()
    #: The gas limit times the maximum fee exceeds what the endpoint lets a transaction cost.
    FEE_CAP = auto()
    #: The transaction exceeds a limit on its gas or size.
    TOO_LARGE = auto()
    GAS_TOO_LOW = auto()
    TYPE_UNSUPPORTED = auto()
    OTHER = auto()


#: Causes that say nothing about the request itself.
TRANSIENT: Final = frozenset({Cause.UNAVAILABLE, Cause.RATE_LIMITED, Cause.BEHIND})
#: Behind a load balancer, the next backend may have what this one lacks. A read is therefore tried
#: this often without a pause, whatever the error's wording, unless its cause is in `NOT_REPEATED`.
#: Some backends return an empty result instead of an error, so that is repeated too.
READ_ATTEMPTS: Final = 5
NOT_REPEATED: Final = frozenset({Cause.REVERTED, Cause.RATE_LIMITED})

#: How much of a message is searched. Some patterns take quadratic time.
_MESSAGE_CHARS: Final = 4_096
#: The first match wins. Messages are matched in lower case and with only their letters, because
#: clients write the same error as `InsufficientFunds`, `INSUFFICIENT_FUNDS` or in words.
_PATTERNS: Final = {
    Cause.REVERTED: "(?<!validation)revert|invalidopcode|invalidfeopcode|badinstruction",
    Cause.ALREADY_KNOWN: "alreadyknown|(?<!un)knowntransaction|alreadyimported|withsamehash"
    "|alreadyinmempool",
    Cause.NONCE_USED: "nonce(is)?toolow|oldnonce|invalidtransactionnonce|nonceislowerthan",
    Cause.REPLACEMENT_UNDERPRICED: "replacement|couldnotreplace|ownnoncealreadyused"
    "|samenonce(?!isinprogress)",
    Cause.INSUFFICIENT_FUNDS: "insufficient(sender)?(funds|balance)|upfront(gas)?cost"
    "|notenough(funds|balance)|overdraft|outoffunds",
    Cause.UNDERPRICED: "underpriced|feetoolow|gasprice(is)?(toolow|below)|lessthanblockbasefee"
    "|tipcap.*minimum|priorityfeebelow|belowminimum|premium(is)?(negative|toolow)|insufficientfee",
    Cause.FEE_CAP: "exceedstheconfiguredcap|feecapexceeded",
    Cause.TOO_LARGE: "exceedsblockgaslimit|gaslimit(is)?(toohigh|reached|exceeded|capexceeded)"
    "|gastoohigh|exceeds(max|transaction).*gaslimit|oversized|toolarge|toobig|rlptoolong"
    "|sizeexceeded|gasrequiredexceeds|(?<!intrinsicgas)outofgas",
    Cause.GAS_TOO_LOW: "intrinsicgas|floordatagas",
    Cause.TYPE_UNSUPPORTED: "type(is)?not(supported|activated)|(unsupported|invalid)transactiontype"
    "|notsupportedtxtype|notsupportedbythecurrenthardfork|typedtransaction|rlpexpected",
    Cause.RATE_LIMITED: "ratelimit|toomanyrequests|requestlimit|requestrate|requestcount|quota"
    "|computeunits|^limitexceeded",
    Cause.BEHIND: "(header|block)(forhash)?notfound|unknownblock|missingtrienode|blockoutofrange"
    "|couldnotbefound|state(is)?(un|not)available|nostateavailable|syncing|(sync|indexing)is"
    "|doesntexistyet",
    Cause.UNAVAILABLE: "timeout|timedout|deadlineexceeded|badgateway|unavailable|unreachable"
    "|shuttingdown|samenonceisinprogress",
    # Rejections that the sender cannot correct, and that must not pass for reverts.
    Cause.OTHER: "noncetoohigh|invalidsender|failedto(validate|serialize|include)|notintheallowlist"
    "|higherthanmaxfee",
}
#: A message that ends with a contract's output, which has at least a selector.
_REVERT_DATA: Final = re.compile(r" 0x[0-9a-fA-F]{8,}$")


class RpcError(Exception):
    """A request to the chain failed. The message contains no part of the endpoint's URL.

    `contract_error` names the custom error of a revert, if the endpoint reported one.
    """

    def __init__(
        self, cause: Cause, detail: str, *, retry_after_s: int = 0, contract_error: str = ""
    ) -> None:
        super().__init__(detail)
        self.cause = cause
        self.retry_after_s = retry_after_s
        self.contract_error = contract_error


class ResponseError(RpcError):
    """The endpoint responded, but with an error or without a valid result."""


def classify(code: object, message: str) -> Cause:
    """Return the class of a JSON-RPC error. `message` should include the error's `data`."""
    if code in (429, "429"):
        return Cause.RATE_LIMITED
    message = message[:_MESSAGE_CHARS]
    letters = re.sub("[^a-z]", "", message.lower())
    found = next((one for one in _PATTERNS if re.search(_PATTERNS[one], letters)), None)
    # Providers give this code to a rate limit, but Besu to a transaction with too much gas.
    if code in (-32005, "-32005") and found in (None, Cause.UNAVAILABLE):
        return Cause.RATE_LIMITED
    # EIP-1474 gives a revert the code 3, which Alchemy also uses for an unknown block, and ZKsync
    # for every rejected transaction.
    may_be_revert = code in (3, "3") and found is not Cause.BEHIND
    if may_be_revert and (found is None or _REVERT_DATA.search(message)):
        return Cause.REVERTED
    return found or Cause.OTHER
