"""Entry point of the `gossip-price-operator` command."""

from __future__ import annotations

import os
import signal
import sys


def main() -> int:
    """Run until SIGTERM or SIGINT; return the exit code."""
    # PID 1 in a container has no default signal actions, so it would ignore an unhandled SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(128 + signal.SIGTERM))
    # The import takes seconds, so the signal handler is installed first.
    try:
        from gossip_price_operator.process import app  # noqa: PLC0415  # see above
    except ModuleNotFoundError as error:
        from gossip_price.system.extras import report_missing  # noqa: PLC0415  # rarely needed

        return report_missing(error, "gossip-price-operator", ["operator"])
    return app.main()


if __name__ == "__main__":
    sys.exit(main())
