"""The platform: what moves the support, stimulus by stimulus.

Each command begins a stimulus in its tick. Those under way add up, and one that is over stays where
it has ended. So where the support is in a tick follows from the commands before it and from nothing
else, and nobody has to record it.
"""

from typing import NamedTuple, assert_never

from plant_server.body.support import Support
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.events import SupportCommand, Tilt, Translation
from protocol.robot.stimuli import Stimulus


class Drive(NamedTuple):
    """One stimulus and how large it is, in rad or m."""

    first_tick: int
    size: float
    stimulus: Stimulus

    def at(self, time_s: float, arithmetic: Arithmetic) -> tuple[float, float]:
        """Place and rate at a time since it began."""
        value, rate_per_s, _ = self.stimulus.at(time_s, arithmetic)
        return self.size * value, self.size * rate_per_s


class Axis:
    """One way for the support to move: all that drives it there."""

    def __init__(self, tick_s: float, arithmetic: Arithmetic) -> None:
        self._arithmetic = arithmetic
        self._tick_s = tick_s
        self._drives: list[Drive] = []
        self._left = 0.0
        """Where those that are over have left it."""

    def begin(self, drive: Drive) -> None:
        """Let one begin, and let go of those that are over by then."""
        under_way = []
        for former in self._drives:
            if (drive.first_tick - former.first_tick) * self._tick_s < former.stimulus.duration_s:
                under_way.append(former)
            else:
                self._left += former.at(former.stimulus.duration_s, self._arithmetic)[0]
        self._drives = [*under_way, drive]

    def at(self, tick: int) -> tuple[float, float]:
        """Place and rate at the start of a tick, not before the last that began."""
        place, rate = self._left, 0.0
        for drive in self._drives:
            more, faster = drive.at((tick - drive.first_tick) * self._tick_s, self._arithmetic)
            place += more
            rate += faster
        return place, rate


class Platform:
    """Moves a support. It does nothing until the first command."""

    def __init__(self, tick_s: float, arithmetic: Arithmetic = LIBM) -> None:
        self.moves = False
        """Whether there has been a command."""
        self._tilt, self._translation = Axis(tick_s, arithmetic), Axis(tick_s, arithmetic)

    def begin(self, tick: int, command: SupportCommand) -> None:
        """Let a stimulus begin in a tick; those of the warm-up wait for the release."""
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
        """Where the support is at the start of a tick, and how fast."""
        tilt_rad, tilt_rad_s = self._tilt.at(tick)
        translation_m, translation_m_s = self._translation.at(tick)
        return Support(
            tilt_rad=tilt_rad,
            tilt_rad_s=tilt_rad_s,
            translation_m=translation_m,
            translation_m_s=translation_m_s,
        )
