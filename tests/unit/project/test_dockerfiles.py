"""Static checks of both Dockerfiles, which run without Docker."""

from __future__ import annotations

import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
PYTHON = (ROOT / ".python-version").read_text().strip()
FILES = ("Dockerfile.node", "Dockerfile.operator")
#: The instructions that the Dockerfiles may use. Docker's legacy builder supports all of them.
INSTRUCTIONS = {
    "ARG", "CMD", "COPY", "ENTRYPOINT", "ENV", "EXPOSE", "FROM", "LABEL", "RUN", "USER", "WORKDIR",
}  # fmt: skip
LABELS = ("title", "description", "licenses", "version", "revision", "base.name")

Instruction = tuple[str, str]


def read(name: str) -> list[Instruction]:
    """Return a Dockerfile's instructions in order, with continuation lines joined."""
    text = re.sub(r"^\s*#.*\n", "", (ROOT / name).read_text(), flags=re.MULTILINE)
    joined = re.sub(r"\\\n\s*", " ", text)
    found = [line.partition(" ") for line in joined.splitlines() if line.strip()]
    return [(word, rest.strip()) for word, _, rest in found]


def read_last_stage(name: str) -> list[Instruction]:
    instructions = read(name)
    starts = [at for at, (word, _) in enumerate(instructions) if word == "FROM"]
    return instructions[starts[-1] :]


@pytest.mark.parametrize("name", FILES)
def test_uses_no_buildkit_only_syntax(name: str) -> None:
    instructions = read(name)
    assert {word for word, _ in instructions} <= INSTRUCTIONS
    for word, rest in instructions:
        assert "<<" not in rest, "heredocs require BuildKit"
        flags = set(re.findall(r"(?:^|\s)--([a-z-]+)=", rest)) if word in ("COPY", "RUN") else set()
        assert flags <= {"from", "chown"}, rest
    assert not re.search(r"^#\s*syntax\s*=", (ROOT / name).read_text(), re.MULTILINE)


@pytest.mark.parametrize("name", FILES)
def test_every_stage_derives_from_the_configurable_base_image(name: str) -> None:
    instructions = read(name)
    assert instructions[0] == ("ARG", f"PYTHON_IMAGE=python:{PYTHON}-slim")
    bases = [rest.split()[0] for word, rest in instructions if word == "FROM"]
    assert len(bases) == 3
    assert set(bases) == {"${PYTHON_IMAGE}", "dependencies"}
    assert bases[-1] == "${PYTHON_IMAGE}", "the final image must not include the build tools"


@pytest.mark.parametrize("name", FILES)
def test_final_stage_uses_exec_form_and_the_installed_entrypoint(name: str) -> None:
    shipped = read_last_stage(name)
    commands = [rest for word, rest in shipped if word in ("RUN", "CMD", "ENTRYPOINT")]
    assert all(rest.startswith("[") for rest in commands), "use the exec form, which needs no shell"
    entry = [rest for word, rest in shipped if word == "ENTRYPOINT"]
    command = "gossip-price" + ("-operator" if name.endswith("operator") else "")
    assert entry == [f'["/opt/gossip-price/bin/{command}"]']
    assert command in PROJECT["scripts"]


@pytest.mark.parametrize("name", FILES)
def test_user_is_numeric_and_not_root(name: str) -> None:
    users = [rest for word, rest in read_last_stage(name) if word == "USER"]
    assert len(users) == 1
    assert re.fullmatch(r"[1-9]\d{3,}:[1-9]\d{3,}", users[0])


@pytest.mark.parametrize("name", FILES)
def test_image_has_oci_labels(name: str) -> None:
    label_text = " ".join(rest for word, rest in read_last_stage(name) if word == "LABEL")
    labels = dict(re.findall(r'org\.opencontainers\.image\.([a-z.]+)="([^"]+)"', label_text))
    assert tuple(labels) == LABELS
    assert labels["licenses"] == PROJECT["license"]
    arguments = [rest for word, rest in read_last_stage(name) if word == "ARG"]
    assert arguments == ["PYTHON_IMAGE", "VERSION=unknown", "REVISION=unknown"]


@pytest.mark.parametrize("name", FILES)
def test_pinned_dependencies_are_installed_before_the_source_is_copied(name: str) -> None:
    instructions = read(name)
    copied = [rest for word, rest in instructions if word == "COPY"]
    first_sources = copied.index("node node")
    before = " ".join(copied[:first_sources])
    assert "pyproject.toml constraints.txt" in before
    installed = [rest for word, rest in instructions if word == "RUN" and " install " in rest]
    coincurve, dependencies, project = installed
    assert "install_coincurve.py" in coincurve
    assert "-c constraints.txt" in dependencies
    assert "--no-deps" in project, "the project layer must not install dependencies"


def is_within(one: str, other: str) -> bool:
    """Return whether the paths are equal or one is a parent directory of the other."""
    return f"{one}/".startswith(f"{other}/") or f"{other}/".startswith(f"{one}/")


def test_dockerignore_is_an_allowlist_that_covers_every_copied_path() -> None:
    lines = (ROOT / ".dockerignore").read_text().split()
    allowed = {line[1:] for line in lines if line.startswith("!")}
    assert "*" in lines
    assert all((ROOT / path).exists() for path in allowed)
    for name in FILES:
        for word, rest in read(name):
            if word == "COPY" and not rest.startswith("--from"):
                for source in rest.split()[:-1]:
                    assert any(is_within(path, source) for path in allowed), source


@pytest.mark.parametrize(("extra", "absent"), [("node", "kopf"), ("operator", "libp2p")])
def test_each_image_gets_only_its_own_requirements(extra: str, absent: str) -> None:
    script = ROOT / "scripts" / "list_requirements.py"
    listed = subprocess.run(
        [sys.executable, script, extra], cwd=ROOT, check=True, capture_output=True, text=True
    ).stdout.splitlines()
    assert listed == [*PROJECT["dependencies"], *PROJECT["optional-dependencies"][extra]]
    assert not any(line.startswith((absent, "psutil", "eth-abi")) for line in listed)


def test_unknown_extra_is_rejected_with_the_valid_names() -> None:
    script = ROOT / "scripts" / "list_requirements.py"
    done = subprocess.run(
        [sys.executable, script, "nodes"], cwd=ROOT, check=False, capture_output=True, text=True
    )
    assert done.returncode == 2
    assert (
        "unknown extra nodes; expected one of: node, local, push, keystore, awskms, parquet,"
        " client, operator, all, dev" in done.stderr
    )
