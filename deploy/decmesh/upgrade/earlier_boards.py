"""The boards of a stored run that followed earlier fail-operational rules than their scenario.

Each such board left an event when it was admitted. The plant now rejects it, so in the summary of a
new run, all these lists are empty.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple, Self

from protocol.robot.events import Declaration, EarlierRules, Event, SecondRules, ThirdRules
from protocol.robot.failsafe import earlier_rules_note


class EarlierBoards(NamedTuple):
    """The keys of a summary's `failsafe` that only concern stored runs."""

    earlier_boards: list[str]
    """Joints whose board declared only version 1 of the fail-operational rules."""
    second_rules_boards: list[str]
    """Joints whose board followed version 2 because it did not declare version 3."""
    advises_rules: bool
    """Always false. The key stays, because stored summaries have it."""
    third_rules_boards: list[str]
    """Joints whose board followed version 3 because it did not declare version 4."""

    @classmethod
    def of(cls, joints: Sequence[str], events: Sequence[tuple[int, Event]]) -> Self:
        """Find the boards by the events of a run."""

        def declaring(kind: type[Declaration]) -> list[str]:
            boards = {event.board for _, event in events if isinstance(event, kind)}
            return [joints[board] for board in sorted(boards)]

        return cls(
            earlier_boards=declaring(EarlierRules),
            second_rules_boards=declaring(SecondRules),
            advises_rules=False,
            third_rules_boards=declaring(ThirdRules),
        )


def earlier_board_notes(failsafe: Mapping[str, Any]) -> Iterator[str]:
    """Yield a note for each board in a summary's `failsafe`. An old summary lacks some keys."""
    for rules, key in enumerate(("earlier_boards", "second_rules_boards", "third_rules_boards"), 1):
        for joint in failsafe.get(key, ()):
            yield f"the board of {joint} {earlier_rules_note(rules)}"
