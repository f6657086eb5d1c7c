"""Entry point of the `gossip-price-operator` command."""

from __future__ import annotations

import sys

from gossip_price.system import hangup
from gossip_price.system.output import become_service, run_program


def main() -> int:
    """Run until SIGTERM, SIGINT or SIGHUP; return the exit code."""
    hangup.ignore_as_pid_1()
    return run_program("gossip-price-operator", _run)


def _run() -> int:
    become_service()
    # The imports take seconds, so the signal handlers are installed first.
    try:
        from gossip_price.crypto import require_coincurve  # noqa: PLC0415  # see above

        require_coincurve()  # the operator creates keys
        from gossip_price_operator.process import app  # noqa: PLC0415  # see above
    except ModuleNotFoundError as error:
        from gossip_price.system.extras import report_missing  # noqa: PLC0415  # rarely needed

        return report_missing(error, "gossip-price-operator", ["operator"])
    return app.main()


if __name__ == "__main__":
    sys.exit(main())
