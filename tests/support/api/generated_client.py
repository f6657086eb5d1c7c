"""Generate a Python client from an OpenAPI document, with openapi-python-client."""

import subprocess
import sys
from pathlib import Path

PACKAGE = "generated_price_client"


def generate(document: bytes, directory: Path) -> None:
    (directory / "openapi.json").write_bytes(document)
    (directory / "config.yaml").write_text("post_hooks: []")
    options = f"--path openapi.json --config config.yaml --meta none --output-path {PACKAGE}"
    command = [sys.executable, "-m", "openapi_python_client", "generate", "--fail-on-warning"]
    subprocess.run([*command, *options.split()], cwd=directory, check=True)
