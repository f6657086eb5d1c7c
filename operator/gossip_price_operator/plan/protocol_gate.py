"""Hold back a protocol version or a band that some of a network's pods do not support.

A pod of an older release rejects the whole network file or its own settings. It stays in the old
epoch and cannot restart, so a change made during a rolling upgrade could leave neither epoch with a
quorum. Epochs cannot be withdrawn, so a generated one needs evidence of support from every pod.

An older member accepts a band, but requests its edges as markets and may sign wrong prices.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from gossip_price.network.document import NetworkFile
from gossip_price.network.pairs import format_pairs
from gossip_price.network.protocols import (
    LEVEL_BANDS,
    PROTOCOL_VERSION,
    compute_level,
    compute_protocol,
    has_short_symbol,
)
from gossip_price_operator.model.conditions import format_nodes
from gossip_price_operator.model.values import Inputs, Observed, Wait, Workload

_PENDING = "ProtocolPending"
_UNSUPPORTED = "ProtocolUnsupported"


def find_epoch_wait(inputs: Inputs, observed: Observed, protocol: int) -> Wait | None:
    """Return why `spec.pairs` cannot start an epoch of a higher `protocol` yet, or else None."""
    short = format_pairs(sorted(filter(has_short_symbol, inputs.spec.listed_pairs)))
    held = f"spec.pairs is not applied yet, because {short} needs protocol {protocol}"
    if wait := _find_nodes_wait(inputs, observed, protocol, held):
        return wait
    # Bootstraps are not polled, so their image is the only evidence.
    images = _list_images(observed, observed.health)
    image = inputs.spec.bootstrap.image or inputs.defaults.node_image
    if inputs.spec.bootstrap.replicas and image not in images:
        message = (
            f"{held}, and the bootstrap image {image} is not known to support it; remedy: set"
            f" spec.bootstrap.image to {inputs.node_image}"
        )
        return Wait(_UNSUPPORTED, message, is_stalled=True)
    if observed.bootstrap is not None and not _runs(observed.bootstrap, images):
        return Wait(_PENDING, f"{held}; waiting for the bootstrap nodes to be updated")
    return None


def find_band_wait(inputs: Inputs, observed: Observed, pairs: Sequence[str]) -> Wait | None:
    """Return why `pairs` cannot get their bands yet, or None if they can."""
    held = f"the band of {format_pairs(pairs)} is not added yet"
    if wait := _find_nodes_wait(inputs, observed, LEVEL_BANDS, held):
        return wait
    for part in inputs.spec.pushers:
        if not part.pairs and (wait := observed.image_waits.get(part.name)):
            return replace(wait, message=f"{held}; pusher {part.name}: {wait.message}")
    return None


def _find_nodes_wait(inputs: Inputs, observed: Observed, level: int, held: str) -> Wait | None:
    """Return a wait unless every node has this support level.

    A pod that does not report its status counts as upgraded if its image is known to be.
    """
    if _is_image_outdated(inputs, observed, level):
        return Wait(_UNSUPPORTED, f"{held}; {_format_image_remedy(inputs)}", is_stalled=True)
    outdated = _find_outdated(observed, level)
    images = _list_images(observed, observed.health.keys() - outdated)
    unconfirmed = outdated | {
        number for number, workload in observed.nodes.items() if not _runs(workload, images)
    }
    if unconfirmed or inputs.node_image not in images:
        nodes = format_nodes(unconfirmed or range(inputs.spec.nodes.count))
        return Wait(_PENDING, f"{held}; waiting for {nodes} to report support for it")
    return None


def find_supplied_wait(inputs: Inputs, observed: Observed, supplied: NetworkFile) -> Wait | None:
    """Return why the new epochs of a `documentRef` file are withheld, or None if they are not.

    Other organisations may already use the file, so only a node that reports a lack of support
    delays it.
    """
    if observed.file is None:
        return None
    newest = observed.file.epochs[-1]
    added = [document for document in supplied.epochs if document.epoch > newest.epoch]
    protocol = max((document.protocol for document in added), default=newest.protocol)
    adds_band = any(document.bands.keys() - newest.bands.keys() for document in added)
    level = compute_level(protocol, has_bands=adds_band)
    outdated = _find_outdated(observed, level)
    if not (outdated and (protocol > newest.protocol or adds_band)):
        return None
    feature = "add a band" if level == LEVEL_BANDS else f"use protocol {protocol}"
    held = f"the new epochs in spec.documentRef are not passed to the nodes yet: they {feature}"
    if _is_image_outdated(inputs, observed, level):
        return Wait(_UNSUPPORTED, f"{held}; {_format_image_remedy(inputs)}", is_stalled=True)
    return Wait(_PENDING, f"{held}; waiting for {format_nodes(outdated)} to be upgraded")


def find_settings_wait(inputs: Inputs, observed: Observed) -> Wait | None:
    """Return a wait if the nodes' image would reject the pairs in their settings at start-up."""
    derived = inputs.spec.price.derived
    parts = (part for parts in derived.values() for part in parts)
    pairs = sorted({*inputs.spec.price_bounds, *derived, *parts})
    protocol = compute_protocol(pairs)
    if protocol == PROTOCOL_VERSION or not _is_image_outdated(inputs, observed, protocol):
        return None
    message = (
        f"nodes are not updated, because {format_pairs(list(filter(has_short_symbol, pairs)))} in"
        f" the price bounds or derived pairs needs protocol {protocol};"
        f" {_format_image_remedy(inputs)}"
    )
    return Wait(_UNSUPPORTED, message, is_stalled=True)


def _find_outdated(observed: Observed, protocol: int) -> set[int]:
    return {number for number, health in observed.health.items() if health.protocol < protocol}


def _list_images(observed: Observed, numbers: Iterable[int]) -> set[str]:
    """Return the images of these nodes, except where a status may come from a replaced pod."""
    workloads = (observed.nodes.get(number) for number in numbers)
    return {one.image for one in workloads if one is not None and one.is_ready}


def _runs(workload: Workload, images: set[str]) -> bool:
    is_updated = workload.is_current and workload.updated >= workload.replicas
    return is_updated and workload.image in images


def _is_image_outdated(inputs: Inputs, observed: Observed, protocol: int) -> bool:
    return inputs.node_image in _list_images(observed, _find_outdated(observed, protocol))


def _format_image_remedy(inputs: Inputs) -> str:
    return (
        f"image {inputs.node_image} does not support it; remedy: set spec.nodes.image to a release"
        " that does"
    )
