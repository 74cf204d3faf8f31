"""Sizes and round counts of the quorum election (`deploy/docs/reference/elections.md`)."""

from collections.abc import Iterator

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


def quorum_conflicts(
    *, voters: int, hops: int, rounds: int, keeps_last: bool, fitting_rounds: int
) -> Iterator[str]:
    """Yield each setting that a quorum election cannot work with, as `path: reason`."""
    if keeps_last:
        yield (
            "election.incomplete: 'keep-last' would leave a former winner enabled beside the new"
            " one, which a quorum election must prevent; use 'each-side'"
        )
    if voters > VOTERS_MAX:
        yield (
            f"election.protocol: 'quorum' supports at most {VOTERS_MAX} boards, but the body has"
            f" {voters}; use 'max-consensus'"
        )
    if rounds < rounds_min(hops):
        longer = ", and increase election.period_s" * (rounds_min(hops) > fitting_rounds)
        yield (
            f"election.rounds: {rounds} is too few for a quorum election, in which first the"
            f" candidates and then the votes cross the network; use at least {rounds_min(hops)},"
            f" or remove the key for the default{longer}"
        )
