"""Imports py-libp2p without letting it configure logging. Import this module before the library.

As released, the library prints to stderr, logs through the root logger in places, and creates a log
file if LIBP2P_DEBUG is set. It also reports as errors what any peer can cause, such as a failed
handshake. Its warnings and errors therefore become debug records of this package.
"""

from __future__ import annotations

import logging
import os
from importlib import import_module

from gossip_price.adapters.libp2p.identify import AGENT_VERSION, PROTOCOL_VERSION

log = logging.getLogger(__package__)


class _DebugHandler(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        if log.isEnabledFor(logging.DEBUG):
            log.debug("%s: %s", record.name, record.getMessage())


def _import_library() -> None:
    debug = os.environ.pop("LIBP2P_DEBUG", None)
    try:
        import_module("libp2p")
    finally:
        if debug is not None:
            os.environ["LIBP2P_DEBUG"] = debug
    logging.getLogger("libp2p").addHandler(_DebugHandler())
    # This module calls `logging.debug`, which installs a root handler if there is none.
    module = import_module("libp2p.network.connection.swarm_connection")
    vars(module)["logging"] = logging.getLogger(module.__name__)
    # The library has no parameters for these fields of its identify message.
    identify = vars(import_module("libp2p.identity.identify.identify"))
    identify["PROTOCOL_VERSION"] = PROTOCOL_VERSION
    identify["AGENT_VERSION"] = f"{AGENT_VERSION} {identify['AGENT_VERSION']}"


_import_library()
