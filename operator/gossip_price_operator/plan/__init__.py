"""Chooses the next step that preserves the quorum and that every pod supports."""
