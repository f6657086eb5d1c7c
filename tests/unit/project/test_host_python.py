"""The Python that the host guide downloads for systems whose own is unsupported."""

import re

from gossip_price.system.extras import WITHOUT_COINCURVE
from support.manual import read_block


def read_uv_commands():
    return read_block("guides/host.md", "Install", 2)


def test_downloaded_python_is_supported():
    versions = set(re.findall(r" (3\.\d+)\b", read_uv_commands()))
    assert len(versions) == 1
    assert (3, 11) <= tuple(map(int, versions.pop().split("."))) < WITHOUT_COINCURVE


def test_downloaded_python_is_outside_the_directories_that_the_units_hide():
    assert "export UV_PYTHON_INSTALL_DIR=/opt/" in read_uv_commands()
