"""`make pins`, in a copy of the files that it reads."""

import shutil
import subprocess
import sys

import pytest

from refresh_pins import CONSTRAINTS, REQUIREMENTS
from support.project.dependencies import ROOT

pytestmark = pytest.mark.long

PINS = (ROOT / CONSTRAINTS).read_text()


@pytest.fixture
def checkout(tmp_path):
    for name in (CONSTRAINTS, *REQUIREMENTS):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    return tmp_path


def refresh(checkout, *packages):
    command = [sys.executable, ROOT / "scripts/refresh_pins.py", *packages]
    return subprocess.run(command, cwd=checkout, check=False).returncode


def split_off(name, pins):
    """Return a package's line and all other lines."""
    (line,) = (one for one in pins.splitlines(keepends=True) if one.startswith(f"{name}=="))
    return line, pins.replace(line, "")


def test_updates_only_the_named_package_and_removes_unused_pins(checkout):
    _, others = split_off("base58", PINS)
    (checkout / CONSTRAINTS).write_text(others + "base58==2.1.0\nunused==1.0\n")
    assert refresh(checkout, "Base58") == 0
    line, rest = split_off("base58", (checkout / CONSTRAINTS).read_text())
    assert line != "base58==2.1.0\n"
    assert rest == others


def test_refuses_a_mistyped_name(checkout, capfd):
    assert refresh(checkout, "pyyml") == 1
    assert "nothing needs pyyml" in capfd.readouterr().err
    assert (checkout / CONSTRAINTS).read_text() == PINS


def test_keeps_the_pins_if_the_bounds_conflict(checkout):
    (checkout / "scripts/website/requirements.txt").write_text("base58<2\n")
    assert refresh(checkout) == 1
    assert (checkout / CONSTRAINTS).read_text() == PINS
