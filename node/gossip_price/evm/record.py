"""The deployment record: a JSON file that `deploy` writes, and `push` and consumers read."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import msgspec
from eth_abi.abi import decode
from eth_abi.exceptions import DecodingError

from gossip_price.evm.calldata import EPOCH_TYPE, FEED_TYPE
from gossip_price.evm.contracts import split_creation
from gossip_price.evm.rpc import normalize_address
from gossip_price.formats.json_values import decode_json
from gossip_price.network.bands import name_edges
from gossip_price.network.document import PAIR_PATTERN
from gossip_price.parsing.pyth_feeds import PythFeed
from gossip_price.proofs.merkle import pad_pair
from gossip_price.system.user_files import JSON_BYTES_MAX, read_text

_Address = Annotated[str, msgspec.Meta(pattern=r"^0x[0-9a-fA-F]{40}\Z")]
_Hash = Annotated[str, msgspec.Meta(pattern=r"^0x[0-9a-fA-F]{64}\Z")]


class Listing(msgspec.Struct, frozen=True):
    """A feed that a PullFeed lists."""

    pair: str
    id: _Hash
    decimals: int


class Deployed(msgspec.Struct, omit_defaults=True, rename="camel"):
    """One contract. The fields from `network` to `feeds` are its decoded constructor arguments."""

    name: str
    address: _Address
    transaction: _Hash | None = None
    #: The block with that transaction. An endpoint may find only recent transactions by hash.
    block: Annotated[int, msgspec.Meta(ge=0)] | None = None
    network: _Address | None = None
    network_id: _Hash | None = None
    first_epoch: _Hash | None = None
    pair: str | None = None
    decimals: int | None = None
    grid: int | None = None
    feeds: tuple[Listing, ...] | None = None
    constructor_arguments: str | None = None

    @property
    def pyth_feeds(self) -> list[PythFeed]:
        """The feeds that this contract lists."""
        return [PythFeed(x.pair, bytes.fromhex(x.id[2:]), x.decimals) for x in self.feeds or ()]


class Record(msgspec.Struct, rename="camel"):
    """The address of a PriceNetwork, and the contracts that `deploy` created for it."""

    chain_id: int
    price_network: _Address
    contracts: list[Deployed]

    def encode(self) -> bytes:
        """Return the contents of the file."""
        return msgspec.json.format(msgspec.json.encode(self)) + b"\n"


def read_record(path: Path) -> Record:
    """Read a record. Raises OSError or ValueError."""
    text = read_text(path, limit=JSON_BYTES_MAX)
    try:
        return msgspec.convert(decode_json(text), Record, strict=False)
    except (ValueError, msgspec.MsgspecError) as error:
        raise ValueError(f"{path}: {error}; expected a file from `deploy --record`") from None


def describe_creation(
    data: bytes, address: str, transaction: bytes | None, block: int | None = None
) -> Deployed:
    """Describe the contract that the transaction data `data` creates.

    Raises ValueError if the code or the arguments are not such as `deploy` sends.
    """
    name, arguments = split_creation(data)
    found = Deployed(name, address, block=block, constructor_arguments=_format_hex(arguments))
    found.transaction = _format_hex(transaction) if transaction else None
    try:
        if name == "PriceFeed":
            network, pair, found.decimals = decode(("address", "bytes32", "uint8"), arguments)
            found.network = normalize_address(network)
            found.pair = _read_pair(pair)
        elif name == "PullFeed":
            types = "address", "bytes32", "uint64", f"{FEED_TYPE}[]"
            network, network_id, found.grid, feeds = decode(types, arguments)
            found.network = normalize_address(network)
            found.network_id = _format_hex(network_id)
            found.feeds = tuple(_read_listing(*feed) for feed in feeds)
        else:
            network_id, (epoch, *_) = decode(("bytes32", EPOCH_TYPE), arguments)
            found.network_id = _format_hex(network_id)
            found.first_epoch = _format_hex(epoch)
    except (DecodingError, OverflowError):
        raise ValueError("its constructor arguments are malformed") from None
    return found


def _read_listing(id_: bytes, pair: bytes, low: bytes, high: bytes, decimals: int) -> Listing:
    name = _read_pair(pair)
    # The PullFeed of version 0.2.0 does not check this itself.
    if (low, high) != tuple(map(pad_pair, name_edges(name))):
        raise ValueError(f"it reads the band of {name} from other pairs than its edges")
    if id_ != pair and PAIR_PATTERN.fullmatch(id_.rstrip(b"\0").decode("latin-1")):
        raise ValueError(f"it lists {name} under the ID of {_read_pair(id_)}")
    return Listing(name, _format_hex(id_), decimals)


def _read_pair(word: bytes) -> str:
    if not PAIR_PATTERN.fullmatch(name := word.rstrip(b"\0").decode("latin-1")):
        raise ValueError(f"{_format_hex(word)} is not the name of a pair")
    return name


def _format_hex(value: bytes) -> str:
    return f"0x{value.hex()}"
