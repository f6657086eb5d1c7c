"""The evidence route: what this member recorded about one pair in one round."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.adapters.evidence.file import EvidenceError
from gossip_price.adapters.evidence.recorder import EvidenceRecorder
from gossip_price.api.http.cacheable import NO_STORE
from gossip_price.api.http.parameters import Parameters
from gossip_price.api.http.problems import ProblemError
from gossip_price.formats.evidence import NO_EVIDENCE, PATH
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.document import VOTING_INTERVALS_MAX
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import StatusNetworkFile
from gossip_price.readmodel.evidence import Entry, describe_round, merge


def make_evidence_routes(
    recorder: EvidenceRecorder | None,
    get_chain: Callable[[], EpochChain],
    wall_ms: Callable[[], int],
    describe_file: Callable[[], StatusNetworkFile | None] = lambda: None,
    *,
    get_names: Callable[[], Mapping[str, str]] = dict,
) -> list[BaseRoute]:
    """Return the evidence route. `recorder` is None on a node without a signing key.

    `get_names` returns members' names by EIP-55 address, including those of earlier epochs.
    """

    async def evidence(request: Request) -> Response:
        parameters = Parameters(request, ("pair", "time"))
        now_s = wall_ms() // 1000
        is_latest = parameters.get_text("time") is None
        unix_s = now_s if is_latest else parameters.require_time("time")
        if recorder is None:
            raise _make_absent("only members query price sources; ask one of them")
        round_, entry = await _read(recorder, unix_s)
        # A round explains nothing while the leader and the first fallback are at work. If rounds
        # are short, that is true of several.
        for _ in range(VOTING_INTERVALS_MAX if is_latest else 0):
            is_young = now_s - round_ < 3 * get_chain().get_current(round_).fallback_delay
            if entry.report or not is_young or round_ == recorder.file.oldest:
                break
            round_, entry = await _read(recorder, round_ - 1)
        document = get_chain().find(entry.epoch)
        if document is None or not (is_latest or unix_s < round_ + document.interval):
            cause = "is in the future" if unix_s > now_s else "has no record at this member"
            raise _make_absent(f"that time {cause}; the round before it is {format_s(round_)}")
        file = describe_file()
        is_missed = file is not None and file.missed_from is not None and round_ >= file.missed_from
        is_outdated = is_missed or document is not get_chain().get_current(round_)
        if is_outdated and parameters.get_text("pair") not in (None, *document.listed_pairs):
            raise _make_absent(
                "this member's network file had another epoch than the other members', without the"
                " pair; ask one of them, and run `gossip-price status`"
            )
        added = set(get_chain().newest.listed_pairs).difference(document.listed_pairs)
        if parameters.get_text("pair") in added:
            raise _make_absent(f"that round's epoch, {document.epoch}, did not have the pair")
        pair = parameters.require_pair(document.listed_pairs)
        view = describe_round(entry, document, round_, pair, get_names(), is_outdated=is_outdated)
        body = msgspec.json.encode(view)
        return Response(body, headers={"cache-control": NO_STORE}, media_type="application/json")

    return [Route(PATH, evidence, methods=["GET"])]


async def _read(recorder: EvidenceRecorder, unix_s: int) -> tuple[int, Entry]:
    if not recorder.file.max_bytes:
        raise _make_absent("this member keeps none, because GP_EVIDENCE_MAX_SIZE is 0")
    try:
        round_, entries = await recorder.read(unix_s)
    except EvidenceError as error:
        raise _make_absent(str(error)) from error
    if entries:
        return round_, merge(entries)
    if (oldest := recorder.file.oldest) is None:
        raise _make_absent(recorder.describe().problem or "this node has recorded no round yet")
    raise _make_absent(
        "this member no longer has the round, or never recorded it; its oldest is"
        f" {format_s(oldest)}"
    )


def _make_absent(cause: str) -> ProblemError:
    return ProblemError(404, f"{NO_EVIDENCE}: {cause}")
