"""The `pushers` section of the PriceNetwork spec: processes that submit prices to EVM chains.

An invalid spec stops the whole network's reconciliation, so this module rejects only what the CRD
also rejects at admission. The operator reports other mistakes, such as a wrong address checksum,
for the one pusher.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from itertools import combinations
from typing import Annotated, Any, Final, Self

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    StrictBool,
    StrictInt,
    StrictStr,
    model_validator,
)

from gossip_price.markets.source_mapping import SecretKey
from gossip_price.parsing.fields import Interval, Listed, Name, Pair, Part, Text
from gossip_price.parsing.percentages import parse_percentage
from gossip_price.parsing.problems import Problem, make_hidden_error
from gossip_price.parsing.signer_uri import SignerUri, SignerUriError
from gossip_price.spec.keys import KEY_FORMATS, AddressText, SignerText
from gossip_price.spec.pod_values import EgressRule
from gossip_price.spec.pods import PodPart

PUSHERS_MAX: Final = 16
#: Each pair is a command-line argument of the pusher.
PUSHED_PAIRS_MAX: Final = 1024
_THRESHOLDS_MAX: Final = 256
#: The largest integer that every JSON client keeps exact.
CHAIN_ID_MAX: Final = 2**53 - 1
#: With one of these words, `<network>-pusher-<name>` could name another network's object.
RESERVED_PATTERN: Final = "(^|-)(pusher|node|allow)(-|$)"
RESERVED_MESSAGE: Final = (
    "must not contain the word pusher, node or allow, because its objects' names could collide"
    " with another network's; use the chain's name, such as base or base-standby"
)
_FEE_FORMAT: Final = (
    "^([1-9][0-9]{0,8}([.][0-9]{1,9})?|0[.]0{0,8}[1-9][0-9]{0,8}) ?gwei$",
    "a positive amount with the unit gwei, such as 100gwei or 0.05gwei",
)
#: The pattern and a description of the valid values, by field. The CRD checks them too.
FORMATS: Final[Mapping[str, tuple[str, str]]] = {
    "contract": KEY_FORMATS["address"],
    "deviation": (
        "^(100|[0-9]{1,2}([.][0-9]{1,2})?) ?%$",
        "a percentage from 0% to 100% with at most two decimals, such as 0.5%",
    ),
    "maxFee": _FEE_FORMAT,
    "largeMoveMaxFee": _FEE_FORMAT,
    "largeMove": (
        "^(100|[1-9][0-9]?([.][0-9]{1,2})?|0[.](0[1-9]|[1-9][0-9]?)) ?%$",
        "a percentage from 0.01% to 100% with at most two decimals, such as 5%",
    ),
}
SHARED_WALLET_REMEDY: Final = (
    "two pushers with one wallet on one chain would replace each other's transactions; give each"
    " its own wallet, or set a different chainId on each if they serve different chains"
)
ONE_WALLET_MESSAGE: Final = "set exactly one of walletSecret and wallet"
LARGE_FEE_MESSAGE: Final = "largeMoveMaxFee must be higher than maxFee, which defaults to 100gwei"
LARGE_MOVE_MESSAGE: Final = "largeMove has no effect without largeMoveMaxFee; set both"
HANDOVERS_MESSAGE: Final = (
    "a pusher with handoversOnly sends no prices; remove pairs, thresholds, standby and"
    " largeMoveMaxFee"
)
EMPTY_THRESHOLD_MESSAGE: Final = "set deviation, heartbeat or both for these pairs"


def strip_gwei(fee: str) -> str:
    """Return the number in a fee such as `100gwei`."""
    return fee.removesuffix("gwei").strip()


def _require_format(field: str) -> BeforeValidator:
    pattern, allowed = FORMATS[field]

    def check(value: object) -> object:
        if not isinstance(value, str) or re.fullmatch(pattern, value) is None:
            raise ValueError(allowed)
        return value

    return BeforeValidator(check)


def _require_percentage(field: str, least_bp: int) -> BeforeValidator:
    def check(value: object) -> str:
        points = parse_percentage(value)
        if points is None or not least_bp <= points <= 10_000:
            raise ValueError(FORMATS[field][1])
        return "".join(str(value).split())  # it becomes an option of `push`

    return BeforeValidator(check)


def _check_name(name: str) -> str:
    if re.search(RESERVED_PATTERN, name):
        raise make_hidden_error(RESERVED_MESSAGE, is_sentence=True)
    return name


def _check_reference(value: object) -> object:
    # pydantic's own error would quote a URL or key that was written in place of the reference.
    if not isinstance(value, Mapping | SecretKey):
        raise make_hidden_error("the name and key of a Secret, not the value itself")
    return value


_Reference = Annotated[SecretKey, BeforeValidator(_check_reference)]
_Pairs = Annotated[tuple[Pair, ...], Listed, Field(max_length=PUSHED_PAIRS_MAX)]
_SHORT: Final[Any] = Field(json_schema_extra={"maxLength": 100})
_Deviation = Annotated[str, _require_percentage("deviation", 0), _SHORT]


class WalletPart(Part):
    """A paying wallet whose key is held by a signer."""

    signer: SignerText = Field(
        description="URI of the wallet's key, such as `awskms:alias/pusher?region=eu-west-1` or"
        " `keystore:keystore.json?password-file=password`. Relative file names are keys of the"
        " Secret."
    )
    address: AddressText = Field(
        description="Address of the wallet, in quotes. A pusher whose key has another address does"
        " not start."
    )
    secret_name: Name | None = Field(
        default=None, description="Name of a Secret with the files that `signer` names, if any."
    )


class ThresholdPart(Part):
    """The deviation and heartbeat of some of a pusher's pairs."""

    pairs: Annotated[_Pairs, Field(min_length=1)] = Field(
        description="Pairs to which this entry applies. The pusher warns of one that it does not"
        " update."
    )
    deviation: _Deviation | None = Field(
        default=None, description="Deviation of these pairs. Defaults to the pusher's."
    )
    heartbeat: Interval | None = Field(
        default=None,
        description="Heartbeat of these pairs, from 1s to 24h. Defaults to the pusher's.",
    )

    @model_validator(mode="after")
    def _check_values(self) -> Self:
        if self.deviation is None and self.heartbeat is None:
            raise make_hidden_error(EMPTY_THRESHOLD_MESSAGE, is_sentence=True)
        return self


