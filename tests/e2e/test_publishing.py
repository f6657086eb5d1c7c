"""scripts/release.py publishes to a registry on loopback, and what it published can be installed.

The short tests publish tiny images for two architectures, because pushing the real ones is slow.
"""

from __future__ import annotations

import hashlib
import io
import json
import os
import re
import shutil
import sys
import tarfile
import uuid
import zipfile
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from e2e import images, price_feed
from e2e.cluster import open_cluster
from e2e.network import Network, make_network
from e2e.programs import ROOT, attempt, run
from e2e.registry import Registry, open_registry
from e2e.suite_name import NAME
from gossip_price import __version__ as VERSION  # noqa: N812 - a constant
from support.project.tagged_checkout import TAG, git, make_checkout
from support.project.virtual_environment import VirtualEnvironment

PARTS = ("node", "operator")
ARCHITECTURES = ("amd64", "arm64")
REPOSITORY = "https://git.example/Acme/Oracle"
RUNBOOKS = f"{REPOSITORY}/blob/{TAG}/docs/runbooks"
WHEEL = f"gossip_price-{VERSION}-py3-none-any.whl"
LISTS = (
    "application/vnd.docker.distribution.manifest.list.v2+json,"
    " application/vnd.oci.image.index.v1+json"
)
CHART = f"gossip-price-{VERSION}.tgz"
NPM_PACKAGE = f"gossip-price-verify-{VERSION}.tgz"


@dataclass(frozen=True)
class Publisher:
    checkout: Path
    registry: Registry
    path: str
    assets: Path

    @property
    def prefix(self):
        return f"{self.registry.host}/{self.path.lower()}"

    @property
    def chart(self):
        return f"oci://{self.prefix}/charts/gossip-price", "--version", VERSION, "--plain-http"

    def publish(self, *options, **environ):
        script = (sys.executable, "-B", str(self.checkout / "scripts/release.py"))
        arguments = (TAG, f"{self.registry.host}/{self.path}", str(self.assets))
        command = (*script, *arguments, "--repository", REPOSITORY, *options)
        return attempt(*command, deadline_s=1_800, environ=environ)

    def list_architectures(self, part):
        return sorted(self.read_digests(part))

    def read_digests(self, part):
        image = self.registry.get(f"{self.path.lower()}/{part}/manifests/{VERSION}", LISTS)
        return {one["platform"]["architecture"]: one["digest"] for one in image["manifests"]}

    def read_sbom(self, part, architecture):
        return (self.assets / f"{part}-{VERSION}-{architecture}.cdx.json").read_text()


def make_tar(files):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    return buffer.getvalue()


