"""Derives a PriceNetwork's status, conditions and events from what was observed."""
