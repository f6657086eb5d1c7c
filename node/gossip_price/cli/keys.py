"""`gossip-price keys`: generate or encrypt a node's keys, or print its address and peer ID."""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import sys
from pathlib import Path
from typing import Final

from gossip_price.adapters.keyfiles import (
    IDENTITY_KEY,
    SIGNING_KEY,
    SIGNING_KEYSTORE,
    KeyFileError,
    check_no_keys,
    make_keys,
    make_missing_keys,
    read_key,
    write_key_text,
)
from gossip_price.adapters.signer.opening import get_key_address, needing_extra, open_key
from gossip_price.adapters.signer.remote import SignerSetupError
from gossip_price.cli.parsers import add_command
from gossip_price.cli.shared_options import add_data_option
from gossip_price.cli.signer_option import SIGNER_FORMS, parse_signer
from gossip_price.crypto import get_address
from gossip_price.network.keys import compute_peer_id, format_address, generate_secret
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError

_REMEDY: Final = (
    "set --data to a directory with a node's keys, or generate keys with `gossip-price keys new`"
)


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    commands = parser.add_subparsers(dest="keys_command", required=True, metavar="new|show|encrypt")
    new = _add(
        commands,
        "new",
        f"generate {SIGNING_KEY}, which signs prices, and {IDENTITY_KEY}, which identifies the node"
        " to its peers; existing files are never overwritten",
    )
    _add_signing_key(
        new,
        password=f"write the signing key to the encrypted keystore {SIGNING_KEYSTORE} instead",
        signer=f"generate only {IDENTITY_KEY}, for a member that signs with this existing key",
        identity=f"generate only {IDENTITY_KEY}, for a listener or a bootstrap node, which never"
        " signs",
    )
    show = _add(
        commands, "show", "print the signing address and peer ID that belong to a node's keys"
    )
    _add_signing_key(
        show,
        password=f"read the signing key from the keystore {SIGNING_KEYSTORE}",
        signer="check this signer and print its address",
        identity="print only the peer ID",
    )
    encrypt = _add(
        commands, "encrypt", f"copy {SIGNING_KEY} to the encrypted keystore {SIGNING_KEYSTORE}"
    )
    encrypt.add_argument(
        "--password-file",
        required=True,
        type=Path,
        metavar="FILE",
        help="file with the keystore's password on its first line",
    )
    parser.epilog = (
        "Exit codes: 0 on success, 1 if a remote signer is unavailable, 2 if an option, a file or"
        " the signer's setup is invalid."
    )


def _add(commands: object, name: str, summary: str) -> argparse.ArgumentParser:
    command = add_command(commands, name, summary)
    add_data_option(
        command, default=Path(), help="directory of the key files (default: the current directory)"
    )
    command.add_argument(
        "--json", action="store_true", help="print the address and peer ID as a JSON object"
    )
    return command


def _add_signing_key(
    command: argparse.ArgumentParser, *, password: str, signer: str, identity: str
) -> None:
    choice = command.add_mutually_exclusive_group()
    choice.add_argument(
        "--password-file",
        type=Path,
        metavar="FILE",
        help=f"{password}, with the password on this file's first line",
    )
    choice.add_argument(
        "--signer", type=parse_signer, metavar="URI", help=f"{signer}: {SIGNER_FORMS}"
    )
    choice.add_argument("--identity-only", action="store_true", help=identity)


def run(options: argparse.Namespace) -> int:
    """Run the subcommand, print the public entry of the keys, and return the exit code."""
    action = {"new": _make, "show": _find_address, "encrypt": _encrypt}[options.keys_command]
    identity = options.data / IDENTITY_KEY
    entry = {}
    try:
        if (address := action(options)) is not None:
            entry["address"] = format_address(address)
        if os.path.lexists(identity) or not _may_be_wallet(options):
            entry["peerId"] = compute_peer_id(read_key(identity))
        else:
            print(f"there is no {identity}, so only the address is shown", file=sys.stderr)
    except KeyFileError as error:
        remedy = "" if error.remedy else f"; {_REMEDY}"
        print(f"gossip-price keys: {error}{remedy}", file=sys.stderr)
        return 2
    except SignerError as error:
        print(f"gossip-price keys: {error}", file=sys.stderr)
        return 2 if isinstance(error, SignerSetupError) else 1
    if options.json:
        print(json.dumps(entry))
    else:
        labels = {"address": "address", "peerId": "peer id"}
        print("\n".join(f"{labels[name]}  {value}" for name, value in entry.items()))
    return 0


def _may_be_wallet(options: argparse.Namespace) -> bool:
    """Return whether the key may be a pusher's, which has no identity key."""
    if options.keys_command == "encrypt":
        return True
    return options.signer is not None and options.data == Path()


def _make(options: argparse.Namespace) -> bytes | None:
    """Create the keys, after every step that can fail for the user's input."""
    folder: Path = options.data
    if options.signer is not None or options.identity_only:
        check_no_keys(folder, [IDENTITY_KEY])
        address = _find_address(options)
        make_missing_keys(folder, [IDENTITY_KEY])
        return address
    if options.password_file is None:
        make_keys(folder)
        return _find_address(options)
    check_no_keys(folder)
    text = _make_keystore(secret := generate_secret(), options.password_file)
    make_missing_keys(folder, [IDENTITY_KEY])
    write_key_text(folder / SIGNING_KEYSTORE, text)
    return get_address(secret)


def _encrypt(options: argparse.Namespace) -> bytes:
    plain = options.data / SIGNING_KEY
    encrypted = options.data / SIGNING_KEYSTORE
    secret = read_key(plain)
    write_key_text(encrypted, _make_keystore(secret, options.password_file))
    print(
        f"wrote {encrypted}; delete {plain} once the node runs with the keystore and the password"
        " is backed up",
        file=sys.stderr,
    )
    return get_address(secret)


def _make_keystore(secret: bytes, password_file: Path) -> str:
    with needing_extra("keystore", "keystore"):
        from gossip_price.adapters.signer import keystore  # noqa: PLC0415  # optional

    return keystore.encrypt_key(secret, keystore.read_password(password_file))


def _find_address(options: argparse.Namespace) -> bytes | None:
    if options.identity_only:
        return None
    plain = options.data / SIGNING_KEY
    encrypted = options.data / SIGNING_KEYSTORE
    uri = options.signer
    if options.password_file is not None:
        uri = SignerUri("keystore", str(encrypted), {"password-file": str(options.password_file)})
    if uri is not None:
        return asyncio.run(_check_signer(uri))
    if not os.path.lexists(plain):
        if os.path.lexists(encrypted):
            raise KeyFileError(f"{encrypted} is encrypted", remedy="add --password-file")
        if os.path.lexists(options.data / IDENTITY_KEY):
            raise KeyFileError(
                f"key file {plain} does not exist", remedy="add --signer or --identity-only"
            )
    return get_address(read_key(plain))


async def _check_signer(uri: SignerUri) -> bytes:
    key = await open_key(uri, None)
    if not isinstance(key, bytes):
        await key.close()
    return get_key_address(key)
