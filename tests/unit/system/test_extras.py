"""The install command for a missing extra. tests/install runs such commands."""

import json
import sys
from importlib.metadata import Distribution
from pathlib import Path

import pytest

from gossip_price.system import extras

METADATA = """Name: gossip-price
Requires-Dist: base58
Requires-Dist: httpx<0.29,>=0.28; extra == "node"
Requires-Dist: kopf; extra == "operator"
"""
GIT = {"vcs_info": {"vcs": "git", "commit_id": "abc123"}}


@pytest.fixture
def suggest(tmp_path):
    def suggest(record, installer="pip"):
        (tmp_path / "METADATA").write_text(METADATA)
        (tmp_path / "INSTALLER").write_text(f"{installer}\n")
        if record is not None:
            (tmp_path / "direct_url.json").write_text(json.dumps(record))
        return extras.make_install_command(Distribution.at(tmp_path), ["node"])

    return suggest


@pytest.mark.parametrize(("editable", "flags"), [(True, ["-e"]), (False, [])])
def test_checkout(suggest, tmp_path, editable, flags):
    checkout = tmp_path / "my checkout"
    checkout.mkdir()
    command = suggest({"url": checkout.as_uri(), "dir_info": {"editable": editable}})
    assert command == [sys.executable, "-m", "pip", "install", *flags, f"{checkout}[node]"]


@pytest.mark.parametrize(
    ("record", "url"),
    [
        ({"url": "https://example.org/r.git"}, "https://example.org/r.git@abc123"),
        ({"url": "ssh://git@example.org/r"}, "ssh://git@example.org/r@abc123"),
        ({"url": "file:///", "subdirectory": "gp"}, "file://localhost/@abc123#subdirectory=gp"),
    ],
)
def test_git_url_keeps_the_installed_commit(suggest, record, url):
    assert suggest(record | GIT)[-1] == f"gossip-price[node] @ git+{url}"


@pytest.mark.parametrize(
    "record",
    [
        None,
        {},
        {"url": "file:///deleted/gossip_price.whl", "archive_info": {}},
        {"url": "https://example.org/secret/gossip_price.whl", "archive_info": {}},
        {"url": "https://user:secret@example.org/r", **GIT},
        {"url": "https://secret@example.org/r", **GIT},
        {"url": "https://example.org/r?token=secret", **GIT},
    ],
)
def test_unknown_deleted_or_secret_source_is_replaced_by_the_requirements(suggest, record):
    assert suggest(record)[3:] == ["install", "httpx<0.29,>=0.28"]


def test_environment_without_pip(suggest, monkeypatch):
    monkeypatch.setitem(sys.modules, "pip", None)
    assert suggest(None, "uv")[:-1] == ["uv", "pip", "install", "--python", sys.executable]
    assert suggest(None)[:-1] == ["pip", "--python", sys.executable, "install"]


def test_source_tree_that_is_not_installed():
    checkout = Path(__file__).parents[3]
    assert extras.make_install_command(None, ["node"])[-2:] == ["-e", f"{checkout}[node]"]


@pytest.mark.parametrize("module", ["gossip_price.typo", "_sqlite3", None])
def test_module_that_no_extra_provides_keeps_its_traceback(module):
    with pytest.raises(ModuleNotFoundError):
        extras.report_missing(ModuleNotFoundError(name=module), "gossip-price node", ["node"])
