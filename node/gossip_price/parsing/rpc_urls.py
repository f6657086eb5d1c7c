"""The list of a chain's RPC endpoints, as the commands and the operator read it."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

ENDPOINTS_MAX: Final = 4
#: As part of another URL's path, a URL and its API key would be sent to the wrong provider.
_SECOND_URL: Final = re.compile(r"[\s,]https?://", re.IGNORECASE)


def list_rpc_urls(lines: Iterable[str]) -> list[str]:
    """Return one URL for each line, without blank lines and repetitions.

    The URLs themselves are not validated. Raises ValueError, without quoting a line.
    """
    urls = list(dict.fromkeys(url for line in lines if (url := line.strip())))
    if not urls:
        raise ValueError("expected one URL that starts with http:// or https://")
    if len(urls) > ENDPOINTS_MAX:
        raise ValueError(f"got {len(urls)} URLs, expected at most {ENDPOINTS_MAX}; remove some")
    if any(_SECOND_URL.search(url) for url in urls):
        raise ValueError("got several URLs on one line; give each its own line or option")
    return urls


def name_endpoint(index: int) -> str:
    """Return what messages call the endpoint at `index` of that list, whose URL is a secret."""
    return f"endpoint {index + 1}"
