"""A fresh virtual environment that sees neither the checkout nor constraints.txt."""

import os
import shlex
import subprocess
import sys

TIMEOUT_S = 900


class VirtualEnvironment:
    def __init__(self, path):
        self.path = path
        ignored = ("GP_", "GPO_", "PYTHON", "PIP_CONSTRAINT", "VIRTUAL_ENV")
        self.environ = {k: v for k, v in os.environ.items() if not k.startswith(ignored)}
        self.environ["PIP_COMPILE"] = "false"  # most installed modules are never imported

    @classmethod
    def create(cls, path, *requirements, python=sys.executable):
        """Create the environment, and install `requirements` with plain pip."""
        created = cls(path)
        subprocess.run([python, "-m", "venv", path], env=created.environ, check=True)
        created.run("python", "-m", "pip", "install", *requirements)
        return created

    def start(self, program, *arguments, **environ):
        """Start an installed program, with both output streams on one pipe."""
        return subprocess.Popen(
            [self.path / "bin" / program, *map(str, arguments)],
            cwd=self.path,
            env=self.environ | environ,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, program, *arguments, code=0, **environ):
        """Run an installed program, check its exit code and return its output."""
        with self.start(program, *arguments, **environ) as process:
            try:
                output, _ = process.communicate(timeout=TIMEOUT_S)
            finally:
                process.kill()
        assert process.returncode == code, output
        return output

    def install_missing(self, program, *arguments):
        """Run a program that lacks an extra or coincurve, then the command that it prints."""
        (line,) = self.run(program, *arguments, code=2).splitlines()
        self.run(*shlex.split(line.partition("; run: ")[2]))
