"""TLS certificates for test servers on 127.0.0.1."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

Issuer = tuple[x509.Name, ec.EllipticCurvePrivateKey]


def make_certificate(directory: Path, hosts: Sequence[str] = ()) -> Path:
    """Write a self-signed certificate for 127.0.0.1 and `hosts`, and its key, to one PEM file."""
    return _write(directory / "server.pem", "gossip-price test", hosts=hosts)[0]


def make_private_ca_certificates(directory: Path) -> tuple[Path, Path]:
    """Write a CA certificate and a certificate for 127.0.0.1 that it signed.

    The server certificate has no authority key identifier, like those issued by corporate TLS
    inspection proxies.
    """
    authority, issuer = _write(directory / "authority.pem", "a company")
    return authority, _write(directory / "server.pem", "a proxy", issuer)[0]


def _write(
    path: Path, common_name: str, issuer: Issuer | None = None, hosts: Sequence[str] = ()
) -> tuple[Path, Issuer]:
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, common_name)])
    issuer_name, issuer_key = issuer or (name, key)
    names = [x509.IPAddress(ip_address("127.0.0.1")), *map(x509.DNSName, hosts)]
    made = (
        x509.CertificateBuilder(issuer_name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(datetime.now(UTC) - timedelta(days=1))
        .not_valid_after(datetime.now(UTC) + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName(names), critical=False)
        .add_extension(x509.BasicConstraints(ca=issuer is None, path_length=None), critical=True)
        .sign(issuer_key, hashes.SHA256())
    )
    path.write_bytes(
        made.public_bytes(serialization.Encoding.PEM)
        + key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        )
    )
    return path, (name, key)
