"""The sensor invariants.

Sensors report the true state unless a fault was injected. Implausible readings are counted, and are
bridged for at most 10 ticks. A board with correct readings does not enter the safe state, and a
board in that state recovers after 50 good readings and no earlier.
"""

from math import fabs

from protocol.robot.sensors import Readings
from protocol.robot.states import COUNTERS, State
from protocol.wire.frames import TorqueFrame
from tests.sim.broken import law
from tests.sim.observer import Life, Observer

HELD_OUT_TICKS = 10
BACK_TICKS = 50
RAD_MAX = 100.0
RAD_S_MAX = 1000.0
"""Readings beyond these limits are implausible, as are non-finite ones."""


def nonsense(readings: Readings, *, imu: bool) -> bool:
    """Return whether an angle or a rate is physically impossible."""
    angles, rates = [readings.joint_rad], [readings.joint_rad_s]
    if imu:
        angles, rates = [*angles, readings.imu_rad], [*rates, readings.imu_rad_s]
    sane = all(fabs(rad) <= RAD_MAX for rad in angles)
    return not (sane and all(fabs(rad_s) <= RAD_S_MAX for rad_s in rates))


class Doubt:
    """The implausible readings that one incarnation of a board has received."""

    def __init__(self, instance: Life) -> None:
        self.life = instance
        self.nonsense = 0
        self.in_a_row = 0
        self.was_trusted = True
        """Whether the sensors were trusted before the current run of implausible readings."""
        self.good_in_a_row = BACK_TICKS
        """Good readings since the board last rejected its sensors as implausible."""

    def check(self, readings: Readings, frame: TorqueFrame) -> None:
        """Check one tick."""
        instance, config = self.life, self.life.firmware.config
        if nonsense(readings, imu=config.has_imu):
            self.nonsense += 1
            self.in_a_row += 1
            if self.in_a_row > HELD_OUT_TICKS or self.good_in_a_row < BACK_TICKS:
                self.good_in_a_row = 0
        else:
            self.in_a_row = 0
            self.good_in_a_row += 1
            # The sample from one lumped delay ago must be valid too.
            self.was_trusted = instance.trusts_since(frame.tick - config.lumped_delay_ticks)
        if COUNTERS[frame.counter] == "implausible_samples":
            same = frame.counted == self.nonsense
            law(same, "S9 implausible samples are counted", (self.nonsense, frame))
        if frame.state == State.SYNCING:
            return
        if self.in_a_row > HELD_OUT_TICKS:
            law(frame.state == State.SAFE, "bad readings are bridged for 10 ticks", frame)
        elif self.good_in_a_row < BACK_TICKS:
            law(frame.state == State.SAFE, "sensors recover after 50 good readings", frame)
        elif self.was_trusted:
            law(frame.state != State.SAFE, "correct sensors are trusted", frame)


class Believing:
    """The checker of the sensor invariants for all boards."""

    def __init__(self, observer: Observer) -> None:
        self.witness = observer
        self._doubts: dict[int, Doubt] = {}

    def check(self) -> None:
        """Check the last tick."""
        for board, frame in self.witness.said.items():
            instance = self.witness.lives[board]
            if not self.witness.may_lie(board):
                law(self.witness.sees_truly(board), "sensors report the true state", frame)
            history = self._doubts.get(board)
            if history is None or history.life is not instance:
                history = self._doubts[board] = Doubt(instance)
            history.check(self.witness.robot.readings[board], frame)
