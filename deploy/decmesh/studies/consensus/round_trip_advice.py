"""The advice for a custom rule that never had a winner.

A custom rule gets the rounds of max-consensus, in which a message crosses the network once. A rule
that asks for votes, as Raft does, also needs their way back.
"""

from collections.abc import Sequence

from decmesh.studies.consensus.run import ROUNDS_MAX, ConsensusRow


def round_trip_advice(rows: Sequence[ConsensusRow]) -> str | None:
    """Return a line with the `--rounds` to try; None if every custom rule has had a winner."""
    custom = [row for row in rows if row.bounds.round_trip_rounds]
    never_won = [r for r in custom if r.enabled_1 == 0 and r.enabled_0 > r.faulted_epochs]
    if not never_won:
        return None
    if all(_round_trip_or_more(row) == row.rounds for row in never_won):
        return "A custom rule had no winner, although R holds a round trip. Votes may be split."
    # The option applies to every row, so it must not shorten the elections of another one.
    rounds = min(max(map(_round_trip_or_more, rows)), ROUNDS_MAX)
    return f"A custom rule had no winner. If it needs a round trip, use --rounds {rounds}"


def _round_trip_or_more(row: ConsensusRow) -> int:
    return max(row.rounds, row.bounds.round_trip_rounds or 0)
