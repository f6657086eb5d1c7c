"""Archives, manifests and dumps are checked completely before a cluster is contacted."""

from __future__ import annotations

import hashlib
import json
import os
import zipfile
from contextlib import suppress
from pathlib import Path

import pytest
import yaml

from gossip_price.backup import archive as archives
from gossip_price.backup.archive import DUMP, MANIFEST, OBJECTS, read_archive
from gossip_price.backup.backup_files import read_backup_files
from gossip_price.backup.errors import BackupError
from gossip_price.cli import run
from support.backup.saved_network import DUMP_BYTES, list_objects, save, select
from support.kube.operator_cases import make_raw

Capture = pytest.CaptureFixture[str]
KEY = "7a" * 32


def rewrite(path: Path, name: str, raw: bytes | None) -> None:
    """Replace, add or remove one file of an archive, keeping it a valid ZIP file."""
    with zipfile.ZipFile(path) as archive:
        files = {one: archive.read(one) for one in archive.namelist()} | {name: raw}
    with zipfile.ZipFile(path, "w") as archive:
        for one, content in files.items():
            if content is not None:
                archive.writestr(one, content)


def test_check_needs_no_cluster(
    tmp_path: Path, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    objects = list_objects()
    path = save(tmp_path / "eth.zip", objects)
    assert run(["restore", str(path), "--check"]) == 0
    assert objects[0]["status"]["networkId"] in capsys.readouterr().out
    assert run(["restore", str(path)]) == 1
    assert "cannot run kubectl" in capsys.readouterr().err


def test_damage_is_either_reported_or_harmless(tmp_path: Path) -> None:
    path = save(tmp_path / "eth.zip", [make_raw()])
    raw = path.read_bytes()
    saved = read_archive(path)
    for at in range(0, len(raw), 3):
        path.write_bytes(raw[:at])
        with pytest.raises(BackupError, match="damaged"):
            read_archive(path)
        path.write_bytes(raw[:at] + bytes([raw[at] ^ 0x41]) + raw[at + 1 :])
        with suppress(BackupError):
            found = read_archive(path)
            assert (found.manifest, found.objects) == (saved.manifest, saved.objects)
            assert found.dump is not None
            assert b"".join(found.dump.read()) == DUMP_BYTES


@pytest.mark.parametrize(
    ("name", "raw", "expected"),
    [
        (OBJECTS, b'{"items": []}', "the checksum of objects.json is wrong"),
        (DUMP, b"PGDMP", "the checksum of prices.dump is wrong"),
        (DUMP, None, "its files differ from those listed in its manifest.json"),
        ("../other", b"", "unexpected file '../other'"),
        (MANIFEST, None, "has no manifest.json"),
        (MANIFEST, b"[", "is damaged"),
        (MANIFEST, b'{"format": "gossip-price-backup", "version": 2}', "release that wrote it"),
    ],
)
def test_altered_archive_is_refused(
    tmp_path: Path, capsys: Capture, name: str, raw: bytes | None, expected: str
) -> None:
    rewrite(path := save(tmp_path / "eth.zip", [make_raw()]), name, raw)
    assert run(["restore", str(path), "--check"]) == 1
    assert expected in capsys.readouterr().err


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", "has no PriceNetwork, Secret or ConfigMap"),
        (f"data: [{KEY}\nx: :", "is not valid YAML at line 2"),
        ("a: *b", "an alias must follow"),
        (json.dumps(make_raw()), "ConfigMap/eth-epochs is missing"),
        (json.dumps(make_raw("--all")), "metadata.name"),
        (json.dumps(make_raw(spec={"keys": {"existing": [{"node": []}]}})), "existing.0.node"),
        (json.dumps({"items": [make_raw(), make_raw("btc")]}), "pass one of these names to --name"),
        (
            f"{{apiVersion: v1, kind: Secret, metadata: {{name: a}}, data: {{k: {KEY}!}}}}",
            "'k' is not base64",
        ),
        ("PGDMP", "pass --database-only and --name"),
    ],
    ids=range(9),
)
def test_unusable_file_is_refused_without_quoting_it(
    tmp_path: Path, capsys: Capture, text: str, expected: str
) -> None:
    (path := tmp_path / "file").write_text(text)
    assert run(["restore", str(path), "--check"]) == 1
    error = capsys.readouterr().err
    assert (expected in error, KEY in error) == (True, False), error


