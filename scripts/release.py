#!/usr/bin/env -S python3 -B
"""Build a release from the tagged commit, and push its images and chart to a registry.

Pushes REGISTRY/node, REGISTRY/operator and REGISTRY/charts/gossip-price, and writes the files to
attach to the release into DIRECTORY. Log in with `docker login` first; Helm uses the same login.
"""

from __future__ import annotations

import argparse
import contextlib
import hashlib
import importlib.util
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
import venv
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from image_sbom import SBOM_TOOLS, describe_image, run

ROOT: Final = Path(__file__).resolve().parents[1]
CHART: Final = "charts/gossip-price"
PARTS: Final = ("node", "operator")
#: Images are built under a reserved domain, so that they are never pulled.
LOCAL: Final = "gossip-price.test"
#: The checkout's placeholders for the addresses of a release.
DEFAULT_IMAGES: Final = "ghcr.io/gossip-price/"
DEFAULT_RUNBOOKS: Final = "https://github.com/gossip-price/gossip-price/blob/main/docs/runbooks"
#: Each file that states the version, and the text before it.
VERSIONS: Final = (
    ("pyproject.toml", '^version = "'),
    ("node/gossip_price/__init__.py", '^__version__.* = "'),
    (f"{CHART}/Chart.yaml", '^version: "?'),
    (f"{CHART}/Chart.yaml", '^appVersion: "?'),
    ("verifier/package.json", '^  "version": "'),
    ("compose.yaml", f"{DEFAULT_IMAGES}node:"),
)
#: Without a dot or port in the host, Docker would take it for a user of Docker Hub.
REGISTRY: Final = re.compile(
    r"(localhost|[a-z0-9-]+(?=[.:]))(\.[a-z0-9-]+)*(:[0-9]{1,5})?(/[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*)*"
)
#: How Docker and Helm report that a registry does not have a tag.
ABSENT: Final = re.compile(r"no such manifest|manifest unknown|name unknown|: not found$", re.M)


class ReleaseError(Exception):
    """A reason not to release."""


@dataclass(frozen=True)
class Release:
    """A version and the addresses where it is published."""

    version: str
    registry: str
    repository: str

    @property
    def files_url(self) -> str:
        """The URL of the repository's files at the tag."""
        return f"{self.repository}/blob/v{self.version}"

    @property
    def chart(self) -> str:
        """The chart's reference, without a version."""
        return f"oci://{self.registry}/{CHART}"

    def name_image(self, part: str) -> str:
        """Return the published name of an image."""
        return f"{self.registry}/{part}:{self.version}"

    def allow_http(self, option: str) -> list[str]:
        """Return `option` for a loopback registry, the only kind for which Docker needs no TLS."""
        return [option] if re.match(r"(localhost|127\.0\.0\.1)([:/]|$)", self.registry) else []


def parse_release(tag: str, registry: str, repository: str) -> Release:
    """Validate the arguments. Image names must be in lower case, unlike GitHub's owners."""
    if not re.fullmatch(r"v[0-9]+\.[0-9]+\.[0-9]+", tag):
        raise ReleaseError(f"the tag {tag!r} must have the form v1.2.3")
    registry = registry.lower().rstrip("/")
    if len(registry) > 200 or not REGISTRY.fullmatch(registry):
        raise ReleaseError(
            f"the registry {registry!r} must be HOST[:PORT][/PATH] in at most 200 characters,"
            " such as registry.example/oracle"
        )
    repository = repository.rstrip("/").removesuffix(".git")
    if not re.fullmatch(r"https?://[\w.:-]+(/[\w.~-]+)+", repository, re.ASCII):
        raise ReleaseError("--repository must be a web address such as https://github.com/acme/app")
    return Release(tag[1:], registry, repository)


def check_tools() -> None:
    """Check that every program is installed and that Docker responds."""
    missing = [name for name in ("git", "docker", "helm", "npm") if not shutil.which(name)]
    if not importlib.util.find_spec("pip"):
        missing.append(f"pip for {sys.executable}")
    if missing:
        raise ReleaseError(f"install {', '.join(missing)}")
    run("docker", "version")


def check_checkout(root: Path, version: str) -> None:
    """Check that the checkout is exactly the tagged commit, and that it states the version."""
    wrong = []
    for file, before in VERSIONS:
        found = re.search(before + r"([\w.+-]+)", (root / file).read_text(), re.M)
        if not found or found[1] != version:
            wrong.append(f"{file} has {found[1] if found else 'none'}")
    if wrong:
        raise ReleaseError(f"the tag has version {version}, but {', '.join(wrong)}")
    if changes := run("git", "--no-optional-locks", "status", "--porcelain", cwd=root):
        raise ReleaseError(f"commit or remove these changes first:\n{changes}")
    if f"v{version}" not in run("git", "tag", "--points-at", "HEAD", cwd=root).split():
        raise ReleaseError(f"HEAD does not have the tag v{version}; create it or check it out")


