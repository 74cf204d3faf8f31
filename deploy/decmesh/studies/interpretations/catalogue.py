"""Readings: what the paper's text may mean where it does not say, each with a name.

Four questions have two answers each, which makes sixteen readings; another has no integral. Beside
them the paper leaves six values open, which a search fits (`search`).

- What a disabled board holds: the controlled variable, as the equation for epsilon has it, or the
  orientation of its link in space, as the caption of figure 4 has it.
- What K_d acts on: the rate of the controlled variable, or of epsilon, as `K_p + s K_d` has it to
  the letter. Epsilon jumps when a board is enabled or disabled, and at the start; the torque then
  has a spike, which no limit of a motor cuts in the paper.
- What stands in the delay line at the start: the posture, or nothing.
- The knee at the start: nearly straight, or bent, as figure 2's robot may be ("the knee module
  commands an extension of the leg").
- "PID" in the text and figure 4, but PD in the equation and Table I.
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
    """What the paper does not print."""

    shank_deg: float
    """Orientation in space at the start."""
    knee_deg: float
    """Thigh less shank, negative when bent."""
    trunk_deg: float
    period_s: float
    """T_e."""
    gravity_weight: float
    ki_per_s: float

    @property
    def posture_deg(self) -> tuple[float, float, float]:
        """Orientations of shank, thigh and trunk in space."""
        return self.shank_deg, round(self.shank_deg + self.knee_deg, 3), self.trunk_deg

    @property
    def settings(self) -> list[str]:
        """What `--set` makes of them."""
        found = [f"election.period_s={self.period_s:g}"]
        for board, initial_deg in enumerate(self.posture_deg):
            found += [
                f"board.{board}.initial_deg={initial_deg:g}",
                f"board.{board}.servo.gravity_weight={self.gravity_weight:g}",
                f"board.{board}.servo.ki_per_s={self.ki_per_s:g}",
            ]
        return found


class Range(NamedTuple):
    """Where a value is looked for, and how finely."""

    low: float
    high: float
    step: float
    logarithmic: bool = False

    def at(self, share: float) -> float:
        """Value at a share of the way, on the grid."""
        if self.logarithmic:
            return self.on_grid(self.low * (self.high / self.low) ** share)
        return self.on_grid(self.low + (self.high - self.low) * share)

    def share(self, value: float) -> float:
        """How far along a value is; an end for what is beyond it."""
        if self.high == self.low:
            return 0.0
        if self.logarithmic:
            way = log(value / self.low) / log(self.high / self.low)
        else:
            way = (value - self.low) / (self.high - self.low)
        return min(1.0, max(0.0, way))

    def on_grid(self, value: float) -> float:
        """The next value that is a whole number of steps."""
        return round(round(value / self.step) * self.step, 6)


class Ranges(NamedTuple):
    """Where each of `Values` is looked for: of the shank, by the body sway that it makes."""

    sway_deg: Range
    knee_deg: Range
    trunk_deg: Range
    period_s: Range
    gravity_weight: Range
    ki_per_s: Range


class TextReading(NamedTuple):
    """One reading of the text."""

    name: str
    settings: tuple[str, ...]
    """What `--set` makes of it."""
    ranges: Ranges

    def at(self, place: Sequence[float]) -> Values:
        """The values at a place, from 0 to 1 along each range."""
        sway, knee_deg, trunk_deg, *others = map(Range.at, self.ranges, place)
        shank = SHANK.on_grid(shank_deg(sway, knee_deg, trunk_deg))
        return Values(shank, knee_deg, trunk_deg, *others)

    def place(self, values: Values) -> list[float]:
        """Where values are; what is beyond a range is at its end."""
        found = values._replace(shank_deg=sway_deg(values))
        return list(map(Range.share, self.ranges, found))


SWAY = Range(-3.0, 3.0, 0.01)
STRAIGHT_KNEE = Range(-10.0, 10.0, 0.1)
BENT_KNEE = Range(-60.0, -10.0, 0.1)
SHANK, TRUNK = Range(-40.0, 40.0, 0.1), Range(5.0, 60.0, 0.1)
PERIOD = Range(0.01, 1.0, 0.001, logarithmic=True)
GRAVITY_WEIGHT, INTEGRAL = Range(0.0, 1.5, 0.01), Range(0.0, 1.0, 0.01)
NO_INTEGRAL = Range(0.0, 0.0, 0.01)

KNOWN = (
    Values(-4.0, -4.0, 33.0, 0.1, 0.8, 0.2),
    Values(-4.0, -5.0, 36.0, 0.1, 0.8, 0.19),
)
"""Found by hand, the first is the scenario `paper`; a search begins with these among others."""
MOMENTS_KG_M = (22.5, 17.5, 7.5)
"""B_i of the paper's body."""


def sway_deg(values: Values) -> float:
    """Body sway of a posture: atan2 of the sums of B_i sin and B_i cos of its links."""
    angles = [radians(angle) for angle in values.posture_deg]
    x, y = (sum(map(mul, MOMENTS_KG_M, map(of, angles))) for of in (sin, cos))
    return degrees(atan2(x, y))


def shank_deg(sway_deg: float, knee_deg: float, trunk_deg: float) -> float:
    """Orientation of the shank that gives the body that sway.

    Seen from the line of the sway, the moments of all links add up to nothing across it.
    """
    shank, thigh, trunk = MOMENTS_KG_M
    legs = shank + thigh * exp(1j * radians(knee_deg))
    across = -trunk * sin(radians(trunk_deg - sway_deg)) / abs(legs)
    return sway_deg + degrees(asin(across) - phase(legs))


def _of_each_board(key: str) -> tuple[str, ...]:
    return tuple(f"board.{board}.{key}" for board in range(BOARDS))


BENT = "bent"
DEPARTURES = {
    "space": ("election.disabled_holds=link-orientation",),
    "error": (
        *_of_each_board("servo.derivative=error"),
        *_of_each_board(f"servo.torque_limit_nm={NO_LIMIT_NM:g}"),
    ),
    "empty": _of_each_board("servo.delay_line=empty"),
    BENT: (),
}
"""The second answer to each question, and what `--set` makes of it."""


def readings() -> list[TextReading]:
    """All of them, with ever more departures from the equation; last the one without integral."""
    chosen = [
        pick for size in range(len(DEPARTURES) + 1) for pick in combinations(DEPARTURES, size)
    ]
    without = TextReading("no-integral", (), _ranges(bent=False)._replace(ki_per_s=NO_INTEGRAL))
    return [*map(_reading, chosen), without]


def _reading(departures: Sequence[str]) -> TextReading:
    settings = [setting for departure in departures for setting in DEPARTURES[departure]]
    name = "+".join(departures) or EQUATION
    return TextReading(name, tuple(settings), _ranges(bent=BENT in departures))


def _ranges(*, bent: bool) -> Ranges:
    return Ranges(
        SWAY, BENT_KNEE if bent else STRAIGHT_KNEE, TRUNK, PERIOD, GRAVITY_WEIGHT, INTEGRAL
    )
