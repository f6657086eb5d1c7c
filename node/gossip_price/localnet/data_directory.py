"""The data directory of a local network: keys, network file, journals and database.

    network.json                        epochs and peers; every node's GP_NETWORK_FILE
    member-names.json                   the names that the nodes show for members
    node-1/{signing.key,identity.key}   a node's keys, plus journal.sqlite once it has run
    bootstrap/identity.key              the bootstrap node's key
    postgres/                           the embedded database of `up`
    price-kind                          whether `up` signs real or simulated prices here
    needs-manifest                      exists once `up` has run here with -f
    price-bounds.json                   the last manifest's minPrice, maxPrice and bandFloor

`network new` or the first `up` creates the directory. A file lock limits it to one process at a
time, and the operating system releases the lock however that process exits.
"""

from __future__ import annotations

import errno
import os
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Final, Self

from msgspec.structs import replace

from gossip_price.adapters.keyfiles import (
    IDENTITY_KEY,
    SIGNING_KEY,
    KeyFileError,
    make_missing_keys,
    make_signing_keys,
    read_key,
    read_member,
)
from gossip_price.adapters.lock_file import LockHeldError, take_lock
from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.legacy.documents import list_format1
from gossip_price.markets.price_bounds import format_bounds, parse_bounds
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.network.document import DocumentError, Member, NetworkFile
from gossip_price.network.keys import compute_peer_id
from gossip_price.network.member_names import NAMES_FILE, encode_names
from gossip_price.parsing.problems import Problem
from gossip_price.spec.parse import SpecError, make_network_file
from gossip_price.spec.parts import NetworkSpec
from gossip_price.system.atomic_file import open_atomic
from gossip_price.system.user_files import YAML_BYTES_MAX, UserFileError, read_text

NETWORK_FILE: Final = "network.json"
BOUNDS_FILE: Final = "price-bounds.json"
BOOTSTRAP: Final = "bootstrap"
POSTGRES: Final = "postgres"
JOURNAL: Final = "journal.sqlite"
REMEDY: Final = "choose another directory, or delete this one (which also deletes its prices)"
#: The fix for lost keys and network files. Recreating them would give a different member or a
#: different network.
_RESTORE: Final = "restore it from a backup"


class DataDirectoryError(Exception):
    """The data directory cannot be used. The message gives the cause and, if known, the fix."""


@dataclass(frozen=True)
class Identity:
    """A local node's public identity and the paths of its files. Contains no private keys."""

    name: str
    member: Member
    signing_key: Path
    identity_key: Path
    journal: Path

    @classmethod
    def read(cls, directory: Path) -> Self:
        """Read a node's identity from its directory, which also names it. Raises KeyFileError."""
        return cls(
            name=directory.name,
            member=read_member(directory),
            signing_key=directory / SIGNING_KEY,
            identity_key=directory / IDENTITY_KEY,
            journal=directory / JOURNAL,
        )


@dataclass(frozen=True)
class LocalNetwork:
    """The network stored in a data directory. `nodes` is in order, starting with node-1."""

    file: NetworkFile
    bootstrap_peer_id: str
    bootstrap_key: Path
    nodes: tuple[Identity, ...]


