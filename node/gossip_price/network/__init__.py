"""The network model: epochs, membership, key formats and the epoch planner.

This package performs no I/O and is shared by the node and the operator.
"""
