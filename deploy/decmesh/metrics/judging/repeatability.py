"""Whether custom code gives the same outputs in a second run. This never affects a verdict."""

from typing import NamedTuple

import numpy as np

from decmesh.recording.trajectory import FRAME_FIELDS, VOTE_FIELDS, Trajectory
from protocol.robot.scenario import BoardSettings

NOT_REPEATABLE = "custom code is not repeatable"


class Difference(NamedTuple):
    """The first output of a board that differs between two runs of one scenario."""

    joint: str
    tick: int

    @property
    def note(self) -> str:
        """The line for the scenario."""
        return (
            f"{NOT_REPEATABLE}: in a second run, {self._place}. Usual causes: a clock, unseeded"
            " randomness, uninitialised memory, or a global variable that outlives a run"
        )

    @property
    def finding_note(self) -> str:
        """The line for a failure of the run."""
        return f"this run did not repeat, so its result may change: {self._place}"

    @property
    def _place(self) -> str:
        return f"the output of board {self.joint} first differs in tick {self.tick}"


def first_difference(run: Trajectory, repeat: Trajectory) -> Difference | None:
    """Compare the torque frames of the ticks that both runs have, without a tolerance."""
    ticks, boards = min(run.ticks, repeat.ticks), run.scenario.boards
    differs = np.zeros((ticks, len(boards)), bool)
    for name in (*FRAME_FIELDS, *VOTE_FIELDS):
        own, other = getattr(run, name), getattr(repeat, name)
        if own is not None and other is not None:
            own, other = own[:ticks], other[:ticks]
            differs |= (own != other) & ~(np.isnan(own) & np.isnan(other))
    if not differs.any():
        return None
    tick = int(differs.any(axis=1).argmax())
    # A difference in the warm-up can have reached the built-in neighbours by tick 0.
    first = max((boards[index] for index in np.flatnonzero(differs[tick])), key=has_own_code)
    return Difference(first.joint, tick)


def has_own_code(board: BoardSettings) -> bool:
    """Return whether a board has a custom control law or step firmware."""
    return board.controller is not None or board.step is not None
