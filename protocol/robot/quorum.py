"""Sizes and voting rules of the quorum election (`deploy/docs/reference/elections.md`)."""

VOTERS_MAX = 64
"""The C board keeps the votes in one 64-bit word."""
WORD_BITS = 24
"""Votes per payload number: a 32-bit float holds that many bits exactly."""
SKEW_PPM_MAX = 1000
"""The largest clock error, of either sign, for which a lease ends before its promises."""
DRIFT_PASSES = 1_000_000 // (2 * SKEW_PPM_MAX)
"""The loop passes in which two such clocks drift apart by one."""
ZERO_URGENCY_MAX = 255 * 2.0**-149
"""The largest value that `tagged_urgency` returns for an urgency of zero."""


def vote_round(rounds: int, *, has_promises: bool = False) -> int:
    """Return the round in which every board casts its vote. The votes get the second half.

    With promises, each quarter of the rounds is a round trip across the network. The boards choose
    in the first, a leader renews its lease in the second, the promises of the last epoch end in the
    third, and the votes for a new leader reach it in the fourth.
    """
    return rounds // (4 if has_promises else 2)


def majority(voters: int) -> int:
    """Return the number of votes that a winner needs."""
    return voters // 2 + 1


def promise_passes(period: int, rounds: int) -> int:
    """Return how long a vote binds: from an opening to the middle of the next election."""
    return period + rounds // 2


def lease_passes(promise: int) -> int:
    """Return the length of a lease, which is shorter than a promise by more than the drift."""
    return promise - promise // DRIFT_PASSES - 1


def shown_urgency(urgency: float) -> float:
    """Return an urgency for display: a zero that carries a count of reboots is 0."""
    return 0.0 if abs(urgency) <= ZERO_URGENCY_MAX else urgency
