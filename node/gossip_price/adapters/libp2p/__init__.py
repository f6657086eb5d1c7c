"""The libp2p transport behind `ports.Transport`, and the rules that its two stacks share.

    transport.py     the port and its loops         stack.py         what a stack implements
    base_host.py     sessions, tasks and identify   limits.py        limits and errors
    exchange.py      request/response protocol      forwarding.py    choice of forwarders
    connector.py     dialing with backoff           peerstore.py     known peer addresses

See `docs/development/libp2p.md` for interoperability and resource limits.
"""

from gossip_price.adapters.libp2p.config import LibP2pConfig, Tuning
from gossip_price.adapters.libp2p.transport import LibP2pTransport, TransportFailedError

__all__ = ["LibP2pConfig", "LibP2pTransport", "TransportFailedError", "Tuning"]
