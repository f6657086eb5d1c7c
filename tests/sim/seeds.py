"""Seeds that run in every test run, including regression seeds that once failed."""

from __future__ import annotations

from typing import Final

#: A fixed sample of scenarios that `make test-sim` always runs.
ALWAYS: Final = range(20)

#: Regression seeds: the `gossip-price simulate` flags, and the behaviour that each one checks.
FAILED: Final[dict[str, str]] = {
    "--seed 20225": "only the daily audit finds a row that was deleted in a two-hour outage",
    "--seed 2": "a late vote for a proven report counts until it settles (checker bug)",
    "--seed 31": "a quarantined row is not replaced until the price settles (checker bug)",
    "--seed 45": "a leader may propose a report that a Byzantine member sent early (checker bug)",
    "--seed 200": "repeated false receipts delay a price only once",
    "--seed 930205": "members new to an epoch write after the existing members",
    "--seed 944178": "a Byzantine leader ignores malformed observations (simulator bug)",
    "--seed 954700": "one signature of a member that signs three reports does not count",
    "--seed 939": "a start with a clock far behind forbids votes for the skew (simulator bug)",
    "--seed 2943": "all nodes with the newest network file are rolled back (simulator bug)",
    "--seed 542": "a clock that jumps ahead and back within a round repeats it (checker bug)",
    "--seed 1359": "a stand-in's clock steps back between two observations (checker bug)",
    "--seed 1006": "unsigned rows that name a retired epoch are quarantined",
    "--seed 50597": "a node reconnects only after it has lost its connection (simulator bug)",
    "--seed 50104": "a row with a genuine ID and a false round is replaced later (checker bug)",
    "--seed 78018": "the same holds if the row has been there for minutes (checker bug)",
    "--seed 811692": "a node is killed between journaling a proof and logging it (checker bug)",
    "--seed 79": "a vote is dropped unsigned because a rival report is proven (checker bug)",
    "--seed 16 --cheap": "a Byzantine member malleates a cheap signature (simulator bug)",
    "--seed 911360": "a member with a new journal and a fast clock fetches the newest rounds",
    "--seed 1 --members 4 --interval 1s --faults jumpvolume": (
        "a new journal forbids votes in several short rounds (simulator bug)"
    ),
    "--seed 12 --members 4 --interval 1s --faults kill,stop,volume,clock,disk,oldfile,slow,loss": (
        "a slow clock opens several short rounds early (checker bug)"
    ),
    "--seed 244 --interval 2 --faults kill,stop,clock,jump,disk,slowsigner,far,sources,partition": (
        "a vote is decided again after a clock jump has discarded its round (checker bug)"
    ),
    "--seed 126 --faults sources,slowsource,blind,kill,stop,clock": (
        "prices that were fetched before a step back are not signed for a future round"
    ),
}

#: The first seed to try for each mutant, if not 0. `gossip-price simulate --mutants` prints how
#: many seeds each one needs.
FIRST_SEED_OF_MUTANT: Final[dict[str, int]] = {
    "query the sources twice": 2,
    "ignore the deviation limit": 12,
    "wait for every member's observation": 3,
    "end a round before its last fallback slot": 67,
    "propose a report with only edges": 7,
    "wait for an absent member": 123,
    "never stand in": 25,
    "stand in for a leader that has observed": 5,
    "accept any rank as the stand-in": 35,
    "count an observer twice": 6,
    "accept another round's observations": 5,
    "accept unsigned observations": 30,
    "vote again in each epoch": 3,
    "sign under an unknown protocol version": 11,
    "skip the journal sync": 56,
    "retry expired votes after a full disk": 2,
    "forget votes on restart": 19,
    "forget the journal's creation time": 3,
    "keep stale requests for the signer": 28,
    "backdate the journal without witnesses": 35,
    "forget a later boot time": 29,
    "do not announce an obstacle": 11,
    "count a member with a wrong clock": 2,
    "count a member that does not vote": 18,
    "count members of another epoch": 5,
    "penalise messages from a slow clock": 2,
    "settle by the wall clock": 6,
    "settle one report at a time": 2,
    "prune on a receipt": 12,
    "never check a receipt": 1,
    "never refill the write queue": 4,
    "write simultaneously after an outage": 8,
    "never audit": 3,
    "trust a digest's row count": 4,
    "trust a digest's signatures": 24,
    "ignore rows that are not in the journal": 4,
    "end a scan at a flood": 4,
    "trust a packed row because it exists": 4,
    "ignore the packed tier": 2,
    "never replace a row that had a false round": 26,
    "quarantine rows of unknown epochs": 35,
    "leave an hour's reports unsorted": 31,
    "list only an hour's closed rounds": 13,
    "never ask for overdue rounds": 13,
    "record lacking rounds as complete": 18,
    "ignore a report that the journal dropped": 4,
}
