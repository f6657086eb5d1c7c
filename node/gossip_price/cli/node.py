"""`gossip-price node`: run a member, listener or bootstrap node."""

from __future__ import annotations

import argparse
import asyncio
import gc
import os
import sys
from importlib.util import find_spec
from pathlib import Path

from gossip_price.adapters.keyfiles import KeyFileError
from gossip_price.adapters.signer.remote import SignerSetupError
from gossip_price.config.settings import SettingsError, load_settings, read_raw_settings
from gossip_price.network.document import DocumentError
from gossip_price.parsing.problems import ProblemsError
from gossip_price.ports import ForeignJournalError, JournalError, SignerError
from gossip_price.system.output import become_service


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.add_argument(
        "-f",
        "--file",
        type=Path,
        metavar="FILE",
        help="PriceNetwork manifest with the price sources, per-pair limits, history and API"
        " settings; --config and GP_* environment variables override it. Changed sources and limits"
        " apply when the next epoch starts (default: none)",
    )
    parser.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="YAML file of settings; GP_* environment variables override it (default: none)",
    )


def run(options: argparse.Namespace) -> int:
    """Run the node until SIGTERM, Ctrl-C or SIGHUP, then return 0.

    Returns 1 after a failure that a restart may fix, and 2 for a configuration error.
    """
    become_service()
    if find_spec("libp2p") is None:  # report a missing extra before any settings errors
        raise ModuleNotFoundError("No module named 'libp2p'", name="libp2p")
    manifest = None
    try:
        if (path := getattr(options, "file", None)) is None:
            settings = load_settings(os.environ, options.config)
        else:
            from gossip_price.config.host_manifest import HostManifest  # noqa: PLC0415  # saves memory without -f

            manifest = HostManifest(path, os.environ)
            given = read_raw_settings(os.environ, options.config)
            settings = manifest.load_settings(given)
    except ProblemsError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    # These imports are deferred so that invalid settings are reported quickly, and a bootstrap node
    # starts without the modules of a member.
    from gossip_price.runtime.app import load_transport  # noqa: PLC0415  # see above
    from gossip_price.runtime.open_files import fit_open_files  # noqa: PLC0415  # see above
    from gossip_price.system.log_format import configure_logs  # noqa: PLC0415  # see above

    if settings.bootstrap:
        from gossip_price.runtime.app import run_bootstrap as run_process  # noqa: PLC0415  # see above
    else:
        from gossip_price.runtime.member import run_member  # noqa: PLC0415  # see above

        run_process = run_member
    watch = None
    if manifest:
        from gossip_price.runtime.manifest_watch import ManifestWatch  # noqa: PLC0415  # see above

        watch = ManifestWatch(manifest, given)

    configure_logs(settings.log_format.value, settings.log_level.value, sys.stdout)
    if manifest:
        manifest.log_unused(given)
    if not settings.bootstrap:
        settings = fit_open_files(settings)
    try:
        load_transport(settings.transport)  # fails before the journal is opened
        # Exempt the imported modules from garbage collection, which shortens its pauses.
        gc.collect()
        gc.freeze()
        asyncio.run(run_process(settings, watch))
    except (
        SettingsError,
        DocumentError,
        KeyFileError,
        ForeignJournalError,
        SignerSetupError,
    ) as error:
        sys.stderr.write(f"{error}\n")
        return 2
    except (JournalError, SignerError, OSError) as error:
        # A restart may succeed, for example once a lock is released or the signer is back.
        sys.stderr.write(f"{error}\n")
        return 1
    return 0