def check_unpublished(release: Release) -> None:
    """Check that the registry has no part of this version. An unclear response is an error."""
    inspect = ["docker", "manifest", "inspect", *release.allow_http("--insecure")]
    show = ["helm", "show", "chart", *release.allow_http("--plain-http")]
    commands = [[*inspect, release.name_image(part)] for part in PARTS]
    for command in (*commands, [*show, "--version", release.version, release.chart]):
        try:
            run(*command)
        except subprocess.CalledProcessError as error:
            if not ABSENT.search(error.stderr):
                raise
        else:
            raise ReleaseError(
                f"{command[-1]} is already published; release a new version, or pass --overwrite"
            )


def find_architectures(local_tags: list[str], version: str, commit: str) -> dict[str, str]:
    """Return the local tag of each architecture, after checking what the images were built from."""
    architectures: dict[str, str] = {}
    for tag in local_tags:
        names = [f"{LOCAL}/{part}:{tag}" for part in PARTS]
        images = json.loads(run("docker", "image", "inspect", *names))
        for name, image in zip(names, images, strict=True):
            labels = image["Config"].get("Labels") or {}
            built = [
                labels.get(f"org.opencontainers.image.{key}") for key in ("version", "revision")
            ]
            if built != [version, commit]:
                raise ReleaseError(f"{name} is not version {version} of {commit}; build it again")
        architecture, *others = {image["Architecture"] for image in images}
        if others or architecture in architectures:
            raise ReleaseError("each --prebuilt tag must have one architecture of its own")
        architectures[architecture] = tag
    return architectures


def replace_placeholders(source: Path, release: Release) -> None:
    """Make the chart, deploy/ and the operator's defaults refer to this release."""
    notes = source / CHART / "templates/NOTES.txt"
    readme = source / CHART / "README.md"
    # The notes' warning and the README's introduction say that the images are not published.
    warning = r"\{\{- if [^\n]*" + re.escape(DEFAULT_IMAGES) + r".*?\{\{- end \}\}\n"
    notes.write_text(re.sub(warning, "", notes.read_text(), flags=re.DOTALL))
    replacements = {
        DEFAULT_IMAGES: f"{release.registry}/",
        DEFAULT_RUNBOOKS: f"{release.files_url}/docs/runbooks",
    }
    pattern = re.compile("|".join(map(re.escape, replacements)))
    for top in (CHART, "deploy", "operator"):
        for file in filter(Path.is_file, (source / top).rglob("*")):
            file.write_text(pattern.sub(lambda found: replacements[found[0]], file.read_text()))
    _, heading, sections = readme.read_text().partition("\n## ")
    readme.write_text(
        "# gossip-price Helm chart\n\nInstall the operator and the `PriceNetwork` CRD:\n\n"
        f"    helm install gossip-price {release.chart} --version {release.version} \\\n"
        "      --namespace gossip-price-system --create-namespace --wait\n"
        + heading
        + sections.replace("](../../", f"]({release.files_url}/")
    )


def install_tools(source: Path, tools: Path) -> None:
    """Create a virtual environment with the programs that write the wheel and the SBOMs."""
    backend = tomllib.loads((source / "pyproject.toml").read_text())["build-system"]["requires"]
    venv.create(tools, symlinks=True)
    pip = (sys.executable, "-m", "pip", "--python", tools / "bin/python", "install", "--no-compile")
    run(*pip, "--constraint", source / "constraints.txt", "build", *backend, *SBOM_TOOLS)


def build_packages(source: Path, tools: Path, assets: Path) -> None:
    """Write the chart, the files of deploy/, the wheel, the sdist and the npm package."""
    run("helm", "package", source / CHART, "--destination", assets)
    for file in filter(Path.is_file, (source / "deploy").iterdir()):
        shutil.copy(file, assets)
    # Rendered again, so that it matches the chart even if the committed file is out of date.
    plain = run(source / "scripts/render-plain").replace("-f deploy/", "-f ", 1)
    (assets / "gossip-price.yaml").write_text(plain + "\n")
    run(tools / "bin/pyproject-build", "--no-isolation", "--outdir", assets, source)
    run(
        "npm",
        "pack",
        "--ignore-scripts=false",
        "--pack-destination",
        assets,
        cwd=source / "verifier",
    )


