"""Parsers of users' values, such as YAML, durations and URLs, and the errors that they report."""
