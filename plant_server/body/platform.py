"""The platform, which moves the support according to stimuli.

Each command starts a stimulus in its tick. Active stimuli add up, and a finished one keeps its
final value. The support's motion therefore depends only on earlier commands and need not be
recorded.
"""

from typing import NamedTuple, assert_never

from plant_server.body.support import Support
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.events import SupportCommand, Tilt, Translation
from protocol.robot.stimuli import Stimulus


class Drive(NamedTuple):
    """A stimulus and its amplitude in rad or m."""

    first_tick: int
    size: float
    stimulus: Stimulus

    def at(self, time_s: float, arithmetic: Arithmetic) -> tuple[float, float]:
        """Return the position and rate at a time after the start of the stimulus."""
        value, rate_per_s, _ = self.stimulus.at(time_s, arithmetic)
        return self.size * value, self.size * rate_per_s


class Axis:
    """One degree of freedom of the support, with the stimuli that drive it."""

    def __init__(self, tick_s: float, arithmetic: Arithmetic) -> None:
        self._arithmetic = arithmetic
        self._tick_s = tick_s
        self._drives: list[Drive] = []
        self._offset = 0.0
        """The sum of the final values of the finished stimuli."""

    def begin(self, drive: Drive) -> None:
        """Start a stimulus, and fold those that have finished into the offset."""
        active = []
        for earlier in self._drives:
            if (drive.first_tick - earlier.first_tick) * self._tick_s < earlier.stimulus.duration_s:
                active.append(earlier)
            else:
                self._offset += earlier.at(earlier.stimulus.duration_s, self._arithmetic)[0]
        self._drives = [*active, drive]

    def at(self, tick: int) -> tuple[float, float]:
        """Return position and rate at the start of a tick, at or after the latest `begin`."""
        position, rate = self._offset, 0.0
        for drive in self._drives:
            drive_position, drive_rate = drive.at(
                (tick - drive.first_tick) * self._tick_s, self._arithmetic
            )
            position += drive_position
            rate += drive_rate
        return position, rate


class Platform:
    """The source of the support's motion. It is at rest until the first command."""

    def __init__(self, tick_s: float, arithmetic: Arithmetic = LIBM) -> None:
        self.moves = False
        """Whether a command has been received."""
        self._tilt, self._translation = Axis(tick_s, arithmetic), Axis(tick_s, arithmetic)

    def begin(self, tick: int, command: SupportCommand) -> None:
        """Start a stimulus in a tick; during warm-up it is deferred to tick 0."""
        self.moves = True
        first_tick = max(tick, 0)
        match command:
            case Tilt(size_rad, stimulus):
                self._tilt.begin(Drive(first_tick, size_rad, stimulus))
            case Translation(size_m, stimulus):
                self._translation.begin(Drive(first_tick, size_m, stimulus))
            case _:
                assert_never(command)

    def at(self, tick: int) -> Support:
        """Return the support's position and rate at the start of a tick."""
        tilt_rad, tilt_rad_s = self._tilt.at(tick)
        translation_m, translation_m_s = self._translation.at(tick)
        return Support(
            tilt_rad=tilt_rad,
            tilt_rad_s=tilt_rad_s,
            translation_m=translation_m,
            translation_m_s=translation_m_s,
        )
