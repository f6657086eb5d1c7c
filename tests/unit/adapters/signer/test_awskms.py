"""The AWS KMS signer against moto."""

import asyncio
import logging
import socket
import threading
from contextlib import AsyncExitStack

import pytest
from werkzeug import Response

from gossip_price import crypto
from gossip_price.adapters.signer import awskms, remote
from gossip_price.adapters.signer.opening import open_key
from gossip_price.adapters.signer.remote import SignerSetupError
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError
from support.signers.aws_roles import RoleIssuer
from support.signers.moto_kms import REGION, MotoKms, make_kms_error, use_dummy_credentials

SECRET = 32 * b"\7"


@pytest.fixture
def kms():
    with MotoKms().serve() as served:
        yield served


@pytest.fixture
async def connect(monkeypatch, caplog):
    use_dummy_credentials(monkeypatch)
    monkeypatch.setattr(remote, "RETRY_DELAYS_S", ())
    for module in (remote, awskms):
        monkeypatch.setattr(module, "TIMEOUT_S", 30)
    caplog.set_level(logging.DEBUG)
    async with AsyncExitStack() as stack:

        async def open_uri(text):
            signer = await open_key(SignerUri.parse(text), None)
            stack.push_async_callback(signer.close)
            return signer

        yield open_uri
    assert not [one for one in caplog.get_records("call") if "zqxj" in one.getMessage()]


@pytest.mark.slow
async def test_signatures_are_canonical_and_outlast_a_moved_alias(kms, connect):
    """The nonces are random, so half of the signatures have a high s and half each value of v."""
    kms.backend.create_alias(SignerUri.parse(kms.add_key(SECRET)).target, "alias/member")
    signer = await connect(kms.make_uri("alias/member"))
    kms.backend.update_alias(kms.create_key().id, "alias/member")
    signatures = await asyncio.gather(*(signer.sign_message(b"data") for _ in range(16)))
    assert len(set(signatures)) == 16
    recovered = {crypto.recover(crypto.keccak256(b"data"), one) for one in signatures}
    assert recovered == {signer.address} == {crypto.get_address(SECRET)}


async def test_each_failure_is_one_attempt_and_names_its_cause(kms, connect):
    uri = kms.add_key(SECRET)
    signer = await connect(uri)
    for response, message in [
        (kms.make_error(), "ThrottlingException; raise"),
        (make_kms_error("AccessDeniedException", "role/a may not"), "role/a may not.*kms:Sign"),
        (make_kms_error("ExpiredTokenException", "zqxj-token"), "Exception; renew the AWS"),
        (Response("<html>", 502), "status 502"),
        (Response("<html>"), "no DER signature"),
        (Response('{"Signature": "AAAA"}'), "no DER signature"),
        (Response('{"Signature": 7}'), "invalid response"),
        (Response("[]"), "invalid response"),
        (Response(100_000 * "["), "invalid response"),
        (make_kms_error("NotFoundException", "\x1b[2J"), r"'\\x1b\[2J'"),
    ]:
        kms.scripted = [response]
        with pytest.raises(SignerError, match=f"^AWS KMS key .*{message}") as raised:
            await signer.sign_message(b"data")
        assert "zqxj" not in str(raised.value)
    kms.backend.disable_key(key_id := SignerUri.parse(uri).target)
    with pytest.raises(SignerError, match="enable the key"):
        await signer.sign_message(b"data")
    kms.backend.enable_key(key_id)
    assert len(await signer.sign_message(b"data")) == 65


async def test_stuck_requests_are_limited_and_do_not_delay_the_exit(kms, connect, monkeypatch):
    monkeypatch.setattr(awskms, "THREADS", 2)
    signer = await connect(kms.add_key(SECRET))
    before = set(threading.enumerate())
    released = threading.Event()
    monkeypatch.setattr(kms, "answer", lambda _: released.wait(30) and kms.make_error())
    monkeypatch.setattr(remote, "TIMEOUT_S", 0.05)
    for message in ("no response within", "no response within", "2 earlier requests"):
        with pytest.raises(SignerError, match=message):
            await signer.sign_message(b"data")
    stuck = [one for one in set(threading.enumerate()) - before if one.name == "kms"]
    assert [one.daemon for one in stuck] == [True, True]
    released.set()
    for thread in stuck:
        thread.join()
    monkeypatch.setattr(remote, "TIMEOUT_S", 30)
    with pytest.raises(SignerError, match="ThrottlingException"):
        await signer.sign_message(b"data")


async def test_unusable_key_is_refused_at_startup(kms, connect):
    kms.signs_digests, kms.scripted = False, [Response("")]
    with pytest.raises(SignerError, match="no public key; check the endpoint"):
        await connect(kms.make_uri("alias/absent"))
    for key, message in [
        (kms.create_key("ECC_NIST_P256").id, "key spec ECC_SECG_P256K1"),
        ("alias/absent", "check the key ID and the region"),
        (kms.create_key().id, "does not recover.*ignores MessageType DIGEST"),
    ]:
        with pytest.raises(SignerSetupError, match=message):
            await connect(kms.make_uri(key))


async def test_credentials_file_wins_and_is_reread_after_a_rejection(
    kms, connect, tmp_path, monkeypatch
):
    path = tmp_path / "c"
    text = "[default]\naws_access_key_id={}\naws_secret_access_key=zqxj\n"
    uri = f"{kms.add_key(SECRET)}&credentials-file={path}"
    with pytest.raises(SignerSetupError, match=r"credentials-file .*No such file"):
        await connect(uri)
    path.write_text(text.format("OLD"))
    signer = await connect(uri)
    assert "Credential=OLD/" in kms.authorization
    path.write_text(text.format("NEW"))
    monkeypatch.setattr(awskms, "RENEWAL_S", 0)
    kms.scripted = [make_kms_error("UnrecognizedClientException")]
    with pytest.raises(SignerError, match="check the AWS credentials"):
        await signer.sign_message(b"data")
    await signer.sign_message(b"data")
    assert "Credential=NEW/" in kms.authorization


@pytest.mark.parametrize("mechanism", ["IRSA", "POD_IDENTITY"])
async def test_role_of_a_service_account_signs_despite_a_failure_of_its_issuer(
    kms, connect, tmp_path, monkeypatch, mechanism
):
    monkeypatch.setattr(remote, "RETRY_DELAYS_S", (0,))
    monkeypatch.setattr("botocore.utils.ContainerMetadataFetcher.SLEEP_TIME", 0)
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    with RoleIssuer().serve() as issuer:
        for name, value in issuer.make_variables(mechanism, tmp_path).items():
            monkeypatch.setenv(name, value)
        issuer.scripted = [Response("zqxj", 503) for _ in range(1 if mechanism == "IRSA" else 3)]
        await connect(kms.add_key(SECRET))
    assert f"Credential={mechanism}/" in kms.authorization


async def test_missing_service_region_and_credentials_are_named(connect, monkeypatch):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        uri = f"awskms:alias/a?endpoint=http://127.0.0.1:{closed.getsockname()[1]}"
        with pytest.raises(SignerSetupError, match="no region is set"):
            await connect(uri)
        monkeypatch.setenv("AWS_REGION", REGION)
        with pytest.raises(SignerError, match=r"cannot reach http://127\.0\.0\.1"):
            await connect(uri)
        monkeypatch.delenv("AWS_ACCESS_KEY_ID")
        with pytest.raises(SignerSetupError, match="no AWS credentials"):
            await connect(uri)
