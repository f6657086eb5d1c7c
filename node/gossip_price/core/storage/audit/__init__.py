"""Compares the database's rows with the proven reports."""
