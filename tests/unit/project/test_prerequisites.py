"""The set-up scripts on simulated systems, whose package managers and tools are shell fakes."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from gossip_price.localnet.postgres_programs import PLACES

SCRIPTS = Path(__file__).parents[3] / "scripts"
UTILITIES = "sh cat cp dirname grep head mkdir mktemp rm sed touch true"
SYSTEM_PATH = re.compile(r'(?<=[ "])/(?=usr/|opt/|etc/|home/|Applications/)')
COINCURVE_TOOLS = ("make", "pkg-config", "libffi-dev", "libsecp256k1-dev")
BUILD_TOOLS = ("python3-dev", "python3-venv", "gcc", "libgmp-dev", *COINCURVE_TOOLS)

PYTHON = """case "$2" in
    *exit*) ;;
    *executable*) echo "$0" ;;
    *get_python_version*) echo 3.15 ;;
    *get_path*) echo "$ROOT/include" ;;
    *ensurepip*) [ -e "$ROOT/venv" ] ;;
esac"""
GCC = """read -r line
case $line in *gmp.h*) [ -e "${CPATH:-$ROOT/include}/gmp.h" ] ;; esac"""
INSTALL = """for name; do
    [ ! -d "$ROOT/packages/$name" ] || cp -R "$ROOT/packages/$name/." "$ROOT"
done"""
APT = """case "$*" in
    *install*) echo "apt-get $*" >>"$ROOT/calls"; unpack "$@" ;;
    *download*) for name; do :; done; cp "$ROOT/debs/$name" "${name}_1.deb" ;;
esac"""
DPKG_DEB = 'mkdir -p "$3/usr/bin"; for name in $("$2"); do cp "$2" "$3/usr/bin/$name"; done'
DPKG_QUERY = 'grep -q " $4" "$ROOT/calls" && echo install ok installed'
SUDO = '[ "$1" = -n ] || { echo sudo >>"$ROOT/calls"; "$@"; }'
BREW = """[ "$1" != --prefix ] || { echo "$ROOT/opt/homebrew/opt/$2"; exit; }
echo "brew $*" >>"$ROOT/calls"; unpack "$@" """
POSTGRES = "echo 'postgres (PostgreSQL) 18.1'"
DOWNLOADED_BROWSER = ".venv/browsers/chromium_headless_shell-1/linux64/chrome-headless-shell"
DOWNLOADED_PYTHON = ".local/share/uv/python/cpython-3.15.1/bin/python3"
PACKAGES = {
    "python3-dev": {"bin/python3": PYTHON, "include/Python.h": ""},
    "python3-venv": {"venv": ""},
    "python3.15-venv": {"venv": ""},
    "pipx": {"bin/pipx": "unpack uv-python"},
    "uv-python": {DOWNLOADED_PYTHON: PYTHON},
    "gcc": {"bin/gcc": GCC},
    "make": {"bin/make": ""},
    "pkg-config": {"bin/pkg-config": '[ -e "$ROOT/$1.pc" ]'},
    "libffi-dev": {"libffi.pc": ""},
    "libsecp256k1-dev": {"libsecp256k1.pc": ""},
    "pkgconf": {"bin/pkg-config": '[ -e "$ROOT/$1.pc" ]'},
    "secp256k1": {"libsecp256k1.pc": ""},
    "git": {"bin/git": ""},
    "curl": {"bin/curl": ""},
    "libgmp-dev": {"include/gmp.h": ""},
    "gmp": {"opt/homebrew/opt/gmp/include/gmp.h": ""},
    "postgresql": {"usr/lib/postgresql/18/bin/postgres": POSTGRES},
    "postgresql@18": {"opt/homebrew/opt/postgresql@18/bin/postgres": POSTGRES},
    "nginx-light": {"usr/sbin/nginx": ""},
    "varnish": {"usr/sbin/varnishd": ""},
    "wrk": {"bin/wrk": ""},
    "pgbouncer": {"usr/sbin/pgbouncer": ""},
    "prometheus": {"bin/prometheus": "", "bin/promtool": ""},
    "chromium": {"bin/chromium": ""},
    "chromium-headless-shell": {"bin/chromium-headless-shell": ""},
    "playwright-chromium": {DOWNLOADED_BROWSER: ""},
}


class System:
    """A checkout on a bare Debian system, used by a non-root user without sudo."""

    def __init__(self, root):
        self.root = root
        for script in SCRIPTS.glob("check-*"):
            self.write(f"scripts/{script.name}", SYSTEM_PATH.sub(f"{root}/", script.read_text()))
        for package, files in PACKAGES.items():
            for path, text in files.items():
                self.write(f"packages/{package}/{path}", text)
        self.add(id="echo 1000", unpack=INSTALL, apt_get=APT)
        self.add(dpkg_deb=DPKG_DEB, dpkg_query=DPKG_QUERY)
        self.write(".venv/bin/playwright", "unpack playwright-chromium")
        self.write("debs/prometheus", "echo prometheus promtool")
        (root / "calls").touch()
        for name in UTILITIES.split():
            (root / "bin" / name).symlink_to(shutil.which(name))

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)

    def add(self, *packages, **tools):
        for package in packages:
            shutil.copytree(self.root / "packages" / package, self.root, dirs_exist_ok=True)
        for name, text in tools.items():
            self.write(f"bin/{name.replace('_', '-')}", text)

    def run(self, command="scripts/check-prerequisites", code=0):
        done = subprocess.run(
            ["/bin/sh", "-c", command],
            cwd=self.root,
            env={"PATH": f"{self.root}/bin", "ROOT": str(self.root), "HOME": str(self.root)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=60,
        )
        assert done.returncode == code, done.stderr
        return (done.stderr if code else done.stdout).strip()

    def set_up_for_run_and_test(self):
        """Return the browser's path."""
        self.run()
        return self.run("scripts/check-test-tools && scripts/check-browser")

    @property
    def calls(self):
        return (self.root / "calls").read_text().splitlines()


