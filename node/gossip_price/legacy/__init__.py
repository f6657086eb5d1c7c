"""Support for data written by release c496f34 (format 1: one signed report per pair).

This package reads, verifies and migrates that data. It never signs or gossips format 1 reports.
docs/compatibility.md describes the upgrade.
"""