def compress(path: Path, files: dict[str, bytes]) -> Path:
    """Write a compressed archive with correct checksums, as a user who zips one again does."""
    files = {OBJECTS: b'{"items": []}'} | files
    sums = {k: {"size": len(v), "sha256": hashlib.sha256(v).hexdigest()} for k, v in files.items()}
    manifest = {"format": "gossip-price-backup", "version": 1, "created": "", "program": ""}
    files = {MANIFEST: json.dumps(manifest | {"files": sums}).encode()} | files
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return path


@pytest.mark.parametrize(
    ("name", "part", "count", "expected"),
    [
        (OBJECTS, b"{},", 500_001, "objects.json exceeds the limit of 1,000,000 entries"),
        (OBJECTS, b"{},", 10_000, "objects.json exceeds the limit of 10,000 objects"),
        (OBJECTS, b"[", 64, "limit of 64 levels of nesting"),
        (OBJECTS, b" ", 2 << 20, "objects.json expands beyond the limit of 2 MiB"),
        (MANIFEST, b" ", 1 << 20, "manifest.json expands beyond the limit of 1 MiB"),
        (DUMP, b" ", 4 << 20, "prices.dump expands beyond the limit"),
    ],
)
def test_oversized_archive_exits_with_2(name, part, count, expected, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(archives, "JSON_BYTES_MAX", 2 << 20)
    path = compress(tmp_path / "eth.zip", {name: b'{"items": [%b{}]}' % (part * count)})
    assert run(["restore", str(path), "--check"]) == 2
    assert expected in capsys.readouterr().err


def test_long_list_of_files_is_not_read(tmp_path: Path, capsys: Capture) -> None:
    path = compress(tmp_path / "eth.zip", {f"{number:060000}": b"" for number in range(20)})
    assert run(["restore", str(path), "--check"]) == 2
    assert "its list of files exceeds the limit of 1 MiB" in capsys.readouterr().err


def test_dump_may_be_larger_than_any_other_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(archives, "JSON_BYTES_MAX", 1_000)
    content = os.urandom(1 << 20) + bytes(2 << 20)
    dump = read_archive(compress(tmp_path / "eth.zip", {DUMP: content})).dump
    assert dump is not None
    assert b"".join(dump.read()) == content


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("#" * (5 << 20), "larger than the limit of 4 MiB; keep only the network's objects"),
        (f"- &a [{'x,' * 999}x]\n" + "- *a\n" * 100, "100,000 keys and values"),
        ("[" * 2000 + "]" * 2000, "64 levels of nesting"),
        ("a: " + "1:" * 1001 + "1", "1,000 colons"),
        ("a: !!int '" + "1:" * 1001 + "1'", "1,000 colons"),
    ],
    ids=range(5),
)
def test_oversized_manifests_exit_with_2(
    tmp_path: Path, capsys: Capture, text: str, expected: str
) -> None:
    (path := tmp_path / "file").write_text(text)
    assert run(["restore", str(path), "--check"]) == 2
    assert expected in capsys.readouterr().err


def test_archive_that_a_restore_would_refuse_is_not_written(tmp_path: Path) -> None:
    with pytest.raises(BackupError, match="64 levels of nesting"):
        save(tmp_path / "eth.zip", [make_raw(spec={"x": json.loads("[" * 300 + "]" * 300)})])


def test_manifests_of_kubectl_and_a_dump_override_the_archive(tmp_path: Path) -> None:
    objects = list_objects()
    archive = save(tmp_path / "eth.zip", objects)
    network_id = objects[0]["status"]["networkId"]
    objects[0]["spec"] = {"networkId": network_id, "nodes": {"count": 4}}
    # kubectl does not quote an ID, which PyYAML takes for a number.
    text = yaml.safe_dump({"items": objects}).replace(f"'{network_id}'", network_id)
    (manifests := tmp_path / "eth.yaml").write_text(text)
    (dump := tmp_path / "prices.dump").write_bytes(b"PGDMP newer")
    files = read_backup_files([manifests, dump, archive])
    assert files.select(None) == select(objects)
    assert files.dump is not None
    assert (b"".join(files.dump.read()), files.dump.store_id) == (b"PGDMP newer", None)
