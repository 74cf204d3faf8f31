"""Stimuli: how what a robot stands on, or what pushes it, moves in time.

    moment = stimulus.at(time_s)        its value, its rate and its acceleration

Rule 1: a stimulus is a pure function of the time since it began. It has no unit: whoever uses it
        multiplies all three by a size, in rad, m or N.
Rule 2: it begins at 0 and at rest, and ends at rest, for good. Value and rate are continuous, so
        whatever follows it needs no more than a finite force. That is why there are rise times: a
        velocity that is to step takes so long for it, at constant acceleration.
Rule 3: it goes from one extreme to another by 1, so a size is a peak-to-peak amplitude. Of sines
        that is said of each by itself, and rise times round the corners of a PRTS off: COMTEST's
        extremes are 0.2 % of a size nearer to each other with a rise time of 10 ms.

`AbsolutePoints` is exempt from rules 2 and 3: it gives a force as written, and a force may step.

A stimulus is the same array everywhere, `[tag, field, ...]`, as an event is.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import accumulate
from math import copysign, pi
from typing import Annotated, Any, Literal, NamedTuple

from msgspec import Meta, Struct

from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.random_hash import PHASE, draw

VALUES_MAX = 200_000
"""Of a stimulus that is given point by point: 200 s of them, a millisecond apart."""
VALUE_MAX = 1e6
SINES_MAX = 64
RISE_S = 0.01
"""A velocity that is to step takes so long, unless the scenario says otherwise."""


def _seconds(about: str, *, least: float = 1e-3) -> Any:
    return Meta(ge=least, le=1e5, description=about, extra={"unit": "s"})


RiseTime = Annotated[float, _seconds("rise time of a velocity step")]
HoldTime = Annotated[
    Annotated[float, Meta(ge=0.0, le=1e5)] | None,
    Meta(
        description="hold time before the return; none: no return",
        extra={"unit": "s"},
    ),
]
Seed = Annotated[int, Meta(ge=0, lt=2**31)]


class Moment(NamedTuple):
    """A stimulus at one time, to be multiplied by its size."""

    value: float
    rate_per_s: float
    acceleration_per_s2: float


REST = Moment(0.0, 0.0, 0.0)


class PrtsRegister(NamedTuple):
    """A shift register over the digits 0, 1, 2 that runs through all of its states but zero."""

    feedback: tuple[int, ...]
    """By which each digit counts in the next one, modulo 3."""
    first: tuple[int, ...]


REGISTERS = {
    80: PrtsRegister(feedback=(0, 0, -1, 1), first=(0, 0, 0, 1)),
    242: PrtsRegister(feedback=(0, 0, 1, -1, -1), first=(2, 0, 2, 0, 2)),
}
"""By length: COMTEST's four stages (Lippi et al. 2020), and the five of Peterka (2002)."""


@lru_cache
def prts_states(length: int, seed: int = 0) -> tuple[int, ...]:
    """A pseudo-random ternary sequence, one period: velocities of -1, 0 and 1.

    The seed says after how many states of the published sequence it begins.
    """
    states = tuple(_digits(REGISTERS[length], length))
    begin = seed % length
    return states[begin:] + states[:begin]


def _digits(register: PrtsRegister, count: int) -> Iterator[int]:
    """What is fed back, one digit after the other; 2 stands for -1."""
    feedback, digits = register
    for _ in range(count):
        new = sum(a * b for a, b in zip(feedback, digits, strict=True)) % 3
        digits = (new, *digits[:-1])
        yield new - 3 if new == 2 else new  # noqa: PLR2004 - the digit that stands for -1


@lru_cache
def prts_places(length: int, seed: int = 0) -> tuple[int, ...]:
    """Where such a velocity has led to before each state, in states, and after the last."""
    return tuple(accumulate(prts_states(length, seed), initial=0))


@lru_cache
def prts_extent(length: int) -> int:
    """From one extreme of its places to the other; it is the same for every seed."""
    places = prts_places(length)
    return max(places) - min(places)


