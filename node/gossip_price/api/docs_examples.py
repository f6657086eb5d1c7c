"""An example request for each route in `/docs`."""

from __future__ import annotations

from html import escape
from typing import Final

from gossip_price.formats import evidence
from gossip_price.formats.rfc3339 import format_valid_s

#: Each route's example query, if it needs one.
_QUERIES: Final = {
    "/api/v1/prices": "pair={pair}&limit=2",
    "/api/v1/prices/latest": "pair={pair}",
    "/api/v1/prices/at": "pair={pair}&time={time}",
    "/api/v1/rounds": "pair={pair}&limit=2",
    "/api/v1/sources": "pair={pair}",
    "/api/v1/candles": "pair={pair}&resolution=1h&limit=24",
    "/api/v1/udf/symbols": "symbol={pair}",
    "/api/v1/udf/search": "query={pair}",
    "/api/v1/udf/history": "symbol={pair}&resolution=60&to={unix_s}&countback=24",
    evidence.PATH: "pair={pair}",
}
#: The examples that a link cannot give: streams, and a request that needs another's response.
_COMMANDS: Final = {
    "/api/v1/prices/stream": 'curl -N "$NODE/api/v1/prices/stream?pair={pair}&brief=true"',
    "/api/v1/events": 'curl -N "$NODE/api/v1/events?pair={pair}"',
    "/api/v1/prices/{id}": (
        """ID=$(curl -s "$NODE/api/v1/prices/latest?pair={pair}" | jq -r '.prices[0].id');"""
        ' curl "$NODE/api/v1/prices/$ID"'
    ),
}


def render_example(path: str, pair: str, unix_s: int) -> str:
    """Return a paragraph of HTML with a request to `path` for the given pair and time."""
    values = {"pair": pair, "time": format_valid_s(unix_s), "unix_s": unix_s}
    if path in _COMMANDS:
        command = escape(_COMMANDS[path].format_map(values))
        return f"<p>Example, with this node's URL in <code>NODE</code>: <code>{command}</code></p>"
    url = escape(f"{path}?{_QUERIES[path].format_map(values)}" if path in _QUERIES else path)
    # A relative link works behind a proxy's path prefix.
    return f'<p>Example: <a href=".{url}"><code>{url}</code></a></p>'