_Thresholds = Annotated[tuple[ThresholdPart, ...], Listed, Field(max_length=_THRESHOLDS_MAX)]


class PusherPart(PodPart):
    """A process that submits the network's prices to one contract on an EVM chain."""

    name: Annotated[
        StrictStr,
        Field(pattern=r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", min_length=1, max_length=30),
        AfterValidator(_check_name),
    ] = Field(
        description="Name of the pusher, such as `base`, without the words `pusher`, `node` and"
        " `allow`. Its Deployment is called `<network>-pusher-<name>`."
    )
    contract: Annotated[str, _require_format("contract"), _SHORT] = Field(
        description="Address of the PriceNetwork contract that `gossip-price deploy` printed."
        " Quote it, because some YAML tools read it as a number."
    )
    chain_id: Annotated[StrictInt, Field(ge=1, le=CHAIN_ID_MAX)] | None = Field(
        default=None,
        description="ID of the chain. If set, the pusher sends nothing to an endpoint of another"
        " chain. Required for pushers that share a wallet or have several RPC URLs.",
    )
    rpc_url_secret: _Reference = Field(
        description="Secret key that contains the chain's JSON-RPC URL (`http` or `https`), or up"
        " to four URLs, one per line. The first is preferred, and the others are spares."
    )
    wallet_secret: _Reference | None = Field(
        default=None,
        description="Secret key that contains the paying wallet's private key, as 64 hexadecimal"
        " digits. Nothing else may use this wallet on the same chain.",
    )
    wallet: WalletPart | None = Field(
        default=None,
        description="The paying wallet, if its key is in a keystore or a remote signer. Set either"
        " this or `walletSecret`.",
    )
    service_account_name: Name | None = Field(
        default=None,
        description="Existing ServiceAccount for this pusher's pod, for example one with an IAM"
        " role that may use the signer. Defaults to the ServiceAccount that all pushers share.",
    )
    pairs: _Pairs = Field(
        default=(), description="Pairs to update. Defaults to all pairs of the network."
    )
    # Defaults would be added to every pusher, and an operator without these fields rejects them.
    retired_pairs: _Pairs | None = Field(
        default=None,
        description="Pairs that no consumer reads any more. When the network removes a pair, its"
        " feed freezes at the last price, and the pusher reports that as a warning unless the pair"
        " is listed here.",
    )
    handovers_only: StrictBool | None = Field(
        default=None,
        description="Whether to send no prices, only the handovers that tell the contract of a new"
        " epoch. That is all that a `PullFeed` needs. `deviation` and `heartbeat` then have no"
        " effect. Off by default.",
    )
    deviation: _Deviation = Field(
        default="0.5%",
        description="A price is updated when it differs from the contract's by this percentage.",
    )
    heartbeat: Interval = Field(
        default=3600,
        description="A price is updated, even if it has not moved, once the network's is this much"
        " newer than the contract's. From 1s to 24h.",
    )
    thresholds: _Thresholds | None = Field(
        default=None,
        description="Other values of `deviation` and `heartbeat` for some pairs, in up to"
        f" {_THRESHOLDS_MAX} entries. If several entries give a pair the same setting, the last"
        " applies. A standby needs the same entries.",
    )
    standby: Interval | None = Field(
        default=None,
        description="Delay of each due price update, so that a backup pusher pays only when the"
        " primary fails. By default, there is no delay.",
    )
    poll_interval: Interval = Field(
        default=5,
        description="How often the pusher checks whether an update is due, from 1s to 24h.",
    )
    max_fee: Annotated[str, _require_format("maxFee"), _SHORT] = Field(
        default="100gwei", description="Maximum fee per gas, such as `100gwei` or `0.05gwei`."
    )
    large_move_max_fee: Annotated[str, _require_format("largeMoveMaxFee"), _SHORT] | None = Field(
        default=None,
        description="Maximum fee per gas that replaces `maxFee` when a price has moved by"
        " `largeMove`, such as `1000gwei`. By default, `maxFee` applies to all updates.",
    )
    large_move: Annotated[str, _require_percentage("largeMove", 1), _SHORT] | None = Field(
        default=None,
        description="Difference from the contract's price at which `largeMoveMaxFee` applies."
        " Defaults to 5%.",
    )
    image: Text | None = Field(
        default=None,
        description="Container image. Defaults to the node image configured in the operator"
        " (`GPO_NODE_IMAGE`).",
    )
    extra_egress: Annotated[tuple[EgressRule, ...], Listed, Field(max_length=32)] = Field(
        default=(),
        description="Additional NetworkPolicy egress rules for this pusher. The nodes, DNS and"
        " the JSON-RPC endpoint are already allowed.",
    )

    @model_validator(mode="after")
    def _check_wallet(self) -> Self:
        if (self.wallet is None) == (self.wallet_secret is None):
            raise make_hidden_error(ONE_WALLET_MESSAGE, is_sentence=True)
        return self

    @model_validator(mode="after")
    def _check_large_move(self) -> Self:
        if self.large_move_max_fee is None:
            if self.large_move is not None:
                raise make_hidden_error(LARGE_MOVE_MESSAGE, is_sentence=True)
        elif float(strip_gwei(self.large_move_max_fee)) <= float(strip_gwei(self.max_fee)):
            raise make_hidden_error(LARGE_FEE_MESSAGE, is_sentence=True)
        return self

    @model_validator(mode="after")
    def _check_handovers_only(self) -> Self:
        price_settings = (self.pairs, self.thresholds, self.standby, self.large_move_max_fee)
        if self.handovers_only and any(price_settings):
            raise make_hidden_error(HANDOVERS_MESSAGE, is_sentence=True)
        return self

    @property
    def signer_uri(self) -> SignerUri | None:
        """The parsed `wallet.signer`, or None if it is absent or invalid."""
        try:
            return None if self.wallet is None else SignerUri.parse(self.wallet.signer)
        except SignerUriError:
            return None

    def may_share_chain(self, other: PusherPart) -> bool:
        """Return whether the spec allows both pushers to send to the same chain."""
        return None in (self.chain_id, other.chain_id) or self.chain_id == other.chain_id


def find_pusher_problems(pushers: Sequence[PusherPart]) -> list[Problem]:
    """Return the errors that involve several pushers."""
    messages = []
    for one, other in combinations(pushers, 2):
        if one.name == other.name:
            messages.append(f"the name {one.name} is used more than once; rename one pusher")
        elif (field := _find_shared_field(one, other)) and one.may_share_chain(other):
            both = f"{one.name} and {other.name}"
            messages.append(f"{both} have the same {field}: {SHARED_WALLET_REMEDY}")
    return [Problem("spec.pushers", None, one, is_sentence=True) for one in dict.fromkeys(messages)]


def _find_shared_field(one: PusherPart, other: PusherPart) -> str | None:
    if one.wallet is not None and other.wallet is not None:
        return "wallet.address" if one.wallet.address == other.wallet.address else None
    return "walletSecret" if one.wallet_secret == other.wallet_secret else None


def warn_of_local_pushers(pushers: Sequence[PusherPart]) -> list[Problem]:
    """Return the warning for a manifest with pushers that is used outside Kubernetes."""
    message = "ignored: only the operator starts pushers; run `gossip-price push` for each"
    return [Problem("spec.pushers", None, message, is_sentence=True)] if pushers else []
