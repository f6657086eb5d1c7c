"""The environment that `make run` sets up."""

import os
import shutil
import subprocess
import sys

from support.project.dependencies import ROOT


def test_make_run_installs_with_uv_and_omits_the_test_tools(source, tmp_path):
    shutil.copytree(source, tmp_path, dirs_exist_ok=True)
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts", ignore=lambda *_: ["website"])
    for name in ("Makefile", "constraints.txt"):
        shutil.copy(ROOT / name, tmp_path)
    environ = os.environ | {"PYTHON": sys.executable, "MAKEFLAGS": ""}
    shown = subprocess.check_output(["make", "run", "ARGS=--help"], cwd=tmp_path, env=environ)
    assert b"usage: gossip-price up" in shown
    assert "uv failed" not in (tmp_path / ".venv/install.log").read_text()
    installed = {path.name for path in tmp_path.glob(".venv/lib/*/site-packages/*")}
    assert "libp2p" in installed
    assert not installed & {"playwright", "pandas", "mypy", "pytest"}
