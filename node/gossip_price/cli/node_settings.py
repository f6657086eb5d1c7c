"""Loads a node's settings in a short-lived child process.

Validation needs pydantic, PyYAML and the models of the spec, which take a fifth of a node's memory.
Python cannot unload them, so a child validates the settings and returns plain values.
"""

from __future__ import annotations

import os
import pickle
import signal
import sys
import threading
import traceback
from collections.abc import Mapping
from pathlib import Path
from typing import NoReturn

from gossip_price.node_config import NodeConfig


def load_config(environ: Mapping[str, str], config_file: Path | None) -> NodeConfig:
    """Return the result of `settings.load_settings` as plain values, or raise its exception.

    Raises OSError if the child process cannot start or is killed.
    """
    # A child saves nothing once pydantic is loaded, and forking is unsafe with threads.
    if "pydantic" in sys.modules or threading.active_count() > 1:
        return _validate(environ, config_file)
    # If the supervisor left this signal ignored, the kernel would discard the child's exit status.
    if signal.getsignal(signal.SIGCHLD) is signal.SIG_IGN:
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    reader, writer = os.pipe()
    if (child := os.fork()) == 0:
        os.close(reader)
        _run_child(writer, environ, config_file)
    os.close(writer)
    with os.fdopen(reader, "rb") as pipe:
        pickled = pipe.read()
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code:
        cause = f"signal {-code}; check the memory limit" if code < 0 else f"exit code {code}"
        raise OSError(f"cannot validate the settings: the child process ended with {cause}")
    result: NodeConfig | Exception = pickle.loads(pickled)  # noqa: S301  # from our own child
    if isinstance(result, Exception):
        raise result
    return result


def _validate(environ: Mapping[str, str], config_file: Path | None) -> NodeConfig:
    from gossip_price.settings import load_settings  # noqa: PLC0415  # loads pydantic

    return load_settings(environ, config_file).make_config()


def _run_child(writer: int, environ: Mapping[str, str], config_file: Path | None) -> NoReturn:
    """Write the pickled settings or exception to `writer`, and exit without any cleanup."""
    code = 1
    try:
        result: NodeConfig | Exception
        try:
            result = _validate(environ, config_file)
        except Exception as error:  # noqa: BLE001  # the parent raises it
            error.add_note(traceback.format_exc())  # pickling drops the traceback
            result = error
        with os.fdopen(writer, "wb") as pipe:
            pickle.dump(result, pipe)
        code = 0
    except BrokenPipeError:
        pass  # the parent was stopped
    except Exception:  # noqa: BLE001  # a bug, which `os._exit` would hide
        traceback.print_exc()
    finally:
        os._exit(code)
