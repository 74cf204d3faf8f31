"""The integer limits of the compact link frame, and the scenarios that exceed them."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from protocol.robot.scenario import Scenario

AGE_NONE = 255
"""The age of a tick that is absent, or at least this old."""
INCARNATION_MAX, EPOCH_MAX, ROUND_MAX, CANDIDATE_MAX = 2**16 - 1, 2**24 - 1, 255, 255


def compact_conflicts(scenario: "Scenario") -> Iterator[str]:
    """Yield each setting that the compact frame cannot carry, as `path: reason`."""
    if scenario.run.link_frame != "compact":
        return
    election, boards = scenario.election, len(scenario.boards)
    # In realtime a sample can wait a period at the sender, and another at the receiver.
    hop_ticks = max(2 * (board.ticks_per_period or 0) or 1 for board in scenario.boards)
    epochs = scenario.run.ticks // election.period_ticks
    unsupported = {
        "a wireless election, whose levels need 40 bits": election.air is not None,
        f"election.rounds = {election.rounds} (at most {ROUND_MAX})": (
            election.enabled and election.rounds > ROUND_MAX
        ),
        f"a run of {epochs} epochs (at most {EPOCH_MAX})": election.enabled and epochs > EPOCH_MAX,
        f"{boards} boards, whose samples can be {boards * hop_ticks} ticks old"
        f" (at most {AGE_NONE - 1})": boards * hop_ticks >= AGE_NONE,
    }
    for setting, applies in unsupported.items():
        if applies:
            yield f'run.link_frame: "compact" does not support {setting}; use "full"'
