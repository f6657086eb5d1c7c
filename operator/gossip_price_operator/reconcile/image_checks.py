"""Find out whether images support the spec's newer settings, before any pod is given them.

An older image exits on a setting that it does not know, and takes a band for two markets. Images
are checked only while such a setting or a band is present.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import Final

from gossip_price.network.document import NetworkFile
from gossip_price.spec.job_results import JobResult
from gossip_price.spec.node_settings import SERVING, find_pusher_versions, find_versions
from gossip_price.spec.parts import NetworkSpec
from gossip_price.spec.pods import PodPart
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import get_key
from gossip_price_operator.cluster.causes import classify_pod
from gossip_price_operator.cluster.workloads import (
    get_labels,
    is_owned,
)
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import format_time
from gossip_price_operator.model.values import REPLICAS_FIELD, JobState, Manifest, Wait
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.reconcile.jobs import observe_job
from gossip_price_operator.resources.image_check import SETTINGS_VERSION, TOO_OLD, make_image_check

_FIELDS_NAMED_MAX: Final = 3
#: Replaces the backoff of Kubernetes, which retries no pod while its sidecar runs.
_RETRY_S: Final = 60


@dataclass(frozen=True)
class _Check:
    """The `settings` of some pods, and the image to check. See `find_image_waits` for `key`."""

    key: str | None
    part: PodPart
    image: str
    image_field: str
    settings: Sequence[str]
    version: str


def is_image_check(live: Manifest) -> bool:
    """Return whether a Job checks an image."""
    return get_labels(live).get(names.COMPONENT) == names.IMAGE_CHECK


def has_bands(spec: NetworkSpec, files: Sequence[NetworkFile | None], now: int) -> bool:
    """Return whether a node that starts now could meet a band in the recorded or supplied file."""
    # A supplied file may not be a valid `EpochChain`.
    links = (link for file in files if file for link in zip_longest(file.epochs, file.epochs[1:]))
    ahead = [document for document, after in links if after is None or after.start > now]
    return any(document.bands for document in ahead) if ahead else bool(spec.banded_pairs)


def find_image_waits(ctx: Context) -> dict[str | None, Wait]:
    """Return why settings cannot be applied, by pusher name, REPLICAS_FIELD or None (the nodes).

    A wait is stalled once the image is known to be too old.
    """
    waits = {}
    for check in _list_checks(ctx):
        name = _get_job_name(ctx, check)
        job = observe_job(ctx, name, names.CHECK_CONTAINER)
        if job.state is JobState.DONE:
            continue
        settings = ", ".join(check.settings[:_FIELDS_NAMED_MAX])
        if (more := len(check.settings) - _FIELDS_NAMED_MAX) > 0:
            settings += f" and {more} more"
        if _is_too_old(ctx, name, job.result):
            message = (
                f"image {check.image} does not support {settings}; remedy: set {check.image_field}"
                f" to an image of version {check.version} or later, or remove the settings"
            )
            waits[check.key] = Wait("SettingsUnsupported", message, is_stalled=True)
            continue
        message = f"waiting for Job {name} to confirm that image {check.image} supports {settings}"
        if job.problem:
            message += f": {job.problem}"
        waits[check.key] = Wait("CheckingImage", message, cause=classify_pod(job.problem))
    return waits


def list_passed_checks(ctx: Context) -> set[str]:
    """Return the names of the Jobs that have confirmed an image."""
    passed = (check for check in _list_checks(ctx) if check.key not in ctx.image_waits)
    return {_get_job_name(ctx, check) for check in passed}


async def ensure_image_checks(ctx: Context, now: int) -> None:
    """Create the missing Jobs, and delete those that are obsolete or failed without a result."""
    made = (
        make_image_check(ctx.inputs, one.part, one.image, one.version) for one in _list_checks(ctx)
    )
    wanted = {get_key(manifest): manifest for manifest in made}
    for job in filter(is_image_check, ctx.gathered.find(k.JOB)):
        if get_key(job) not in wanted and is_owned(job, ctx.inputs.uid):
            await ctx.writer.delete(job, "the spec no longer requires it")
    for key, manifest in wanted.items():
        live = ctx.gathered.get(*key)
        if live is None:
            await ctx.writer.create(manifest, "the image has not been checked")
        elif _needs_retry(ctx, key[1], now):
            await ctx.writer.delete(live, "the Job failed and will be recreated")


def _needs_retry(ctx: Context, name: str, now: int) -> bool:
    result = observe_job(ctx, name, names.CHECK_CONTAINER).result
    if result is None or result.is_success or _is_too_old(ctx, name, result):
        return False
    return not result.is_lingering or result.time <= format_time(now - _RETRY_S)


def _get_job_name(ctx: Context, check: _Check) -> str:
    return get_key(make_image_check(ctx.inputs, check.part, check.image, check.version))[1]


def _list_checks(ctx: Context) -> Iterator[_Check]:
    inputs = ctx.inputs
    bands = {"bands": SETTINGS_VERSION}
    if versions := find_versions(inputs.spec) | (bands if ctx.has_bands else {}):
        newest = _select_newest(versions)
        yield _Check(None, inputs.spec.nodes, inputs.node_image, "spec.nodes.image", *newest)
    if (replicas := inputs.spec.read_replicas) is not None:
        image = replicas.image or inputs.node_image
        versions = {REPLICAS_FIELD: SETTINGS_VERSION} | find_versions(inputs.spec, SERVING)
        newest = _select_newest(versions)
        yield _Check(REPLICAS_FIELD, replicas, image, f"{REPLICAS_FIELD}.image", *newest)
    for part in inputs.spec.pushers:
        versions = find_pusher_versions(part)
        # A pusher that names its pairs pushes no edges, whatever its version.
        if not part.pairs and (ctx.has_bands or inputs.spec.banded_pairs):
            versions |= bands
        if versions:
            image = part.image or inputs.defaults.node_image
            yield _Check(part.name, part, image, "this pusher's image", *_select_newest(versions))


def _select_newest(versions: Mapping[str, str]) -> tuple[Sequence[str], str]:
    """Return the settings that need the newest version, and that version."""
    newest = max(versions.values(), key=lambda version: [*map(int, version.split("."))])
    return [path for path in versions if versions[path] == newest], newest


def _is_too_old(ctx: Context, name: str, result: JobResult | None) -> bool:
    if result is not None and result.exit_code == TOO_OLD:
        return True
    job = ctx.gathered.get(k.JOB, name) or {}
    conditions = (job.get("status") or {}).get("conditions") or ()
    return any(one.get("reason") == "PodFailurePolicy" for one in conditions)
