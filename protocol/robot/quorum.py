"""Sizes and voting rules of the quorum election (`deploy/docs/reference/elections.md`)."""

VOTERS_MAX = 64
"""The C board keeps the votes in one 64-bit word."""
WORD_BITS = 24
"""Votes per payload number: a 32-bit float holds that many bits exactly."""


def vote_round(rounds: int) -> int:
    """Return the round in which every board casts its vote. The votes get the second half."""
    return rounds // 2


def majority(voters: int) -> int:
    """Return the number of votes that a winner needs."""
    return voters // 2 + 1
