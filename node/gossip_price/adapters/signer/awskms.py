"""An ECC_SECG_P256K1 key in AWS KMS. botocore blocks, so its calls run in threads."""

from __future__ import annotations

import asyncio
import logging
import os
import threading
import time
from concurrent.futures import Future
from typing import Any, Final

from botocore import exceptions
from botocore.config import Config
from botocore.parsers import ResponseParserError
from botocore.session import Session
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

from gossip_price.adapters.signer.remote import TIMEOUT_S, CheckedSigner, SignerSetupError
from gossip_price.crypto import compute_address, keccak256
from gossip_price.parsing.redaction import show_url
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError
from gossip_price.system.user_files import UserFileError, read_secret

#: The most requests in flight, including those that their callers have given up.
THREADS = 32
#: The shortest time between two searches for new credentials, each of which creates a client.
RENEWAL_S = 10.0
_KEY_FIX: Final = "create a key with key spec ECC_SECG_P256K1 and key usage SIGN_VERIFY"
_CREDENTIALS_FIX: Final = (
    "set an IAM role on the service account, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or"
    " credentials-file in the signer URI"
)
#: The error codes that a person must act on, each with its fix.
_KEY_ERRORS: Final = {
    "NotFoundException": "check the key ID and the region",
    "DisabledException": "enable the key",
    "KMSInvalidStateException": "the key is pending deletion or import; restore it",
    "InvalidKeyUsageException": _KEY_FIX,
    "UnsupportedOperationException": _KEY_FIX,
    "AccessDeniedException": "allow kms:GetPublicKey and kms:Sign on the key",
    "AccessDenied": "check the trust policy of the IAM role",
}
_CREDENTIAL_ERRORS: Final = {
    "ExpiredToken": "renew the AWS credentials",
    "ExpiredTokenException": "renew the AWS credentials",
    "InvalidClientTokenId": "check the AWS credentials",
    "UnrecognizedClientException": "check the AWS credentials",
    "InvalidSignatureException": "check the AWS credentials and this host's clock",
    "InvalidIdentityToken": "check the cluster's OIDC provider in IAM",
}


