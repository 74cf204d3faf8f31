"""The named interpretations of the ambiguous parts of the paper.

Four questions with two answers each give sixteen interpretations. A seventeenth has no integral
term. The paper also omits six parameter values, which `search` fits.

- A disabled board holds either its controlled variable, as in the equation for epsilon, or the
  orientation of its segment in space, as in the caption of figure 4.
- K_d acts either on the rate of the controlled variable or, if `K_p + s K_d` is taken literally, on
  the rate of epsilon. Epsilon jumps at the start and whenever a board is enabled or disabled. The
  torque then has a spike, and the paper has no motor limit that would clip it.
- The delay line initially either contains the starting posture or is empty.
- The knee starts either nearly straight or bent, as the robot in figure 2 may be ("the knee module
  commands an extension of the leg").
- The text and figure 4 specify "PID", but the equation and Table I specify PD.
"""

from cmath import exp, phase
from collections.abc import Sequence
from itertools import combinations
from math import asin, atan2, cos, degrees, log, radians, sin
from operator import mul
from typing import NamedTuple

SCENARIO = "paper"
BOARDS = 3
NO_LIMIT_NM = 1e9
EQUATION = "equation"


class Values(NamedTuple):
    """The parameter values that the paper omits."""

    shank_deg: float
    """Initial orientation of the shank in space."""
    knee_deg: float
    """Initial thigh orientation minus shank orientation; negative when the knee is bent."""
    trunk_deg: float
    period_s: float
    """The election period, T_e."""
    gravity_weight: float
    ki_per_s: float

    @property
    def posture_deg(self) -> tuple[float, float, float]:
        """Orientations of shank, thigh and trunk in space."""
        return self.shank_deg, round(self.shank_deg + self.knee_deg, 3), self.trunk_deg

    @property
    def settings(self) -> list[str]:
        """The `--set` options that apply these values."""
        options = [f"election.period_s={self.period_s:g}"]
        for board, initial_deg in enumerate(self.posture_deg):
            options += [
                f"board.{board}.initial_deg={initial_deg:g}",
                f"board.{board}.servo.gravity_weight={self.gravity_weight:g}",
                f"board.{board}.servo.ki_per_s={self.ki_per_s:g}",
            ]
        return options


class Range(NamedTuple):
    """The search range and grid step of one parameter."""

    low: float
    high: float
    step: float
    logarithmic: bool = False

    def at(self, fraction: float) -> float:
        """Return the grid value at a fraction of the range."""
        if self.logarithmic:
            return self.on_grid(self.low * (self.high / self.low) ** fraction)
        return self.on_grid(self.low + (self.high - self.low) * fraction)

    def fraction(self, value: float) -> float:
        """Return the position of a value as a fraction of the range, clipped to 0 to 1."""
        if self.high == self.low:
            return 0.0
        if self.logarithmic:
            fraction = log(value / self.low) / log(self.high / self.low)
        else:
            fraction = (value - self.low) / (self.high - self.low)
        return min(1.0, max(0.0, fraction))

    def on_grid(self, value: float) -> float:
        """Round a value to the nearest whole number of steps."""
        return round(round(value / self.step) * self.step, 6)


class Ranges(NamedTuple):
    """The search range of each of `Values`. The shank angle is searched as the body sway."""

    sway_deg: Range
    knee_deg: Range
    trunk_deg: Range
    period_s: Range
    gravity_weight: Range
    ki_per_s: Range


class Interpretation(NamedTuple):
    """One interpretation of the paper."""

    name: str
    settings: tuple[str, ...]
    """The `--set` options that select it."""
    ranges: Ranges

    def at(self, position: Sequence[float]) -> Values:
        """Return the values at a position, given as a fraction of each range."""
        sway, knee_deg, trunk_deg, *others = map(Range.at, self.ranges, position)
        shank = SHANK.on_grid(shank_deg(sway, knee_deg, trunk_deg))
        return Values(shank, knee_deg, trunk_deg, *others)

    def position(self, values: Values) -> list[float]:
        """Return the position of values as a fraction of each range, clipped to 0 to 1."""
        coordinates = values._replace(shank_deg=sway_deg(values))
        return list(map(Range.fraction, self.ranges, coordinates))


SWAY = Range(-3.0, 3.0, 0.01)
STRAIGHT_KNEE = Range(-10.0, 10.0, 0.1)
BENT_KNEE = Range(-60.0, -10.0, 0.1)
SHANK, TRUNK = Range(-40.0, 40.0, 0.1), Range(5.0, 60.0, 0.1)
PERIOD = Range(0.01, 1.0, 0.001, logarithmic=True)
GRAVITY_WEIGHT, INTEGRAL = Range(0.0, 1.5, 0.01), Range(0.0, 1.0, 0.01)
NO_INTEGRAL = Range(0.0, 0.0, 0.01)

INITIAL_GUESSES = (
    Values(-4.0, -4.0, 33.0, 0.1, 0.8, 0.2),
    Values(-4.0, -5.0, 36.0, 0.1, 0.8, 0.19),
)
"""Manually tuned values that the first generation includes. The first is the scenario `paper`."""
MOMENTS_KG_M = (22.5, 17.5, 7.5)
"""B_i of the paper's body."""


def sway_deg(values: Values) -> float:
    """Return the body sway of a posture: atan2 of the sums of B_i sin and B_i cos."""
    angles = [radians(angle) for angle in values.posture_deg]
    x, y = (sum(map(mul, MOMENTS_KG_M, map(component, angles))) for component in (sin, cos))
    return degrees(atan2(x, y))


def shank_deg(sway_deg: float, knee_deg: float, trunk_deg: float) -> float:
    """Return the shank orientation that gives the body this sway.

    The first moments of all segments, perpendicular to the line of the sway, add up to zero.
    """
    shank, thigh, trunk = MOMENTS_KG_M
    legs = shank + thigh * exp(1j * radians(knee_deg))
    across = -trunk * sin(radians(trunk_deg - sway_deg)) / abs(legs)
    return sway_deg + degrees(asin(across) - phase(legs))


def _for_all_boards(key: str) -> tuple[str, ...]:
    return tuple(f"board.{board}.{key}" for board in range(BOARDS))


BENT = "bent"
DEPARTURES = {
    "space": ("election.disabled_holds=link-orientation",),
    "error": (
        *_for_all_boards("servo.derivative=error"),
        *_for_all_boards(f"servo.torque_limit_nm={NO_LIMIT_NM:g}"),
    ),
    "empty": _for_all_boards("servo.delay_line=empty"),
    BENT: (),
}
"""The second answer to each question, and the `--set` options that select it."""


def interpretations() -> list[Interpretation]:
    """Return all interpretations by number of departures, then the one without an integral."""
    chosen = [*combinations(DEPARTURES, size) for size in range(len(DEPARTURES) + 1)]
    no_integral = Interpretation(
        "no-integral", (), _ranges(bent=False)._replace(ki_per_s=NO_INTEGRAL)
    )
    return [*map(_interpretation, chosen), no_integral]


def _interpretation(departures: Sequence[str]) -> Interpretation:
    settings = [setting for departure in departures for setting in DEPARTURES[departure]]
    name = "+".join(departures) or EQUATION
    return Interpretation(name, tuple(settings), _ranges(bent=BENT in departures))


def _ranges(*, bent: bool) -> Ranges:
    return Ranges(
        SWAY, BENT_KNEE if bent else STRAIGHT_KNEE, TRUNK, PERIOD, GRAVITY_WEIGHT, INTEGRAL
    )
