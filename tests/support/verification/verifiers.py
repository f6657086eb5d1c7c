"""Asks the Python, command-line and JavaScript verifiers the same questions."""

from __future__ import annotations

import io
import json
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import redirect_stdout
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

import playwright

from gossip_price import api
from gossip_price.cli import run
from gossip_price.cli.verify import files
from gossip_price.verifier import UnprovenError, verify, verify_current

ACCEPTED = "accepted"
_STATIC = Path(api.__file__).parent / "static"
_SCRIPT = """
import { readFileSync } from "node:fs";
import { Unproven, verifyCurrentPrice, verifyPrice } from "./verify.js";

// One array is changed in place, so a stale cache would give wrong answers.
const list = [];
const ask = ([price, trust, epochs, now, maxAge]) => {
  list.splice(0, list.length, ...epochs);
  try {
    if (now === null) verifyPrice(price, [trust].flat(), list);
    else verifyCurrentPrice(price, trust, list, { now: now * 1000, maxAge: maxAge ?? undefined });
    return "accepted";
  } catch (error) {
    return error instanceof Unproven ? error.reason : error.name;
  }
};
console.log(JSON.stringify(JSON.parse(readFileSync(0, "utf8")).map(ask)));
"""


class Question(NamedTuple):
    """A price to verify: as current at the Unix time `now`, or as history if that is None."""

    price: dict[str, Any]
    trust: Any
    epochs: list[dict[str, Any]]
    now: int | None = None
    max_age: Any = None


def ask_python(question: Question) -> str:
    """Return ACCEPTED or the reason for the refusal, as do the other functions."""
    price, trust, epochs, now, max_age = question
    listed = json.dumps({"epochs": epochs}).encode()
    try:
        if now is None:
            verify(price, trust, listed)
        else:
            moment = datetime.fromtimestamp(now, UTC)
            verify_current(price, trust, listed, max_age=max_age, now=moment)
    except UnprovenError as error:
        return error.reason
    return ACCEPTED


def ask_command(question: Question, directory: Path) -> str:
    price, trust, epochs, now, max_age = question
    (directory / "price.json").write_text(json.dumps({"prices": [price]}))
    (directory / "epochs.json").write_text(json.dumps({"epochs": epochs}))
    options = ["--trust", trust, "--epochs", str(directory / "epochs.json"), "--json"]
    if now is not None:
        options += ["--current"] if max_age is None else ["--max-age", f"{max_age}s"]
    with patch.object(files, "time") as clock, redirect_stdout(io.StringIO()) as output:
        clock.time.return_value = now
        code = run(["verify", str(directory / "price.json"), *options])
    failures = json.loads(output.getvalue())["failures"]
    assert (code == 0) == (not failures)
    return str(failures[0]["reason"]) if failures else ACCEPTED


def ask_javascript(questions: Sequence[Question], directory: Path) -> list[str]:
    answers: list[str] = run_javascript(_SCRIPT, questions, directory)
    return answers


def run_javascript(script: str, given: Any, directory: Path) -> Any:
    """Run a script from JSON to JSON, beside the files in docs/consumers/verification.md."""
    for path in _STATIC.glob("verify*.js"):
        shutil.copy(path, directory)
    for path in _STATIC.glob("vendor/noble-*"):
        shutil.copytree(path, directory / "vendor" / path.name)
    (directory / "package.json").write_text('{"type": "module"}')
    (directory / "ask.js").write_text(script)
    # `make test` does not require Node.js, but the browser tests' driver includes it.
    node = shutil.which("node") or Path(playwright.__file__).parent / "driver" / "node"
    output = subprocess.check_output(
        [node, "ask.js"], input=json.dumps(given), cwd=directory, text=True
    )
    return json.loads(output)
