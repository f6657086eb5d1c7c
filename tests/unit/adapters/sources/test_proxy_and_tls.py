"""Reaching price sources through a corporate proxy or with a private certificate authority."""

from __future__ import annotations

import asyncio
import os
from dataclasses import replace
from pathlib import Path

import pytest

from gossip_price.adapters.sources.fetch import fetch, make_client
from gossip_price.markets.sources import Source
from gossip_price.pricing.quotes import SourceError
from support.sources.canned_server import CannedServer, make_response
from support.sources.certificates import make_private_ca_certificates
from support.sources.price_observer import observe

RESPONSE = make_response('{"price": "3000.5"}')


@pytest.mark.parametrize("is_tls", [False, True])
async def test_source_is_requested_only_through_the_proxy(tmp_path: Path, is_tls: bool) -> None:
    """The source's host name is not resolved locally, and a TLS proxy may use the private CA."""
    authority, certificate = make_private_ca_certificates(tmp_path)
    source = Source("outside", "http://prices.invalid/p", ("price",))
    async with CannedServer.start(certificate if is_tls else None) as proxy:
        proxy.serve(source.url, RESPONSE)
        seen, _, _ = await observe(source, proxy=proxy.url, ca_file=authority)
    assert seen.price == 30005 * 10**17, seen.detail


async def test_private_ca_is_trusted_only_when_configured(tmp_path: Path, monkeypatch) -> None:
    authority, certificate = make_private_ca_certificates(tmp_path)
    async with CannedServer.start(certificate) as server:
        source = Source("inside", server.serve("/p", RESPONSE), ("price",))
        refused, _, _ = await observe(source)
        seen, _, _ = await observe(source, ca_file=authority)
        monkeypatch.setenv("SSL_CERT_FILE", str(authority))
        async with make_client() as client:
            with pytest.raises(SourceError, match="GP_SOURCE_CAFILE"):
                await fetch(client, source.url, 30)
    assert (refused.price, refused.reason) == (0, "connection")
    assert "certificate verify failed" in refused.detail
    assert seen.price == 30005 * 10**17, seen.detail


async def test_tls_error_during_a_response_affects_only_that_source(tmp_path: Path) -> None:
    authority, certificate = make_private_ca_certificates(tmp_path)

    async def break_off(writer: asyncio.StreamWriter) -> None:
        writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\n{")
        await writer.drain()
        record = b"\x17\x03\x03\x00\x20" + b"x" * 32  # a TLS data record that cannot be decrypted
        os.write(writer.get_extra_info("socket").fileno(), record)

    async with CannedServer.start(certificate) as server:
        good = Source("good", server.serve("/good", RESPONSE), ("price",))
        broken = Source("broken", server.serve("/broken", break_off), ("price",))
        seen, requests, _ = await observe(
            good, replace(good, name="other"), broken, ca_file=authority
        )
    assert seen.price == 30005 * 10**17, seen.detail
    assert requests["broken", "connection"] > 0


def test_invalid_proxy_url_is_rejected_without_its_password() -> None:
    with pytest.raises(ValueError, match="invalid proxy URL: Invalid IPv4") as caught:
        make_client("http://me:hunter2@999.9.9.9:1")
    assert "hunter2" not in repr(caught.value)
