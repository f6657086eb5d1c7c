"""Runs the system's nginx on loopback with examples/nginx.conf."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

EXAMPLE: Final = Path(__file__).parents[3] / "examples" / "nginx.conf"
_DEADLINE_S: Final = 30
_TEMPORARY: Final = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")


@contextmanager
def run_nginx(port: int, upstream: int, *, without: str = "") -> Iterator[str]:
    """Proxy from `port` to the port `upstream`, and yield the URL. `without` is text to omit."""
    program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
    assert program, "nginx is not installed; run `scripts/check-prerequisites proxy`"
    own_files = "".join(f"{kind}_temp_path {kind};" for kind in _TEMPORARY)
    text = EXAMPLE.read_text()
    for old, new in (
        ("127.0.0.1:8000", f"127.0.0.1:{port}"),
        ("127.0.0.1:8081", f"127.0.0.1:{upstream}"),
        ("/var/cache/gossip-price", "cache"),
        ("http {", "http { access_log off;" + own_files),
        (without, ""),
    ):
        assert old in text, old
        text = text.replace(old, new)
    with tempfile.TemporaryDirectory(prefix="gp-nginx-") as directory:
        path = Path(directory) / "nginx.conf"
        path.write_text(text)
        # One process, which keeps the caller's user.
        settings = "daemon off; master_process off; pid nginx.pid;"
        process = subprocess.Popen(
            [program, "-p", directory, "-c", path, "-e", "stderr", "-g", settings],
            stdin=subprocess.DEVNULL,
        )
        try:
            deadline = time.monotonic() + _DEADLINE_S
            while not path.with_suffix(".pid").exists():  # written after binding the port
                assert process.poll() is None, "nginx has exited"
                assert time.monotonic() < deadline, "nginx has not started"
                time.sleep(0.02)
            yield f"http://127.0.0.1:{port}"
        finally:
            process.kill()
            process.wait()