@pytest.fixture
def system(tmp_path):
    return System(tmp_path)


def test_nothing_is_installed_if_make_run_lacks_nothing(system):
    system.add(*BUILD_TOOLS, "postgresql", sudo=SUDO)
    assert system.run() == f"{system.root}/bin/python3"
    assert system.calls == []


def test_root_installs_only_what_each_purpose_needs(system):
    system.add("python3-dev", "gcc", id="echo 0")
    system.run("scripts/check-prerequisites build")
    system.set_up_for_run_and_test()
    system.run("scripts/check-prerequisites pooler")
    assert [call.partition(" install ")[2] for call in system.calls] == [
        "libgmp-dev python3.15-venv make pkg-config libffi-dev libsecp256k1-dev",
        "postgresql",
        "git curl chromium-headless-shell fonts-dejavu-core",
        "pgbouncer",
    ]


def test_the_proxy_services_are_stopped_after_their_installation(system):
    tools = {name: f'echo "{name} $*" >>"$ROOT/calls"' for name in ("update-rc.d", "invoke-rc.d")}
    system.add(id="echo 0", **tools)
    system.run("scripts/check-prerequisites proxy")
    assert system.calls[-4:] == [
        "update-rc.d nginx disable",
        "invoke-rc.d nginx stop",
        "update-rc.d varnish disable",
        "invoke-rc.d varnish stop",
    ]


def test_one_sudo_step_covers_run_and_test(system):
    system.add(sudo=SUDO)
    assert system.set_up_for_run_and_test() == f"{system.root}/bin/chromium-headless-shell"
    assert system.calls.count("sudo") == 1


@pytest.mark.parametrize(("tools", "start"), [({"sudo": "exit 1"}, "sudo sh -c"), ({}, "su - -c")])
def test_without_usable_sudo_one_printed_command_covers_run_and_test(system, tools, start):
    system.add(**tools)
    command = system.run(code=1).splitlines()[-1].strip()
    assert command.startswith(start)
    assert system.calls == []
    system.run(command.replace(start, "sh -c"))
    system.set_up_for_run_and_test()
    assert len(system.calls) == 1


