"""Checks and repairs of the tables that are derived from signed data.

Maintenance runs them with repairs, and `verify --database` without. Each check needs a REPEATABLE
READ transaction, and a repair also needs the maintenance lock.
"""
