"""The checks of scripts/release.py. tests/e2e/test_publishing.py publishes to a real registry."""

import subprocess

import pytest
import yaml

import release
from gossip_price import __version__
from release import ReleaseError, check_checkout, parse_release
from support.project.tagged_checkout import ROOT, TAG, git, make_checkout

REPOSITORY = "https://github.com/Acme/Oracle"


@pytest.fixture
def checkout(tmp_path):
    return make_checkout(tmp_path, *(file for file, _ in release.VERSIONS))


@pytest.mark.parametrize(
    ("given", "prefix", "is_plain"),
    [
        ("ghcr.io/Acme-Corp", "ghcr.io/acme-corp", False),
        ("Registry.Example:5000/a/b_c.d/", "registry.example:5000/a/b_c.d", False),
        ("registry:5000", "registry:5000", False),
        ("localhost.example/a", "localhost.example/a", False),
        ("localhost/a", "localhost/a", True),
        ("127.0.0.1:5000", "127.0.0.1:5000", True),
    ],
)
def test_names_for_any_registry(given, prefix, is_plain):
    parsed = parse_release("v1.2.3", given, f"{REPOSITORY}.git/")
    assert parsed.name_image("node") == f"{prefix}/node:1.2.3"
    assert parsed.chart == f"oci://{prefix}/charts/gossip-price"
    assert parsed.files_url == f"{REPOSITORY}/blob/v1.2.3"
    assert parsed.allow_http("--insecure") == ["--insecure"] * is_plain


@pytest.mark.parametrize(
    "registry",
    [
        "",
        "acme",
        "acme/oracle",
        "https://a.example",
        "a.example/b:1",
        "a.example//b",
        "a.example/b-",
    ],
)
def test_malformed_registry_is_refused(registry):
    with pytest.raises(ReleaseError, match="must be HOST"):
        parse_release("v1.2.3", registry, REPOSITORY)


@pytest.mark.parametrize(
    ("tag", "repository"),
    [
        ("1.2.3", REPOSITORY),
        ("v1.2.3-rc1", REPOSITORY),
        ("v1.2.3", "git@github.com:acme/oracle"),
        ("v1.2.3", "https://user:token@github.com/acme/oracle"),
        ("v1.2.3", 'https://github.com/acme/"oracle'),
    ],
)
def test_malformed_tag_or_repository_is_refused(tag, repository):
    with pytest.raises(ReleaseError, match="must"):
        parse_release(tag, "a.example", repository)


def test_every_version_agrees_and_each_mismatch_is_named(checkout):
    check_checkout(checkout, __version__)
    with pytest.raises(ReleaseError) as raised:
        check_checkout(checkout, "99.0.0")
    assert str(raised.value).count(f" has {__version__}") == len(release.VERSIONS)


@pytest.mark.parametrize("file", ["pyproject.toml", "untracked"])
def test_changed_checkout_is_refused(checkout, file):
    with (checkout / file).open("a") as opened:
        opened.write("\n")
    with pytest.raises(ReleaseError, match=file):
        check_checkout(checkout, __version__)


def test_commit_after_the_tag_is_refused(checkout):
    git(checkout, "commit", "--allow-empty", "-qm", "Later")
    with pytest.raises(ReleaseError, match=f"HEAD does not have the tag {TAG}"):
        check_checkout(checkout, __version__)


def test_all_missing_tools_are_named(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(ReleaseError, match="install git, docker, helm, npm"):
        release.check_tools()


@pytest.mark.parametrize("message", ["unauthorized", "connection refused", "503 Unavailable"])
def test_registry_error_does_not_count_as_unpublished(monkeypatch, message):
    def fail(*command):
        raise subprocess.CalledProcessError(1, command, "", message)

    monkeypatch.setattr(release, "run", fail)
    with pytest.raises(subprocess.CalledProcessError):
        release.find_published(parse_release(TAG, "a.example", REPOSITORY))


def test_workflow_publishes_every_architecture_only_after_the_tests():
    jobs = yaml.safe_load((ROOT / ".github/workflows/images.yml").read_text())["jobs"]
    publishing = jobs.pop("release")
    assert set(publishing["needs"]) == set(jobs)
    assert jobs["tests"]["uses"] == "./.github/workflows/ci.yml"
    assert not any("permissions" in job for job in jobs.values())
    commands = [step.get("run", "") for step in publishing["steps"]]
    (command,) = (one for one in commands if "scripts/release.py" in one)
    for one in jobs["build"]["strategy"]["matrix"]["include"]:
        assert f"--prebuilt build-{one['arch']}" in command
