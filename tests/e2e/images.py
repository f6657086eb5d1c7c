"""Names and builds the node and operator images under test.

In the shared cluster, each has a second tag, which is enough to test upgrades. PYTHON_IMAGE and
POSTGRES_IMAGE override the default public images.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from e2e.programs import ROOT, attempt, run
from e2e.suite_name import NAME

#: This is not a real registry. Images are loaded directly into the cluster.
REPOSITORY = f"{NAME}.test"


@dataclass(frozen=True)
class Image:
    repository: str
    tag: str

    def __str__(self) -> str:
        return f"{self.repository}:{self.tag}"


NODE = Image(f"{REPOSITORY}/node", "e2e-1")
NODE_NEXT = Image(f"{REPOSITORY}/node", "e2e-2")
OPERATOR = Image(f"{REPOSITORY}/operator", "e2e-1")
OPERATOR_NEXT = Image(f"{REPOSITORY}/operator", "e2e-2")


def get_postgres() -> str:
    """Return the Postgres image: POSTGRES_IMAGE if it is set, otherwise the default."""
    return os.environ.get("POSTGRES_IMAGE") or "postgres:17"


@contextmanager
def building() -> Iterator[None]:
    """Serialise image builds with a file lock, so that concurrent runs reuse cached layers."""
    file = ROOT / "build" / "e2e" / "images.lock"
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def build() -> list[str]:
    """Build all images and return the names to load into a cluster."""
    with building():
        return _build()


def _build() -> list[str]:
    base = os.environ.get("PYTHON_IMAGE")
    arguments = ("--build-arg", f"PYTHON_IMAGE={base}") if base else ()
    for image, file in ((NODE, "Dockerfile.node"), (OPERATOR, "Dockerfile.operator")):
        run("docker", "build", "-q", "-f", file, *arguments, "-t", str(image), ".", deadline_s=900)
    images = [str(NODE), str(OPERATOR)]
    # If the Postgres image is not available locally, the kubelet pulls it.
    is_local = attempt("docker", "image", "inspect", get_postgres()).returncode == 0
    return [*images, get_postgres()] if is_local else images
