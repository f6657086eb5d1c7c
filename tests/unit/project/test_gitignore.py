"""Git ignores the keys, data directories and backups that the manual's commands write."""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).parents[3]
MANUAL = "\n".join(page.read_text() for page in (ROOT / "README.md", *ROOT.glob("docs/**/*.md")))
#: Secrets whose names follow no pattern that the test could find in the manual.
OTHERS = (
    "password",
    "web3signer.password",
    "secrets/database-url",
    "secrets/paid/token",
    "source-keys/paid",
    "recovered/password",
    "rpc-url",
    "rpc.url",
    "url",
    "pusher/rpc-url",
    "member.env",
    "journal.sqlite-wal",
    "any/node-1/signing.json",
    "any/postgres/PG_VERSION",
)


def list_ignored(directory: Path, paths: Iterable[str]) -> set[str]:
    """Return those of `paths` that the project's rules ignore, without the user's own rules."""
    shutil.copy(ROOT / ".gitignore", directory)
    subprocess.run(["git", "init", "--quiet", "--template=", directory], check=True)
    command = ["git", "-c", "core.excludesFile=", "check-ignore", "--stdin"]
    done = subprocess.run(
        command, cwd=directory, input="\n".join(paths), capture_output=True, text=True, check=False
    )
    assert not done.stderr
    return set(done.stdout.splitlines())


def test_what_documented_commands_write_is_ignored(tmp_path: Path) -> None:
    directories = re.findall(r"gossip-price .*--data ([a-z][\w-]*)", MANUAL)
    files = re.findall(r"[ >=]([\w-]+\.(?:key|zip\.age|zip|dump))\b", MANUAL)
    assert {"demo", "keys", "eth-usd.zip", "wallet.key"} <= {*directories, *files}
    written = {*(f"{directory}/any" for directory in directories), *files, *OTHERS}
    assert written - list_ignored(tmp_path, written) == set()


def test_recorded_releases_are_not_ignored(tmp_path: Path) -> None:
    recorded = (path for path in ROOT.glob("tests/compat/releases/**/*") if path.is_file())
    paths = [str(path.relative_to(ROOT)) for path in recorded if path.suffix != ".pyc"]
    assert list_ignored(tmp_path, paths) == set()
