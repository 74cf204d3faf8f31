"""Stimuli: waveforms for support motion and external forces.

    moment = stimulus.at(time_s)        its value, rate and acceleration

1. A stimulus is a pure, dimensionless function of the time since its start. The caller multiplies
   all three values by a size in rad, m or N.
2. It starts at 0 and at rest, and stays at rest after its end. Value and rate are continuous, so
   following it takes only a finite force. For this reason each velocity step is spread over a rise
   time, at constant acceleration.
3. Its extremes are 1 apart, so a size is a peak-to-peak amplitude. In a sum of sines this holds for
   each sine. Rise times round the corners of a PRTS: at 10 ms, the extremes of COMTEST's sequence
   are 0.2 % closer together.

`AbsolutePoints` is exempt from rules 2 and 3: it gives a force as written, and a force may step.

Like an event, a stimulus is always encoded as `[tag, field, ...]`.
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
"""Maximum number of points in a stimulus: 200 s at intervals of 1 ms."""
VALUE_MAX = 1e6
SINES_MAX = 64
RISE_S = 0.01
"""Default rise time of a velocity step."""


def _seconds(description: str, *, minimum: float = 1e-3) -> Any:
    return Meta(ge=minimum, le=1e5, description=description, extra={"unit": "s"})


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
    """The value and derivatives of a stimulus at one time, before scaling by its size."""

    value: float
    rate_per_s: float
    acceleration_per_s2: float


REST = Moment(0.0, 0.0, 0.0)


class PrtsRegister(NamedTuple):
    """A ternary shift register that cycles through all its non-zero states."""

    feedback: tuple[int, ...]
    """Coefficient of each digit in the next one, modulo 3."""
    first: tuple[int, ...]


REGISTERS = {
    80: PrtsRegister(feedback=(0, 0, -1, 1), first=(0, 0, 0, 1)),
    242: PrtsRegister(feedback=(0, 0, 1, -1, -1), first=(2, 0, 2, 0, 2)),
}
"""Registers by sequence length: four stages (COMTEST, Lippi et al. 2020) or five (Peterka 2002)."""


@lru_cache
def prts_states(length: int, seed: int = 0) -> tuple[int, ...]:
    """Return one period of a pseudorandom ternary sequence, as velocities -1, 0 and 1.

    The seed is the offset into the published sequence, in states.
    """
    states = tuple(_digits(REGISTERS[length], length))
    begin = seed % length
    return states[begin:] + states[:begin]


def _digits(register: PrtsRegister, count: int) -> Iterator[int]:
    """Yield the register's feedback digits, mapping 2 to -1."""
    feedback, digits = register
    for _ in range(count):
        new = sum(a * b for a, b in zip(feedback, digits, strict=True)) % 3
        digits = (new, *digits[:-1])
        yield new - 3 if new == 2 else new  # noqa: PLR2004 - the digit that stands for -1


@lru_cache
def prts_positions(length: int, seed: int = 0) -> tuple[int, ...]:
    """Return the cumulative sum of the sequence before each state and after the last."""
    return tuple(accumulate(prts_states(length, seed), initial=0))


@lru_cache
def prts_extent(length: int) -> int:
    """Return the peak-to-peak range of the positions, which does not depend on the seed."""
    places = prts_positions(length)
    return max(places) - min(places)


