"""The errors of the clients."""

from __future__ import annotations

from collections.abc import Mapping

from gossip_price.verifier import UnprovenError


class ClientError(UnprovenError):
    """The client has no verified current price. docs/clients.md lists the values of `reason`.

    `causes` maps node names to their failures. Neither contains credentials.
    """

    def __init__(self, reason: str, detail: str, causes: Mapping[str, str] | None = None) -> None:
        self.causes = dict(causes or {})
        lines = (f"\n  {name}: {cause}" for name, cause in self.causes.items())
        super().__init__(reason, detail + "".join(lines))
