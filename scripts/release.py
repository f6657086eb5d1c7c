#!/usr/bin/env -S python3 -B
"""Build a release from the tagged commit, and push its images and chart to a registry.

Pushes REGISTRY/node, REGISTRY/operator and REGISTRY/charts/gossip-price, and writes the files to
attach to the release into DIRECTORY. Log in with `docker login` first; Helm uses the same login.
If a run is interrupted, repeat it: it keeps what this commit has published, and adds the rest.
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
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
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
_CONFLICT_FIX: Final = "release a new version, or pass --overwrite"

Images = dict[str, dict[str, str]]
"""Docker's name for each image, by part and architecture."""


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


@dataclass(frozen=True)
class Published:
    """What the registry already has of a version. The images are named by their digests."""

    images: Images = field(default_factory=dict)
    has_chart: bool = False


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


def query_registry(*command: str) -> str | None:
    """Return a query's output, or None if the tag is absent. An unclear response is an error."""
    try:
        return run(*command)
    except subprocess.CalledProcessError as error:
        if ABSENT.search(error.stderr):
            return None
        raise


def find_published(release: Release) -> Published:
    """Return the parts of this version that an earlier run of this script can have pushed."""
    inspect = ["docker", "manifest", "inspect", *release.allow_http("--insecure")]
    images: Images = {}
    for part in PARTS:
        name = release.name_image(part)
        if (manifest := query_registry(*inspect, name)) is None:
            continue
        members = json.loads(manifest).get("manifests")
        if not members:
            raise ReleaseError(f"{name} is already published by other means; {_CONFLICT_FIX}")
        images[part] = {
            one["platform"]["architecture"]: f"{release.registry}/{part}@{one['digest']}"
            for one in members
        }
    show = ["helm", "show", "chart", *release.allow_http("--plain-http")]
    has_chart = query_registry(*show, "--version", release.version, release.chart) is not None
    if has_chart and len(images) < len(PARTS):  # this script pushes the chart last
        raise ReleaseError(f"{release.chart} is already published; {_CONFLICT_FIX}")
    return Published(images, has_chart)


def is_built_from(image: str, version: str, commit: str) -> bool:
    """Return whether the labels of a local image name this version and commit."""
    (details,) = json.loads(run("docker", "image", "inspect", image))
    labels = details["Config"].get("Labels") or {}
    built = [labels.get(f"org.opencontainers.image.{key}") for key in ("version", "revision")]
    return built == [version, commit]


@contextlib.contextmanager
def pull_published(release: Release, published: Published, commit: str) -> Iterator[None]:
    """Keep local copies of the published images, which must be of this commit, for their SBOMs."""
    with contextlib.ExitStack() as stack:
        for part, images in published.images.items():
            for image in images.values():
                run("docker", "pull", image)
                stack.callback(run, "docker", "rmi", "--no-prune", image)
                if not is_built_from(image, release.version, commit):
                    raise ReleaseError(
                        f"{release.name_image(part)} is already published from another commit;"
                        f" {_CONFLICT_FIX}"
                    )
        yield


def find_built(local_tags: list[str], version: str, commit: str) -> Images:
    """Return the local images, after checking what they were built from."""
    built: Images = {part: {} for part in PARTS}
    for tag in local_tags:
        for part in PARTS:
            image = f"{LOCAL}/{part}:{tag}"
            if not is_built_from(image, version, commit):
                raise ReleaseError(f"{image} is not version {version} of {commit}; build it again")
            architecture = run("docker", "image", "inspect", "--format={{.Architecture}}", image)
            built[part][architecture] = image
    node, operator = built.values()
    if node.keys() != operator.keys() or len(node) != len(local_tags):
        raise ReleaseError("each --prebuilt tag must have one architecture of its own")
    return built


def check_architectures(release: Release, published: Published, built: Images) -> None:
    """Check that the published images have the architectures that this run would push."""
    for part, images in published.images.items():
        if images.keys() != built[part].keys():
            raise ReleaseError(
                f"{release.name_image(part)} is already published for {', '.join(images)}; build"
                f" the same architectures, {_CONFLICT_FIX}"
            )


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
        "      --namespace gossip-price-system --create-namespace --wait \\\n"
        "      $(helm version --short | grep -q '^v3' || echo --server-side=false --wait=legacy)\n"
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


