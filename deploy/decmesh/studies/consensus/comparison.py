"""Expand a grid of networks by the protocols, buses and delays to compare."""

from collections.abc import Sequence

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graphs import arc_table
from decmesh.studies.consensus.run import check_tick_range
from decmesh.studies.consensus.variants import MAX_CONSENSUS, QUORUM, Variant
from protocol.robot.compact_limits import CANDIDATE_MAX
from protocol.robot.quorum import VOTERS_MAX, rounds_min

BUS_BOARDS_MAX = CANDIDATE_MAX + 1
BUS_ARCS_MAX = 2048
"""The number of 11-bit CAN identifiers."""
RULE_BOARDS_MAX = 1000
"""A line of this many boards takes over ten seconds per election when it is not vectorised."""


def with_variants(
    cases: Sequence[ConsensusCase],
    variants: Sequence[Variant],
    rounds: int | None,
    *,
    beyond_r: bool,
) -> list[ConsensusCase]:
    """Return every case with every variant. Raises ValueError for one that is too large.

    Without `rounds`, R is the least that a variant needs on lossless links. With `beyond_r`,
    max-consensus is observed until it agrees.
    """
    return [
        _with_variant(case, variant, rounds, beyond_r=beyond_r)
        for case in cases
        for variant in variants
    ]


def needed_rounds(case: ConsensusCase) -> int:
    """Return the least R that gives one winner on lossless links."""
    if case.variant.protocol.name != QUORUM:
        return case.lossless_rounds
    period = len(arc_table(case.topology).present)  # Both phases start with the schedule.
    return rounds_min(-(-case.lossless_rounds // period) * period)


def _with_variant(
    case: ConsensusCase, variant: Variant, rounds: int | None, *, beyond_r: bool
) -> ConsensusCase:
    varied = case._replace(variant=variant)
    if case.air is not None:
        return varied
    _check_size(varied)
    rounds = rounds or needed_rounds(varied)
    observed = case.watched_rounds * varied.lossless_rounds // case.diameter if beyond_r else 0
    varied = varied._replace(rounds=rounds, watched_rounds=max(rounds, observed))
    check_tick_range(varied.epochs, varied.watched_rounds)
    return varied


def _check_size(case: ConsensusCase) -> None:
    protocol, bus = case.variant.protocol, case.variant.bus
    limits = (
        (protocol.name == QUORUM, f"--protocol {QUORUM}", VOTERS_MAX),
        (bus is not None, "--bus", BUS_BOARDS_MAX),
        (case.variant.compact, "--frame compact", BUS_BOARDS_MAX),
        (protocol.name != MAX_CONSENSUS, f"--protocol {protocol.label}", RULE_BOARDS_MAX),
    )
    for applies, option, limit in limits:
        if applies and case.boards > limit:
            line = f"{option} supports at most {limit} boards, but {case.network} has {case.boards}"
            raise ValueError(f"{line}; use fewer boards")
    if bus is not None and (arcs := len(arc_table(case.topology).senders)) > BUS_ARCS_MAX:
        line = f"--bus supports at most {BUS_ARCS_MAX} arcs, but {case.network} has {arcs}"
        raise ValueError(f"{line}; use a sparser graph")
