"""The Job that tests whether an image supports the settings that earlier versions reject.

Neither a tag nor a running pod can tell: tags are arbitrary, and the image may not run anywhere
yet. The Job has no credentials and no TTL, so its status keeps the result. Its name is a hash of
its pod template, which includes the image.
"""

from __future__ import annotations

from typing import Final

from gossip_price.spec.pods import PodPart
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.resources.metadata import compute_hash, make_metadata
from gossip_price_operator.resources.migration import RESOURCES
from gossip_price_operator.resources.pods import (
    make_container_security,
    make_placement,
    make_pod_template,
    merge,
)

#: The first version with `--min-version`, bands and read replicas.
SETTINGS_VERSION: Final = "0.2.0"
#: The exit code of an older image, including one that lacks `--min-version`.
TOO_OLD: Final = 2


def make_image_check(
    inputs: Inputs, part: PodPart, image: str, version: str = SETTINGS_VERSION
) -> Manifest:
    """Return the Job for the `image` of the pods in `part`. It is created, and never applied."""
    migration = inputs.spec.migration  # has what the cluster requires of a Job's pod
    template = make_pod_template(
        inputs,
        merge(make_placement(part), make_placement(migration)),
        component=names.IMAGE_CHECK,
        container={
            "name": names.CHECK_CONTAINER,
            "image": image,
            "imagePullPolicy": inputs.defaults.image_pull_policy,
            "args": [f"--min-version={version}"],
            "resources": migration.resources or RESOURCES,
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "securityContext": make_container_security(),
        },
        volumes=[],
        spec={"serviceAccountName": names.nodes(inputs.name), "restartPolicy": "Never"},
    )
    name = names.image_check(inputs.name, compute_hash(template, length=10))
    exit_codes = {"containerName": names.CHECK_CONTAINER, "operator": "In", "values": [TOO_OLD]}
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": make_metadata(inputs, name, names.IMAGE_CHECK),
        "spec": {
            "podFailurePolicy": {"rules": [{"action": "FailJob", "onExitCodes": exit_codes}]},
            "template": template,
        },
    }
