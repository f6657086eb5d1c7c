"""Record a release's public surface and stored data in tests/compat/releases/COMMIT."""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from compat.database import create_database
from compat.processes import Network, create_network
from compat.source_tree import RELEASES, SourceTree, extract_release
from compat.surface import describe_version
from faults.privileges import find_libfaketime
from gossip_price.localnet.postgres import EmbeddedPostgres
from support.evm.evm_rpc import RpcChain, serve


def record_data(
    release: SourceTree, directory: Path, server: EmbeddedPostgres, target: Path
) -> None:
    """Run a network of the release through compaction and a handover, and keep what it wrote."""
    # `backup` dumps the database of this name.
    database = create_database(server, "prices")
    # Only old prices can be compacted, so the network runs on two days in the past.
    earlier = _set_clock(release, "-3d")
    later = _set_clock(release, "-2d")
    # Settling takes longer than a round, so the journal ends with reports that are not stored.
    create_network(earlier, directory, settle="6s")
    earlier.run("migrate", "--database", database)
    with Network(directory, database) as network:
        network.start([earlier] * 4)
        network.wait_for_price(1)
    later.run("compact", "--database", database, "--compact-after", "1h")
    with Network(directory, database) as network:
        network.start([later] * 4)
        network.hand_over(later)
        network.run_client(later, 0, directory / "client-state.json")
        responses = {
            "price.json": "prices/" + network.get("prices")["prices"][0]["id"],
            "prices.json": "prices",
            "epochs.json": "epochs",
            "candles.json": "candles?pair=ETH-USD&resolution=1d",
        }
        for name, path in responses.items():
            response = network.nodes[0].get(f"/api/v1/{path}").raise_for_status()
            (target / name).write_bytes(response.content)
        asked = {"pair": "ETH-USD", "time": network.get("prices")["prices"][0]["time"]}
        response = network.nodes[0].get("/evidence/v1/round", params=asked).raise_for_status()
        (target / "evidence.json").write_bytes(response.content)

    (password := directory / "password").write_text("public test data\n")
    password.chmod(0o600)
    release.run("keys", "encrypt", "--folder", directory / "node-1", "--password-file", password)
    kept = (
        "network.json member-names.json client-state.json password */*.key"
        " node-1/*.json *-1/*.sqlite *-1/*.evidence *-1/*.waits *-1/*.unchanged"
    )
    for path in (path for pattern in kept.split() for path in directory.glob(pattern)):
        _copy(path, target / "data" / path.relative_to(directory))
    for name in ("export.csv", "export.jsonl", "export.parquet"):
        release.run("export", target / name, "--database", database)
    record_backup(release, directory, database, target / "backup.zip")
    record_safeguards(release, target / "safeguards")
    for path in release.path.glob("examples/*.yaml"):
        _copy(path, target / "manifests" / path.name)
        release.run("network", "new", "--folder", directory / path.stem, "--file", path)
        _copy(directory / path.stem / "network.json", target / "manifests" / f"{path.stem}.json")
    _copy(next(release.path.glob("node/**/contracts.json")), target / "contracts.json")
    record_deployment(release, directory / "pyth", target / "deployment.json")
    (target / "verify.json").write_text(
        release.run("verify", "--json", "--database", database, "--network", network.file)
    )
    dump = subprocess.check_output(
        ["pg_dump", "--inserts", "--no-owner", "--no-privileges", database], text=True
    )
    # Without psql's meta-commands, any client can restore the dump.
    (target / "database.sql").write_text(re.sub(r"(?m)^\\(un)?restrict .*\n", "", dump))


def record_backup(release: SourceTree, directory: Path, database: str, target: Path) -> None:
    """Run the release's `backup` on the network in `directory`, with a stand-in for kubectl."""
    script = str(Path(__file__).with_name("fake_kubectl.py")), str(directory)
    (kubectl := directory / "bin/kubectl").parent.mkdir()
    kubectl.write_text(f'#!/bin/sh\nexec {shlex.join([sys.executable, *script])} "$@"\n')
    kubectl.chmod(0o700)
    variables = {
        "PATH": f"{kubectl.parent}{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": _get_path_with_tests(release),
        "PGHOST": database.partition("?host=")[2],
    }
    release.python(*script, "seed", **variables)
    release.run("backup", "eth", "--namespace", "prices", "--output", target, **variables)


def record_safeguards(release: SourceTree, target: Path) -> None:
    """Keep the release's waits, timers of frozen prices and record of a stopped rollout."""
    script = Path(__file__).with_name("record_safeguards.py")
    release.python(script, target, PYTHONPATH=_get_path_with_tests(release))


def record_deployment(release: SourceTree, directory: Path, target: Path) -> None:
    """Deploy the contracts of the example whose network is in `directory`, on py-evm."""
    chain = RpcChain()
    file = directory / "network.json"
    payer = json.loads(file.read_bytes())["epochs"][0]["members"][0]["address"]
    chain.balances[payer.lower()] = 10**20
    files = "--key", directory / "node-1/signing.key", "--network", file, "--record", target
    with serve(chain) as url:
        manifest = release.path / f"examples/{directory.name}.yaml"
        release.run("deploy", "--chain", url, "--file", manifest, "--feed", "ETH-USD:8", *files)


def _get_path_with_tests(release: SourceTree) -> str:
    return f"{release.environment()['PYTHONPATH']}{os.pathsep}{release.path / 'tests'}"


def _set_clock(release: SourceTree, offset: str) -> SourceTree:
    variables = {"FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    return replace(release, variables={"LD_PRELOAD": str(find_libfaketime()), **variables})


def _copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="abbreviated hash of the release commit")
    parser.add_argument("--surface-only", action="store_true", help="do not record stored data")
    options = parser.parse_args()
    target = RELEASES / options.commit
    if (target / "database.sql").exists() and not options.surface_only:
        parser.error(f"{target} already has recorded data; use --surface-only")
    with tempfile.TemporaryDirectory() as scratch, tempfile.TemporaryDirectory() as postgres:
        release = extract_release(options.commit, Path(scratch, "source"))
        target.mkdir(parents=True, exist_ok=True)
        server = EmbeddedPostgres(Path(postgres))
        server.start()
        try:
            database = create_database(server, "surface")
            facts = describe_version(release, Path(scratch, "surface"), database)
            (target / "surface.txt").write_text("\n".join(sorted(facts)) + "\n")
            (target / "version.txt").write_text(release.run("--version"))
            if not options.surface_only:
                record_data(release, Path(scratch, "data"), server, target)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
