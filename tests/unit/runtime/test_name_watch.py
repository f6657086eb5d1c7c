"""A node follows the names in its file and manifest, and no mistake in them stops it."""

import json
import os
import subprocess
import sys
from types import SimpleNamespace

import pytest

from gossip_price.config.host_manifest import HostManifest
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.network.member_names import NAMES_BYTES_MAX, NAMES_FILE, encode_names
from gossip_price.runtime import name_watch
from gossip_price.runtime.manifest_watch import ManifestWatch
from gossip_price.runtime.name_watch import NameWatch
from gossip_price.runtime.restart_check import RestartCheck
from gossip_price.spec.parse import make_resource
from support.protocol.networks import make_network
from support.sources.canned_server import ManualClock

DOCUMENT = make_network(3).document
ACME, GLOBEX, _ = (member.address for member in DOCUMENT.members)


@pytest.fixture
def path(tmp_path):
    path = tmp_path / NAMES_FILE
    path.write_text(encode_names({ACME: "Acme"}))
    return path


def watch_beside(path, manifest=None):
    return NameWatch(path.with_name("network.json"), manifest)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_edit_and_removal_apply_without_a_warning(path, caplog, encoding):
    watch = watch_beside(path)
    assert watch.get_names() == {ACME: "Acme"}
    path.write_text(encode_names({GLOBEX.lower(): "東京 <b>"}), encoding)
    watch.poll()
    assert watch.get_names() == {GLOBEX: "東京 <b>"}
    path.unlink()
    watch.poll()
    assert watch.get_names() == {}
    assert caplog.messages == []


def test_missing_file_is_not_opened_on_every_poll_and_is_read_once_it_exists(path, monkeypatch):
    clock = ManualClock(0)
    monkeypatch.setattr(name_watch, "SystemClock", lambda: clock)
    text = path.read_text()
    path.unlink()
    watch = watch_beside(path)
    clock.mono_ms += 4_000
    watch.poll()
    with monkeypatch.context() as patch:
        patch.delattr(name_watch, "read_text")
        watch.poll()
    path.write_text(text)
    watch.poll()
    assert watch.get_names() == {ACME: "Acme"}


BAD_FILES = {
    "empty": "",
    "half-written": f'{{"{ACME}": "Ac',
    "nested": '{"a":' * 20_000,
    "binary": "{}  \0",
    "oversized": "{}" + " " * NAMES_BYTES_MAX,
    "swapped": json.dumps({"Acme": ACME}),
    "two lines": json.dumps({ACME: "a\nb"}),
    "surrogate": json.dumps({ACME: "\ud800"}),
    "two names": json.dumps({ACME: "a", ACME.lower(): "b"}),
}


@pytest.mark.parametrize("case", BAD_FILES)
def test_bad_file_warns_once_each_time_and_keeps_the_names(path, caplog, case):
    watch = watch_beside(path)
    good = path.read_text()
    for text in (BAD_FILES[case], good) * 2:
        path.write_text(text)
        watch.poll()
        watch.poll()
        assert watch.get_names() == {ACME: "Acme"}
    assert caplog.messages == ["member_names_refused"] * 2


@pytest.mark.parametrize("create", [os.mkdir, os.mkfifo])
def test_unreadable_file_does_not_prevent_a_start(path, caplog, create):
    path.unlink()
    create(path)
    assert watch_beside(path).get_names() == {}
    assert caplog.messages == ["member_names_refused"]


def test_manifest_overrides_the_file_and_applies_without_an_epoch(path, caplog):
    manifest_path = path.with_name("manifest.yaml")

    def save(names):
        manifest_path.write_text(json.dumps(make_resource({"memberNames": names})))

    save({GLOBEX: "Globex"})
    given = dict.fromkeys(("GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE", "GP_JOURNAL_FILE"), str(path))
    host = HostManifest(manifest_path, {})
    host.log_unused(given)
    assert caplog.messages == []
    manifest = ManifestWatch(host, given)
    network = SimpleNamespace(
        network=NetworkFile(epochs=(DOCUMENT,)),
        chain=EpochChain([DOCUMENT]),
        get_current=lambda: DOCUMENT,
    )
    restart = RestartCheck(host.load_settings(given), network, manifest)
    watch = watch_beside(path, manifest)
    assert watch.get_names() == {ACME: "Acme", GLOBEX: "Globex"}
    for names, expected in (({ACME: "New"}, "New"), ({ACME: ""}, "New"), (None, "Acme")):
        save(names)
        restart.poll()
        watch.poll()
        assert watch.get_names() == {ACME: expected}


def test_spec_is_not_imported():
    code = "import sys, gossip_price.runtime.name_watch; print('gossip_price.spec' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "False\n"
