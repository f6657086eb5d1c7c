"""Support for data in format 1, which has one signed report per pair.

This package reads, verifies and migrates that data. It never signs or gossips format 1 reports.
UPGRADING.md describes the upgrade.
"""
