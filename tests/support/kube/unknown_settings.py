"""Settings that only a later release could know, and the operator's report of their refusal."""

import json

from gossip_price_operator.cluster.workloads import find_pod_problem

_SOURCE = {"name": "own", "url": "http://127.0.0.1:9/{pair}", "path": ["price"]}
_CHAIN = {"id": 1, "markets": [{"pair": "A-USD", "future": {}}]}
#: The variables of a node, by a pattern for the name that the status must have.
CASES = {
    "GP_FUTURE": {"GP_FUTURE": "1"},
    "future": {"GP_SOURCES": json.dumps([_SOURCE | {"future": 1}])},
    r"chain.markets\[0\].future": {
        "GP_SOURCES": json.dumps([{"name": "own", "url": "http://127.0.0.1:9", "chain": _CHAIN}])
    },
    "'future'": {"GP_SOURCES": json.dumps([_SOURCE, "future"])},
    "ETH-USD.future": {"GP_PRICE_BOUNDS": '{"ETH-USD": {"future": 1}}'},
    # The error repeats for each pair, and is longer than the log that the operator gets.
    r"C\d+-USD.future": {
        "GP_PRICE_BOUNDS": json.dumps({f"C{number}-USD": {"future": 1} for number in range(40)})
    },
}
#: The kubelet keeps this many of the log's last bytes.
_LOG_BYTES_MAX = 2048


def make_variables(directory, variables):
    """Return `variables` with those that every member needs. The files do not exist."""
    files = ("GP_SIGNINGKEY_FILE", "GP_IDENTITYKEY_FILE", "GP_NETWORK_FILE", "GP_JOURNAL_FILE")
    paths = {name: str(directory / name) for name in files}
    return paths | {"GP_SOURCES": json.dumps([_SOURCE])} | variables


def describe_exit(log):
    """Return the problem that the operator reports for a node that has exited with this log."""
    ended = {"exitCode": 2, "reason": "Error", "message": log[-_LOG_BYTES_MAX:]}
    container = {"name": "node", "lastState": {"terminated": ended}}
    return find_pod_problem({"status": {"containerStatuses": [container]}})
