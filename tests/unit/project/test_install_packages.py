"""make's installer follows pip's settings. tests/install/test_make.py runs the real one."""

import os

import pytest

import install_packages


def test_variables_override_the_sections_of_the_file(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith("PIP_")]:
        monkeypatch.delenv(name)
    (tmp_path / "pip.conf").write_text(
        "[global]\nindex-url = a\ncert = a\n[install]\nindex-url = b=1\n[list]\nformat = json\n"
    )
    monkeypatch.setenv("PIP_CONFIG_FILE", str(tmp_path / "pip.conf"))
    monkeypatch.setenv("PIP_CERT", "it's.pem")
    settings = install_packages.read_pip_settings()
    assert (settings["index-url"], settings["cert"]) == ("b=1", "it's.pem")
    assert "format" not in settings


@pytest.fixture
def install(monkeypatch):
    """Return a function that gives the result, and the variables of each installer that ran."""

    def call(settings, failing=()):
        ran = {}

        def run_module(module, *arguments, **variables):
            assert "constraints.txt" in arguments
            if "package" in arguments:
                ran[module] = variables
            return module not in failing

        monkeypatch.setattr(install_packages, "read_pip_settings", lambda: settings)
        monkeypatch.setattr(install_packages, "run_module", run_module)
        return install_packages.install("venv", "package"), ran

    return call


def test_uv_gets_the_index_the_ca_and_existing_directories(install, tmp_path):
    index = "https://me:secret@index.example/simple"
    settings = {"index-url": index, "cert": "ca.pem", "find-links": f"{tmp_path} {tmp_path}/absent"}
    expected = {
        "UV_DEFAULT_INDEX": index,
        "SSL_CERT_FILE": "ca.pem",
        "UV_FIND_LINKS": str(tmp_path),
        "UV_SYSTEM_CERTS": "true",
    }
    assert install(settings) == (True, {"uv": expected})


@pytest.mark.parametrize("name", ["extra-index-url", "no-index", "proxy", "require-hashes"])
def test_pip_installs_if_uv_would_ignore_a_setting(install, capsys, name):
    assert install({name: "1"}) == (True, {"pip": {}})
    assert name in capsys.readouterr().err


def test_pip_decides_after_uv_fails(install):
    is_installed, ran = install({}, failing=["uv"])
    assert (is_installed, list(ran)) == (True, ["uv", "pip"])
    assert not install({}, failing=["uv", "pip"])[0]
