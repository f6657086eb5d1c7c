"""Mutant implementations, grouped by the part of the core they break and listed in `mutants`."""
