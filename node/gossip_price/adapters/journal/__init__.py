"""The SQLite journal of a member's votes and proven reports."""