@dataclass
class DataDirectory:
    """A local network's data directory, locked by this process until `close` is called."""

    path: Path
    _lock: IO[str] = field(repr=False)

    @classmethod
    def open(cls, path: Path) -> Self:
        """Create the directory if needed and lock it. Raises DataDirectoryError."""
        try:
            path = path.absolute()
            path.mkdir(parents=True, exist_ok=True)
            lock = take_lock(path / ".lock")
        except LockHeldError as owner:
            raise DataDirectoryError(
                f"{path} is in use by another gossip-price (process {owner}); "
                "stop that process, or choose another directory"
            ) from None
        except OSError as error:
            raise DataDirectoryError(
                f"cannot write to {path} ({error.strerror}); choose another directory"
            ) from error
        return cls(path, lock)

    @property
    def network_path(self) -> Path:
        """The path of the network file, which is every node's `GP_NETWORK_FILE`."""
        return self.path / NETWORK_FILE

    @property
    def postgres_path(self) -> Path:
        """The directory of the embedded database."""
        return self.path / POSTGRES

    def close(self) -> None:
        """Release the lock on the directory."""
        self._lock.close()

    def load(self) -> LocalNetwork | None:
        """Return the stored network, or None if the directory has no network file.

        Raises DataDirectoryError if the network file or a key is unusable, or if they do not match.
        """
        try:
            file = read_network(self.network_path)
        except OSError as error:
            if error.errno == errno.ENOENT:
                return None
            raise DataDirectoryError(f"{self.network_path}: {error.strerror}") from error
        except DocumentError as error:
            raise DataDirectoryError(f"{error}, or {REMEDY}") from error
        network = self._describe(file)
        if {node.member for node in network.nodes} != set(_get_initial_members(file)):
            raise DataDirectoryError(
                f"{self.path}: the keys do not match the members in {NETWORK_FILE}; restore that"
                f" network's keys, or {REMEDY}"
            )
        return network

    def create(
        self, spec: NetworkSpec, *, start: int, bootstrap: str | None = None
    ) -> LocalNetwork:
        """Generate keys for the spec's nodes and a bootstrap node, and write the network file.

        `start` (Unix seconds) is rounded down to a round boundary. If `bootstrap` is given, that
        multiaddress is recorded in the file with the bootstrap node's peer ID.

        Existing keys are reused and the network file is written after them, atomically, so an
        interrupted creation can be retried. If a network has already run in the directory, its
        missing file is not replaced with a new network. Raises SpecError, DocumentError and
        DataDirectoryError.
        """
        self._require_new(spec)
        directories = self._list_node_directories(spec.nodes.count)
        try:
            make_missing_keys(self._bootstrap_key.parent, [IDENTITY_KEY])
            make_signing_keys(directories)
            for directory in directories:
                make_missing_keys(directory)
            file = make_network_file(
                spec,
                [read_member(directory) for directory in directories],
                network_id=secrets.token_bytes(32),
                start=start,
            )
            if bootstrap is not None:
                peer_id = compute_peer_id(read_key(self._bootstrap_key))
                known = (*file.peers.bootstrap, f"{bootstrap}/p2p/{peer_id}")
                file = replace(file, peers=replace(file.peers, bootstrap=known))
            if spec.price_bounds:
                self.write_bounds(spec.price_bounds)
            write_network(self.network_path, file)
        except KeyFileError as error:
            raise DataDirectoryError(str(error)) from error
        except OSError as error:
            raise self._explain_write(error) from error
        network = self._describe(file)
        self.write_names(network, spec.member_names)
        return network

    def create_shared(
        self, spec: NetworkSpec, members: Sequence[Member], *, start: int
    ) -> NetworkFile:
        """Write the network file of members that keep their own keys. Raises as `create` does."""
        self._require_new(spec)
        file = make_network_file(spec, members, network_id=secrets.token_bytes(32), start=start)
        try:
            write_network(self.network_path, file)
        except OSError as error:
            raise self._explain_write(error) from error
        return file

    def read_bounds(self) -> dict[str, PriceBounds] | None:
        """Return the saved price bounds, or None if none were saved. Raises DataDirectoryError."""
        path = self.path / BOUNDS_FILE
        try:
            return parse_bounds(read_text(path, limit=YAML_BYTES_MAX)) if path.exists() else None
        except UserFileError as error:
            raise DataDirectoryError(str(error)) from error
        except ValueError as error:
            raise DataDirectoryError(
                f"{path}: invalid price bounds ({error}); pass the manifest with -f to rewrite them"
            ) from error

    def write_bounds(self, bounds: Mapping[str, PriceBounds]) -> None:
        """Save price bounds for later runs without a manifest. Raises DataDirectoryError.

        The other limits are left out, because such runs do not use the manifest's sources.
        """
        saved = {pair: one.price_only for pair, one in bounds.items()}
        text = format_bounds({pair: one for pair, one in saved.items() if one != UNBOUNDED})
        write_record(self.path / BOUNDS_FILE, text)

    def write_names(self, network: LocalNetwork, given: Mapping[str, str] | None) -> None:
        """Name each node after its directory, unless a manifest has `given` it another name.

        With None, an existing file is kept, including the user's edits. Raises DataDirectoryError.
        """
        path = self.path / NAMES_FILE
        if given is None and os.path.lexists(path):
            return
        names = {node.member.address: node.name for node in network.nodes}
        names.update(given or {})
        write_record(path, encode_names(names).rstrip())

    @property
    def _bootstrap_key(self) -> Path:
        return self.path / BOOTSTRAP / IDENTITY_KEY

    def _explain_write(self, error: OSError) -> DataDirectoryError:
        return DataDirectoryError(
            f"{self.path}: {error.strerror}; check permissions and free space, or choose another"
            " directory"
        )

    def _require_new(self, spec: NetworkSpec) -> None:
        """Raise unless `spec` defines an epoch and no network exists or has run here."""
        if spec.document_ref is not None:
            message = "works only in a cluster; remove this field to generate a network file"
            raise SpecError([Problem("spec.documentRef", None, message, is_sentence=True)])
        if self.network_path.exists():
            raise DataDirectoryError(
                f"{self.network_path} already exists; choose another directory"
            )
        leftovers = [*sorted(self.path.glob(f"*/{JOURNAL}")), self.postgres_path]
        found = next((path for path in leftovers if path.exists()), None)
        if found is not None:
            raise DataDirectoryError(
                f"{self.network_path} is missing, but a network has run here ({found} exists);"
                f" {_RESTORE} (its epochs are also in the `epochs` table of the network's"
                f" database), or {REMEDY}"
            )

    def _list_node_directories(self, count: int) -> list[Path]:
        return [self.path / f"node-{number}" for number in range(1, count + 1)]

    def _describe(self, file: NetworkFile) -> LocalNetwork:
        """Combine `file` with the local keys. Raises DataDirectoryError for an unusable key.

        The directory holds the keys of the first epoch's members. Members added later keep their
        keys elsewhere, and removed members keep running as listeners.
        """
        count = len(_get_initial_members(file))
        if not any(path.exists() for path in (self._bootstrap_key.parent, self.path / "node-1")):
            raise DataDirectoryError(
                f"{self.path} has {NETWORK_FILE} but no keys; if the members keep their own keys,"
                " start each with `gossip-price node` (docs/guides/host.md); otherwise restore"
                " the keys from a backup"
            )
        try:
            nodes = [Identity.read(directory) for directory in self._list_node_directories(count)]
            bootstrap = compute_peer_id(read_key(self._bootstrap_key))
        except KeyFileError as error:
            instead = f"{error}, or" if error.remedy else f"{error}; {_RESTORE}, or"
            raise DataDirectoryError(f"{instead} {REMEDY}") from error
        return LocalNetwork(file, bootstrap, self._bootstrap_key, tuple(nodes))


def _get_initial_members(file: NetworkFile) -> tuple[Member, ...]:
    """Return the members of epoch 1, whichever format it has."""
    epochs = list_format1(file) or file.epochs
    return epochs[0].members if epochs else ()


def write_record(path: Path, text: str) -> None:
    """Atomically replace a text file in a locked directory. Raises DataDirectoryError."""
    try:
        with open_atomic(path, may_replace=True) as file:
            file.write(f"{text}\n".encode())
    except OSError as error:
        raise DataDirectoryError(
            f"cannot write to {path} ({error.strerror}); check permissions and free space"
        ) from error
