"""The rounds that a case needs on lossless links."""

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.diameter import without_one_board
from decmesh.studies.consensus.graphs import arc_table
from protocol.robot.election_protocols import find_protocol


def needed_rounds(case: ConsensusCase) -> int:
    """Return the least R that gives one winner, also after the loss of a board in a fail-over."""
    variant = case.variant
    # Any period but 0 selects the promises. Their rounds are then fitted to the period of R + 1.
    protocol = find_protocol(variant.protocol.name, timer=variant.timer, period_ticks=1)
    crossing = _crossing_rounds(case, is_repeated=len(protocol.phases) > 1)
    return protocol.rounds_in_fitting_period(protocol.rounds_needed(crossing))


def round_trip_rounds(case: ConsensusCase) -> int:
    """Return the least R in which a custom rule gets an answer from every board."""
    variant = case.variant
    protocol = find_protocol(variant.protocol.name, timer=variant.timer, period_ticks=1)
    crossing = _crossing_rounds(case, is_repeated=True)
    return protocol.rounds_needed(crossing) + crossing


def _crossing_rounds(case: ConsensusCase, *, is_repeated: bool) -> int:
    """Return the rounds of one crossing. If another follows, each starts with the schedule."""
    rounds = case.lossless_rounds
    if case.variant.failover:
        detour = without_one_board(case.topology).hops * (1 + case.variant.delay_rounds)
        rounds = max(rounds, detour)
    period = len(arc_table(case.topology).present) if is_repeated else 1
    return -(-rounds // period) * period
