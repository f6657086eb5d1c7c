"""Runs the fault test files in parallel and prints one summary table.

Usage: `python tests/faults/run_all.py [pytest options]`. The files spend most of their time
waiting, so three run at a time, longest first. Each file's output is printed when it finishes. The
adversarial tests in tests/hostile run afterwards, because they need an idle host. The exit code is
0 if all selected tests passed.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import Final

sys.path[:0] = [str(Path(__file__).parents[1]), str(Path(__file__).parents[2] / "node")]

from faults.fault_table import LINES_FILE, format_table, read_lines

DIRECTORY: Final = Path(__file__).parent
ATTACKS: Final = DIRECTORY.parent / "hostile"
#: Two cores are enough for three files, because a four-node network uses about a tenth of a core.
CONCURRENCY: Final = 3
#: Files in descending order of duration, with their `long` tests. Unlisted files start last.
_LONGEST: Final = (
    "test_signers", "test_network", "test_postgres", "test_stop", "test_transports",
    "test_kills_full_node", "test_clock", "test_disk", "test_kills", "test_volume",
)  # fmt: skip
_NO_TESTS_SELECTED: Final = 5


def run_tests(path: Path, lines: Path, options: list[str]) -> tuple[int, str, float]:
    """Run pytest on a file or directory, and return its exit code, output and duration."""
    began = time.monotonic()
    done = subprocess.run(
        [sys.executable, "-m", "pytest", str(path), "-q", *options],
        cwd=DIRECTORY.parents[1],
        env={**os.environ, LINES_FILE: str(lines)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout, time.monotonic() - began


def main() -> int:
    """Run all test files and return the exit code."""
    rank = {name: index for index, name in enumerate(_LONGEST)}
    files = sorted(
        DIRECTORY.glob("test_*.py"), key=lambda path: (rank.get(path.stem, len(rank)), path.stem)
    )
    codes: list[int] = []

    def take(name: str, code: int, output: str, seconds: float) -> None:
        codes.append(code)
        if code != _NO_TESTS_SELECTED:
            print(f"== {name}: {seconds:.0f} s\n{output}", flush=True)

    with tempfile.TemporaryDirectory(prefix="gp-faults-") as directory:
        lines = Path(directory) / "lines"
        with ThreadPoolExecutor(CONCURRENCY) as pool:
            futures = {pool.submit(run_tests, path, lines, sys.argv[1:]): path for path in files}
            for future in as_completed(futures):
                take(futures[future].name, *future.result())
        take(ATTACKS.name, *run_tests(ATTACKS, lines, sys.argv[1:]))
        print(format_table(read_lines(lines)), flush=True)
    if all(code == _NO_TESTS_SELECTED for code in codes):
        print("no tests were selected")
        return _NO_TESTS_SELECTED
    return int(any(code not in (0, _NO_TESTS_SELECTED) for code in codes))


if __name__ == "__main__":
    sys.exit(main())
