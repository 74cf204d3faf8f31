"""Sizes and round counts of the quorum election (`deploy/docs/reference/elections.md`)."""

VOTERS_MAX = 64
"""The C board keeps the votes in one 64-bit word."""
WORD_BITS = 24
"""Votes per payload number: a 32-bit float holds that many bits exactly."""
PHASES = 2
"""The candidates cross the network, and then the votes."""
ATTEMPTS = 2
"""Transmissions per hop and phase that the default number of rounds allows for."""


def vote_round(rounds: int) -> int:
    """Return the round in which every board casts its vote."""
    return rounds // PHASES


def majority(voters: int) -> int:
    """Return the number of votes that a winner needs."""
    return voters // 2 + 1


def rounds_min(crossing_rounds: int) -> int:
    """Return the fewest rounds, if a message needs `crossing_rounds` to cross the network."""
    return PHASES * max(crossing_rounds, 1)


def default_rounds(crossing_rounds: int, fitting_rounds: int) -> int:
    """Return the default number of rounds, if at most `fitting_rounds` fit into an epoch."""
    minimum = rounds_min(crossing_rounds)
    return max(minimum, min(ATTEMPTS * minimum, fitting_rounds))
