"""Runs a poll on a chain with spare RPC endpoints.

A switch cannot pay twice: the wallet takes its nonce from a mined block, so of two transactions
that were planned on the same state, at most one is mined.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from gossip_price.evm.endpoints import Endpoints
from gossip_price.pusher.sender import Sender
from gossip_price.pusher.status import Status

#: How long a transaction is pending before every endpoint gets it.
_SHARE_S: Final = 15
#: With these problems, a poll may avoid a failure only because it waits before the next attempt.
_REFUSALS: Final = frozenset({"refused", "rejected"})


def poll_with_spares(
    endpoints: Endpoints, sender: Sender, poll: Callable[[], Status], forget: Callable[[], None]
) -> Status:
    """Call `poll`, again after each failure for which a spare takes over. Return the last status.

    `forget` is called whenever the endpoint has changed.
    """
    status = Status()
    for _ in range(endpoints.count):
        if endpoints.begin_poll():
            forget()
        status = poll()
        if not status.endpoint_failure:
            if _REFUSALS.isdisjoint(status.problems):
                endpoints.succeed()
            break
        if not endpoints.fail(status.endpoint_failure):
            break
    endpoints.check_spares(sender.find_waiting(_SHARE_S))

    status.warnings.pop("rpc_failing", None)  # a poll may repeat the previous one's warnings
    if failing := endpoints.describe_failing():
        status.add("rpc_failing", f"{failing}; check the URL, its credentials and the provider")
    return status
