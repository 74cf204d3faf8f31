"""The advice for a custom rule that mostly had no winner.

A custom rule gets the rounds of max-consensus, in which a message crosses the network once. A rule
that asks for votes, as Raft does, also needs their way back.
"""

from collections.abc import Sequence

from decmesh.option_names import spelled
from decmesh.studies.consensus.run import ROUNDS_MAX, ConsensusRow


def round_trip_advice(rows: Sequence[ConsensusRow]) -> str | None:
    """Return a line with the `--rounds` to try; None if they would help no custom rule."""
    custom = [row for row in rows if row.bounds.round_trip_rounds]
    undecided = [row for row in custom if row.enabled_0 - row.faulted_epochs > row.enabled_1]
    if not (hurried := [row for row in undecided if _round_trip_or_more(row) > row.rounds]):
        never_won = [row for row in undecided if row.enabled_1 == 0]
        problem = "had no winner, although R holds a round trip. Votes may be split."
        return f"{_names(never_won)} {problem}" if never_won else None
    advice = f"{_names(hurried)} mostly had no winner. For a round trip, use"
    if any(row.bus for row in rows):  # A number would pass for `election.rounds`.
        return f"{advice} more {spelled('--rounds')}"
    # The option applies to every row, so it must not shorten the elections of another one.
    rounds = min(max(map(_round_trip_or_more, rows)), ROUNDS_MAX)
    return f"{advice} {spelled('--rounds', rounds)}"


def _names(rows: Sequence[ConsensusRow]) -> str:
    return " and ".join(dict.fromkeys(row.protocol for row in rows))


def _round_trip_or_more(row: ConsensusRow) -> int:
    return max(row.rounds, row.bounds.round_trip_rounds or 0)
