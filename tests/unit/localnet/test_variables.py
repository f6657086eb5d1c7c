"""Which of the user's GP_* variables `up` passes on, and what it says about the others."""

from __future__ import annotations

import argparse
import re

import pytest

from gossip_price.cli import up
from gossip_price.config.settings import CONFIG_FILE, Settings, SettingsError
from gossip_price.localnet.variables import (
    PASSED,
    REMEDIES,
    describe_ignored,
    select_variables,
)
from gossip_price.parsing.problems import get_field_names

SECRET = "hunter2"


def test_every_setting_is_either_passed_on_or_has_a_remedy():
    assert sorted([*PASSED, *REMEDIES]) == sorted([*get_field_names(Settings), CONFIG_FILE])


def test_remedies_name_existing_options():
    parser = argparse.ArgumentParser()
    up.configure(parser)
    options = set(re.findall(r"--[\w-]+", parser.format_help()))
    assert set(re.findall(r"--[\w-]+", " ".join(REMEDIES.values()))) <= options


def test_no_key_database_address_or_retention_reaches_the_nodes():
    risky = re.compile("KEY|SIGNER|DATABASE|ADDR|RETENTION|COMPACT|SOURCES|JOURNAL_FILE")
    environ = dict.fromkeys(filter(risky.search, get_field_names(Settings)), SECRET)
    environ |= {"GP_CORSORIGINS": "*", "GP_RATELIMIT": "", "GP_LOGLEVEL": "debug"}
    assert select_variables(environ, json=False) == {"GP_CORSORIGINS": "*"}
    assert select_variables(environ, json=True) == {"GP_CORSORIGINS": "*", "GP_LOGLEVEL": "debug"}


@pytest.mark.parametrize(
    "name", [*PASSED, "GP_SOURCE_PROXY", "GP_SOURCE_PROXY_FILE", "GP_LOGLEVEL"]
)
@pytest.mark.parametrize("value", [SECRET, f"http://[{SECRET}] /"])
def test_invalid_value_is_rejected_without_being_shown(name, value):
    with pytest.raises(SettingsError, match=rf"^{name}(\[0\])?: expected \S[^\n]+$") as caught:
        select_variables({name: value}, json=True)
    assert SECRET not in str(caught.value)


def test_proxy_file_is_checked(tmp_path):
    (tmp_path / "proxy").write_text(SECRET)
    environ = {"GP_SOURCE_PROXY_FILE": str(tmp_path / "proxy")}
    with pytest.raises(
        SettingsError, match=r"^GP_SOURCE_PROXY_FILE: expected a file that contains"
    ):
        select_variables(environ, json=False)
    with pytest.raises(SettingsError, match="cannot be combined with GP_SOURCE_PROXY"):
        select_variables(environ | {"GP_SOURCE_PROXY": "http://127.0.0.1:9"}, json=False)


def test_notice_groups_ignored_variables_and_corrects_misspelt_ones():
    names = ["GP_JOURNAL_FILE", "GP_NETWORK_FILE", "GP_CORS_ORIGINS", "GP_X\x1b", "gp_ratelimit"]
    environ = dict.fromkeys([*names, "GP_MAXSTREAMS", "GPG_TTY"], SECRET) | {"GP_SIGNER": ""}
    assert describe_ignored(environ, {"GP_MAXSTREAMS"}).splitlines() == [
        "up ignores these variables:",
        "  GP_CORS_ORIGINS: unknown; did you mean GP_CORSORIGINS?",
        "  GP_JOURNAL_FILE, GP_NETWORK_FILE: the nodes use the files in --data",
        "  GP_X�: unknown",
        "  gp_ratelimit: unknown; did you mean GP_RATELIMIT?",
    ]
    assert describe_ignored(environ, environ) is None