@pytest.mark.parametrize(("release", "alsa"), [("jammy", "libasound2"), ("noble", "libasound2t64")])
def test_ubuntu_gets_a_browser_that_is_not_a_snap(system, release, alsa):
    system.write("etc/os-release", f"UBUNTU_CODENAME={release}")
    system.add(sudo=SUDO, chromium_browser=": exec /snap/bin/chromium")
    assert system.set_up_for_run_and_test() == f"{system.root}/{DOWNLOADED_BROWSER}"
    _sudo, installation = system.calls
    assert alsa in installation.split()
    assert "chromium" not in installation


@pytest.mark.parametrize("name", ["chromium", "chromium-browser", "google-chrome"])
def test_an_installed_browser_is_used(system, name):
    system.write("snap/bin/chromium", "")
    system.run('PATH="$PATH:$ROOT/snap/bin" scripts/check-browser --find', code=1)
    system.add(**{name: ""})
    assert system.run("scripts/check-browser") == f"{system.root}/bin/{name}"


def test_homebrew_packages_are_found_outside_the_default_paths(system):
    (system.root / "bin/apt-get").unlink()
    system.add("python3-dev", "python3-venv", "gcc", "git", "curl", brew=BREW)
    assert system.set_up_for_run_and_test() == f"{system.root}/{DOWNLOADED_BROWSER}"
    assert system.calls == [
        "brew install gmp pkgconf secp256k1 postgresql@18",
        "brew install prometheus",
    ]


def test_fedora_gets_its_own_command(system):
    (system.root / "bin/apt-get").unlink()
    system.add(dnf="")
    packages = "gcc gmp-devel python3.15-devel make pkgconf libffi-devel libsecp256k1-devel"
    assert f"sudo dnf install -y {packages} postgresql-" in system.run(code=1)


def test_python_3_13_needs_nothing_to_build_coincurve(system):
    system.add("python3-dev", "python3-venv", "gcc", "libgmp-dev", "postgresql")
    system.add(python3=PYTHON.replace("3.15", "3.13"))
    assert system.run() == f"{system.root}/bin/python3"


def test_the_checkouts_python_is_preferred_unless_another_was_requested(system):
    preferred = "python" + (SCRIPTS.parent / ".python-version").read_text().strip()
    system.add(*BUILD_TOOLS, "postgresql", **{preferred: PYTHON})
    assert system.run() == f"{system.root}/bin/{preferred}"
    assert system.run("PYTHON=python3 scripts/check-prerequisites") == f"{system.root}/bin/python3"


def test_an_unsupported_python_is_replaced_unless_it_was_requested(system):
    system.write("packages/python3-dev/bin/python3", "exit 1")
    system.add(sudo=SUDO)
    assert system.run() == f"{system.root}/{DOWNLOADED_PYTHON}"
    refusal = system.run("PYTHON=python3 scripts/check-prerequisites", code=1)
    assert "PYTHON=python3: not Python 3.15" in refusal


def test_an_old_node_js_is_refused_before_anything_is_installed(system):
    system.add(sudo=SUDO, node="exit 1")
    assert "needs Node.js 26" in system.run("scripts/check-prerequisites js", code=1)
    assert system.calls == []


def test_a_failed_installation_is_an_error(system):
    system.add(*BUILD_TOOLS, id="echo 0", apt_get="exit 100", postgres=POSTGRES.replace("18", "13"))
    assert "Still missing after the installation: postgresql" in system.run(code=1)


def test_promtool_is_unpacked_from_its_own_package_without_privileges(system):
    system.add("postgresql", "git", "curl", "chromium")
    system.write("debs/prometheus", "echo prometheus")
    assert "put them on PATH" in system.run("scripts/check-test-tools", code=1)
    system.write("debs/promtool", "echo promtool")
    system.run("scripts/check-test-tools && .venv/prometheus/promtool")
    shutil.rmtree(system.root / "debs")
    system.run("scripts/check-test-tools")
    assert system.calls == []


def test_the_script_searches_for_postgres_where_up_does():
    text = (SCRIPTS / "check-prerequisites").read_text()
    assert [place for place in PLACES if f" {place}/postgres" not in text] == []
