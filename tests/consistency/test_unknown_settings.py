"""The operator names the setting on which a node exits, from that node's real error.

tests/compat/live/test_unknown_settings.py does the same with the last release's node.
"""

import re

import pytest

from gossip_price.cli import run
from support.kube.unknown_settings import CASES, describe_exit, make_variables


@pytest.mark.parametrize(("name", "variables"), CASES.items(), ids=CASES)
def test_operator_names_the_setting(name, variables, tmp_path, monkeypatch, capsys):
    for variable, value in make_variables(tmp_path, variables).items():
        monkeypatch.setenv(variable, value)
    monkeypatch.setattr("gossip_price.cli.node.become_service", lambda: None)
    assert run(["node"]) == 2
    assert re.search(f"the image does not support {name};", describe_exit(capsys.readouterr().err))


def test_name_is_whole_wherever_the_log_is_cut():
    problems = (f"C{number}-USD.future: unknown field; expected one of a" for number in range(3))
    log = "GP_PRICE_BOUNDS: " + "; ".join(problems)
    for start in range(len(log) // 2):
        assert re.search(r"support C\d-USD\.future;", describe_exit(log[start:])), start