class _Shape(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Written as `[tag, field, ...]`."""


class Prts(_Shape, frozen=True, tag="prts"):
    """A pseudo-random ternary sequence as velocity, over and over."""

    states: Annotated[Literal[80, 242], Meta(description="number of states per period")]
    state_s: Annotated[float, _seconds("duration of one state", least=0.01)]
    cycles: Annotated[int, Meta(ge=1, le=10_000, description="number of periods")]
    rise_s: RiseTime
    seed: Annotated[Seed, Meta(description="offset into the published sequence, in states")]

    @property
    def period_s(self) -> float:
        """How long one period takes."""
        return self.states * self.state_s

    @property
    def duration_s(self) -> float:
        """Until it is at rest; the last step of its velocity comes after the last period."""
        return self.cycles * self.period_s + self.rise_s

    @property
    def speed_per_s(self) -> float:
        """How fast it moves in a state that is not 0, for a size of 1."""
        return 1.0 / (prts_extent(self.states) * self.state_s)

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:  # noqa: ARG002 - shared signature
        """At a time since it began. In a state it lags half a rise time behind the sequence."""
        number = int(time_s // self.state_s)
        last = self.cycles * self.states
        if time_s < 0.0 or number > last or time_s >= self.duration_s:
            return REST  # It comes back to where it began.
        states = prts_states(self.states, self.seed)
        before = states[(number - 1) % self.states] if number else 0
        now = states[number % self.states] if number < last else 0
        since_s = time_s - number * self.state_s
        place_s = prts_places(self.states, self.seed)[number % self.states] * self.state_s
        if since_s >= self.rise_s:
            moved, rate, acceleration = now * (since_s - 0.5 * self.rise_s), float(now), 0.0
        else:
            acceleration = (now - before) / self.rise_s
            rate = before + acceleration * since_s
            moved = before * (since_s - 0.5 * self.rise_s) + 0.5 * acceleration * since_s * since_s
        speed = self.speed_per_s
        return Moment(speed * (place_s + moved), speed * rate, speed * acceleration)


class RaisedCosine(_Shape, frozen=True, tag="raised-cosine"):
    """Out by 1 with a velocity that is a raised cosine, and back in the same way."""

    out_s: Annotated[float, _seconds("duration of the outward movement")]
    hold_s: HoldTime

    @property
    def duration_s(self) -> float:
        """Until it is at rest."""
        return self.out_s if self.hold_s is None else 2.0 * self.out_s + self.hold_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """At a time since it began."""
        return _there_and_back(time_s, self.out_s, self.hold_s, self._out, arithmetic)

    def _out(self, time_s: float, arithmetic: Arithmetic) -> Moment:
        return _raised_cosine(time_s, self.out_s, arithmetic)


class Ramp(_Shape, frozen=True, tag="ramp"):
    """Out by 1 at a constant velocity, and back in the same way."""

    ramp_s: Annotated[float, _seconds("ramp duration, the inverse of its velocity")]
    rise_s: RiseTime
    hold_s: HoldTime

    def __post_init__(self) -> None:
        """Refuse one that never reaches its velocity. Raises ValueError."""
        if self.rise_s > self.ramp_s:
            raise ValueError(f"a ramp of {self.ramp_s:g} s is shorter than its rise time")

    @property
    def out_s(self) -> float:
        """How long the way out takes."""
        return self.ramp_s + self.rise_s

    @property
    def duration_s(self) -> float:
        """Until it is at rest."""
        return self.out_s if self.hold_s is None else 2.0 * self.out_s + self.hold_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """At a time since it began."""
        return _there_and_back(time_s, self.out_s, self.hold_s, self._out, arithmetic)

    def _out(self, time_s: float, arithmetic: Arithmetic) -> Moment:
        rate = 1.0 / self.ramp_s
        acceleration = rate / self.rise_s
        if time_s < self.rise_s:
            return Moment(
                0.5 * acceleration * arithmetic.square(time_s), acceleration * time_s, acceleration
            )
        if time_s < self.ramp_s:
            return Moment(rate * (time_s - 0.5 * self.rise_s), rate, 0.0)
        left_s = self.out_s - time_s
        return Moment(
            1.0 - 0.5 * acceleration * arithmetic.square(left_s),
            acceleration * left_s,
            -acceleration,
        )


class Sines(_Shape, frozen=True, tag="sines"):
    """One sine or a sum of several, faded in and out."""

    frequencies_hz: Annotated[
        tuple[Annotated[float, Meta(gt=0.0, le=1e3)], ...],
        Meta(
            min_length=1,
            max_length=SINES_MAX,
            description="frequencies of the sines",
            extra={"unit": "Hz"},
        ),
    ]
    weights: Annotated[
        tuple[Annotated[float, Meta(ge=-1e3, le=1e3)], ...],
        Meta(description="peak-to-peak amplitude of each; none: 1 for all"),
    ]
    length_s: Annotated[float, _seconds("duration, including fade-in and fade-out")]
    fade_s: Annotated[float, _seconds("duration of each fade")]
    seed: Annotated[Seed, Meta(description="random seed for the phases; 0: all phases are 0")]

    def __post_init__(self) -> None:
        """Refuse what does not go together. Raises ValueError."""
        if self.weights and len(self.weights) != len(self.frequencies_hz):
            raise ValueError(
                f"{len(self.weights)} weights for {len(self.frequencies_hz)} sines; specify one "
                "weight per sine"
            )
        if 2.0 * self.fade_s > self.length_s:
            raise ValueError(f"a length of {self.length_s:g} s is too short to fade in and out")

    @property
    def duration_s(self) -> float:
        """Until it is at rest."""
        return self.length_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """At a time since it began."""
        if not 0.0 <= time_s < self.length_s:
            return REST
        value = rate = acceleration = 0.0
        phases = sine_phases_rad(len(self.frequencies_hz), self.seed)
        weights = self.weights or (1.0,) * len(self.frequencies_hz)
        for frequency_hz, weight, phase_rad in zip(
            self.frequencies_hz, weights, phases, strict=True
        ):
            omega = 2.0 * pi * frequency_hz
            angle_rad = omega * time_s + phase_rad
            value += 0.5 * weight * arithmetic.sin(angle_rad)
            rate += 0.5 * weight * omega * arithmetic.cos(angle_rad)
            acceleration -= 0.5 * weight * omega * omega * arithmetic.sin(angle_rad)
        share = _there_and_back(
            time_s, self.fade_s, self.length_s - 2.0 * self.fade_s, self._fading, arithmetic
        )
        return Moment(
            share.value * value,
            share.value * rate + share.rate_per_s * value,
            share.value * acceleration
            + 2.0 * share.rate_per_s * rate
            + share.acceleration_per_s2 * value,
        )

    def _fading(self, time_s: float, arithmetic: Arithmetic) -> Moment:
        return _raised_cosine(time_s, self.fade_s, arithmetic)


@lru_cache
def sine_phases_rad(count: int, seed: int) -> tuple[float, ...]:
    """Phases that chance gives to so many sines; all 0 for the seed 0."""
    if seed == 0:
        return (0.0,) * count
    return tuple(2.0 * pi * 2.0**-64 * draw(seed, i, i, 0, PHASE) for i in range(count))


class Points(_Shape, frozen=True, tag="points"):
    """Given point by point, counted from the first: a smooth curve through all of them."""

    interval_s: Annotated[float, _seconds("interval between points", least=1e-4)]
    values: Annotated[
        tuple[Annotated[float, Meta(ge=-VALUE_MAX, le=VALUE_MAX)], ...],
        Meta(min_length=2, max_length=VALUES_MAX, description="values at the points"),
    ]

    @property
    def duration_s(self) -> float:
        """Until it is at rest."""
        return (len(self.values) - 1) * self.interval_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """At a time since it began: cubics whose slopes are those of the points to either side.

        At both ends it is at rest (Catmull, Rom 1974).
        """
        first, last = self._origin, len(self.values) - 1
        place = time_s / self.interval_s
        number = int(place)
        if time_s <= 0.0:
            return REST
        if number >= last:
            return Moment(self.values[last] - first, 0.0, 0.0)
        p0, p1 = self.values[number], self.values[number + 1]
        m0, m1 = self._slope(number), self._slope(number + 1)
        u = place - number
        c2, c3 = 3.0 * (p1 - p0) - 2.0 * m0 - m1, m0 + m1 - 2.0 * (p1 - p0)
        return Moment(
            (p0 - first) + u * (m0 + u * (c2 + u * c3)),
            (m0 + u * (2.0 * c2 + u * 3.0 * c3)) / self.interval_s,
            (2.0 * c2 + u * 6.0 * c3) / arithmetic.square(self.interval_s),
        )

    @property
    def _origin(self) -> float:
        return self.values[0]

    def _slope(self, number: int) -> float:
        """In an interval."""
        if not 0 < number < len(self.values) - 1:
            return 0.0
        return 0.5 * (self.values[number + 1] - self.values[number - 1])


class AbsolutePoints(Points, frozen=True, tag="samples"):
    """Absolute values, joined by cubics that stay between neighbouring samples. For a wrench."""

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """Evaluate at a time since the start, when the value steps to the first sample."""
        return Moment(self.values[0], 0.0, 0.0) if time_s == 0.0 else super().at(time_s, arithmetic)

    @property
    def _origin(self) -> float:
        return 0.0

    def _slope(self, number: int) -> float:
        """Limit the slope so that each cubic is monotone (Fritsch, Carlson 1980)."""
        if not 0 < number < len(self.values) - 1:
            return 0.0
        before = self.values[number] - self.values[number - 1]
        after = self.values[number + 1] - self.values[number]
        if before * after <= 0.0:
            return 0.0
        return copysign(min(0.5 * abs(before + after), 3.0 * abs(before), 3.0 * abs(after)), after)


def _there_and_back(
    time_s: float,
    out_s: float,
    hold_s: float | None,
    out: Callable[[float, Arithmetic], Moment],
    arithmetic: Arithmetic,
) -> Moment:
    """Out by 1, and, after a while or never, the same way backwards."""
    if time_s <= 0.0:
        return REST
    if time_s < out_s:
        return out(time_s, arithmetic)
    if hold_s is None or time_s <= out_s + hold_s:
        return Moment(1.0, 0.0, 0.0)
    left_s = 2.0 * out_s + hold_s - time_s
    if left_s <= 0.0:
        return REST
    value, rate_per_s, acceleration_per_s2 = out(left_s, arithmetic)
    return Moment(value, -rate_per_s, acceleration_per_s2)


def _raised_cosine(time_s: float, out_s: float, arithmetic: Arithmetic) -> Moment:
    """From 0 to 1 with a velocity of (1 - cos) over the whole of a time."""
    angle_rad = 2.0 * pi * time_s / out_s
    return Moment(
        (angle_rad - arithmetic.sin(angle_rad)) / (2.0 * pi),
        (1.0 - arithmetic.cos(angle_rad)) / out_s,
        2.0 * pi * arithmetic.sin(angle_rad) / arithmetic.square(out_s),
    )


Stimulus = Prts | RaisedCosine | Ramp | Sines | Points | AbsolutePoints
"""Each has `at(time_s)` and `duration_s`."""