class _Shape(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Base of the stimuli, which are encoded as `[tag, field, ...]`."""


class Prts(_Shape, frozen=True, tag="prts"):
    """A motion whose velocity is a repeated pseudorandom ternary sequence."""

    states: Annotated[Literal[80, 242], Meta(description="number of states per period")]
    state_s: Annotated[float, _seconds("duration of one state", minimum=0.01)]
    cycles: Annotated[int, Meta(ge=1, le=10_000, description="number of periods")]
    rise_s: RiseTime
    seed: Annotated[Seed, Meta(description="offset into the published sequence, in states")]

    @property
    def period_s(self) -> float:
        """Duration of one period."""
        return self.states * self.state_s

    @property
    def duration_s(self) -> float:
        """Time until rest, including the final velocity step after the last period."""
        return self.cycles * self.period_s + self.rise_s

    @property
    def speed_per_s(self) -> float:
        """Speed in a non-zero state, for a size of 1."""
        return 1.0 / (prts_extent(self.states) * self.state_s)

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:  # noqa: ARG002 - shared signature
        """Evaluate at a time since the start. The result lags the sequence by half a rise time."""
        index = int(time_s // self.state_s)
        last = self.cycles * self.states
        if time_s < 0.0 or index > last or time_s >= self.duration_s:
            return REST  # The sequence ends at its starting position.
        states = prts_states(self.states, self.seed)
        before = states[(index - 1) % self.states] if index else 0
        current = states[index % self.states] if index < last else 0
        since_s = time_s - index * self.state_s
        position_s = prts_positions(self.states, self.seed)[index % self.states] * self.state_s
        if since_s >= self.rise_s:
            moved, rate, acceleration = current * (since_s - 0.5 * self.rise_s), float(current), 0.0
        else:
            acceleration = (current - before) / self.rise_s
            rate = before + acceleration * since_s
            moved = before * (since_s - 0.5 * self.rise_s) + 0.5 * acceleration * since_s * since_s
        speed = self.speed_per_s
        return Moment(speed * (position_s + moved), speed * rate, speed * acceleration)


class RaisedCosine(_Shape, frozen=True, tag="raised-cosine"):
    """A move from 0 to 1 with a raised-cosine velocity, and optionally back."""

    out_s: Annotated[float, _seconds("duration of the outward movement")]
    hold_s: HoldTime

    @property
    def duration_s(self) -> float:
        """Time until rest."""
        return self.out_s if self.hold_s is None else 2.0 * self.out_s + self.hold_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """Evaluate at a time since the start."""
        return _out_and_back(time_s, self.out_s, self.hold_s, self._out, arithmetic)

    def _out(self, time_s: float, arithmetic: Arithmetic) -> Moment:
        return _raised_cosine(time_s, self.out_s, arithmetic)


class Ramp(_Shape, frozen=True, tag="ramp"):
    """A move from 0 to 1 at constant velocity, and optionally back."""

    ramp_s: Annotated[float, _seconds("ramp duration, the inverse of its velocity")]
    rise_s: RiseTime
    hold_s: HoldTime

    def __post_init__(self) -> None:
        """Raise ValueError if the ramp is too short to reach its velocity."""
        if self.rise_s > self.ramp_s:
            raise ValueError(f"a ramp of {self.ramp_s:g} s is shorter than its rise time")

    @property
    def out_s(self) -> float:
        """Duration of the outward move."""
        return self.ramp_s + self.rise_s

    @property
    def duration_s(self) -> float:
        """Time until rest."""
        return self.out_s if self.hold_s is None else 2.0 * self.out_s + self.hold_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """Evaluate at a time since the start."""
        return _out_and_back(time_s, self.out_s, self.hold_s, self._out, arithmetic)

    def _out(self, time_s: float, arithmetic: Arithmetic) -> Moment:
        rate = 1.0 / self.ramp_s
        acceleration = rate / self.rise_s
        if time_s < self.rise_s:
            return Moment(
                0.5 * acceleration * arithmetic.square(time_s), acceleration * time_s, acceleration
            )
        if time_s < self.ramp_s:
            return Moment(rate * (time_s - 0.5 * self.rise_s), rate, 0.0)
        remaining_s = self.out_s - time_s
        return Moment(
            1.0 - 0.5 * acceleration * arithmetic.square(remaining_s),
            acceleration * remaining_s,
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
        """Raise ValueError if the weights do not match the sines or the fades do not fit."""
        if self.weights and len(self.weights) != len(self.frequencies_hz):
            raise ValueError(
                f"{len(self.weights)} weights for {len(self.frequencies_hz)} sines; specify one "
                "weight per sine"
            )
        if 2.0 * self.fade_s > self.length_s:
            raise ValueError(f"a length of {self.length_s:g} s is too short to fade in and out")

    @property
    def duration_s(self) -> float:
        """Time until rest."""
        return self.length_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """Evaluate at a time since the start."""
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
        envelope = _out_and_back(
            time_s, self.fade_s, self.length_s - 2.0 * self.fade_s, self._fading, arithmetic
        )
        return Moment(
            envelope.value * value,
            envelope.value * rate + envelope.rate_per_s * value,
            envelope.value * acceleration
            + 2.0 * envelope.rate_per_s * rate
            + envelope.acceleration_per_s2 * value,
        )

    def _fading(self, time_s: float, arithmetic: Arithmetic) -> Moment:
        return _raised_cosine(time_s, self.fade_s, arithmetic)


@lru_cache
def sine_phases_rad(count: int, seed: int) -> tuple[float, ...]:
    """Return `count` random phases, or zeros if the seed is 0."""
    if seed == 0:
        return (0.0,) * count
    return tuple(2.0 * pi * 2.0**-64 * draw(seed, i, i, 0, PHASE) for i in range(count))


class Points(_Shape, frozen=True, tag="points"):
    """A smooth curve through equally spaced points, relative to the first point."""

    interval_s: Annotated[float, _seconds("interval between points", minimum=1e-4)]
    values: Annotated[
        tuple[Annotated[float, Meta(ge=-VALUE_MAX, le=VALUE_MAX)], ...],
        Meta(min_length=2, max_length=VALUES_MAX, description="values at the points"),
    ]

    @property
    def duration_s(self) -> float:
        """Time until rest."""
        return (len(self.values) - 1) * self.interval_s

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """Evaluate at a time since the start, by cubic interpolation (Catmull, Rom 1974).

        The slope at a point is the central difference of its neighbours, and 0 at both ends.
        """
        first, last = self._origin, len(self.values) - 1
        position = time_s / self.interval_s
        index = int(position)
        if time_s <= 0.0:
            return REST
        if index >= last:
            return Moment(self.values[last] - first, 0.0, 0.0)
        p0, p1 = self.values[index], self.values[index + 1]
        m0, m1 = self._slope(index), self._slope(index + 1)
        u = position - index
        c2, c3 = 3.0 * (p1 - p0) - 2.0 * m0 - m1, m0 + m1 - 2.0 * (p1 - p0)
        return Moment(
            (p0 - first) + u * (m0 + u * (c2 + u * c3)),
            (m0 + u * (2.0 * c2 + u * 3.0 * c3)) / self.interval_s,
            (2.0 * c2 + u * 6.0 * c3) / arithmetic.square(self.interval_s),
        )

    @property
    def _origin(self) -> float:
        return self.values[0]

    def _slope(self, index: int) -> float:
        """Return the slope at a point, as the change per interval."""
        if not 0 < index < len(self.values) - 1:
            return 0.0
        return 0.5 * (self.values[index + 1] - self.values[index - 1])


class AbsolutePoints(Points, frozen=True, tag="samples"):
    """Absolute values, joined by cubics that stay between neighbouring samples. For a wrench."""

    def at(self, time_s: float, arithmetic: Arithmetic = LIBM) -> Moment:
        """Evaluate at a time since the start, when the value steps to the first sample."""
        return Moment(self.values[0], 0.0, 0.0) if time_s == 0.0 else super().at(time_s, arithmetic)

    @property
    def _origin(self) -> float:
        return 0.0

    def _slope(self, index: int) -> float:
        """Limit the slope so that each cubic is monotone (Fritsch, Carlson 1980)."""
        if not 0 < index < len(self.values) - 1:
            return 0.0
        before = self.values[index] - self.values[index - 1]
        after = self.values[index + 1] - self.values[index]
        if before * after <= 0.0:
            return 0.0
        return copysign(min(0.5 * abs(before + after), 3.0 * abs(before), 3.0 * abs(after)), after)


def _out_and_back(
    time_s: float,
    out_s: float,
    hold_s: float | None,
    out: Callable[[float, Arithmetic], Moment],
    arithmetic: Arithmetic,
) -> Moment:
    """Evaluate a move to 1 and its mirrored return after `hold_s`; None omits the return."""
    if time_s <= 0.0:
        return REST
    if time_s < out_s:
        return out(time_s, arithmetic)
    if hold_s is None or time_s <= out_s + hold_s:
        return Moment(1.0, 0.0, 0.0)
    remaining_s = 2.0 * out_s + hold_s - time_s
    if remaining_s <= 0.0:
        return REST
    value, rate_per_s, acceleration_per_s2 = out(remaining_s, arithmetic)
    return Moment(value, -rate_per_s, acceleration_per_s2)


def _raised_cosine(time_s: float, out_s: float, arithmetic: Arithmetic) -> Moment:
    """Evaluate a move from 0 to 1 in `out_s` with a velocity proportional to 1 - cos."""
    angle_rad = 2.0 * pi * time_s / out_s
    return Moment(
        (angle_rad - arithmetic.sin(angle_rad)) / (2.0 * pi),
        (1.0 - arithmetic.cos(angle_rad)) / out_s,
        2.0 * pi * arithmetic.sin(angle_rad) / arithmetic.square(out_s),
    )


Stimulus = Prts | RaisedCosine | Ramp | Sines | Points | AbsolutePoints
"""Any stimulus. Each has `at(time_s)` and `duration_s`."""
