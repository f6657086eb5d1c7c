"""Entry point of the `gossip-price-operator` command."""

from __future__ import annotations

import sys

from gossip_price.system.output import STDERR, run_program, treat_as_log


def main() -> int:
    """Run until SIGTERM, SIGINT or a hangup; return the exit code."""
    return run_program("gossip-price-operator", _run, STDERR)


def _run() -> int:
    treat_as_log()
    # The import takes seconds, so the signal handlers are installed first.
    try:
        from gossip_price_operator.process import app  # noqa: PLC0415  # see above
    except ModuleNotFoundError as error:
        from gossip_price.system.extras import report_missing  # noqa: PLC0415  # rarely needed

        return report_missing(error, "gossip-price-operator", ["operator"])
    return app.main()


if __name__ == "__main__":
    sys.exit(main())
