"""Parts of the last release's surface that this version drops on purpose.

UPGRADING.md gives users the step for each. Empty the list when you record a release.
"""

#: A regular expression that matches the start of the affected facts, and the reason.
KNOWN_BREAKS = {
    r"cli gossip-price (--min-version|network next --all-upgraded)\b": (
        "Nothing checks a node's version, so they have no use."
    ),
    r"cli gossip-price feed <argument 1>": "It was an undocumented duplicate of `--pairs`.",
    r"http GET /api/v1/status body\.protocol\b": "It was the same for every supported release.",
    r"http GET /api/v1/(prices\S* body\S*\.observedAt|status body\.prices\[\]\.decimals"
    r"|network body\.(mode|members\[\]\.observations)"
    r"|rounds body\.rounds\[\]\.(observations|proposals))\b": (
        "They were deprecated and optional, and were constants or copies of other fields."
    ),
    r"metric gossip_price_maintenance_blocked has label reason$": "It had only one value.",
}
