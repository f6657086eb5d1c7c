"""A node's validated settings as plain values, and the checks that a running node makes of them.

`settings` parses and documents them with pydantic. This module must not import it, because that
would cost a running node a fifth of its memory (see `cli/node_settings.py`).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from typing import NamedTuple

from gossip_price import user_files
from gossip_price.network.admission import Access
from gossip_price.network.config_errors import Problem, ProblemsError, show
from gossip_price.network.conversions import Derived
from gossip_price.network.database_url import DatabaseUrl, DatabaseUrlError
from gossip_price.network.durations import format_duration
from gossip_price.network.epochs import EpochChain
from gossip_price.network.price_policy import PriceBounds, Weights
from gossip_price.network.signer_uri import SignerUri
from gossip_price.network.sources import Source
from gossip_price.network.spec_transport import TransportName
from gossip_price.setting_paths import explain_tilde


class SettingsError(ProblemsError):
    """The settings are invalid. `problems` lists every error; the CLI exits with code 2."""


class LogFormat(Enum):
    """The output format of log lines."""

    TEXT = "text"
    JSON = "json"


class LogLevel(Enum):
    """The minimum severity of log lines to write."""

    DEBUG = "debug"
    INFO = "info"
    WARNING = "warning"
    ERROR = "error"


class HostPort(NamedTuple):
    """A listen address. An IPv6 host is stored without brackets."""

    host: str
    port: int

    def __str__(self) -> str:
        """Return `host:port`, with an IPv6 host in brackets."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


@dataclass(frozen=True, kw_only=True)
class NodeConfig:
    """The values of `settings.Settings`, which describes each one and has the same methods."""

    sources: tuple[Source, ...] = field(repr=False)
    min_sources: int
    source_timeout_s: int
    source_max_age_s: int
    derived: Derived
    price_bounds: Mapping[str, PriceBounds] | None
    weights: Weights
    streams: bool
    source_proxy: str | None = field(repr=False)
    source_ca_file: Path | None
    bootstrap: bool
    database_url: str | None = field(repr=False)
    database_url_file: Path | None
    compact_after_s: int | None
    retention_s: int | None
    transport: TransportName
    connection_addr: str
    announce_addr: tuple[str, ...]
    bootstrap_addr: tuple[str, ...]
    minimum_signer_count: int | None
    fetch_price_interval_s: int | None
    network_file: Path
    signer: SignerUri | None
    signer_address: bytes | None
    identity_key_file: Path
    journal_file: Path | None
    journal_max_bytes: int | None
    http_addr: HostPort
    cors_origins: tuple[str, ...]
    access: Access
    log_format: LogFormat
    log_level: LogLevel

    def get_signer(self) -> SignerUri | None:
        """Return the location of the signing key, or None for a node without one."""
        return self.signer

    def read_source_proxy(self) -> str | None:
        """Return the price sources' proxy URL, or None."""
        return self.source_proxy

    def read_database_url(self) -> str | None:
        """Return the database URL, or None. Raises SettingsError if its file is unusable."""
        return self.database_url or read_database_url_file(self.database_url_file)


def read_database_url_file(path: Path | None) -> str | None:
    """Return the URL in GP_DATABASEURL_FILE, if set. A SettingsError never includes the URL."""
    if path is None:
        return None
    text = read_text("GP_DATABASEURL_FILE", path)
    try:
        DatabaseUrl.parse(text)
    except DatabaseUrlError as error:
        problem = Problem("GP_DATABASEURL_FILE", None, f"{path}: {error}", is_sentence=True)
        raise SettingsError([problem]) from None
    return text


def read_text(name: str, path: Path) -> str:
    """Read the secret at `path`. Raises SettingsError, attributed to the setting `name`."""
    try:
        return user_files.read_secret(path)
    except user_files.UserFileError as error:
        raise explain_unreadable(name, path, error.reason) from None


def explain_unreadable(name: str, path: Path, reason: str) -> SettingsError:
    """Return the error for the file of setting `name`, which cannot be read for `reason`."""
    shown = path if str(path).isprintable() else show(str(path))
    message = f"{shown} ({reason}{explain_tilde(path)})"
    return SettingsError([Problem(name, None, message, is_sentence=True)])


def find_unused_proxies(environ: Mapping[str, str]) -> str | None:
    """Return a warning if standard proxy variables such as HTTPS_PROXY are set, otherwise None.

    They are ignored so that prices never pass through a proxy that was set up for another purpose.
    """
    names = ("ALL_PROXY", "HTTPS_PROXY", "HTTP_PROXY")
    given = sorted(name for name, value in environ.items() if value and name.upper() in names)
    if not given:
        return None
    return f"{', '.join(given)} ignored; set GP_SOURCE_PROXY to use a proxy for price sources"


def check_against(settings: NodeConfig, chain: EpochChain, now_s: int) -> None:
    """Raise SettingsError if the configured threshold or interval differs from the active epoch's.

    Before the first epoch starts, the newest epoch is used. Unset values are not checked.
    """
    document = chain.get_active(now_s) or chain.newest
    where = (
        f"as defined by epoch {document.epoch} of the network file; correct or unset the variable"
    )
    problems = []
    minimum, interval = settings.minimum_signer_count, settings.fetch_price_interval_s
    if minimum not in (None, document.minimum_signers):
        allowed = f"{document.minimum_signers}, {where}"
        problems.append(Problem("GP_MINIMUMSIGNERCOUNT", str(minimum), allowed))
    if interval is not None and interval != document.interval:
        allowed = f"{format_duration(document.interval)}, {where}"
        problems.append(Problem("GP_FETCHPRICEINTERVAL", format_duration(interval), allowed))
    if problems:
        raise SettingsError(problems)
