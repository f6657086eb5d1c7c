"""Liveness and readiness checks for nodes and bootstrap nodes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.libp2p import LibP2pTransport
from gossip_price.core.machine import Machine
from gossip_price.engine import Engine
from gossip_price.formats.rfc3339 import format_ms
from gossip_price.runtime.listener import Reception

#: Liveness fails after this many seconds without an engine loop iteration. A healthy engine runs
#: one at least every `engine.IDLE_MAX_S` seconds.
STALLED_S: Final = 150


class NodeHealth:
    """Liveness and readiness checks for a member or listener.

    A node without a signing key passes `reception`, because it is of no use until it receives.
    """

    def __init__(
        self,
        transport: LibP2pTransport,
        machine: Machine,
        engine: Engine,
        reception: Reception | None = None,
    ) -> None:
        self._reception = reception
        self._transport = transport
        self._machine = machine
        self._engine = engine
        self._clock = SystemClock()

    def find_live_problems(self) -> Mapping[str, str]:
        """Report a liveness problem if the engine has not run a loop iteration for STALLED_S
        seconds.
        """
        if self._machine.key_in_use_since_ms is not None:
            return {}  # the engine stopped on purpose, and a restart would not help
        idle_s = (self._clock.now().mono_ms - self._engine.last_iteration_ms) / 1000
        if idle_s > STALLED_S:
            return {"engine": f"the engine loop has not run for {idle_s:.0f} s"}
        return {}

    def find_ready_problems(self) -> Mapping[str, str]:
        """Return the problems that stop this node from participating, as messages by check name.

        The checks are `key`, `peers`, `clock`, `protocol`, `journal` and `signer`. A Postgres
        outage does not affect readiness.
        """
        since_ms = self._machine.key_in_use_since_ms
        if since_ms is not None:
            places = " or ".join(self._transport.get_duplicates()) or "an unknown address"
            return {
                "key": f"another process at {places} has been using this member's key since "
                f"{format_ms(since_ms)}; stop one of the two. This process will not sign until it "
                "is restarted"
            }
        problems = {}
        needs_peers = not self._machine.is_sole_member(self._clock.now())
        if needs_peers and not self._transport.get_peers():
            problems["peers"] = (
                "not connected to any peer; see dial_failed in the log for each address and cause,"
                " or add a bootstrap address to the network file if the node has none"
            )
        elif self._reception is not None and (problem := self._reception.find_problem()):
            problems["peers"] = problem
        clock = self._machine.find_clock_problem(self._clock.now())
        if clock is not None:
            problems["clock"] = clock
        protocol = self._machine.find_protocol_problem(self._clock.now())
        if protocol is not None:
            problems["protocol"] = protocol
        signer = self._machine.find_signer_problem(self._clock.now())
        if signer is not None:
            problems["signer"] = signer
        if self._machine.is_journal_failing:
            problems["journal"] = "cannot write to the journal; see the log for the cause"
        return problems


class BootstrapHealth:
    """Health checks for a bootstrap node, which is live and ready whenever it is listening."""

    def find_live_problems(self) -> Mapping[str, str]:
        """Return no problems: responding to the probe shows that the process is live."""
        return {}

    def find_ready_problems(self) -> Mapping[str, str]:
        """Return no problems: the HTTP server starts only after the transport is listening."""
        return {}
