"""Classify error text from outside the operator, so that no decision depends on a message.

Kubernetes, containers, Postgres and the operating system report a cause only as text. Nodes and
pushers pass that text on.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from gossip_price.network.status_response import NOT_SEEN
from gossip_price_operator.model.conditions import Cause, shorten
from gossip_price_operator.model.database_roles import GETENV
from gossip_price_operator.model.postgres_log import BAD_PARAMETER, DISK_FULL, OTHER_MAJOR
from gossip_price_operator.model.values import MemberProblem

_PATTERNS: Final = {
    Cause.DNS: re.compile(r"name resolution|cannot resolve|Errno -3", re.IGNORECASE),
    # Depending on the network plugin, a policy drops packets or refuses the connection.
    Cause.BLOCKED: re.compile(
        r"timeout|timed out|(response|respond) within|no answer|unreachable|cannot (connect|reach)"
        r"|Connect(ion)?Error|connection (refused|failed|attempts failed)|\bconnection:"
        # Only the end of a container's output is kept, which may be a signer's advice.
        r"|check the URL and that it is running|network policy",
        re.IGNORECASE,
    ),
    Cause.CERTIFICATE: re.compile("certificate"),
    # A process that exits while starting has connected to nothing but its signer.
    Cause.SIGNER: re.compile(r"[Ss]igner|KMS|\bError: "),
    Cause.DISK_FULL: DISK_FULL,
    # The first error is SQLite's.
    Cause.JOURNAL_FULL: re.compile(
        rf"\A(?=.*journal).*(database or disk is full|{DISK_FULL.pattern})", re.DOTALL
    ),
    Cause.NOT_MIGRATED: re.compile("gossip-price migrate"),
    Cause.BAD_PARAMETER: BAD_PARAMETER,
    Cause.OLD_ROLES_SCRIPT: re.compile(re.escape(GETENV)),
    Cause.VOLUME_BOUND: re.compile("volume node affinity"),
    Cause.DENIED: re.compile(r"ValidatingAdmissionPolicy '|admission webhook \S+ denied"),
}
#: Member problems as an older release words them. The Degraded condition counts nodes that report
#: identical text, so both wordings must count together during a rolling upgrade.
_REWORDED: Final = {
    "was never heard": NOT_SEEN,
    "is deaf": "is not receiving messages",
    "has a clock that is off": "has a skewed clock",
    "sees prices that are off and do not count": "observes deviating prices that are excluded",
}


def classify(text: str | None) -> Cause:
    """Return every cause that an error's text suggests."""
    return Cause(sum(one.value for one, pattern in _PATTERNS.items() if pattern.search(text or "")))


def classify_readiness(problems: Mapping[str, str]) -> Cause:
    """Return the causes of a node's readiness problems, whose keys name the failing part."""
    cause = classify(shorten("; ".join(problems.values())))
    return cause | Cause.SIGNER if "signer" in problems else cause & ~Cause.SIGNER


def find_volume_major(text: str | None) -> str | None:
    """Return the version that created a volume, if Postgres refuses it for being another one."""
    return match[1] if (match := OTHER_MAJOR.search(text or "")) else None


def read_member_problem(member: str, text: str) -> MemberProblem:
    """Return an entry of a node's `degraded` list, in the current wording."""
    text = _REWORDED.get(text, text)
    return MemberProblem(member, text, is_unseen=text == NOT_SEEN)
