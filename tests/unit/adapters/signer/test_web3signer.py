"""The Web3Signer client, and through it the checks that all remote signers share."""

import socket
import ssl
from contextlib import AsyncExitStack

import pytest
from werkzeug import Response

from gossip_price import crypto
from gossip_price.adapters.signer import remote
from gossip_price.adapters.signer.opening import open_key
from gossip_price.adapters.signer.remote import SignerSetupError
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError
from support.signers.fake_web3signer import FakeWeb3Signer
from support.sources.certificates import make_certificate, make_private_ca_certificates

SECRET = 32 * b"\7"
OTHER = 32 * b"\1"
ADDRESS = crypto.get_address(SECRET)
SIGNATURE = crypto.sign(SECRET, crypto.keccak256(b"data"))


@pytest.fixture
def service():
    with FakeWeb3Signer().serve() as served:
        served.add_key(OTHER)
        yield served


@pytest.fixture
async def connect(monkeypatch):
    monkeypatch.setattr(remote, "RETRY_DELAYS_S", (0,))
    async with AsyncExitStack() as stack:

        async def open_uri(text, expected=None):
            signer = await open_key(SignerUri.parse(text), expected)
            stack.push_async_callback(signer.close)
            return signer

        yield open_uri


async def test_signs_despite_a_failure_at_startup_and_ignores_proxies(
    service, connect, monkeypatch
):
    with FakeWeb3Signer().serve() as proxy:
        monkeypatch.setenv("HTTP_PROXY", proxy.url)
        monkeypatch.setenv("no_proxy", "")
        service.scripted = [Response("", 503)]
        signer = await connect(service.add_key(SECRET), ADDRESS)
        assert (signer.address, await signer.sign_message(b"data")) == (ADDRESS, SIGNATURE)
        assert proxy.requests == 0


async def test_high_s_and_any_v_are_made_canonical(service, connect):
    signer = await connect(service.add_key(SECRET))
    high = (crypto.CURVE_ORDER - int.from_bytes(SIGNATURE[32:64])).to_bytes(32)
    for other in (SIGNATURE[:32] + high + b"\x1b", SIGNATURE[:64] + b"\0"):
        service.scripted = [Response(f"0x{other.hex()}\n")]
        assert await signer.sign_message(b"data") == SIGNATURE


async def test_each_failure_is_one_attempt_and_names_its_cause(service, connect, monkeypatch):
    signer = await connect(service.add_key(SECRET))
    for response, message in [
        (Response("", 500), "status 500"),
        (Response("", 403), "--http-host-allowlist"),
        (Response("", 404), "the key is loaded"),
        (Response("", 307, {"location": service.url}), "redirects are not followed"),
        (Response("<html>"), "not a signature"),
        (Response("0" * (5 << 20)), "limit of 4 MiB"),
        (Response("0x" + "00" * 65), "does not recover"),
        (Response("0x" + "ff" * 65), "does not recover"),
    ]:
        service.scripted = [response]
        with pytest.raises(SignerError, match=f"^Web3Signer at {service.url}: .*{message}"):
            await signer.sign_message(b"data")
    service.latency_s = 60
    monkeypatch.setattr(remote, "TIMEOUT_S", 0.01)
    with pytest.raises(SignerError, match="no response within"):
        await signer.sign_message(b"data")


async def test_signer_without_keys_is_a_passing_fault(service, connect):
    uri = service.add_key(SECRET)
    service.scripted = [Response("[]") for _ in range(3)]
    with pytest.raises(SignerError, match="no keys yet") as raised:
        await connect(uri)
    assert not isinstance(raised.value, SignerSetupError), "units of 0.3.0 would not restart"
    assert (await connect(uri)).address == crypto.get_address(SECRET)


async def test_wrong_key_is_refused_at_startup(service, connect):
    uri = service.add_key(SECRET)
    with pytest.raises(SignerSetupError, match="is expected"):
        await connect(uri, crypto.get_address(OTHER))
    assert service.requests == 1, "nothing was signed with the wrong key"
    service.keys = dict.fromkeys(service.keys, OTHER)
    with pytest.raises(SignerSetupError, match="does not recover"):
        await connect(uri)
    service.keys.popitem()
    with pytest.raises(SignerSetupError, match="none of its 1 keys"):
        await connect(uri)
    service.scripted = [Response("OK")]
    with pytest.raises(SignerSetupError, match="not a list of keys"):
        await connect(uri)


async def test_unreachable_service_is_not_a_setup_error(connect):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        uri = f"web3signer:http://127.0.0.1:{closed.getsockname()[1]}?key=0x{ADDRESS.hex()}"
        with pytest.raises(SignerError, match="that it is running") as raised:
            await connect(uri)
    assert not isinstance(raised.value, SignerSetupError)


async def test_mutual_tls_and_renewal_of_the_client_certificate(tmp_path, connect):
    authority, certificate = make_private_ca_certificates(tmp_path)
    for name in ("known", "unknown"):
        (tmp_path / name).mkdir()
    known, unknown = (make_certificate(tmp_path / name) for name in ("known", "unknown"))
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=known)
    tls.load_cert_chain(certificate)
    tls.verify_mode = ssl.CERT_REQUIRED
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
    with FakeWeb3Signer().serve(tls) as service:
        uri = service.add_key(SECRET)
        for options, message in [
            (f"&ca-file={unknown}&cert-file={known}", "host name and ca-file"),
            (f"&ca-file={authority}", "accepts this client's certificate"),
            (f"&ca-file={authority}&cert-file={known}&key-file={unknown}", "matching PEM pair"),
            (f"&ca-file={tmp_path / 'absent'}", "ca-file .*No such file"),
        ]:
            with pytest.raises(SignerError, match=message):
                await connect(uri + options)
        signer = await connect(f"{uri}&ca-file={authority}&cert-file={known}&key-file={known}")
        known.write_text("half-written")
        assert await signer.sign_message(b"data") == SIGNATURE
        unknown.replace(known)
        with pytest.raises(SignerError, match="accepts this client's certificate"):
            await signer.sign_message(b"data")
