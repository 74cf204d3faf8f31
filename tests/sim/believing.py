"""The laws of sensors: they show the body as it is, unless they were told to fail; nonsense is held
out for 10 ticks and no longer, and counted; who says the truth is believed, and who was given up is
so again after 50 good readings and no earlier.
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
"""What is beyond is nonsense, as is what is no number."""


def nonsense(now: Readings, *, imu: bool) -> bool:
    """Whether an angle or a rate is one that no body can have."""
    angles, rates = [now.joint_rad], [now.joint_rad_s]
    if imu:
        angles, rates = [*angles, now.imu_rad], [*rates, now.imu_rad_s]
    sane = all(fabs(rad) <= RAD_MAX for rad in angles)
    return not (sane and all(fabs(rad_s) <= RAD_S_MAX for rad_s in rates))


class Doubt:
    """What one life has been told that cannot be."""

    def __init__(self, life: Life) -> None:
        self.life = life
        self.nonsense = 0
        self.in_a_row = 0
        self.was_trusted = True
        """Before the nonsense that goes on."""
        self.good_in_a_row = BACK_TICKS
        """Readings since sensors were last given up for nonsense."""

    def check(self, now: Readings, frame: TorqueFrame) -> None:
        """Judge a tick."""
        life, config = self.life, self.life.firmware.config
        if nonsense(now, imu=config.has_imu):
            self.nonsense += 1
            self.in_a_row += 1
            if self.in_a_row > HELD_OUT_TICKS or self.good_in_a_row < BACK_TICKS:
                self.good_in_a_row = 0
        else:
            self.in_a_row = 0
            self.good_in_a_row += 1
            # The sample of one lumped delay ago has to be there as well.
            self.was_trusted = life.trusts_since(frame.tick - config.lumped_delay_ticks)
        if COUNTERS[frame.counter] == "implausible_samples":
            same = frame.counted == self.nonsense
            law(same, "S9 implausible samples are counted", (self.nonsense, frame))
        if frame.state == State.SYNCING:
            return
        if self.in_a_row > HELD_OUT_TICKS:
            law(frame.state == State.SAFE, "nonsense is held out for 10 ticks", frame)
        elif self.good_in_a_row < BACK_TICKS:
            law(frame.state == State.SAFE, "sensors are back after 50 good readings", frame)
        elif self.was_trusted:
            law(frame.state != State.SAFE, "who says the truth is believed", frame)


class Believing:
    """The sensors of all boards."""

    def __init__(self, witness: Observer) -> None:
        self.witness = witness
        self._doubts: dict[int, Doubt] = {}

    def check(self) -> None:
        """Judge the last tick."""
        for board, frame in self.witness.said.items():
            life = self.witness.lives[board]
            if not self.witness.may_lie(board):
                law(self.witness.sees_truly(board), "sensors show the body as it is", frame)
            doubt = self._doubts.get(board)
            if doubt is None or doubt.life is not life:
                doubt = self._doubts[board] = Doubt(life)
            doubt.check(self.witness.robot.readings[board], frame)
