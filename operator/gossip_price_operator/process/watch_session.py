"""The HTTP session that kopf uses, which confines each failure to the watch that it concerns.

kopf ends all watches when one of them gets an unexpected response, and starts none until discovery
succeeds. This session therefore records each failure and presents it as one that kopf recovers
from: a lost connection for a list, and 410 Gone for a watch. After either, kopf lists that kind
again. Discovery is answered from the static table of kinds, so a missing CRD is just a failing
watch.

Only metadata is requested, so the watches never transfer or hold specs, statuses or Secret data.
"""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final, Self
from urllib.parse import parse_qs, urlsplit

import aiohttp

from gossip_price_operator.cluster.kube import REQUEST_TIMEOUT_S, Kind, read_retry_after
from gossip_price_operator.process.watch_health import WATCHED_KINDS, Watch, WatchHealth

#: The API server is asked to end each stream after this long. Reopening it checks the RBAC
#: permissions again, and shows that a stream without events or bookmarks is alive.
STREAM_S: Final = 60
#: A stream that stays open and silent for this long hangs.
SILENCE_MAX_S: Final = 70.0
#: A stream that ends sooner without an event has failed. kopf would reopen it in a hot loop.
_STREAM_MIN_S: Final = 0.5
#: Accept headers that request only the metadata of one object or of a list.
_ONE: Final = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
_MANY: Final = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
_GONE: Final = b'{"type": "ERROR", "object": {"code": 410}}\n'
_MESSAGE_CHARS_MAX: Final = 300
#: kopf starts no watch until it has discovered this kind, although it never requests it.
_NAMESPACE: Final = Kind("v1", "Namespace", "namespaces")


@dataclass
class _Reply:
    """The part of a response that kopf uses: a JSON `body`, or `lines` (default: 410 Gone)."""

    body: Any = None
    lines: AsyncIterator[bytes] | None = None
    status: int = HTTPStatus.OK

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        pass

    def close(self) -> None:
        pass

    async def json(self) -> Any:
        return self.body

    @property
    def content(self) -> Self:
        return self

    async def iter_chunked(self, _size: int) -> AsyncIterator[bytes]:
        if self.lines is None:
            yield _GONE
        else:
            async for line in self.lines:
                yield line


class WatchSession:
    """Stands in for `session`, whose requests go to `server`, and reports to `health`."""

    def __init__(self, session: aiohttp.ClientSession, server: str, health: WatchHealth) -> None:
        self._session = session
        self._server = server.rstrip("/")
        self._health = health
        self._streams: dict[Watch, aiohttp.ClientResponse] = {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._session, name)

    async def close(self) -> None:
        """End all streams, which would otherwise hang, so that kopf resumes after a new login."""
        for stream in self._streams.values():
            stream.close()
        await self._session.close()

    async def request(self, *, url: str, **_: Any) -> _Reply | aiohttp.ClientResponse:
        """Answer a discovery, list or watch request. Raises ClientConnectionError if a list fails.

        A 401 response is returned unchanged, which makes kopf log in again.
        """
        target = urlsplit(url.removeprefix(self._server))
        if discovered := _discover(target.path):
            return _Reply(discovered)
        *_parents, scope, namespace, plural = target.path.split("/")
        watch = self._health.watches[namespace if scope == "namespaces" else "", plural]
        is_stream = "watch" in parse_qs(target.query)
        await asyncio.sleep(watch.pause_s)
        watch.record_request()
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_S):
                response = await self._session.get(
                    url, headers={"Accept": _ONE if is_stream else _MANY}
                )
                if self._session.closed:  # by a new login, as the response arrived
                    response.close()
                if response.status == HTTPStatus.OK and is_stream:
                    self._streams[watch] = response
                    watch.record_open()
                    return _Reply(lines=_follow(response, watch))
                body = await response.read()
            if response.status == HTTPStatus.OK:
                return _Reply(_parse_list(body))
            watch.record_failure(
                f"{response.status} {_read_message(body) or response.reason}",
                retry_s=read_retry_after(response.headers),
            )
            if response.status == HTTPStatus.UNAUTHORIZED:
                return response
        except (aiohttp.ClientError, OSError, ValueError) as error:
            watch.record_failure(f"no valid response: {str(error) or type(error).__name__}")
        if is_stream:
            return _Reply()
        raise aiohttp.ClientConnectionError(watch.problem)


async def _follow(response: aiohttp.ClientResponse, watch: Watch) -> AsyncIterator[bytes]:
    """Yield the events of a stream, and then 410 Gone unless kopf can resume from the last one."""
    opened_s = time.monotonic()
    has_events = False
    problem = None
    try:
        async for line in _read_lines(response):
            match json.loads(line):
                case {"type": "ERROR", "object": {"code": HTTPStatus.GONE}}:
                    watch.record_gap()
                    break
                case {"type": "ERROR", "object": status}:
                    problem = f"error in the stream: {str(status)[:_MESSAGE_CHARS_MAX]}"
                    break
                case {"type": str(), "object": {"metadata": dict()}}:
                    has_events = True
                    watch.record_progress()
                    yield line + b"\n"
                case _:
                    raise ValueError("not a watch event")
        else:
            if has_events or time.monotonic() - opened_s >= _STREAM_MIN_S:
                watch.record_progress()
                return
            problem = "the stream ended immediately"
    except TimeoutError:
        problem = f"the stream was silent for {SILENCE_MAX_S:.0f} s"
    except ValueError as error:
        problem = f"invalid data in the stream: {error}"
    finally:
        response.release()
    if problem:
        watch.record_failure(problem, in_stream=True)
    yield _GONE


async def _read_lines(response: aiohttp.ClientResponse) -> AsyncIterator[bytes]:
    """Yield complete lines until the stream ends. Raises TimeoutError if it hangs."""
    # aiohttp's own line reader refuses lines as long as an object's annotations can be.
    rest = b""
    # Load balancers drop idle connections, which is as harmless as a regular end.
    with suppress(aiohttp.ClientError):
        while chunk := await asyncio.wait_for(response.content.readany(), SILENCE_MAX_S):
            *lines, rest = (rest + chunk).split(b"\n")
            for line in filter(None, lines):
                yield line


def _parse_list(body: bytes) -> dict[str, Any]:
    match json.loads(body):
        case {"metadata": dict(), "items": list() | None} as page:
            # kopf cannot iterate over the null `items` of an empty metadata list.
            return {**page, "items": page["items"] or []}
    raise ValueError("not a list of objects")


def _read_message(body: bytes) -> str:
    try:
        return str(json.loads(body)["message"])[:_MESSAGE_CHARS_MAX]
    except (ValueError, LookupError, TypeError):
        return ""


def _discover(path: str) -> dict[str, Any] | None:
    """Return the discovery document of the watched kinds at `path`, or None for other paths."""
    if path == "/api":
        return {"versions": ["v1"]}
    if path == "/apis":
        versions = {kind.api_version.rpartition("/") for kind in WATCHED_KINDS}
        groups = [
            {"name": group, "versions": [{"version": one}], "preferredVersion": {"version": one}}
            for group, _, one in versions
            if group
        ]
        return {"groups": groups}
    resources = [
        {
            "name": kind.plural,
            "singularName": "",
            "kind": kind.kind,
            "namespaced": kind is not _NAMESPACE,
            "verbs": ["list", "watch"],
        }
        for kind in (*WATCHED_KINDS, _NAMESPACE)
        if path in (f"/api/{kind.api_version}", f"/apis/{kind.api_version}")
    ]
    return {"resources": resources} if resources else None