def write_sboms(release: Release, architectures: dict[str, str], tools: Path, assets: Path) -> None:
    """Write an SBOM for each image and architecture."""
    for part in PARTS:
        for architecture, tag in architectures.items():
            name = f"{release.name_image(part)}-{architecture}"
            sbom = describe_image(f"{LOCAL}/{part}:{tag}", architecture, name, tools)
            (assets / f"{part}-{release.version}-{architecture}.cdx.json").write_text(sbom)


def write_checksums(assets: Path) -> None:
    """Write SHA256SUMS for `sha256sum --check`."""
    files = sorted(assets.iterdir())
    lines = [f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in files]
    (assets / "SHA256SUMS").write_text("".join(lines))


def push(release: Release, architectures: dict[str, str], assets: Path) -> None:
    """Push the layers first and the chart last, so that no name refers to something missing."""
    for part in PARTS:
        for architecture, tag in architectures.items():
            name = f"{release.name_image(part)}-{architecture}"
            run("docker", "tag", f"{LOCAL}/{part}:{tag}", name)
            try:
                run("docker", "push", name)
            finally:
                run("docker", "rmi", name)
    insecure = release.allow_http("--insecure")
    for name in map(release.name_image, PARTS):
        # An interrupted run leaves its list on this host.
        with contextlib.suppress(subprocess.CalledProcessError):
            run("docker", "manifest", "rm", name)
        members = [f"{name}-{architecture}" for architecture in architectures]
        run("docker", "manifest", "create", *insecure, name, *members)
        run("docker", "manifest", "push", *insecure, "--purge", name)
    chart = assets / f"gossip-price-{release.version}.tgz"
    charts = release.chart.rpartition("/")[0]
    run("helm", "push", *release.allow_http("--plain-http"), chart, charts)


def publish(release: Release, directory: Path, prebuilt: list[str], *, overwrite: bool) -> None:
    """Check, build in a temporary clone, then push. `directory` is filled before the push."""
    check_tools()
    check_checkout(ROOT, release.version)
    if directory.exists() and any(directory.iterdir()):
        raise ReleaseError(f"{directory} is not empty; name a new directory")
    if not overwrite:
        check_unpublished(release)
    with tempfile.TemporaryDirectory() as temporary:
        source, tools, assets = (Path(temporary, name) for name in ("source", "tools", "assets"))
        assets.mkdir()
        run("git", "clone", "--shared", ROOT, source)
        commit = run("git", "rev-parse", "HEAD", cwd=source)
        if not prebuilt:
            print("Building the images (a few minutes the first time)", flush=True)
            prebuilt, base = [f"release-{commit[:12]}"], os.environ.get("PYTHON_IMAGE", "")
            run(source / "scripts/build-images", LOCAL, *prebuilt, release.version, base)
        architectures = find_architectures(prebuilt, release.version, commit)

        print("Building the packages and SBOMs", flush=True)
        replace_placeholders(source, release)
        run("helm", "lint", "--strict", source / CHART)
        install_tools(source, tools)
        with ThreadPoolExecutor() as pool:
            packages = pool.submit(build_packages, source, tools, assets)
            write_sboms(release, architectures, tools, assets)
            packages.result()
        write_checksums(assets)
        shutil.copytree(assets, directory, dirs_exist_ok=True)

    if not overwrite:
        check_unpublished(release)  # again, because building takes minutes
    print(f"Pushing to {release.registry}", flush=True)
    push(release, architectures, directory)
    names = [*map(release.name_image, PARTS), release.chart]
    print(f"Published {', '.join(names)}. The release's files are in {directory}.")


def main() -> None:
    """Run the command."""
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("tag", metavar="TAG", help="git tag of HEAD, such as v1.2.3")
    parser.add_argument("registry", metavar="REGISTRY", help="such as registry.example/oracle")
    parser.add_argument("directory", metavar="DIRECTORY", type=Path, help="new or empty directory")
    parser.add_argument(
        "--repository", metavar="URL", required=True, help="repository that runbook links point to"
    )
    parser.add_argument(
        "--prebuilt",
        metavar="NAME",
        action="append",
        default=[],
        help=f"publish the images of `make images IMAGES={LOCAL} TAG=NAME`; repeat for each"
        " architecture (default: build them on PYTHON_IMAGE for Docker's architecture)",
    )
    parser.add_argument("--overwrite", action="store_true", help="replace a published version")
    options = parser.parse_args()
    try:
        release = parse_release(options.tag, options.registry, options.repository)
        publish(release, options.directory.resolve(), options.prebuilt, overwrite=options.overwrite)
    except (ReleaseError, OSError) as error:
        sys.exit(f"cannot release: {error}")
    except subprocess.CalledProcessError as error:
        command = " ".join(map(str, error.cmd))
        sys.exit(f"{error.stdout}{error.stderr}cannot release: `{command}` failed; see above")


if __name__ == "__main__":
    main()