class KmsSigner(CheckedSigner):
    """The signer of an `awskms:` URI. Credentials come from the AWS SDK's usual sources."""

    _mismatch_fix = (
        "check that the endpoint is AWS KMS; an emulator that ignores MessageType DIGEST, such as"
        " moto 5.2, cannot make Ethereum signatures"
    )

    def __init__(self, uri: SignerUri) -> None:
        super().__init__(f"AWS KMS key {uri.target}")
        # botocore's debug log contains session tokens, and its warnings quote responses.
        for name in ("botocore", "urllib3"):
            logging.getLogger(name).setLevel(logging.ERROR)
        self._uri = uri
        self._key_id = uri.target
        self._slots = threading.BoundedSemaphore(THREADS)
        self._lock = threading.Lock()
        self._client: Any = None
        self._created_at = 0.0
        self._is_rejected = False

    async def close(self) -> None:
        """Close the connections."""
        if self._client is not None:
            self._client.close()

    async def _find_address(self) -> bytes:
        found = await self._call("get_public_key")
        if "PublicKey" not in found:
            raise SignerError("the response has no public key; check the endpoint")
        try:
            key = serialization.load_der_public_key(found["PublicKey"])
        except (ValueError, UnsupportedAlgorithm):
            key = None
        if not (
            isinstance(key, ec.EllipticCurvePublicKey)
            and isinstance(key.curve, ec.SECP256K1)
            and found.get("KeyUsage") == "SIGN_VERIFY"
        ):
            raise SignerSetupError(f"it is not a secp256k1 signing key; {_KEY_FIX}")
        # Keep to this key even if its alias is later moved to another.
        self._key_id = found.get("KeyId", self._key_id)
        form = serialization.PublicFormat.UncompressedPoint
        return compute_address(key.public_bytes(serialization.Encoding.X962, form))

    async def _request_signature(self, message: bytes) -> tuple[int, int]:
        # With DIGEST, KMS signs the 32 bytes as they are, whatever the algorithm's name says.
        signed = await self._call(
            "sign",
            Message=keccak256(message),
            MessageType="DIGEST",
            SigningAlgorithm="ECDSA_SHA_256",
        )
        try:
            return decode_dss_signature(signed["Signature"])
        except (KeyError, ValueError):
            raise SignerError("the response has no DER signature; check the endpoint") from None

    async def _call(self, method: str, **arguments: object) -> dict[str, Any]:
        """Run a request in a daemon thread.

        botocore cannot interrupt a DNS lookup, a credential process or a trickling response, and
        an executor's thread would keep the process from exiting until they end.
        """
        if not self._slots.acquire(blocking=False):
            raise SignerError(f"{THREADS} earlier requests are still waiting; check the endpoint")
        outcome: Future[dict[str, Any]] = Future()
        outcome.set_running_or_notify_cancel()

        def work() -> None:
            try:
                response = self._call_blocking(method, arguments)
            except Exception as error:  # noqa: BLE001  # raised in the caller
                self._slots.release()
                outcome.set_exception(error)
            else:
                self._slots.release()
                outcome.set_result(response)

        threading.Thread(target=work, name="kms", daemon=True).start()
        return await asyncio.wrap_future(outcome)

    def _call_blocking(self, method: str, arguments: dict[str, object]) -> dict[str, Any]:
        try:
            return dict(getattr(self._get_client(), method)(KeyId=self._key_id, **arguments))
        except exceptions.ClientError as error:
            raise self._explain(error.response) from None
        except (exceptions.NoCredentialsError, exceptions.PartialCredentialsError):
            self._is_rejected = True
            raise SignerSetupError(f"no AWS credentials were found; {_CREDENTIALS_FIX}") from None
        except exceptions.NoRegionError:
            raise SignerSetupError("no region is set; add ?region=… to the signer URI") from None
        except (exceptions.ProfileNotFound, exceptions.ConfigParseError) as error:
            raise SignerSetupError(f"{error}; check the AWS credentials file") from None
        except (exceptions.ConnectionError, exceptions.HTTPClientError) as error:
            # Its message may quote the proxy's URL or a request header.
            where = show_url(self._uri.options.get("endpoint", "AWS"))
            fix = "check the region, the endpoint and any proxy or network policy"
            if isinstance(error, exceptions.SSLError):
                fix += ", and set AWS_CA_BUNDLE to trust a private CA"
            raise SignerError(f"cannot reach {where} ({type(error).__name__}); {fix}") from None
        except (
            ResponseParserError,
            ValueError,
            TypeError,
            AttributeError,
            RecursionError,
        ) as error:
            # botocore does not wrap its failures on a response of the wrong shape.
            raise SignerError(
                f"invalid response or configuration ({type(error).__name__}); check the endpoint"
                " and the AWS_* variables"
            ) from None
        except (exceptions.BotoCoreError, RuntimeError, OSError) as error:
            # botocore raises the last two for expired credentials and an unreadable token file.
            self._is_rejected = True
            raise SignerError(
                f"cannot obtain AWS credentials ({type(error).__name__}); {_CREDENTIALS_FIX}"
            ) from None

    def _explain(self, response: dict[str, Any]) -> SignerError:
        error = response.get("Error", {})
        code = str(error.get("Code"))
        if code in _CREDENTIAL_ERRORS:  # their messages can quote the session token
            self._is_rejected = True
            return SignerSetupError(f"{code}; {_CREDENTIAL_ERRORS[code]}")
        if code in _KEY_ERRORS:
            message = str(error.get("Message", ""))[:400]
            return SignerSetupError(f"{code}: {message!r}; {_KEY_ERRORS[code]}")
        if code == "ThrottlingException":
            return SignerError(f"{code}; raise the account's quota of ECC requests in this region")
        status = response.get("ResponseMetadata", {}).get("HTTPStatusCode")
        name = f" ({code[:60]})" if code.isalpha() else ""
        return SignerError(f"status {status}{name}; check the endpoint and the status of AWS")

    def _get_client(self) -> Any:
        """Return the client. botocore reads static credentials once, so a rejection renews it."""
        with self._lock:
            is_due = self._is_rejected and time.monotonic() - self._created_at >= RENEWAL_S
            if self._client is None or is_due:
                self._created_at = time.monotonic()
                self._client = _make_client(self._uri)
                self._is_rejected = False
            return self._client


def _make_client(uri: SignerUri) -> Any:
    session = Session()
    endpoint = uri.options.get("endpoint")
    if (path := uri.options.get("credentials-file")) is not None:
        try:
            read_secret(path)  # botocore would silently use other credentials
        except UserFileError as error:
            raise SignerSetupError(f"credentials-file {error}") from None
        session.set_config_variable("credentials_file", path)
        # An explicit profile takes precedence over keys in the environment.
        session.set_config_variable("profile", os.environ.get("AWS_PROFILE") or "default")
    # As the session's default, this also limits the requests that obtain credentials.
    limits = Config(
        connect_timeout=TIMEOUT_S,
        read_timeout=TIMEOUT_S,
        retries={"mode": "standard", "total_max_attempts": 1},
        max_pool_connections=THREADS,
    )
    session.set_default_client_config(limits)
    return session.create_client(
        "kms",
        region_name=uri.region or os.environ.get("AWS_REGION") or None,
        endpoint_url=endpoint,
        config=Config(proxies={}) if endpoint else None,
    )
