"""The errors of the clients."""

from __future__ import annotations

from collections.abc import Mapping

from gossip_price.verifier import UnprovenError


class ClientError(UnprovenError):
    """The client has no verified current price. Its texts never contain a URL's credentials.

    Attributes:
        reason: A label for programs. `unavailable`: no node gave a usable response. `unknown_pair`,
            `unknown_band`: the network does not have it. `band_missing`: no current price came with
            the required band. `state_unusable`: the `state` file cannot be used. Any other, such as
            `too_old`, names the check that a price or an epoch failed.
        detail: An explanation for people, which includes the causes.
        causes: What went wrong at each node, by the node's position and address.
    """

    def __init__(self, reason: str, detail: str, causes: Mapping[str, str] | None = None) -> None:
        self.causes = dict(causes or {})
        lines = (f"\n  {name}: {cause}" for name, cause in self.causes.items())
        super().__init__(reason, detail + "".join(lines))
