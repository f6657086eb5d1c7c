"""Invariant checkers, which verify a run from its messages, journals and table.

Each checker module covers one invariant. An import contract forbids importing the core here,
because a checker that shared the core's code would also share its bugs.
"""

from __future__ import annotations

from gossip_price_simulator.checkers.ability import AbilityChecker
from gossip_price_simulator.checkers.adoption import AdoptionChecker
from gossip_price_simulator.checkers.agreement import AgreementChecker
from gossip_price_simulator.checkers.announcing import AnnouncingChecker
from gossip_price_simulator.checkers.bounds import BoundsChecker
from gossip_price_simulator.checkers.checker import Checker, Setting, Violation
from gossip_price_simulator.checkers.completeness import CompletenessChecker
from gossip_price_simulator.checkers.cost import CostChecker
from gossip_price_simulator.checkers.durability import DurabilityChecker
from gossip_price_simulator.checkers.evidence import Evidence
from gossip_price_simulator.checkers.liveness import LivenessChecker
from gossip_price_simulator.checkers.observing import ObservingChecker
from gossip_price_simulator.checkers.ordering import ScanOrderChecker, WriteOrderChecker
from gossip_price_simulator.checkers.penalties import PenaltyChecker
from gossip_price_simulator.checkers.proof import ProofChecker
from gossip_price_simulator.checkers.replacing import ReplacingChecker
from gossip_price_simulator.checkers.revocation import RevocationChecker
from gossip_price_simulator.checkers.settling import SettlingChecker
from gossip_price_simulator.checkers.slots import SlotsChecker
from gossip_price_simulator.checkers.validity import ValidityChecker
from gossip_price_simulator.checkers.votes import VotesChecker

__all__ = ["Checker", "Evidence", "Setting", "Violation", "make_checkers"]


def make_checkers(setting: Setting) -> list[Checker]:
    """Return one instance of every checker."""
    makers: tuple[type[Checker], ...] = (
        ProofChecker,
        ValidityChecker,
        VotesChecker,
        SlotsChecker,
        DurabilityChecker,
        SettlingChecker,
        LivenessChecker,
        ObservingChecker,
        AbilityChecker,
        BoundsChecker,
        CostChecker,
        WriteOrderChecker,
        ScanOrderChecker,
        AgreementChecker,
        CompletenessChecker,
        ReplacingChecker,
        AnnouncingChecker,
        AdoptionChecker,
        PenaltyChecker,
        RevocationChecker,
    )
    return [maker(setting) for maker in makers]
