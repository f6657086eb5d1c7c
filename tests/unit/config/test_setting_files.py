"""Settings that name files: OS errors, encodings, and files written for the Go version."""

import errno
import os
from pathlib import Path

import certifi
import pytest

from gossip_price.cli import run
from gossip_price.config.settings import CONFIG_FILE, Settings, SettingsError, load_settings
from gossip_price.parsing.problems import get_field_names

PATH_SETTINGS = [
    CONFIG_FILE,
    *(name for name in get_field_names(Settings) if name.endswith("FILE")),
]
ENVIRON = {"GP_NETWORK_FILE": "file", "GP_IDENTITYKEY_FILE": "file", "GP_JOURNAL_FILE": "journal"}
URL = "postgres://me:hunter2@db.example/prices"
HINT = "gossip-price network new --data"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("file").touch()
    Path("loop").symlink_to("loop")


@pytest.mark.parametrize("name", PATH_SETTINGS)
@pytest.mark.parametrize(
    ("path", "reason"),
    [
        pytest.param("x" * 256, "File name too long", id="long name"),
        pytest.param("x/" * 3000, "File name too long", id="long path"),
        ("a\0b", "not a valid file name"),
        ("a\ud800", "not a valid file name"),
        ("loop", os.strerror(errno.ELOOP)),
        ("loop/x", os.strerror(errno.ELOOP)),
        ("file/x", "Not a directory"),
        (".", "Is a directory"),
        ("~nobody/x", "~ is not expanded"),
    ],
)
def test_an_unusable_path_is_reported_with_its_cause(name, path, reason):
    with pytest.raises(SettingsError, match=f"^{name}: .*{reason}") as caught:
        load_settings(ENVIRON | {name: path})
    assert str(caught.value).isprintable()


def test_a_journal_name_needs_room_for_sqlite_suffixes():
    with pytest.raises(SettingsError, match=r"-journal \(File name too long"):
        load_settings(ENVIRON | {"GP_JOURNAL_FILE": "x" * 250})


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_files_saved_on_windows_are_read(encoding):
    config = "GP_DATABASEURL_FILE: url\nGP_SOURCE_CAFILE: ca\nGP_SOURCES: [kraken]\n---"
    for name, text in {"config": config, "url": URL, "ca": f"# café\n{certifi.contents()}"}.items():
        Path(name).write_text(f"{text}\n", encoding, newline="\r\n")
    settings = load_settings(ENVIRON, Path("config"))
    assert (settings.read_database_url(), settings.sources[0].name) == (URL, "kraken")


def test_a_go_environment_points_to_network_new():
    with pytest.raises(SettingsError, match=HINT):
        load_settings({"GP_BOOTSTRAP": "false", "GP_DATABASEURL": URL})


@pytest.mark.parametrize("command", ["node --config", "network new --folder new -f"])
@pytest.mark.parametrize(
    "text",
    [
        f"GP_BOOTSTRAP=false\nexport GP_DATABASEURL={URL}\n",
        f"GP_DATABASEURL: {URL}\n",
        f'{{"GP_DATABASEURL": "{URL}"}}',
        f"services:\n  a:\n    environment:\n      GP_DATABASEURL: {URL}\n",
        f"services:\n  a:\n    environment:\n      - GP_DATABASEURL={URL}\n",
    ],
)
def test_a_go_file_points_to_network_new(command, text, capsys):
    Path("go").write_text(text)
    assert run([*command.split(), "go"]) == 2
    errors = capsys.readouterr().err
    assert HINT in errors
    assert "hunter2" not in errors


def test_a_mistake_in_current_settings_gets_no_go_hint():
    Path("config").write_text("GP_BOOTSTRAP: [")
    with pytest.raises(SettingsError, match="invalid YAML") as caught:
        load_settings(ENVIRON, Path("config"))
    assert HINT not in str(caught.value)
