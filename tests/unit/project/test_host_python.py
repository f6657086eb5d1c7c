"""The Python that the host guide downloads for systems whose own is unsupported."""

import re

from packaging.specifiers import SpecifierSet

from support.manual import read_block
from support.project.dependencies import PROJECT


def read_uv_commands():
    return read_block("guides/host.md", "Install", 2)


def test_downloaded_python_is_supported():
    versions = set(re.findall(r" (3\.\d+)\b", read_uv_commands()))
    assert len(versions) == 1
    assert versions.pop() in SpecifierSet(PROJECT["requires-python"])


def test_downloaded_python_is_outside_the_directories_that_the_units_hide():
    assert "export UV_PYTHON_INSTALL_DIR=/opt/" in read_uv_commands()
