"""Prometheus templates that put members' names into the text of alerts.

A name is looked up whenever the text is rendered. As a label it would be part of the alert's
identity, so a rename would resolve the alert, end its silences and start another one.
"""

from __future__ import annotations

from typing import Final

_ADDRESS: Final = "{{ $labels.member }}"
# Nodes may have different names for a member. Sorting keeps the choice the same.
_NAME: Final = '{{ . | sortByLabel "name" | first | label "name" }}'


def expand_names(text: str, by: str) -> str:
    """Replace the placeholders for names. `by` lists the labels that identify a network.

    | Placeholder     | Looked up by | With a name      | Without |
    | `$named_member` | `member`     | `Globex (0x…)`   | `0x…`   |
    | `$named_node`   | `instance`   | `$node (Globex)` | `$node` |
    | `$member_name`  | `member`     | ` (Globex)`      | nothing |
    """
    network = by.split(", ")
    if_member = _look_up("gossip_price_member_info{$m}", [*network, "member"])
    # A node reports the presence of every member but itself.
    own = "gossip_price_member_info{$m} unless on (member) gossip_price_member_present{$m}"
    if_node = _look_up(own, [*network, "instance"])
    templates = {
        "$named_member": f"{if_member}{_NAME} ({_ADDRESS}){{{{ else }}}}{_ADDRESS}{{{{ end }}}}",
        "$named_node": f"$node{if_node} ({_NAME}){{{{ end }}}}",
        "$member_name": f"{if_member} ({_NAME}){{{{ end }}}}",
    }
    for placeholder, template in templates.items():
        text = text.replace(placeholder, template)
    return text


def _look_up(query: str, labels: list[str]) -> str:
    """Return the start of a block that runs if `query` has a result. `$m` matches the `labels`."""
    matchers = ",".join(f"{label}=%[{number}]q" for number, label in enumerate(labels, 1))
    values = " ".join(f"$labels.{label}" for label in labels)
    return f'{{{{ with printf "{query.replace("$m", matchers)}" {values} | query }}}}'
