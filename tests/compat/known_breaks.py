"""Parts of the last release's surface that this version drops on purpose.

UPGRADING.md gives users the step for each. Empty the list when you record a release.
"""

#: A regular expression that matches the start of the affected facts, and the reason.
KNOWN_BREAKS = {}