def write_sboms(release: Release, images: Images, tools: Path, assets: Path) -> None:
    """Write an SBOM for each image and architecture."""
    for part in PARTS:
        for architecture, image in images[part].items():
            name = f"{release.name_image(part)}-{architecture}"
            sbom = describe_image(image, architecture, name, tools)
            (assets / f"{part}-{release.version}-{architecture}.cdx.json").write_text(sbom)


def write_checksums(assets: Path) -> None:
    """Write SHA256SUMS for `sha256sum --check`."""
    files = sorted(assets.iterdir())
    lines = [f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in files]
    (assets / "SHA256SUMS").write_text("".join(lines))


def push_image(release: Release, part: str, images: dict[str, str]) -> None:
    """Push each architecture's image before their list, so that the list is never incomplete."""
    name = release.name_image(part)
    members = [f"{name}-{architecture}" for architecture in images]
    for member, image in zip(members, images.values(), strict=True):
        run("docker", "tag", image, member)
        try:
            run("docker", "push", member)
        finally:
            run("docker", "rmi", member)
    insecure = release.allow_http("--insecure")
    run("docker", "manifest", "create", *insecure, name, *members)
    run("docker", "manifest", "push", *insecure, "--purge", name)


def forget_lists(release: Release) -> None:
    """Remove an interrupted run's lists from this host, because Docker shows them as published."""
    for name in map(release.name_image, PARTS):
        with contextlib.suppress(subprocess.CalledProcessError):
            run("docker", "manifest", "rm", name)


def push(release: Release, published: Published, built: Images, assets: Path) -> None:
    """Push what the registry lacks. The chart comes last, because it refers to the images."""
    for part in PARTS:
        if part not in published.images:
            push_image(release, part, built[part])
    plain_http = release.allow_http("--plain-http")
    if published.has_chart:
        # Packaging is not reproducible, and the attached chart must be the published one.
        version = ("--version", release.version)
        run("helm", "pull", *plain_http, *version, "--destination", assets, release.chart)
    else:
        chart = assets / f"gossip-price-{release.version}.tgz"
        run("helm", "push", *plain_http, chart, release.chart.rpartition("/")[0])


def build_images(source: Path, version: str, commit: str) -> str:
    """Build the images for Docker's architecture, and return their local tag."""
    print("Building the images (a few minutes the first time)", flush=True)
    tag = f"release-{commit[:12]}"
    run(source / "scripts/build-images", LOCAL, tag, version, os.environ.get("PYTHON_IMAGE", ""))
    return tag


def build_assets(source: Path, release: Release, images: Images, tools: Path, assets: Path) -> None:
    """Write the files to attach to the release, except their checksums."""
    print("Building the packages and SBOMs", flush=True)
    replace_placeholders(source, release)
    run("helm", "lint", "--strict", source / CHART)
    install_tools(source, tools)
    assets.mkdir()
    with ThreadPoolExecutor() as pool:
        packages = pool.submit(build_packages, source, tools, assets)
        write_sboms(release, images, tools, assets)
        packages.result()


def publish(release: Release, directory: Path, prebuilt: list[str], *, overwrite: bool) -> None:
    """Check, build in a temporary clone, and push. `directory` stays empty until that succeeds."""
    check_tools()
    check_checkout(ROOT, release.version)
    if directory.exists() and any(directory.iterdir()):
        raise ReleaseError(f"{directory} is not empty; name a new directory")
    commit = run("git", "rev-parse", "HEAD", cwd=ROOT)
    forget_lists(release)
    published = Published() if overwrite else find_published(release)
    with pull_published(release, published, commit), tempfile.TemporaryDirectory() as temporary:
        source, tools, assets = (Path(temporary, name) for name in ("source", "tools", "assets"))
        run("git", "clone", "--shared", ROOT, source)
        local_tags = prebuilt or [build_images(source, release.version, commit)]
        built = find_built(local_tags, release.version, commit)
        check_architectures(release, published, built)
        build_assets(source, release, built | published.images, tools, assets)

        if not overwrite and find_published(release) != published:  # building takes minutes
            raise ReleaseError("another run has pushed this version meanwhile; repeat this one")
        print(f"Pushing to {release.registry}", flush=True)
        push(release, published, built, assets)
        write_checksums(assets)
        shutil.copytree(assets, directory, dirs_exist_ok=True)
    was_published = {release.name_image(part): part in published.images for part in PARTS}
    for name, is_kept in (was_published | {release.chart: published.has_chart}).items():
        print(f"Kept {name}; --overwrite would replace it" if is_kept else f"Published {name}")
    print(f"The release's files are in {directory}.")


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
