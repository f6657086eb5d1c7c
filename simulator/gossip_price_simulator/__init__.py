"""Deterministic fault simulator: the real core and effect ordering, with simulated I/O.

A seed produces the same history, byte for byte, on every host and Python version. All randomness
comes from `rng` and all time from the world's event queue. Nothing depends on floating-point
arithmetic, string hashing or external input.
"""
