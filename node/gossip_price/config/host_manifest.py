"""Configures a node outside Kubernetes from a PriceNetwork manifest (`node -f`).

The manifest becomes the GP_* variables that the operator would set. It never changes an epoch.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Iterator, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from gossip_price.config.manifest import compare_fields, parse_shared, read_resource
from gossip_price.config.settings import Settings, SettingsError, parse_settings
from gossip_price.markets.price_bounds import make_bounds_variables
from gossip_price.markets.source_keys import is_file_name
from gossip_price.network.document import DocumentError
from gossip_price.network.epochs import EpochChain
from gossip_price.network.transports import TransportChoice, make_transport_variables
from gossip_price.parsing.problems import Problem, show
from gossip_price.spec.node_settings import (
    PRICING,
    SERVING,
    SETTINGS,
    STORAGE,
    make_edit_variables,
    make_variables,
)
from gossip_price.spec.parse import describe_unlisted
from gossip_price.spec.price_rules import make_source_problems
from gossip_price.spec.source_secrets import list_secrets, point_to_files
from gossip_price.system.user_files import YAML_BYTES_MAX, UserFileError, read_text, require_regular

log = logging.getLogger(__name__)

_PROXY: Final = frozenset({"GP_SOURCE_PROXY", "GP_SOURCE_PROXY_FILE"})
#: The fields that are applied, compared with the epochs, or reported by `print_warnings`.
_HANDLED: Final = frozenset({
    "spec.price", "spec.history", "spec.api", "spec.transport", "spec.access.mode",
    "spec.networkId", "spec.documentRef", "spec.consensus", "spec.nodes.count", "spec.pushers",
    "spec.readReplicas", "spec.memberNames", *(f"spec.{one.field}" for one in SETTINGS),
})  # fmt: skip
_PARTLY_HANDLED: Final = ("spec", "spec.nodes", "spec.access")


class HostManifest:
    """A validated manifest, whose Secrets and ConfigMaps are files on this host.

    Prints the manifest's own warnings to stderr. Raises SpecError.
    """

    def __init__(self, path: Path, environ: Mapping[str, str]) -> None:
        self._path = path
        self._environ = environ
        self._credentials = environ.get("CREDENTIALS_DIRECTORY")
        is_copy = self._credentials and path.is_relative_to(self._credentials)
        #: Whether reading the path again shows the user's edits.
        self.is_live = os.path.isfile(path) and not is_copy  # noqa: PTH113  # never raises
        #: The file's text. It is read first, so that an edit during parsing shows as a change.
        self.text = self.read_text() if self.is_live else None
        resource = read_resource(path)
        self.spec = parse_shared(resource, path, review=False)
        self._written = list(_list_paths(resource["spec"]))
        self._differences: list[str] = []

    def read_text(self) -> str | None:
        """Return what the file holds now, or None if it cannot be read."""
        try:
            return read_text(self._path, limit=YAML_BYTES_MAX, check=require_regular)
        except UserFileError:
            return None

    def reread(self) -> HostManifest:
        """Return the manifest as it is now. Raises SpecError."""
        return HostManifest(self._path, self._environ)

    def make_source_variables(self) -> dict[str, str]:
        """Return the variables of the sources and pair rules, except for the proxy and CA files."""
        return make_variables(point_to_files(self.spec, self._locate), PRICING)

    def find_source_files(self, given: Mapping[str, Any]) -> dict[str, str]:
        """Return the variables of the proxy and CA files that exist here and are not `given`."""
        files = self._make_file_variables()
        overridden = _list_set(given)
        return {n: at for n, at in files.items() if n not in overridden and os.access(at, os.F_OK)}

    def load_settings(self, given: Mapping[str, Any]) -> Settings:
        """Return the manifest's settings, overridden by the raw ones `given`.

        Raises SettingsError.
        """
        variables = self.make_variables(given)
        variables = {name: variables[name] for name in variables.keys() - _list_set(given)}
        if _is_signer(given) and "GP_SOURCES" in variables:
            self._require_secrets()
        try:
            return parse_settings({**variables, **given})
        except SettingsError as error:
            raise SettingsError(
                one.within(str(self._path)) if one.path in variables else one
                for one in error.problems
            ) from None

    def log_unused(self, given: Mapping[str, Any]) -> None:
        """Warn of the parts of the manifest that have no effect, and of default sources."""
        if names := sorted(self.make_variables(given).keys() & _list_set(given)):
            detail = f"the environment or --config overrides {', '.join(names)}"
            self.warn("manifest_overridden", detail)
        if fields := ", ".join(self._list_ignored()):
            self.warn("manifest_ignored", f"a node on a host does not apply {fields}")
        has_sources = "spec.price.sources" in self._written or "GP_SOURCES" in given
        if _is_signer(given) and not has_sources:
            detail = (
                f"no price source is configured, so only {self.spec.price.sources[0].name} is"
                " queried; set spec.price.sources"
            )
            self.warn("manifest_without_sources", detail)

    @cached_property
    def files(self) -> list[Path]:
        """The files of the Secrets and ConfigMaps, or none if one of them has an invalid name."""
        try:
            secrets = [self._locate(one.name) for one in list_secrets(self.spec.price)]
            return [Path(name) for name in (*secrets, *self._make_file_variables().values())]
        except SettingsError:
            return []

    def require_network(self, chain: EpochChain) -> None:
        """Raise DocumentError if the epochs are those of another network."""
        if self.spec.network_id not in (None, chain.newest.network_id):
            raise DocumentError(
                f"{self._path}: spec.networkId: got {self.spec.network_id}, but the network file"
                f" has {chain.newest.network_id}; use the manifest and the file of one network"
            )

    def review(self, chain: EpochChain, now_s: int) -> None:
        """Warn of each new difference from the epochs. Raises DocumentError for another network."""
        self.require_network(chain)
        known = self._differences
        self._differences = list(self._compare(chain, now_s))
        for detail in self._differences:
            if detail not in known:
                self.warn("manifest_differs", detail)

    def make_variables(self, given: Mapping[str, Any]) -> dict[str, str]:
        """Return the manifest's variables for a node with the raw settings `given`."""
        spec = self.spec
        # A listener asks no source, but needs to know whether they are simulated.
        variables = self.make_source_variables() | make_variables(spec, SERVING)
        variables |= make_transport_variables(spec.transport, None)
        if "spec.access.mode" in self._written:
            variables["GP_ACCESS"] = spec.access.mode.value
        if not _is_signer(given):
            return variables
        if spec.document_ref is None:
            variables |= make_bounds_variables(spec.price_bounds, even_if_empty=True)
        variables |= make_edit_variables(spec)
        return variables | make_variables(spec, STORAGE) | self._make_file_variables()

    def _make_file_variables(self) -> dict[str, str]:
        price = self.spec.price
        variables = {}
        if price.proxy is not None and (secret := price.proxy.secret) is not None:
            variables["GP_SOURCE_PROXY_FILE"] = self._locate(f"{secret.name}/{secret.key}")
        if price.ca is not None:
            variables["GP_SOURCE_CAFILE"] = self._locate(f"{price.ca.name}/{price.ca.key}")
        return variables

    def _locate(self, secret: str) -> str:
        """Return the file of `name/key`. systemd flattens a directory of credentials with `_`."""
        name, _, key = secret.partition("/")
        if not is_file_name(key):
            raise SettingsError([Problem(f"{self._path}: {name}", show(key), "a key, not a path")])
        if self._credentials:
            return str(Path(self._credentials, f"secrets_{name}_{key}"))
        return str(self._path.parent / "secrets" / name / key)

    def _require_secrets(self) -> None:
        messages = [
            f"cannot read the Secret {one.name} from {self._locate(one.name)}; save its value as"
            f" secrets/{one.name} next to the manifest, and restart the node"
            for one in list_secrets(self.spec.price)
            if not os.access(self._locate(one.name), os.R_OK)
        ]
        if messages:
            raise SettingsError(p.within(str(self._path)) for p in make_source_problems(messages))

    def _list_ignored(self) -> Iterator[str]:
        for path in self._written:
            parent = path.rpartition(".")[0]
            if parent in _PARTLY_HANDLED and path not in (*_PARTLY_HANDLED, *_HANDLED):
                yield path
        if self.spec.transport is TransportChoice.MIXED:
            yield "spec.transport: Mixed"

    def _compare(self, chain: EpochChain, now_s: int) -> Iterator[str]:
        spec = self.spec
        newest = chain.newest
        if unlisted := describe_unlisted(spec, chain.list_ahead(now_s)):
            yield unlisted if self.is_live else f"{unlisted} and restart the node"
        for path, text in compare_fields(spec, newest):
            # As in `network next -f`, an omitted field asks for nothing.
            if path in self._written:
                yield f"{text}; the node follows the network file"

    def warn(self, event: str, detail: str) -> None:
        """Log a warning about this manifest."""
        log.warning(event, extra={"path": str(self._path), "detail": detail})


def _list_paths(spec: Mapping[str, Any]) -> Iterator[str]:
    """Yield the paths of the sections that are set, and of their fields."""
    for name, section in spec.items():
        if section is not None:
            yield f"spec.{name}"
        if isinstance(section, Mapping):
            yield from (f"spec.{name}.{field}" for field in section if section[field] is not None)


def _is_signer(given: Mapping[str, Any]) -> bool:
    return "GP_SIGNER" in given or "GP_SIGNINGKEY_FILE" in given


def _list_set(given: Mapping[str, Any]) -> set[str]:
    """Return the names of the given settings. Either form of the proxy stands for both."""
    return set(given) if _PROXY.isdisjoint(given) else {*given, *_PROXY}
