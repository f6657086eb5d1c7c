"""Checks and repairs of the tables that are derived from signed data.

Maintenance runs them with repairs, and `verify --database` without. Each check needs a REPEATABLE
READ transaction, and a repair also needs the maintenance lock.

Every run checks `packed_pairs` first, and `expired_before` before each step, correcting it by a day
at a time. The sweep starts at a random day and continues in the next run. It also finds a missing
row of `stale_candles`, and deletes candles of any other length or start. The API uses candles to
find a pair that had no price for 2,000 reports, so a missing one can hide compacted prices. The
other columns of `maintenance` are not checked: a wrong value only delays compaction, and they are
reset daily and by `compact`.
"""
