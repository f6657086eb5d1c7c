"""The `transport` field of the PriceNetwork spec, and the GP_TRANSPORT values that it selects."""

from __future__ import annotations

from enum import Enum


class TransportName(Enum):
    """The libp2p implementation that one process runs."""

    BUILTIN = "builtin"
    PY_LIBP2P = "py-libp2p"


class TransportChoice(Enum):
    """The libp2p implementations that the processes of a network run."""

    BUILTIN = "Builtin"
    PY_LIBP2P = "PyLibp2p"
    MIXED = "Mixed"


def select_transport(choice: TransportChoice | None, member: int | None) -> TransportName:
    """Return the transport of the member with this number, or of a bootstrap node for None.

    The result depends only on the member's own number, so scaling moves no member to the other
    transport.
    """
    is_even = member is not None and member % 2 == 0
    if choice is TransportChoice.PY_LIBP2P or (choice is TransportChoice.MIXED and is_even):
        return TransportName.PY_LIBP2P
    return TransportName.BUILTIN


def make_transport_variables(choice: TransportChoice | None, member: int | None) -> dict[str, str]:
    """Return the GP_* variables that select the transport of a member or bootstrap node.

    The default needs none, because adding a variable restarts the pods.
    """
    name = select_transport(choice, member)
    return {} if name is TransportName.BUILTIN else {"GP_TRANSPORT": name.value}
