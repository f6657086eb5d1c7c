"""The Python that the host guide downloads for systems whose own is unsupported."""

import re
from pathlib import Path

from support.manual import read_block


def read_uv_commands():
    return read_block("guides/host.md", "Install", 2)


def test_downloaded_python_is_the_checkouts():
    version = (Path(__file__).parents[3] / ".python-version").read_text().strip()
    assert set(re.findall(r" (3\.\d+)\b", read_uv_commands())) == {version}


def test_downloaded_python_is_outside_the_directories_that_the_units_hide():
    assert "export UV_PYTHON_INSTALL_DIR=/opt/" in read_uv_commands()
