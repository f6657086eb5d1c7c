"""The one way in which keys, network files, records, saved state and outputs are written."""

import errno
import os
from pathlib import Path

import pytest

from gossip_price.system import atomic_file
from gossip_price.system.atomic_file import open_atomic


def write(path, content, **options):
    with open_atomic(path, **options) as file:
        file.write(content)


def fail_with(number):
    def fail(*_):
        raise OSError(number, os.strerror(number))

    return fail


@pytest.fixture(params=["with hard links", "without"])
def path(request, tmp_path, monkeypatch):
    if request.param == "without":
        monkeypatch.setattr(Path, "hardlink_to", fail_with(errno.EPERM))
    return tmp_path / "file"


@pytest.mark.parametrize("may_replace", [False, True])
def test_file_appears_only_when_complete(path, may_replace):
    with open_atomic(path, may_replace=may_replace, is_private=True) as file:
        file.write(b"new")
        (temporary,) = path.parent.iterdir()
        assert temporary != path
        assert temporary.stat().st_mode & 0o777 == 0o600
    assert list(path.parent.iterdir()) == [path]
    assert (path.read_bytes(), path.stat().st_mode & 0o777) == (b"new", 0o600)


def test_name_that_is_taken_meanwhile_is_not_overwritten(path):
    with pytest.raises(FileExistsError), open_atomic(path, may_replace=False):
        path.write_bytes(b"other")
    assert list(path.parent.iterdir()) == [path]
    assert path.read_bytes() == b"other"


def test_dangling_link_counts_as_taken(path):
    path.symlink_to("unmounted")
    with pytest.raises(FileExistsError):
        write(path, b"new", may_replace=False)
    assert list(path.parent.iterdir()) == [path]


def test_failure_keeps_the_old_content(path, monkeypatch):
    path.write_bytes(b"old")
    monkeypatch.setattr(os, "fsync", fail_with(errno.ENOSPC))
    with pytest.raises(OSError, match="No space"):
        write(path, b"new", may_replace=True)
    assert list(path.parent.iterdir()) == [path]
    assert path.read_bytes() == b"old"


@pytest.mark.parametrize(("is_private", "mode"), [(False, 0o640), (True, 0o600)])
def test_replacement_follows_a_link_and_keeps_the_mode_unless_private(path, is_private, mode):
    path.touch()
    path.chmod(0o640)
    (link := path.with_name("link")).symlink_to(path)
    write(link, b"new", may_replace=True, is_private=is_private)
    assert link.is_symlink()
    assert (path.read_bytes(), path.stat().st_mode & 0o777) == (b"new", mode)


def test_only_a_directory_that_does_not_allow_syncing_may_stay_unsynced(path, monkeypatch):
    for number in (errno.EACCES, errno.EINVAL):
        monkeypatch.setattr(atomic_file, "sync_directory", fail_with(number))
        write(path, b"new", may_replace=True)
    monkeypatch.setattr(atomic_file, "sync_directory", fail_with(errno.EIO))
    with pytest.raises(OSError, match="Input/output"):
        write(path, b"new", may_replace=True)
