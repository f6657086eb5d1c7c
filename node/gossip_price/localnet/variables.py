"""Decides which of the user's GP_* variables `up` passes to its nodes, and explains the others.

A variable may be left over from another network, so `up` passes on none that selects a key, an
address, a database, the prices to sign or a retention. Messages omit values, which may be secret.
"""

from __future__ import annotations

import difflib
from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from gossip_price.config.settings import (
    COMMAND_VARIABLES,
    PREFIX,
    SettingsError,
    load_settings,
    load_source_settings,
)
from gossip_price.localnet.console import clean
from gossip_price.parsing.problems import Problem
from gossip_price.spec.node_settings import SERVING, STORAGE

#: Passed on only with the configured sources, because a proxy cannot reach a local feed.
PROXIES: Final = ("GP_SOURCE_PROXY", "GP_SOURCE_PROXY_FILE")
#: Passed on only with JSON output, because the readable summary is built from the `info` events.
LOG_LEVEL: Final = "GP_LOGLEVEL"

#: The reason or the alternative for every variable that is not always passed on.
REMEDIES: Final = {
    **dict.fromkeys(PROXIES, "not used for simulated prices or --feed URL"),
    LOG_LEVEL: "needs --log-format json",
    "GP_LOGFORMAT": "use --log-format",
    **dict.fromkeys(("GP_DATABASEURL", "GP_DATABASEURL_FILE"), "use --database"),
    "GP_COMPACT_AFTER": "use --compact-after",
    "GP_RETENTION": "use --retention",
    "GP_TRANSPORT": "use --transport",
    "GP_MINIMUMSIGNERCOUNT": "use --minimum-signers",
    "GP_FETCHPRICEINTERVAL": "use --interval",
    "GP_HTTPADDR": "use --port",
    "GP_CONFIG_FILE": "export its settings, or use -f MANIFEST",
    "GP_SOURCES": "use --feed, or spec.price.sources in -f MANIFEST",
    "GP_MINSOURCES": "use spec.price.minSources in -f MANIFEST",
    "GP_DERIVED": "use spec.price.derived in -f MANIFEST",
    "GP_WEIGHTS": "use spec.price.weights in -f MANIFEST",
    "GP_STREAMS": "use spec.price.streams in -f MANIFEST",
    "GP_PRICE_BOUNDS": "use spec.pairs in -f MANIFEST",
    "GP_MAX_ROLLOUT_CHANGE": "use spec.price.maxRolloutChange in -f MANIFEST",
    "GP_ACCESS": "use spec.access.mode in -f MANIFEST",
    **dict.fromkeys(
        ("GP_SIGNER", "GP_SIGNER_ADDRESS", "GP_SIGNINGKEY_FILE", "GP_IDENTITYKEY_FILE"),
        "the nodes use the keys in --data",
    ),
    **dict.fromkeys(("GP_NETWORK_FILE", "GP_JOURNAL_FILE"), "the nodes use the files in --data"),
    **dict.fromkeys(
        ("GP_BOOTSTRAP", "GP_BOOTSTRAPADDR", "GP_CONNECTIONADDR", "GP_ANNOUNCEADDR"),
        "up connects the nodes itself",
    ),
}
#: Passed to every node. They take precedence over the manifest.
PASSED: Final = (
    "GP_CORSORIGINS",
    "GP_FORCE_HANDOVER",
    "GP_JOURNAL_MAX_SIZE",
    "GP_POOL_SEED",
    "GP_SOURCE_CAFILE",
    "GP_SOURCE_MAXAGE",
    "GP_SOURCE_TIMEOUT",
    *(one.variable for one in STORAGE + SERVING if one.variable not in REMEDIES),
)


def select_variables(environ: Mapping[str, str], *, json: bool) -> dict[str, str]:
    """Return the variables that may reach the nodes. `json` means JSON output.

    Raises SettingsError if a node would reject one of them.
    """
    names = (*PASSED, *PROXIES, *([LOG_LEVEL] if json else []))
    selected = {name: environ[name] for name in names if environ.get(name)}
    problems: list[Problem] = []
    try:
        load_settings(selected)
    except SettingsError as error:
        # The other problems are the required settings, which `up` adds later.
        problems += [one for one in error.problems if one.path.partition("[")[0] in selected]
    try:
        if not problems:
            load_source_settings(selected).read_source_proxy()
    except SettingsError as error:
        problems += error.problems
    if problems:
        raise SettingsError(replace(one, given=None) for one in problems)
    return selected


def describe_ignored(environ: Mapping[str, str], used: Collection[str]) -> str | None:
    """Return a notice that names every GP_* variable that is set but not `used`, or None."""
    names_by_remedy = defaultdict(list)
    for name in sorted(environ):
        if name.upper().startswith(PREFIX) and environ[name] and name not in used:
            names_by_remedy[REMEDIES.get(name) or _describe_unknown(name)].append(clean(name))
    lines = [f"  {', '.join(names)}: {remedy}" for remedy, names in names_by_remedy.items()]
    return "\n".join(["up ignores these variables:", *lines]) if lines else None


def _describe_unknown(name: str) -> str:
    if name in COMMAND_VARIABLES:
        return "used only by the commands that have --url"
    # Without the prefix, which would make all names look alike.
    known = [one.removeprefix(PREFIX) for one in (*PASSED, *REMEDIES)]
    near = difflib.get_close_matches(name.upper().removeprefix(PREFIX), known, n=1)
    return f"unknown; did you mean {PREFIX}{near[0]}?" if near else "unknown"
