"""A five-minute database outage that runs in the background while other tests run.

No other test may use the affected network during the outage.
"""

from __future__ import annotations

import threading
import time
from typing import Final

from e2e.api import get_condition
from e2e.external_postgres import ExternalPostgres
from e2e.network import Network
from e2e.rounds import get_round
from e2e.watching import Watch

DURATION_S: Final = 300.0

#: One sample of the conditions: NodesReady status, PricesFlowing status and PricesFlowing reason.
Sample = tuple[str, str, str]


class Outage:
    """Stops the database, samples the network's conditions, and then restarts the database."""

    def __init__(self, network: Network, postgres: ExternalPostgres) -> None:
        self._network = network
        self._postgres = postgres
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._failure: Exception | None = None
        #: The round in which the outage began.
        self.first = 0
        self.samples: list[Sample] = []

    def start(self) -> None:
        """Start the outage in a background thread."""
        self._thread.start()

    def wait_for_end(self) -> None:
        """Wait for the outage to end, and raise any error from the background thread."""
        self._thread.join(2 * DURATION_S)
        assert not self._thread.is_alive()
        if self._failure is not None:
            raise AssertionError("failed to run the database outage") from self._failure

    def _run(self) -> None:
        try:
            self.first = get_round()
            self._postgres.scale(0)
            with Watch(self._sample, every_s=3) as watch:
                time.sleep(DURATION_S)  # The duration is part of the scenario.
            self.samples = [sample for _, sample in watch.samples]
            self._postgres.scale(1)
        except Exception as error:  # noqa: BLE001  # wait_over raises it.
            self._failure = error

    def _sample(self) -> Sample:
        resource = self._network.get()
        flowing = get_condition(resource, "PricesFlowing")
        return (
            get_condition(resource, "NodesReady")["status"],
            flowing["status"],
            flowing["reason"],
        )
