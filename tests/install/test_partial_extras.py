"""Every command with every combination of extras, simulated by hiding the other packages."""

import json
import subprocess
import sys
from itertools import combinations

import pytest

from gossip_price.cli import EXTRAS
from support.project.dependencies import list_hidden, resolve

#: Prints the exit code and error output of each command. Without settings, `node` and the operator
#: stop before they open a socket.
SCRIPT = """
import contextlib, io, json, sys
sys.modules.update(dict.fromkeys(sys.argv[1:]))
from gossip_price.cli import COMMANDS, run
from gossip_price_operator.__main__ import main

def attempt(function, *arguments):
    errors = io.StringIO()
    with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(errors):
        try:
            code = function(*arguments)
        except SystemExit as exit:
            code = exit.code
    return code, errors.getvalue()

results = {name: attempt(run, [name, "--help"]) for name in COMMANDS}
results["completion"] = attempt(run, ["completion", "bash"])
print(json.dumps(results | {"node": attempt(run, ["node"]), "operator": attempt(main)}))
if "libp2p" not in sys.argv:
    import gossip_price.runtime.member
    import gossip_price.adapters.libp2p.library.transport
"""
#: No command needs the other extras in order to load.
CHOICES = ["node", "local", "push", "operator"]
SUBSETS = [
    pytest.param(one, marks=[pytest.mark.long] if size > 1 else [])
    for size in range(len(CHOICES))
    for one in combinations(CHOICES, size)
]
NEEDS = EXTRAS | {"verify": (), "export": (), "network": (), "operator": ("operator",)}


@pytest.mark.parametrize("extras", SUBSETS, ids=lambda extras: ",".join(extras) or "none")
def test_command_loads_or_names_its_extras(extras):
    command = [sys.executable, "-c", SCRIPT, *list_hidden(extras)]
    done = subprocess.run(command, env={}, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    for name, (code, errors) in json.loads(done.stdout).items():
        needed = NEEDS.get(name, ())
        if set(needed) <= set(extras):
            assert "; run: " not in errors, name
            assert code == 0 or name in ("node", "operator"), name
        elif not resolve(needed) <= resolve(extras):
            assert (name, code, errors.count("\n")) == (name, 2, 1)
            assert f"needs the {' and '.join(needed)} extra" in errors


@pytest.mark.parametrize(
    ("uri", "extra"),
    [
        ("keystore:signing.json?password-file=password", "keystore"),
        ("awskms:alias/a?region=eu-west-1&endpoint=http://127.0.0.1:1", "awskms"),
        (f"web3signer:http://127.0.0.1:1?key=0x{'1' * 40}", "node"),
    ],
)
def test_signer_names_its_extra(uri, extra):
    script = (
        "import sys; sys.modules.update(dict.fromkeys(sys.argv[2:]));"
        " from gossip_price.cli import run;"
        " sys.exit(run(['keys', 'show', '--signer', sys.argv[1]]))"
    )
    command = [sys.executable, "-c", script, uri, *list_hidden(())]
    environment = {"AWS_EC2_METADATA_DISABLED": "true"}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr.count("\n")) == (2, 1)
    assert f"needs the {extra} extra" in done.stderr
