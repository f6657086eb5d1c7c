"""Process-wide measures that reduce the memory and CPU time of `gossip-price node`."""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from importlib import import_module
from importlib.util import LazyLoader, find_spec, module_from_spec
from types import SimpleNamespace
from typing import Any


def import_http_client() -> None:
    """Import httpx without the libraries of its command line and without trio, 12 MB in all.

    They stay available to other packages, such as py-libp2p.
    """
    with _replacing(dict.fromkeys(("click", "pygments", "rich", "trio"))):
        import_module("httpx")
        import_module("httpcore")


def import_http_server() -> None:
    """Import uvicorn without its command line and process supervisors, 1.5 MB in all.

    `uvicorn.main` and `uvicorn.run` are then unusable in this process.
    """
    if "uvicorn" not in sys.modules:
        with _replacing({"uvicorn.main": SimpleNamespace(Server=None, main=None, run=None)}):
            uvicorn: Any = import_module("uvicorn")
        uvicorn.Server = import_module("uvicorn.server").Server


def defer_python_protobuf() -> None:
    """Load protobuf's pure Python messages only if they are used, which they are not with upb."""
    package, name = "google.protobuf.internal", "python_message"
    if f"{package}.{name}" in sys.modules:
        return
    spec = find_spec(f"{package}.{name}")
    if spec is not None and spec.loader is not None:
        spec.loader = LazyLoader(spec.loader)
        module = sys.modules[spec.name] = module_from_spec(spec)
        spec.loader.exec_module(module)
        setattr(sys.modules[package], name, module)


def freeze_imports() -> None:
    """Exempt the imported modules from garbage collection, which shortens its pauses."""
    gc.collect()
    gc.freeze()


@contextmanager
def _replacing(modules: Mapping[str, Any]) -> Iterator[None]:
    """Temporarily replace those modules that are not loaded yet. None makes an import fail."""
    names = modules.keys() - sys.modules.keys()
    sys.modules.update({name: modules[name] for name in names})
    try:
        yield
    finally:
        for name in names:
            del sys.modules[name]
