"""The sensor invariants.

Sensors report the true state unless a fault was injected. Implausible readings are counted, and are
bridged for at most 10 ticks. A board with correct readings does not enter the safe state, and a
board in that state recovers after 50 good readings and no earlier.
"""

from math import fabs

from protocol.robot.sensors import Readings
from protocol.robot.states import COUNTERS, State
from protocol.wire.frames import TorqueFrame
from tests.sim.broken import invariant
from tests.sim.observer import BoardInstance, Observer

HOLD_TICKS = 10
RECOVERY_TICKS = 50
RAD_MAX = 100.0
RAD_S_MAX = 1000.0
"""Readings beyond these limits are implausible, as are non-finite ones."""


def is_implausible(readings: Readings, *, imu: bool) -> bool:
    """Return whether an angle or a rate is physically impossible."""
    angles, rates = [readings.joint_rad], [readings.joint_rad_s]
    if imu:
        angles, rates = [*angles, readings.imu_rad], [*rates, readings.imu_rad_s]
    sane = all(fabs(rad) <= RAD_MAX for rad in angles)
    return not (sane and all(fabs(rad_s) <= RAD_S_MAX for rad_s in rates))


class SensorHistory:
    """The implausible readings that one incarnation of a board has received."""

    def __init__(self, instance: BoardInstance) -> None:
        self.instance = instance
        self.implausible = 0
        self.implausible_in_a_row = 0
        self.was_trusted = True
        """Whether the sensors were trusted before the current run of implausible readings."""
        self.good_in_a_row = RECOVERY_TICKS
        """Good readings since the board last rejected its sensors as implausible."""

    def check(self, readings: Readings, frame: TorqueFrame) -> None:
        """Check one tick."""
        instance, config = self.instance, self.instance.firmware.config
        if is_implausible(readings, imu=config.has_imu):
            self.implausible += 1
            self.implausible_in_a_row += 1
            if self.implausible_in_a_row > HOLD_TICKS or self.good_in_a_row < RECOVERY_TICKS:
                self.good_in_a_row = 0
        else:
            self.implausible_in_a_row = 0
            self.good_in_a_row += 1
            # The sample from one lumped delay ago must be valid too.
            self.was_trusted = instance.trusts_since(frame.tick - config.lumped_delay_ticks)
        if COUNTERS[frame.counter] == "implausible_samples":
            same = frame.counted == self.implausible
            invariant(same, "S9 implausible samples are counted", (self.implausible, frame))
        if frame.state == State.SYNCING:
            return
        if self.implausible_in_a_row > HOLD_TICKS:
            invariant(frame.state == State.SAFE, "bad readings are bridged for 10 ticks", frame)
        elif self.good_in_a_row < RECOVERY_TICKS:
            invariant(frame.state == State.SAFE, "sensors recover after 50 good readings", frame)
        elif self.was_trusted:
            invariant(frame.state != State.SAFE, "correct sensors are trusted", frame)


class SensorInvariants:
    """The checker of the sensor invariants for all boards."""

    def __init__(self, observer: Observer) -> None:
        self.observer = observer
        self._histories: dict[int, SensorHistory] = {}

    def check(self) -> None:
        """Check the last tick."""
        for board, frame in self.observer.torque_frames.items():
            instance = self.observer.instances[board]
            if not self.observer.may_misread(board):
                invariant(
                    self.observer.reads_correctly(board), "sensors report the true state", frame
                )
            history = self._histories.get(board)
            if history is None or history.instance is not instance:
                history = self._histories[board] = SensorHistory(instance)
            history.check(self.observer.robot.readings[board], frame)
