"""A transport contacts only its peers, writes no files and leaves logging alone."""

from __future__ import annotations

import json
import logging
import os
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1]


@pytest.mark.slow
def test_transport_has_no_side_effects(transport: str, tmp_path: Path) -> None:
    environment = {
        **os.environ,
        "PYTHONPATH": f"{TESTS}{os.pathsep}{TESTS.parent / 'node'}",
        "PYTHONDONTWRITEBYTECODE": "1",
        "LIBP2P_DEBUG": "DEBUG",  # The library would create a log file.
    }
    result = subprocess.run(
        [sys.executable, str(TESTS / "support/p2p/p2p_audited.py"), transport],
        env=environment,
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert (result.returncode, result.stderr) == (0, "")
    assert json.loads(result.stdout) == {
        "written": [],
        "hosts": ["127.0.0.1"],
        "root_logger": [0, logging.WARNING],
        "imported": [] if transport == "builtin" else ["libp2p", "trio"],
    }
