"""Clients that fetch current prices from several nodes and verify them.

Use `Client` in ordinary code and `AsyncClient` with asyncio. Both need the package's `client`
extra. They follow changes of the network's members, and refuse prices that are too old or that
former members signed.

```python
from gossip_price.client import Client

with Client(["https://a.example", "https://b.example"], trust="0x5a97…") as client:
    print(client.latest("ETH-USD").price)
```
"""

from __future__ import annotations

try:
    import httpx  # noqa: F401  imported only to report a missing extra
except ModuleNotFoundError as error:
    from gossip_price.system.extras import describe_missing

    raise ModuleNotFoundError(
        describe_missing(error, __name__, ["client"]), name=error.name
    ) from None

from gossip_price.client.asynchronous import AsyncClient
from gossip_price.client.blocking import Client
from gossip_price.client.errors import ClientError
from gossip_price.client.prices import CurrentPrice
from gossip_price.verifier import Band

__all__ = ["AsyncClient", "Band", "Client", "ClientError", "CurrentPrice"]
