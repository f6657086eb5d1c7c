"""Behaviour that all subcommands share: help, usage and exit codes."""

from __future__ import annotations

import argparse
import signal
import subprocess
import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from gossip_price.cli import COMMANDS, node, run
from gossip_price.network.transports import TransportName
from gossip_price.ports import ForeignJournalError, JournalError
from support.localnet.live_network import make_environment


@pytest.mark.parametrize("name", COMMANDS)
def test_help_shows_summary_with_its_case_preserved(
    name: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as ended:
        run([name, "--help"])
    assert ended.value.code == 0
    assert f"{COMMANDS[name][1:]}." in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize(
    "words",
    [["up"], ["verify", "network.json"], ["keys", "show"], ["network", "next", "network.json"]],
)
def test_unknown_option_shows_the_subcommands_usage(
    words: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as ended:
        run([*words, "--bogus"])
    output = capsys.readouterr().err
    command = " ".join(word for word in words if "." not in word)
    assert ended.value.code == 2
    assert output.startswith(f"usage: gossip-price {command} ")
    assert output.endswith(f"gossip-price {command}: error: unrecognized arguments: --bogus\n")


@pytest.mark.parametrize(
    ("words", "listed"),
    [([], list(COMMANDS)), (["network"], ["new", "next", "show"]), (["keys"], ["new", "encrypt"])],
)
def test_missing_command_lists_the_commands_and_remains_a_usage_error(
    words: list[str], listed: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as ended:
        run(words)
    output, errors = capsys.readouterr()
    assert (ended.value.code, output) == (2, "")
    assert all(f"\n    {name}" in errors for name in listed)
    assert "error: the following arguments are required" in errors.splitlines()[-1]


#: Runs a package's command, and sends SIGTERM when it begins to import a module.
TERMINATED = """
import os, runpy, signal, sys
package, module, *sys.argv[1:] = sys.argv[1:]

class Terminator:
    def find_spec(self, name, *_):
        if name == module:
            os.kill(os.getpid(), signal.SIGTERM)

sys.meta_path.insert(0, Terminator())
runpy.run_module(package, run_name="__main__")
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("package", "module", "word"),
    [
        *(
            ("gossip_price", f"gossip_price.cli.{name.replace('-', '_')}", name)
            for name in COMMANDS
        ),
        ("gossip_price_operator", "gossip_price_operator.process.app", ""),
    ],
)
def test_sigterm_during_startup_exits_with_143(package: str, module: str, word: str) -> None:
    """PID 1 in a container needs a handler. The default action would give return code -15."""
    command = [sys.executable, "-c", TERMINATED, package, module, word]
    assert subprocess.run(command, check=False).returncode == 128 + signal.SIGTERM


@pytest.mark.parametrize(
    ("error", "code"),
    [(ForeignJournalError("foreign"), 2), (JournalError("locked"), 1), (OSError("port taken"), 1)],
)
def test_node_exit_code_shows_whether_a_restart_could_help(
    error: Exception, code: int, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    async def run_member(_settings: object, _manifest: object) -> None:
        raise error

    word = SimpleNamespace(value="any")
    settings = SimpleNamespace(
        log_format=word,
        log_level=word,
        bootstrap=False,
        transport=TransportName.BUILTIN,
        max_streams=1,
    )
    monkeypatch.setattr(node, "load_settings", lambda _environment, _config: settings)
    monkeypatch.setitem(
        sys.modules, "gossip_price.runtime.member", SimpleNamespace(run_member=run_member)
    )
    monkeypatch.setattr("gossip_price.system.log_format.configure_logs", lambda *_given: None)
    monkeypatch.setattr(node, "gc", Mock())  # freezing would alter this process
    assert node.run(argparse.Namespace(config=None)) == code
    assert capsys.readouterr().err == f"{error}\n"


def test_node_reports_every_invalid_setting_without_secrets() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "gossip_price", "node", "--config", "/dev/stdin"],
        input="GP_LOGLEVEL: loud\nGP_HTTPADDR_: x\nGP_DATABASEURL: mysql://me:hunter2@db/prices",
        env=make_environment(),
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stdout) == (2, "")
    named = {line.partition(":")[0] for line in done.stderr.splitlines()}
    assert named >= {"GP_LOGLEVEL", "GP_HTTPADDR_", "GP_DATABASEURL", "GP_NETWORK_FILE"}
    assert "hunter2" not in done.stderr
