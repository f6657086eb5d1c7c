"""The errors of the backup and restore commands."""

from __future__ import annotations


class BackupError(Exception):
    """A backup or restore failed. The message gives the cause and the fix, and no secret."""


class OversizedError(BackupError):
    """A file to restore exceeds a limit."""
