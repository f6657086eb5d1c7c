"""The runbooks work on each platform, and without Prometheus."""

from __future__ import annotations

import re

import pytest

from support.manual import DOCS, STEPS

RUNBOOKS = {
    page.stem.removeprefix("GossipPrice"): page.read_text()
    for page in sorted(DOCS.glob("runbooks/GossipPrice*.md"))
}
INDEX = (DOCS / "runbooks/README.md").read_text()
#: These alerts are about the operator and its objects.
OF_THE_OPERATOR = {
    "BackupOverdue",
    "ClaimTerminating",
    "HistoryLost",
    "NetworkStalled",
    "OperatorAbsent",
    "OperatorFailing",
}


def list_blocks(page):
    return re.findall(r"^ *```sh\n(.*?)^ *```", page, re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize("name", sorted(RUNBOOKS.keys() - OF_THE_OPERATOR))
def test_runbook_uses_the_common_steps(name):
    page = RUNBOOKS[name]
    assert "](steps.md#" in page.replace("steps.md#placeholders", "")
    commands = "".join(list_blocks(page))
    platforms = [tool in commands for tool in ("docker compose", "systemctl", "kubectl")]
    assert all(platforms) or not any(platforms)
    assert "journalctl" not in commands
    if "```promql" in page:
        assert re.search(r"\(steps\.md#get-the-(pushers-)?status\)", page)


def test_each_step_has_commands_for_each_platform():
    for block in list_blocks((DOCS / STEPS).read_text()):
        platforms = re.findall(r"^# ([\w ]+)", block, re.MULTILINE)
        # The operator starts what has stopped, and `curl` is the same everywhere.
        if not ("systemctl start" in block or block.startswith("curl")):
            assert [*dict.fromkeys(platforms)] == ["One server", "Host", "Kubernetes"], block


def test_index_leads_to_every_runbook():
    assert set(re.findall(r"\(GossipPrice(\w+)\.md\)", INDEX)) == RUNBOOKS.keys()


def test_words_that_the_index_looks_for_are_in_the_source():
    source = "".join(file.read_text() for file in (DOCS.parent / "node").rglob("*.py"))
    tables = INDEX.partition("| The status says |")[2].partition("Neither status")[0]
    first_cells = "".join(re.findall(r"^\|(.*?)\|", tables, re.MULTILINE))
    phrases = re.findall(r"`(.*?)`", first_cells)
    assert len(phrases) > 20
    assert [phrase for phrase in phrases if phrase not in source] == []
