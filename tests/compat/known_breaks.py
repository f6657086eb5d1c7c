"""Parts of the last release's surface that this version drops on purpose.

UPGRADING.md gives users the step for each. Empty the list when you record a release.
"""

_DEPRECATED_FIELDS = "observedAt|observations|proposals|mode|decimals"

#: A regular expression that matches the start of the affected facts, and the reason.
KNOWN_BREAKS = {
    r"metric gossip_price_((rows_stored|rows_refused|reports_healed)_total|unstored_rows"
    r"|observed_round_timestamp_seconds) ": "Deprecated duplicates of the metrics about reports.",
    r"cli gossip-price (up|simulate|network new) --mode\b": "It was deprecated and ignored.",
    r"chart values\.operator\.epochLead\b|env operator GPO_EPOCH_LEAD$": (
        "They were deprecated and ignored."
    ),
    r"http GET /api/v1/prices/latest body\.(?!prices|missing|calldata)": (
        "The deprecated copy of `prices[0]` doubled the most frequent response."
    ),
    rf"http .*\.({_DEPRECATED_FIELDS}) is always present$": (
        "Deprecated fields are still sent, but newly generated clients must not require them."
    ),
}
