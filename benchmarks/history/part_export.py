"""The speed and memory of `export` and `verify` for each file format."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Final

from processes import Run, run_command
from workspace import Sample, Workspace

_FORMATS: Final = ("csv", "jsonl", "parquet")


def run(space: Workspace) -> None:
    """Print the figures."""
    figures = space.figures
    samples = space.samples
    figures.start("Export and verify", *(sample.title for sample in samples))

    def show(name: str, runs: list[Run]) -> None:
        speeds = (sample.rows / one.wall_s for sample, one in zip(samples, runs, strict=True))
        figures.add(f"{name}, rows per second", *speeds)
        figures.add(f"{name}, peak RSS in MiB", *(one.peak_mib for one in runs))

    for kind in _FORMATS:
        files = [(sample, space.directory / f"{sample.rows}.{kind}") for sample in samples]
        show(f"export {kind}", [_export(*file) for file in files])
        figures.add(
            f"{kind}, bytes per row", *(path.stat().st_size / one.rows for one, path in files)
        )
        parallel = [_verify(*file) for file in files]
        show(f"verify {kind}", parallel)
        if kind == _FORMATS[0]:
            serial = [_verify(*file, "--jobs", "1") for file in files]
            show(f"verify {kind} --jobs 1", serial)
            gains = (one.wall_s / every.wall_s for one, every in zip(serial, parallel, strict=True))
            figures.add("speed on all cores against one job", *gains)
            if python := space.options.other_python:
                others = [_verify(*file, python=python) for file in files]
                show(f"verify {kind} with --other-python", others)
        for _, path in files:
            path.unlink()
    figures.note("times include start-up; RSS is the sum over a command's processes")


def _export(sample: Sample, path: Path) -> Run:
    network = sample.history.network_path
    return run_command("export", path, "--database", sample.database.url, "--network", network)


def _verify(sample: Sample, path: Path, *options: str, python: str = sys.executable) -> Run:
    network = sample.history.network_path
    done = run_command("verify", path, "--network", network, "--json", *options, python=python)
    result = json.loads(done.output)
    assert (result["proven"], result["rows"]) == (True, sample.rows), result
    return done
