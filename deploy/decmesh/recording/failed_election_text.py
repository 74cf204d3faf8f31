"""The failed elections of a run in words, for playback and for the log of robotics viewers."""

from typing import NamedTuple

import numpy as np

from decmesh.recording.arrays import Recording
from decmesh.recording.epochs import Epochs
from decmesh.recording.legs import leg_recording
from protocol.robot.biped import SIDES
from protocol.robot.event_text import describe_election
from protocol.robot.scenario import Scenario


class FailedElection(NamedTuple):
    """The tick in which an election was decided, and how it failed."""

    tick: int
    text: str

    def of_leg(self, side: str) -> FailedElection:
        """Name the leg in the text. A planar robot's `side` is empty."""
        return self._replace(text=f"{side} leg: {self.text}") if side else self


def failed_elections(scenario: Scenario, epochs: Epochs) -> dict[int, FailedElection]:
    """Describe the failed elections of a planar robot or of one leg, by their row in `epochs`."""
    failed = {}
    for row in np.flatnonzero(epochs.failed(scenario.election)).tolist():
        number = epochs.number[row]
        winners = [scenario.joints[board] for board in np.flatnonzero(epochs.enabled[row])]
        text = (
            f"epoch {number}: {winners[0]} stayed enabled, but all agreed on another board"
            if epochs.stale[row]
            else describe_election(number, winners)
        )
        failed[row] = FailedElection(int(epochs.latch_tick[row]), text)
    return failed


def recorded_failures(recording: Recording) -> list[FailedElection]:
    """Describe the failed elections of all legs, in the order of their ticks."""
    legs = {"": recording}
    if recording.trajectory.scenario.has_two_legs:
        legs = {side: leg_recording(recording, leg) for leg, side in enumerate(SIDES)}
    return sorted(
        failure.of_leg(side)
        for side, leg in legs.items()
        if leg.epochs is not None
        for failure in failed_elections(leg.trajectory.scenario, leg.epochs).values()
    )
