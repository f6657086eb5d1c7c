"""The command `gossip-price-operator`."""

from __future__ import annotations

import os
import signal
import sys


def main() -> int:
    """Run until SIGTERM or SIGINT; return the exit code."""
    # The system has no default for process 1 of a container: unheard, SIGTERM would be lost.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(128 + signal.SIGTERM))
    # Imported late: it takes seconds, in which we may be told to leave.
    try:
        from gossip_price_operator import app  # noqa: PLC0415  # see above
    except ModuleNotFoundError as error:
        from gossip_price.extras import report_missing  # noqa: PLC0415  # rarely needed

        return report_missing(error, "gossip-price-operator", ["operator"])
    return app.main()


if __name__ == "__main__":
    sys.exit(main())
