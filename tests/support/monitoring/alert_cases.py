"""Input series for a four-node network, and whether each alert should fire on them.

Values use promtool's notation: `1+0x10` is eleven samples of 1, a minute apart. The test adds the
node and network labels.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

#: Default epoch parameters, which every node exports in every case.
TERMS: Final = {
    "interval_seconds": 300,
    "settle_cap_seconds": 90,
    "skew_seconds": 5,
    "members": 4,
    "minimum_signers": 3,
    "max_deviation_ratio": 0.01,
    "rounds_expected_since_timestamp_seconds": 0,
}
NODES: Final = ("a", "b", "c", "d")
X: Final = 'member="0xX"'


@dataclass(frozen=True)
class Case:
    """A scenario for one alert, evaluated after `at` minutes.

    `series` maps (metric, node or "" for all nodes, extra labels) to values. `fires` holds the
    labels of each expected alert, without the network labels. `terms` overrides epoch parameters.
    """

    description: str
    series: dict[tuple[str, str, str], str]
    at: int
    fires: tuple[dict[str, str], ...] = ()
    terms: dict[str, float] = field(default_factory=dict)


PAIR: Final = 'pair="ETH-USD"'
_STORED: Final = "stored_round_timestamp_seconds"
_FAILING: Final = "source_failing_since_timestamp_seconds"
_KRAKEN: Final = 'source="kraken"'
_OUTLIER: Final = ("source_outlier_since_timestamp_seconds", "", f"{_KRAKEN},{PAIR}")
_MARKET: Final = ({"source": "kraken", "pair": "ETH-USD"},)
_SIZE: Final = "database_size_bytes"
#: The recorded capacity of an external database. The default managed volume leaves as much room.
CAPACITY: Final = ":database_capacity_bytes"
_NINE_GIB: Final = {(CAPACITY, "a", ""): f"{9 * 2**30}+0x60"}
_USED: Final = ("journal_used_bytes", "a", "")
_JOURNAL: Final = {("journal_capacity_bytes", "a", ""): "900000000+0x70"}
_LAG: Final = ("maintenance_lag_seconds", "a", 'task="compaction"')
_OLD_SCHEMA: Final = ("maintenance_blocked", "a", "")
_TERMINATING: Final = ("operator_claim_terminating", "a", 'network="prices/eth"')
_HISTORY_LOST: Final = ("operator_history_lost", "a", 'network="prices/eth"')
_BACKUP_DUE: Final = ("operator_backup_overdue_timestamp_seconds", "a", 'network="prices/eth"')
_STALE: Final = ("push_problem", "a", 'reason="stale_prices"')
_REMOVED: Final = ("push_warning", "a", 'reason="pair_removed"')
_SPARE: Final = ("push_warning", "a", 'reason="rpc_failing"')
_NO_RPC: Final = ("push_problem", "a", 'reason="rpc_unavailable"')
_PRESENT: Final = ("member_present", "a", X)
_CONNECTED: Final = ("member_connected", "a", X)
_THREE_SIGNERS: Final = {("member_can_sign", "a", f'member="0x{one}"'): "1x20" for one in "XYZ"}
_STORE_UP: Final = ("store_up", "a", "")
_NODE: Final = ({"node": "a"},)
_MEMBER: Final = ({"member": "0xX"},)
_NETWORK: Final[tuple[dict[str, str], ...]] = ({},)


def _make_deviation_case(
    description: str,
    interval_s: int,
    ratios: str,
    at: int,
    *,
    fires: bool = False,
    nodes: dict[str, str] | None = None,
    limit: float = 0.05,
) -> Case:
    """Return a case of a member within `maxDeviation`. `nodes` overrides some nodes' `ratios`."""
    by_node = dict.fromkeys(NODES, ratios) | (nodes or {})
    series = {("member_deviation_ratio", node, X): one for node, one in by_node.items()}
    settled = " ".join(str(minute * 60 // interval_s) for minute in range(at + 1))
    series["reports_settled_total", "", ""] = settled
    series["member_rounds_off_in_a_row", "", X] = f"0x{at}"
    terms = {"interval_seconds": interval_s, "max_deviation_ratio": limit}
    return Case(f"{interval_s} s rounds: {description}", series, at, _MEMBER * fires, terms)


_DEVIATION_CASES: Final = (
    *(
        _make_deviation_case(description, interval_s, ratios, at, fires=fires)
        for interval_s in (1, 600)
        for description, ratios, at, fires in (
            ("2% above", "0x9 0.02x40", 45, True),
            ("2% below", "0x9 -0.02x40", 45, True),
            ("alternating sides", "0x9" + " 0.02x9 -0.02x9" * 2, 45, True),
            ("under 1%", "0.009x50", 45, False),
            ("only 20 minutes", "0x39 0.02x19", 59, False),
            ("interrupted", "0.02x19 0x9 0.02x19", 49, False),
            ("a new member's first 10 minutes", "_x40 0.02x9", 49, False),
            ("10 minutes after observing nothing", "NaN " * 40 + "0.02x9", 49, False),
            ("back within 1%", "0.02x49 0x9", 52, False),
            ("removed from the network", "0.02x49 stale", 52, False),
        )
    ),
    _make_deviation_case("two rounds", 3600, "0x59 0.02x119", 179),
    _make_deviation_case("four rounds", 3600, "0x59 0.02x200", 246, fires=True),
    _make_deviation_case("a single round", 14_400, "0x239 0.02x239", 479),
    _make_deviation_case("keeps firing between rounds", 1200, "0.02x60", 55, fires=True),
    _make_deviation_case("one node is stuck", 1, "0x50", 45, nodes={"a": "0.049x50"}),
    _make_deviation_case(
        "other nodes see nothing", 1, "NaN " * 50, 45, fires=True, nodes={"a": "0.02x50"}
    ),
    _make_deviation_case("one unit of a tiny price, by default", 1, "0.02x50", 45, limit=0.01),
)

CASES: Final[dict[str, tuple[Case, ...]]] = {
    # tests/page/test_faults.py has this alert together with those that it leaves a fault to.
    "GossipPriceDegraded": (
        Case(
            "each node has its own alert for its own problem",
            {("degraded", node, f'fault="node",{X}'): "1x20" for node in "ab"},
            at=15,
            fires=tuple({"node": node, "fault": "node", "member": "0xX"} for node in "ab"),
        ),
        Case(
            "a relay that every node reports has one alert",
            {("degraded", "", f'fault="relay",{X}'): "1x20"},
            at=15,
            fires=({"fault": "relay", "member": "0xX"},),
        ),
        Case("14 minutes", {("degraded", "a", 'fault="node"'): "1x20"}, at=14),
        Case("corrected", {("degraded", "a", 'fault="node"'): "1x20 stale"}, at=21),
        Case("a first price is not due", {("degraded", "a", 'fault="waiting"'): "1x60"}, at=60),
    ),
    "GossipPriceNoPriceStored": (
        Case(
            "5-minute rounds: fires one minute after the newest stored round is 690 s old",
            {(_STORED, "a", ""): "600+0x60", (_STORED, "b", ""): "300+0x60"},
            at=23,
            fires=_NETWORK,
        ),
        Case(
            "5-minute rounds: one late round does not fire",
            {(_STORED, "a", ""): "600+0x60"},
            at=21,
        ),
        Case(
            "hourly rounds: does not fire within two hours",
            {(_STORED, "a", ""): "600+0x200"},
            at=120,
            terms={"interval_seconds": 3600},
        ),
        Case(
            "hourly rounds: fires after two hours plus the settle time",
            {(_STORED, "a", ""): "600+0x200"},
            at=134,
            fires=_NETWORK,
            terms={"interval_seconds": 3600},
        ),
        Case(
            "shortening the interval does not make the last long round late",
            {(_STORED, "a", ""): "0+0x1 60+0x20", ("interval_seconds", "", ""): "600+0x10 10+0x20"},
            at=13,
        ),
        Case(
            "a new network gets the same time for its first price",
            {(_STORED, "", ""): "0+0x60"},
            at=19,
            terms={"rounds_expected_since_timestamp_seconds": 600},
        ),
        Case(
            "a new network's first price is overdue",
            {(_STORED, "", ""): "0+0x60"},
            at=23,
            fires=_NETWORK,
            terms={"rounds_expected_since_timestamp_seconds": 600},
        ),
        Case(
            "a restarted node without a stored round does not suppress the alert",
            {(_STORED, "a", ""): "600+0x60", (_STORED, "b", ""): "0+0x60"},
            at=23,
            fires=_NETWORK,
            terms={"rounds_expected_since_timestamp_seconds": 1_300},
        ),
        Case(
            "worse: every node restarts without a stored round",
            {
                (_STORED, "a", ""): "600x23 0x5",
                ("rounds_expected_since_timestamp_seconds", "", ""): "0x23 1440x5",
            },
            26,
            _NETWORK,
        ),
        Case(
            "short rounds: the causes get two minutes",
            {(_STORED, "a", ""): "600x20"},
            13,
            terms={"interval_seconds": 10, "settle_cap_seconds": 6},
        ),
    ),
    "GossipPriceBacklogOld": (
        Case(
            "one node's backlog is eleven minutes old",
            {("unstored_oldest_age_seconds", "a", ""): "660+60x10"},
            at=2,
            fires=_NETWORK,
        ),
        Case(
            "the backlog clears before the alert fires",
            {("unstored_oldest_age_seconds", "a", ""): "540 600 660 0 0"},
            at=3,
        ),
    ),
    "GossipPriceDatabaseDown": (
        Case("no node connects", {("store_up", "", ""): "0+0x10"}, at=6, fires=_NETWORK),
        Case(
            "one node connects",
            {("store_up", "a", ""): "0+0x10", ("store_up", "b", ""): "1+0x10"},
            at=6,
        ),
        Case("recovered", {("store_up", "", ""): "0 0 0 0 1 1 1"}, at=6),
        Case("5-minute rounds: a restart takes four minutes", {_STORE_UP: "1 0x4"}, 5),
        Case("5-minute rounds: six minutes", {_STORE_UP: "1 0x6"}, 6, _NETWORK),
    ),
    "GossipPriceDatabaseFilling": (
        Case(
            "2.9 GB a day leaves three days, and a pod is replaced meanwhile",
            {
                (_SIZE, "a", ""): "1000000000+2000000x19 stale",
                (_SIZE, "b", ""): "_x20 1040000000+2000000x30",
                **_NINE_GIB,
            },
            at=40,
            fires=_NETWORK,
        ),
        Case(
            "1.4 GB a day leaves six days",
            {(_SIZE, "a", ""): "1000000000+1000000x50", **_NINE_GIB},
            at=40,
        ),
        Case(
            "nearly full, but retention keeps the size constant",
            {(_SIZE, "a", ""): "9000000000+0x50", **_NINE_GIB},
            at=40,
        ),
        Case("shrinking", {(_SIZE, "a", ""): "9000000000-2000000x50", **_NINE_GIB}, at=40),
        Case(
            "worse: the database stops growing because it is down",
            {(_SIZE, "a", ""): "1000000000+2000000x40 1x9", _STORE_UP: "1x40 0x9", **_NINE_GIB},
            50,
            _NETWORK,
        ),
    ),
    "GossipPriceJournalFilling": (
        Case("430 MB a day", {_USED: "100000000+300000x70", **_JOURNAL}, at=65, fires=_NODE),
        Case("72 MB a day on the seventh day", {_USED: "500000000+50000x70", **_JOURNAL}, at=65),
        Case(
            "full, and dropping stored reports early",
            {
                _USED: "899000000+0x70",
                ("journal_dropped_total", "a", 'kind="stored"'): "0+12x70",
                **_JOURNAL,
            },
            at=65,
            fires=_NODE,
        ),
        Case(
            "worse: only pending reports are left to drop",
            {
                _USED: "100000000+300000x61 0x9",
                ("journal_dropped_total", "a", 'kind="pending"'): "0x61 1+1x9",
                **_JOURNAL,
            },
            70,
            _NODE,
        ),
    ),
    "GossipPriceJournalDropping": (
        Case(
            "the first pending report is enough",
            {("journal_dropped_total", "a", 'kind="pending"'): "0 0 1 1"},
            at=3,
            fires=_NODE,
        ),
        Case(
            "stored reports are not lost",
            {("journal_dropped_total", "a", 'kind="stored"'): "0+5x5"},
            at=3,
        ),
        Case(
            "worse: no new reports arrive, and the database is still down",
            {("journal_dropped_total", "a", 'kind="pending"'): "0 1x65", _STORE_UP: "0x66"},
            65,
            _NODE,
        ),
    ),
    "GossipPriceMaintenanceBehind": (
        Case("the lag grows", {_LAG: "11000+60x70"}, at=65, fires=({"task": "compaction"},)),
        Case("a long backlog shrinks", {_LAG: "900000-600x70"}, at=65),
        Case("a day becomes due and is handled", {_LAG: "0 86400+0x20 0+0x50"}, at=65),
        Case("blocked has its own alert", {_LAG: "11000+60x70", _OLD_SCHEMA: "1+0x70"}, at=65),
        Case(
            "worse: blocked",
            {_LAG: "11000+60x70", _OLD_SCHEMA: "0x62 1x5"},
            65,
            ({"task": "compaction"},),
        ),
    ),
    "GossipPriceMaintenanceFailing": (
        Case(
            "every pass fails",
            {("maintenance_failures_total", "a", ""): "0x4 1x4 2x4 3x4 4x4 5x4"},
            at=25,
            fires=_NETWORK,
        ),
        Case(
            "a database restart fails one pass on every node",
            {("maintenance_failures_total", "", ""): "0x4 1x25"},
            at=25,
        ),
        Case(
            "worse: the database goes down",
            {("maintenance_failures_total", "a", ""): "0 3x40", _STORE_UP: "1x10 0x30"},
            40,
            _NETWORK,
        ),
    ),
    "GossipPriceMaintenanceBlocked": (
        Case("nobody migrates", {_OLD_SCHEMA: "1+0x70"}, at=61, fires=_NETWORK),
        Case("a late migration", {_OLD_SCHEMA: "1+0x25 0+0x40"}, at=61),
        Case(
            "worse: the database goes down",
            {_OLD_SCHEMA: "1x61 0x3", _STORE_UP: "1x61 0x3"},
            64,
            _NETWORK,
        ),
    ),
    "GossipPriceQuorumLost": (
        Case(
            "even the best-connected node is one member short",
            {("quorum_margin", "a", ""): "-1+0x10", ("quorum_margin", "b", ""): "-2+0x10"},
            at=3,
            fires=_NETWORK,
        ),
        Case(
            "one node is isolated, but the others have a quorum",
            {("quorum_margin", "a", ""): "-2+0x10", ("quorum_margin", "b", ""): "0+0x10"},
            at=3,
        ),
        Case(
            "the quorum is back, but prices are not: resolves within ten minutes",
            _THREE_SIGNERS | {_CONNECTED: "1 0x5 1x15", (_STORED, "a", ""): "-999x20"},
            18,
        ),
        Case(
            "a member has disconnected and rounds stop, but its heartbeats still count",
            _THREE_SIGNERS | {_CONNECTED: "1 0x5", (_STORED, "a", ""): "-999x6"},
            3,
            _NETWORK,
        ),
        Case(
            "a member has disconnected, but signs through other peers",
            _THREE_SIGNERS | {_CONNECTED: "1 0x5", (_STORED, "a", ""): "0+60x6"},
            3,
        ),
        Case(
            "rounds stop in a network that is not fully connected",
            _THREE_SIGNERS | {_CONNECTED: "0x6", (_STORED, "a", ""): "-999x6"},
            3,
        ),
    ),
    "GossipPriceQuorumWithoutSpare": (
        Case("3 of 4 are online", {("quorum_margin", "", ""): "0+0x10"}, at=6, fires=_NETWORK),
        Case("4 of 4 are online", {("quorum_margin", "", ""): "1+0x10"}, at=6),
        Case(
            "a 3-of-3 network never has a spare member",
            {("quorum_margin", "", ""): "0+0x10"},
            at=6,
            terms={"members": 3},
        ),
        Case("a node is restarted", {("quorum_margin", "", ""): "1 0 0 0 1 1 1"}, at=6),
        Case("worse: a second node dies", {("quorum_margin", "", ""): "0x6 -1x3"}, 9, _NETWORK),
    ),
    "GossipPriceMemberSilent": (
        Case(
            "no node receives heartbeats",
            {("member_present", "", X): "0+0x10"},
            at=6,
            fires=_MEMBER,
        ),
        Case(
            "one node receives heartbeats",
            {("member_present", "a", X): "0+0x10", ("member_present", "b", X): "1+0x10"},
            at=6,
        ),
        Case(
            "worse: only the member itself is left",
            {_PRESENT: "0x7 stale", ("member_deaf", "b", X): "0x10"},
            10,
            _MEMBER,
        ),
    ),
    "GossipPriceMemberDeaf": (
        Case("most nodes report it", {("member_deaf", "", X): "1+0x10"}, at=6, fires=_MEMBER),
        Case(
            "only half of the nodes report it",
            {("member_deaf", "a", X): "1+0x10", ("member_deaf", "b", X): "0+0x10"},
            at=6,
        ),
        Case(
            "worse: it dies", {("member_deaf", "a", X): "1x6 0x3", _PRESENT: "1x6 0x3"}, 9, _MEMBER
        ),
    ),
    "GossipPriceClockOff": (
        Case(
            "3 s behind with an allowed skew of 5 s",
            {("clock_offset_seconds", "a", ""): "-3+0x10"},
            at=6,
            fires=({"node": "a"},),
        ),
        Case("two seconds", {("clock_offset_seconds", "a", ""): "2+0x10"}, at=6),
        Case(
            "3 s ahead with an allowed skew of 10 s",
            {("clock_offset_seconds", "a", ""): "3+0x10"},
            at=6,
            terms={"skew_seconds": 10},
        ),
        Case(
            "worse: its peers are lost",
            {("clock_offset_seconds", "a", ""): "3x6 0x3", ("members_present", "a", ""): "4x6 1x3"},
            9,
            _NODE,
        ),
    ),
    "GossipPriceNetworkFileOutdated": (
        Case(
            "the file stays outdated",
            {("network_file_outdated", "a", ""): "1+0x10"},
            at=3,
            fires=({"node": "a"},),
        ),
        Case("a file that arrives late", {("network_file_outdated", "a", ""): "0 1 1 0x7"}, at=4),
    ),
    "GossipPriceNodeNotReady": (
        Case(
            "the journal fails",
            {
                ("problem", "a", 'problem="journal"'): "1+0x10",
                ("problem", "a", 'problem="peers"'): "0+0x10",
            },
            at=6,
            fires=({"node": "a", "problem": "journal"},),
        ),
        Case("the signer has its own alert", {("problem", "a", 'problem="signer"'): "1+0x10"}, 6),
        Case(
            "briefly unready at startup",
            {("problem", "a", 'problem="peers"'): "1 1 0 0 0 0 0"},
            at=6,
        ),
    ),
    "GossipPriceSignerFailing": (
        Case(
            "failing for minutes",
            {("problem", "a", 'problem="signer"'): "1+0x10"},
            at=3,
            fires=({"node": "a", "problem": "signer"},),
        ),
        Case("a short outage", {("problem", "a", 'problem="signer"'): "0 1 1 0"}, at=3),
    ),
    "GossipPriceNoObservation": (
        Case(
            "three consecutive rounds: one alert for all pairs",
            {
                ("rounds_unobserved_in_a_row", "a", PAIR): "0 1 2 3",
                ("rounds_unobserved_in_a_row", "a", 'pair="BTC-USD"'): "0 1 2 3",
            },
            at=3,
            fires=({"node": "a"},),
        ),
        Case("only two rounds", {("rounds_unobserved_in_a_row", "a", PAIR): "0 1 2 0"}, at=2),
    ),
    "GossipPriceSourceFailing": (
        Case(
            "failing for an hour: one alert for all nodes",
            {
                (_FAILING, "a", 'source="kraken"'): "60+0x70",
                (_FAILING, "b", 'source="kraken"'): "60+0x70",
                (_FAILING, "a", 'source="coinbase"'): "0+0x70",
            },
            at=62,
            fires=({"source": "kraken"},),
        ),
        Case("not within the hour", {(_FAILING, "a", 'source="kraken"'): "60+0x70"}, at=61),
        Case("the source recovered", {(_FAILING, "a", 'source="kraken"'): "60+0x61 0+0x9"}, at=63),
    ),
    "GossipPriceSourceOutlier": (
        Case("30 minutes: one alert for all nodes", {_OUTLIER: "60x31"}, 31, _MARKET),
        Case("29 minutes", {_OUTLIER: "60x31"}, 30),
        Case("a restart does not end it", {_OUTLIER: "60x31 1900x2"}, 33, _MARKET),
        Case(
            "the source agrees again, although one node has no quotes",
            {
                _OUTLIER: "60x31 stale",
                (_FAILING, "a", _KRAKEN): "1x33",
                (_FAILING, "b", _KRAKEN): "0x33",
                ("observed_sources", "a", PAIR): "0x33",
                ("observed_sources", "b", PAIR): "3x33",
            },
            33,
        ),
        Case(
            "worse: the source fails",
            {_OUTLIER: "60x31 stale", (_FAILING, "", _KRAKEN): "0x31 1900x2"},
            33,
            _MARKET,
        ),
        Case(
            "worse: the pair is not observed",
            {_OUTLIER: "60x31 stale", ("observed_sources", "", PAIR): "3x31 0x2"},
            33,
            _MARKET,
        ),
    ),
    "GossipPricePairLostSources": (
        Case(
            "one of three sources is lost: one alert for all nodes",
            {
                ("observed_sources", "", PAIR): "2+0x40",
                ("expected_sources", "", PAIR): "3+0x40",
                ("observed_sources", "", 'pair="BTC-USD"'): "3+0x40",
                ("expected_sources", "", 'pair="BTC-USD"'): "3+0x40",
            },
            at=31,
            fires=({"pair": "ETH-USD"},),
        ),
        Case(
            "the source returns",
            {
                ("observed_sources", "", PAIR): "2+0x20 3+0x20",
                ("expected_sources", "", PAIR): "3+0x41",
            },
            at=31,
        ),
        Case(
            "a pair without any price has its own alerts",
            {("observed_sources", "", PAIR): "0+0x40", ("expected_sources", "", PAIR): "3+0x40"},
            at=31,
        ),
        Case(
            "worse: the last source is lost",
            {("observed_sources", "a", PAIR): "1x31 0x3", ("expected_sources", "a", PAIR): "3x35"},
            34,
            ({"pair": "ETH-USD"},),
        ),
        Case(
            "worse: the source fails for every pair",
            {
                ("observed_sources", "a", PAIR): "2x35",
                ("expected_sources", "a", PAIR): "3x31 2x3",
                (_FAILING, "a", 'source="kraken"'): "0x31 1900x3",
            },
            34,
            ({"pair": "ETH-USD"},),
        ),
        Case(
            "the source returns, while another still fails for every pair",
            {
                ("observed_sources", "a", PAIR): "1x31 2x9",
                ("expected_sources", "a", PAIR): "2x41",
                (_FAILING, "a", 'source="blocked"'): "1x41",
            },
            40,
        ),
    ),
    "GossipPricePairUnpriced": (
        Case(
            "three rounds in a row, though a node has just started",
            {
                ("rounds_unpriced_in_a_row", "a", PAIR): "6",
                ("rounds_unpriced_in_a_row", "b", PAIR): "6",
                ("rounds_unpriced_in_a_row", "c", PAIR): "0",
            },
            at=0,
            fires=_NETWORK,
        ),
        Case(
            "two rounds that are longer than a minute",
            {("rounds_unpriced_in_a_row", "a", PAIR): "2"},
            at=0,
            fires=_NETWORK,
            terms={"interval_seconds": 61},
        ),
        Case(
            "two rounds of a minute",
            {("rounds_unpriced_in_a_row", "a", PAIR): "2"},
            at=0,
            terms={"interval_seconds": 60},
        ),
        Case(
            "only a disconnected node has a stale count",
            {
                ("rounds_unpriced_in_a_row", "a", PAIR): "3",
                ("rounds_unpriced_in_a_row", "b", PAIR): "0",
                ("rounds_unpriced_in_a_row", "c", PAIR): "0",
            },
            at=0,
        ),
        Case(
            "worse: nodes restart and prove nothing",
            {("rounds_unpriced_in_a_row", "a", PAIR): "3x7 0x3", (_STORED, "a", ""): "1x11"},
            10,
            _NETWORK,
        ),
        Case(
            "the price returns, and rounds are shorter than the scrape interval",
            {("rounds_unpriced_in_a_row", "a", PAIR): "3 0", (_STORED, "a", ""): "-2 _"},
            1,
            terms={"interval_seconds": 2, "settle_cap_seconds": 3},
        ),
    ),
    "GossipPriceWithheld": (
        Case("from the first scrape", {("withheld_pairs", "a", ""): "0 2 2"}, at=1, fires=({},)),
        Case("the wait has ended", {("withheld_pairs", "a", ""): "0 2 0"}, at=2),
    ),
    "GossipPriceHalted": (
        Case("one node", {("idle_pairs", "a", 'state="halted"'): "0 1"}, at=1, fires=({},)),
        Case("closed", {("idle_pairs", "a", 'state="closed"'): "1 1"}, at=1),
    ),
    "GossipPriceJump": (
        Case(
            "one alert for all nodes",
            {("jumps_total", "a", PAIR): "0 0 1x70", ("jumps_total", "b", PAIR): "0 0 1x70"},
            at=3,
            fires=({"pair": "ETH-USD"},),
        ),
        Case("resolves after an hour", {("jumps_total", "a", PAIR): "0 0 1x70"}, at=65),
        Case("a restart resets the counter", {("jumps_total", "a", PAIR): "1 1 0 0"}, at=3),
    ),
    "GossipPriceMemberOff": (
        *_DEVIATION_CASES,
        Case(
            "three or more rounds",
            {("member_rounds_off_in_a_row", "", X): "0 1 2 3+1x10"},
            at=8,
            fires=_MEMBER,
        ),
        Case("recovered", {("member_rounds_off_in_a_row", "", X): "0 1 2 3 4 0+0x10"}, at=8),
        Case(
            "only one node reports it",
            {
                ("member_rounds_off_in_a_row", "a", X): "3+0x10",
                ("member_rounds_off_in_a_row", "b", X): "0+0x10",
            },
            at=8,
        ),
        Case(
            "worse: it dies",
            {("member_rounds_off_in_a_row", "a", X): "3x6 stale", _PRESENT: "1x6 0x3"},
            9,
            _MEMBER,
        ),
    ),
    "GossipPriceEquivocation": (
        Case(
            "the first time is enough",
            {("equivocations_total", "a", X): "0 0 0 1 1 1"},
            at=4,
            fires=_MEMBER,
        ),
        Case("never", {("equivocations_total", "", X): "0+0x10"}, at=6),
        Case("long ago", {("equivocations_total", "a", X): "0 1+0x100"}, at=80),
    ),
    "GossipPriceRowsQuarantined": (
        Case(
            "the first one is enough",
            {("rows_quarantined_total", "a", ""): "0 0 0 1 1 1"},
            at=4,
            fires=_NETWORK,
        ),
        Case("none", {("rows_quarantined_total", "", ""): "0+0x10"}, at=6),
    ),
    "GossipPriceSimulatedFeed": (
        Case(
            "one node is simulated", {("simulated_feed", "a", ""): "1+0x10"}, at=6, fires=_NETWORK
        ),
        Case("no node is simulated", {("simulated_feed", "", ""): "0+0x10"}, at=6),
    ),
    "GossipPricePusherPoor": (
        Case("99 updates left", {("push_updates_left", "a", ""): "99+0x10"}, 6, _NETWORK),
        Case("100 updates left", {("push_updates_left", "a", ""): "100+0x10"}, 6),
        Case(
            "worse: restarted without a chain",
            {("push_updates_left", "a", ""): "9x6 NaN NaN", _NO_RPC: "0x6 1 1"},
            8,
            _NETWORK,
        ),
        Case(
            "funded during another problem",
            {("push_updates_left", "a", ""): "9x6 500", _NO_RPC: "1x7"},
            7,
        ),
    ),
    "GossipPriceContractOld": (
        Case(
            "hours old",
            {
                ("push_price_age_seconds", "a", 'pair="ETH-USD"'): "9000+60x10",
                ("push_pair_age_max_seconds", "a", PAIR): "8400+0x10",
            },
            10,
            ({"pair": "ETH-USD"},),
        ),
        Case(
            "worse: restarted without a chain",
            {
                ("push_price_age_seconds", "a", PAIR): "9000+60x10 stale",
                ("push_pair_age_max_seconds", "a", PAIR): "8400x15",
                _NO_RPC: "0x10 1x4",
            },
            14,
            ({"pair": "ETH-USD"},),
        ),
        Case(
            "each pair by its own heartbeat",
            {
                ("push_price_age_seconds", "a", 'pair="ETH-USD"'): "9000+60x10",
                ("push_pair_age_max_seconds", "a", 'pair="ETH-USD"'): "8400x10",
                ("push_price_age_seconds", "a", 'pair="USDC-USD"'): "9000+60x10",
                ("push_pair_age_max_seconds", "a", 'pair="USDC-USD"'): "174000x10",
            },
            10,
            ({"pair": "ETH-USD"},),
        ),
        Case(
            "within the maximum age",
            {
                ("push_price_age_seconds", "a", 'pair="ETH-USD"'): "3600+60x10",
                ("push_pair_age_max_seconds", "a", PAIR): "8400+0x10",
            },
            10,
        ),
    ),
    "GossipPriceContractFrozen": (
        Case("a removed pair", {_REMOVED: "1x10"}, 6, _NETWORK),
        Case("retired", {_REMOVED: "1x6 0 0"}, 8),
        Case("another warning", {("push_warning", "a", 'reason="unproven"'): "1x10"}, 6),
        Case("worse: restarted, no chain", {_REMOVED: "1x6 0 0", _NO_RPC: "0x6 1 1"}, 8, _NETWORK),
    ),
    "GossipPricePusherFailing": (
        Case("never started", {("push_problem", "a", 'reason="starting"'): "1+0x10"}, 6, _NETWORK),
        Case(
            "one problem follows another",
            {
                ("push_problem", "a", 'reason="rpc_unavailable"'): "1 1 1 0+0x10",
                ("push_problem", "a", 'reason="fee_limit"'): "0 0 0 1+0x10",
            },
            6,
            _NETWORK,
        ),
        Case("a short outage", {("push_problem", "a", 'reason="stuck"'): "0 1 1 1 0+0x10"}, 7),
        Case("worse: the network fails too", {_NO_RPC: "1x6 0x3", _STALE: "0x6 1x3"}, 9, _NETWORK),
    ),
    "GossipPricePusherWithoutPrices": (
        Case("stale prices", {_STALE: "1+0x10"}, 8, _NETWORK),
        Case("the chain is down", {_NO_RPC: "1+0x10"}, 8),
        Case("worse: the chain fails too", {_STALE: "1x8 0x3", _NO_RPC: "0x8 1x3"}, 11, _NETWORK),
    ),
    "GossipPricePusherEndpointFailing": (
        Case("an expired key", {_SPARE: "1x15"}, 11, _NETWORK),
        Case("a short outage", {_SPARE: "1x6 0x9"}, 11),
        Case("another warning", {_REMOVED: "1x15"}, 11),
        Case("worse: restarted", {_SPARE: "1x11 0 0", _NO_RPC: "0x11 1 1"}, 13, _NETWORK),
    ),
    "GossipPriceContractOutdated": (
        Case(
            "worse: restarted without a chain",
            {("push_contract_version", "a", ""): "1x6 NaN NaN", _NO_RPC: "0x6 1 1"},
            8,
            _NETWORK,
        ),
        Case("version 1", {("push_contract_version", "a", ""): "1+0x10"}, 6, _NETWORK),
        Case("version 2", {("push_contract_version", "a", ""): "2+0x10"}, 6),
    ),
    "GossipPriceOperatorFailing": (
        Case(
            "repeated failures",
            {("operator_look_errors_total", "a", 'network="prices/eth"'): "0+1x30"},
            at=20,
            fires=({"network": "prices/eth"},),
        ),
        Case(
            "twice",
            {("operator_look_errors_total", "a", 'network="prices/eth"'): "0 1 2+0x20"},
            at=15,
        ),
        Case(
            "one kind cannot be watched in one namespace",
            {
                ("operator_watch_up", "a", 'watched_namespace="gone",kind="Job"'): "0+0x10",
                ("operator_watch_up", "a", 'watched_namespace="gone",kind="Secret"'): "1+0x10",
                ("operator_watch_up", "a", 'watched_namespace="kept",kind="Job"'): "1+0x10",
            },
            at=6,
            fires=({"watched_namespace": "gone"},),
        ),
        Case(
            "a watch recovers",
            {("operator_watch_up", "a", 'watched_namespace="*",kind="Job"'): "0+0x3 1+0x10"},
            at=6,
        ),
    ),
    "GossipPriceBackupOverdue": (
        Case("overdue", {_BACKUP_DUE: "600+0x30"}, at=17, fires=({"network": "prices/eth"},)),
        Case("not yet due", {_BACKUP_DUE: "600+0x30"}, at=10),
        Case("a late dump succeeds", {_BACKUP_DUE: "600+0x12 90000+0x10"}, at=17),
    ),
    "GossipPriceClaimTerminating": (
        Case("terminating", {_TERMINATING: "1+0x10"}, at=3, fires=({"network": "prices/eth"},)),
        Case("a journal is replaced", {_TERMINATING: "0 1 0+0x8"}, at=3),
    ),
    "GossipPriceHistoryLost": (
        Case("lost", {_HISTORY_LOST: "1+0x10"}, at=3, fires=({"network": "prices/eth"},)),
        Case("restored", {_HISTORY_LOST: "1+0x4 0+0x20"}, at=20),
    ),
    "GossipPriceNetworkStalled": (
        Case(
            "stalled",
            {("operator_network_stalled", "a", 'network="prices/eth"'): "1+0x10"},
            at=6,
            fires=({"network": "prices/eth"},),
        ),
        Case(
            "not stalled",
            {("operator_network_stalled", "a", 'network="prices/eth"'): "0+0x10"},
            at=6,
        ),
    ),
}