def load_tiny_image(name, part, architecture, revision, file, package_version="1.0"):
    """Load an image that has one Python package, named after the part, and one Debian package."""
    metadata = f"opt/gossip-price/lib/python3.13/site-packages/{part}-1.0.dist-info/METADATA"
    package = f"Package: libgmp10\nStatus: install ok installed\nArchitecture: {architecture}\n"
    package += "Version: 6.3\nMaintainer: Test <test@example.invalid>\nDescription: GMP\n"
    layer = make_tar(
        {
            metadata: f"Metadata-Version: 2.1\nName: {part}\nVersion: {package_version}\n".encode(),
            "var/lib/dpkg/status": package.encode(),
            "etc/os-release": b'ID=debian\nVERSION_ID="13"\n',
        }
    )
    labels = {"version": VERSION, "revision": revision}
    labels = {f"org.opencontainers.image.{key}": value for key, value in labels.items()}
    config = {
        "os": "linux",
        "architecture": architecture,
        "config": {"Cmd": ["none"], "Labels": labels},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    files = {"config.json": config, "manifest.json": manifest}
    files = {name: json.dumps(value).encode() for name, value in files.items()}
    file.write_bytes(make_tar(files | {"layer.tar": layer}))
    run("docker", "load", "--input", str(file))


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    return make_checkout(tmp_path_factory.mktemp("checkout"), ":!tests", ":!docs")


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    with open_registry(tmp_path_factory.mktemp("registry")) as registry:
        yield registry


@pytest.fixture(scope="module")
def prebuilt(checkout, tmp_path_factory):
    """The --prebuilt option for each architecture, for another build and for another commit."""
    file = tmp_path_factory.mktemp("images") / "image.tar"
    commit = git(checkout, "rev-parse", "@")
    kinds = {one: (one, commit, "1.0") for one in ARCHITECTURES}
    kinds |= {"rebuilt": ("amd64", commit, "1.1"), "stale": ("amd64", "0" * 40, "1.0")}
    names = []
    for kind, (architecture, revision, package_version) in kinds.items():
        for part in PARTS:
            names.append(f"gossip-price.test/{part}:{NAME}-{kind}")
            load_tiny_image(names[-1], part, architecture, revision, file, package_version)
    yield {kind: f"--prebuilt={NAME}-{kind}" for kind in kinds}
    run("docker", "rmi", *names)


@pytest.fixture(scope="module")
def published(checkout, registry, prebuilt, tmp_path_factory):
    publisher = Publisher(checkout, registry, "Acme/Team", tmp_path_factory.mktemp("assets"))
    done = publisher.publish(*(prebuilt[one] for one in ARCHITECTURES))
    assert done.returncode == 0, done.stderr
    return publisher


def read_members(file):
    """Return a file's contents, or those of every file in it if it is an archive."""
    if file.suffix == ".whl":
        with zipfile.ZipFile(file) as wheel:
            return {name: wheel.read(name) for name in wheel.namelist()}
    if file.suffix in (".gz", ".tgz"):
        with tarfile.open(file) as archive:
            return {one.name: archive.extractfile(one).read() for one in archive if one.isfile()}
    return {file.name: file.read_bytes()}


def check_checksums(assets):
    checked = run("env", "-C", str(assets), "sha256sum", "--check", "--strict", "SHA256SUMS")
    assert {*re.findall(r"(.*): OK", checked), "SHA256SUMS"} == {f.name for f in assets.iterdir()}


def verify_with_npm_package(assets, directory, price, trust):
    npm = ("npm", "install", "--offline", "--no-audit", "--prefix", str(directory))
    run(*npm, str(assets / NPM_PACKAGE))
    (directory / "use.mjs").write_text(
        'import "gossip-price-verify/client"; import { verifyPrice } from "gossip-price-verify";'
        f"console.log(verifyPrice({json.dumps(price)}, [{json.dumps(trust)}]).signers.length)"
    )
    assert int(run("node", str(directory / "use.mjs"))) >= 3


def test_assets_are_complete_and_the_checkout_is_unchanged(published):
    check_checksums(published.assets)
    assert {file.name for file in published.assets.iterdir()} == {
        *("SHA256SUMS", WHEEL, NPM_PACKAGE),
        *(f"gossip_price-{VERSION}.tar.gz", CHART),
        *(f"{part}-{VERSION}-{one}.cdx.json" for part in PARTS for one in ARCHITECTURES),
        *(file.name for file in (ROOT / "deploy").iterdir() if file.is_file()),
    }
    assert git(published.checkout, "status", "--porcelain", "--ignored") == ""


def test_images_have_both_architectures_and_an_sbom_for_each(published):
    for part in PARTS:
        assert published.list_architectures(part) == list(ARCHITECTURES)
        for one in ARCHITECTURES:
            sbom = json.loads(published.read_sbom(part, one))
            name = f"{published.prefix}/{part}:{VERSION}-{one}"
            assert sbom["metadata"]["component"]["name"] == name
            assert {component.get("purl") for component in sbom["components"]} - {None} == {
                f"pkg:pypi/{part}@1.0",
                f"pkg:deb/debian/libgmp10@6.3?arch={one}",
                "pkg:deb/debian/libgmp10@6.3?arch=source",
            }


def test_no_asset_names_a_placeholder(published):
    placeholder = re.compile(rb"ghcr\.io/gossip-price|github\.com/gossip-price")
    for file in published.assets.iterdir():
        assert [name for name, data in read_members(file).items() if placeholder.search(data)] == []
    chart = b"".join(read_members(published.assets / CHART).values())
    assert re.findall(rb"not published|\]\(\.\./", chart) == []
    for part in ("network", "operator", "pusher"):
        assert f"{RUNBOOKS}/" in (published.assets / f"rules-{part}.yaml").read_text()


def test_pushed_chart_and_plain_manifest_name_the_pushed_images(published):
    rendered = run("helm", "template", "--kube-version=1.34.0", "gossip-price", *published.chart)
    for text in (rendered, (published.assets / "gossip-price.yaml").read_text()):
        objects = yaml.load_all(text[text.index("---") :], yaml.CSafeLoader)
        (deployment,) = (one for one in objects if one and one["kind"] == "Deployment")
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        settings = {one["name"]: one.get("value") for one in container["env"]}
        assert container["image"] == f"{published.prefix}/operator:{VERSION}"
        assert settings["GPO_NODE_IMAGE"] == f"{published.prefix}/node:{VERSION}"
        assert settings["GPO_RUNBOOKS"] == RUNBOOKS


def test_wheel_installs_and_runs(published, tmp_path):
    pip = (sys.executable, "-m", "pip", "install", "--no-deps", "--no-compile", "--no-index")
    run(*pip, "--target", str(tmp_path), str(published.assets / WHEEL))
    environ = {"PYTHONPATH": str(tmp_path)}
    assert VERSION in run(str(tmp_path / "bin/gossip-price"), "--version", environ=environ)


def test_npm_package_verifies_a_price(published, tmp_path):
    environ = {"PYTHONPATH": str(ROOT / "tests")}
    sample = json.loads(run(sys.executable, "tests/js/sample.py", environ=environ))
    verify_with_npm_package(published.assets, tmp_path, sample["price"], sample["trust"])


def test_published_version_is_not_overwritten(published, prebuilt, tmp_path):
    again = Publisher(published.checkout, published.registry, published.path, tmp_path)
    done = again.publish(prebuilt["amd64"])
    assert done.returncode == 1
    assert f"{published.prefix}/node:{VERSION} is already published" in done.stderr


def fail_command(directory, program, pattern):
    """Return the environment in which `program` fails if its arguments match a shell pattern."""
    directory.mkdir()
    script = f'case "$*" in {pattern}) exit 1 ;; esac\nexec {shutil.which(program)} "$@"\n'
    (directory / program).write_text(f"#!/bin/sh\n{script}")
    (directory / program).chmod(0o755)
    return {"PATH": f"{directory}:{os.environ['PATH']}"}


@pytest.mark.parametrize(
    ("program", "pattern", "kept"),
    [
        ("docker", "manifest*push*/operator:*", ["node"]),
        ("docker", "manifest*push*/node:*", []),
        ("docker", "push*/operator:*", ["node"]),
        ("helm", "push*", PARTS),
    ],
)
@pytest.mark.long
def test_interrupted_release_is_completed_and_keeps_what_it_pushed(
    checkout, registry, prebuilt, tmp_path, program, pattern, kept
):
    publisher = Publisher(checkout, registry, f"cut-{uuid.uuid4().hex}", tmp_path / "assets")
    done = publisher.publish(prebuilt["amd64"], **fail_command(tmp_path / "bin", program, pattern))
    assert done.returncode == 1
    before = {part: publisher.read_digests(part) for part in kept}

    # The second build differs, as it would after an update of the base image.
    done = publisher.publish(prebuilt["rebuilt"])
    assert done.returncode == 0, done.stderr
    assert {part: publisher.read_digests(part) for part in kept} == before
    assert re.findall(r"^Kept \S+/(\w+):", done.stdout, re.M) == list(kept)
    for part in PARTS:
        assert publisher.list_architectures(part) == ["amd64"]
        version = "1.0" if part in kept else "1.1"
        assert f"pkg:pypi/{part}@{version}" in publisher.read_sbom(part, "amd64")
    check_checksums(publisher.assets)
    run("helm", "show", "chart", *publisher.chart)


@pytest.mark.long
def test_repeating_a_complete_release_only_writes_its_files(published, prebuilt, tmp_path):
    again = Publisher(published.checkout, published.registry, published.path, tmp_path / "assets")
    no_pushes = fail_command(tmp_path / "bin", "docker", "push*|manifest*push*")
    done = again.publish(prebuilt["rebuilt"], prebuilt["arm64"], **no_pushes)
    assert done.returncode == 0, done.stderr
    check_checksums(again.assets)
    assert (again.assets / CHART).read_bytes() == (published.assets / CHART).read_bytes()


def test_version_of_another_commit_is_not_completed(published, prebuilt, tmp_path):
    other = tmp_path / "other"
    run("git", "clone", "--quiet", str(published.checkout), str(other))
    git(other, "commit", "--allow-empty", "-qm", "Move the tag")
    git(other, "tag", "--force", TAG)
    done = Publisher(other, published.registry, published.path, tmp_path / "assets").publish()
    assert done.returncode == 1
    assert f"node:{VERSION} is already published from another commit" in done.stderr


@pytest.mark.long
def test_published_version_is_overwritten_on_request(published, prebuilt, tmp_path):
    again = Publisher(published.checkout, published.registry, published.path, tmp_path)
    done = again.publish(prebuilt["arm64"], "--overwrite")
    assert done.returncode == 0, done.stderr
    assert again.list_architectures("node") == ["arm64"]


def test_published_chart_alone_stops_a_release(published, prebuilt, tmp_path):
    other = Publisher(published.checkout, published.registry, "chart-only", tmp_path)
    chart = str(published.assets / CHART)
    run("helm", "push", "--plain-http", chart, f"oci://{other.prefix}/charts")
    assert "charts/gossip-price is already published" in other.publish(prebuilt["amd64"]).stderr


@pytest.mark.parametrize(
    ("kinds", "message"),
    [
        (["stale"], "build it again"),
        (["amd64", "amd64"], "one architecture of its own"),
        (["amd64"], "`helm lint"),
    ],
)
def test_failed_build_pushes_nothing(checkout, registry, prebuilt, tmp_path, kinds, message):
    helm = tmp_path / "helm"
    helm.write_text('#!/bin/sh\necho "chart: not found" >&2; exit 1\n')
    helm.chmod(0o755)
    publisher = Publisher(checkout, registry, "failed", tmp_path / "assets")
    done = publisher.publish(*map(prebuilt.get, kinds), PATH=f"{tmp_path}:{os.environ['PATH']}")
    assert (done.returncode, message in done.stderr) == (1, True), done.stderr
    assert not any("failed" in name for name in registry.get("_catalog")["repositories"])
    assert not publisher.assets.exists()


def check_sbom_against_pulled_image(publisher, part, tools):
    image = f"{publisher.prefix}/{part}:{VERSION}"
    assert attempt("docker", "image", "inspect", image).returncode != 0
    run("docker", "pull", image)
    try:
        architecture = run("docker", "inspect", "--format={{.Architecture}}", image).strip()
        inside = ("docker", "run", "--rm", "--network=none", "--entrypoint")
        listing = (
            "import importlib.metadata as m\nfor d in m.distributions(): print(d.name, d.version)"
        )
        python = run(*inside, "python", image, "-c", listing)
        debian = run(*inside, "dpkg-query", image, "-Wf", "${Package} ${Version}\n")
    finally:
        run("docker", "rmi", image)
    file = publisher.assets / f"{part}-{VERSION}-{architecture}.cdx.json"
    assert {
        f"{one['name']} {one['version']}"
        for one in json.loads(file.read_text())["components"]
        if one["type"] == "library" and "arch=source" not in one.get("purl", "")
    } == set((python + debian).splitlines())
    tools.run(
        *("python", "-c"),
        "import sys; from cyclonedx.schema import SchemaVersion;"
        "from cyclonedx.validation.json import JsonStrictValidator as Validator;"
        "sys.exit(Validator(SchemaVersion.V1_6).validate_str(open(sys.argv[1]).read()))",
        file,
    )


@pytest.mark.long
def test_real_release_installs_and_proves_a_price(checkout, registry, tmp_path):
    publisher = Publisher(checkout, registry, "Acme/Real", tmp_path / "assets")
    with images.building():
        done = publisher.publish()
    assert done.returncode == 0, done.stderr
    check_checksums(publisher.assets)
    # Without local copies, the images can only come from the registry.
    built = f"release-{git(checkout, 'rev-parse', '@')[:12]}"
    run("docker", "rmi", "--no-prune", *(f"gossip-price.test/{part}:{built}" for part in PARTS))
    tools = VirtualEnvironment.create(tmp_path / "tools", "cyclonedx-python-lib[json-validation]")
    for part in PARTS:
        check_sbom_against_pulled_image(publisher, part, tools)

    with open_cluster(tmp_path / "cluster", f"{NAME}-published") as cluster:
        registry.copy_into(f"{cluster.name}-control-plane")
        postgres = images.get_postgres()
        if attempt("docker", "image", "inspect", postgres).returncode == 0:
            cluster.load([postgres])
        where = ("--namespace", "gossip-price-system")
        options = (*where, "--create-namespace", "--wait")
        cluster.helm("install", "gossip-price", *publisher.chart, *options)
        cluster.apply(*price_feed.make_feed("feed", f"{publisher.prefix}/node:{VERSION}"))
        network = Network(cluster, "prices")
        network.make_namespace()
        network.apply(make_network(postgres={"managed": {"image": postgres}}))
        network.wait()
        network.database.wait_for_price()
        pod = network.find_node_pods()[0]
        assert pod["spec"]["containers"][0]["image"] == f"{publisher.prefix}/node:{VERSION}"
        price = network.fetch(pod["metadata"]["name"], "/api/v1/prices/latest?pair=ETH-USD")
        (tmp_path / "price.json").write_text(price)
        (tmp_path / "network.json").write_text(network.get_document())

        cluster.helm("uninstall", "gossip-price", *where, "--wait")
        cluster.kubectl("apply", "--server-side", "-f", str(publisher.assets / "gossip-price.yaml"))
        cluster.kubectl(*where, "rollout", "status", "deployment/gossip-price", "--timeout=3m")
        network.patch_spec(deletionPolicy="Delete")
        network.wait_condition("Ready", "True")

    installed = VirtualEnvironment.create(tmp_path / "wheel", publisher.assets / WHEEL)
    files = (tmp_path / "price.json", "--network", tmp_path / "network.json")
    assert json.loads(installed.run("gossip-price", "verify", *files, "--json"))["rows"] == 1
    price = json.loads(price)
    verify_with_npm_package(publisher.assets, tmp_path / "npm", price, price["report"]["epoch"])
