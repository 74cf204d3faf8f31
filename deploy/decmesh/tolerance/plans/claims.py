"""Claims of the form `KIND [PARTS]=LIMIT`: the kinds of faults, and the units of their limits."""

import re
from collections.abc import Callable, Mapping
from functools import partial
from math import degrees, inf, isfinite
from typing import Literal, NamedTuple

from decmesh.failure import FailedError
from decmesh.option_names import spelled
from decmesh.scenario.messages.pasted_text import plain_syntax
from decmesh.scenario.settings import hint
from decmesh.tolerance.plans.kinds import (
    FAULT_KINDS,
    IMPAIRMENT_KINDS,
    FaultTraits,
    ImpairmentTraits,
)
from protocol.process.durations import seconds
from protocol.process.exit_codes import ExitCode
from protocol.process.shares import fraction
from protocol.robot.sensors import FAULTS, OK, SENSORS, SHIFTS, FaultKind, SensorName

Unit = Literal[
    "duration", "time", "probability", "share", "force",
    "angle", "rate", "acceleration", "torque", "torque rate", "length", "speed",
]  # fmt: skip
PERMANENT = "permanent"
"""The limit of an outage that never ends."""
HEALING_S = 1.0
"""A permanent claim includes outages of up to this duration, because a heal can do harm too."""


class ClaimError(FailedError):
    """An invalid claim. Its parts allow a message that names a file instead of the option."""

    claim: str
    problem: str


class Scale(NamedTuple):
    """The notation and the range of a limit. Values are in SI units, with angles in degrees."""

    parse: Callable[[str], float]
    example: str
    highest: float
    highest_text: str


def _units(factors: Mapping[str, float]) -> Callable[[str], float]:
    """Return a parser for a number with one of these units. It raises ValueError."""

    def parse(text: str) -> float:
        match = re.fullmatch(r"([-+]?[0-9]*\.?[0-9]+(?:e[-+]?[0-9]+)?) ?(.*)", text)
        if match is None or match[2] not in factors:
            raise ValueError(text)
        return float(match[1]) * factors[match[2]]

    return parse


SCALES: dict[Unit, Scale] = {
    "duration": Scale(seconds, "100ms", 600.0, "600s"),
    "time": Scale(partial(seconds, is_short=True), "5ms", 600.0, "600s"),
    "probability": Scale(fraction, "20%", 1.0, "100%"),
    "share": Scale(fraction, "50%", 1.0, "100%"),
    "angle": Scale(_units({"deg": 1.0, "°": 1.0, "rad": degrees(1.0)}), "2deg", 180.0, "180deg"),
    "rate": Scale(
        _units({"deg/s": 1.0, "°/s": 1.0, "rad/s": degrees(1.0)}), "0.1deg/s", 180.0, "180deg/s"
    ),
    "acceleration": Scale(
        _units({"deg/s2": 1.0, "rad/s2": degrees(1.0)}), "1deg/s2", 2e3, "2000deg/s2"
    ),
    "torque": Scale(_units({"Nm": 1.0}), "5Nm", 1e3, "1000Nm"),
    "torque rate": Scale(_units({"Nm/s": 1.0}), "1Nm/s", 1e3, "1000Nm/s"),
    "length": Scale(_units({"mm": 1e-3, "cm": 0.01, "m": 1.0}), "2cm", 0.3, "30cm"),
    "speed": Scale(_units({"mm/s": 1e-3, "cm/s": 0.01, "m/s": 1.0}), "1mm/s", 0.3, "30cm/s"),
    "force": Scale(_units({"N": 1.0, "kN": 1e3}), "30N", 10_000.0, "10kN"),
}


class ClaimTraits(NamedTuple):
    """One kind of claim: the unit of its limit, and the faults that it covers."""

    unit: Unit
    faults: tuple[str, ...]
    """Keys of `FAULT_KINDS`; empty for an impairment."""
    impairment: str | None
    """A key of `IMPAIRMENT_KINDS`."""
    sensors: tuple[SensorName, ...]
    """The sensors that its faults hit."""
    sensor_fault: FaultKind | None
    """Their one fault type, whether or not a board can detect it; None for those of the table."""

    @property
    def fault_traits(self) -> list[FaultTraits]:
        """The properties of its faults."""
        return [FAULT_KINDS[kind] for kind in self.faults]

    @property
    def impairment_traits(self) -> ImpairmentTraits | None:
        """The properties of its impairment."""
        return IMPAIRMENT_KINDS[self.impairment] if self.impairment else None

    @property
    def has_parts(self) -> bool:
        """Whether a claim can select parts. The other faults hit all links at once."""
        return any(not fault.has_one_target for fault in self.fault_traits)

    @property
    def can_be_permanent(self) -> bool:
        """Whether its faults are single outages."""
        return self.unit == "duration" and not any(fault.repeats for fault in self.fault_traits)


def _timed(unit: Unit, *faults: str) -> ClaimTraits:
    return ClaimTraits(unit, faults, None, (), None)


def _impaired(unit: Unit, impairment: str) -> ClaimTraits:
    return ClaimTraits(unit, (), impairment, (), None)


def _sensor_outage(sensors: tuple[SensorName, ...], fault: FaultKind | None) -> ClaimTraits:
    return ClaimTraits("duration", ("sensor",), None, sensors, fault)


def _shifted(unit: Unit, fault: str, *sensors: SensorName) -> ClaimTraits:
    """The sensors of one claim must have the unit of its limit."""
    return ClaimTraits(unit, (fault,), None, sensors, None)


_OUTAGE_SENSORS: tuple[SensorName, ...] = ("encoder", "gyroscope", "imu", "roll")
KINDS = {
    "cut": _timed("duration", "cut", "one-way"),
    "one-way": _timed("duration", "one-way"),
    "cut-all": _timed("duration", "cut-all"),
    "flap": _timed("duration", "flap"),
    "unplug": _timed("duration", "unplug"),
    "loss": _impaired("probability", "loss"),
    "bursts": _impaired("probability", "bursts"),
    "duplicate": _impaired("probability", "duplicate"),
    "reorder": _impaired("probability", "reorder"),
    "corrupt": _impaired("probability", "corrupt"),
    "delay": _timed("time", "delay"),
    "jitter": _impaired("time", "jitter"),
    "motor": _timed("duration", "motor-off", "motor-stuck"),
    "motor-off": _timed("duration", "motor-off"),
    "motor-stuck": _timed("duration", "motor-stuck"),
    "motor-jammed": _timed("duration", "motor-jammed"),
    "motor-weak": _timed("share", "motor-weak"),
    "sensor": _sensor_outage(SENSORS, None),
    **{sensor: _sensor_outage((sensor,), None) for sensor in _OUTAGE_SENSORS},
    **{
        f"sensor-{fault}": _sensor_outage(SENSORS, fault)
        for fault in FAULTS
        if fault not in (OK, *SHIFTS)
    },
    "sensor-offset": _shifted("angle", "offset", "encoder", "imu", "roll"),
    "encoder-offset": _shifted("angle", "offset", "encoder"),
    "imu-offset": _shifted("angle", "offset", "imu"),
    "roll-offset": _shifted("angle", "offset", "roll"),
    "sensor-drift": _shifted("rate", "drift", "encoder", "imu", "roll"),
    "encoder-drift": _shifted("rate", "drift", "encoder"),
    "imu-drift": _shifted("rate", "drift", "imu"),
    "gyroscope-offset": _shifted("rate", "offset", "gyroscope"),
    "roll-drift": _shifted("rate", "drift", "roll"),
    "gyroscope-drift": _shifted("acceleration", "drift", "gyroscope"),
    "torque-offset": _shifted("torque", "offset", "torque"),
    "torque-drift": _shifted("torque rate", "drift", "torque"),
    "foot-offset": _shifted("length", "offset", "foot"),
    "foot-drift": _shifted("speed", "drift", "foot"),
    "push": _timed("force", "push"),
}
ALIASES = {
    "burst": "bursts",
    **{fault: f"motor-{fault}" for fault in ("weak", "jammed")},
    **{
        fault: f"sensor-{fault}"
        for fault in ("garbage", "slow", "delayed", "intermittent", "offset", "drift")
    },
}
"""The names in the list of untested faults that belong to only one kind."""


class Claim(NamedTuple):
    """The claim that a robot tolerates every fault of one kind, up to a limit."""

    kind: str
    limit: float
    """In SI units with angles in degrees, or a share from 0 to 1. Infinite if `is_permanent`."""
    text: str
    """The claim as the user wrote it."""
    parts: str | None = None
    """A pattern for the names of its parts; None for all parts."""

    @property
    def traits(self) -> ClaimTraits:
        """The properties of the kind."""
        return KINDS[self.kind]

    @property
    def unit(self) -> Unit:
        """The meaning of the limit."""
        return self.traits.unit

    @property
    def is_permanent(self) -> bool:
        """Whether it includes outages that never end."""
        return self.limit == inf

    @property
    def finite_limit(self) -> float:
        """The limit, or for a permanent claim that of its outages that end."""
        return HEALING_S if self.is_permanent else self.limit


def parse_claim(text: str) -> Claim:
    """Parse e.g. `cut=100ms` or `unplug left_*=permanent`. Raises `FailedError`."""
    key, equals, limit = (part.strip() for part in plain_syntax(text).partition("="))
    if not equals:
        raise invalid_claim(text, "expected KIND=LIMIT, e.g. cut=100ms or loss=20%")
    key = " ".join(key.split())
    name, _, parts = key.partition(" ")
    if (kind := ALIASES.get(name, name)) not in KINDS:
        raise invalid_claim(text, f"unknown kind of fault {name!r}; {_kind_hint(name)}")
    if parts and not KINDS[kind].has_parts:
        raise invalid_claim(text, f"{name} hits all links at once; remove {parts!r}")
    return Claim(kind, _parse_limit(limit, KINDS[kind], key, text), f"{key}={limit}", parts or None)


def _parse_limit(limit: str, traits: ClaimTraits, key: str, text: str) -> float:
    scale = SCALES[traits.unit]
    example = f"{key}={scale.example}"
    if limit == PERMANENT and traits.can_be_permanent:
        return inf
    if limit == PERMANENT:
        problem = f"only a cut or an outage of a board, sensor or motor can be {PERMANENT}"
        raise invalid_claim(text, f"{problem}; give a limit, e.g. {example}")
    if traits.can_be_permanent:
        example += f" or {key}={PERMANENT}"
    try:
        value = float(f"{scale.parse(limit):.12g}")
    except ValueError as error:
        raise invalid_claim(text, f"invalid limit {limit!r}; expected e.g. {example}") from error
    if traits.unit == "share":
        valid, allowed = 0.0 <= value < 1.0, "from 0% to less than 100%"
    else:
        valid, allowed = 0.0 < value <= scale.highest, f"above 0 and up to {scale.highest_text}"
    if not (valid and isfinite(value)):
        fix = f"use a value {allowed}, e.g. {example}"
        raise invalid_claim(text, f"the limit is out of range; {fix}")
    return value


def _kind_hint(name: str) -> str:
    if {f"motor-{name}", f"sensor-{name}"} <= KINDS.keys():
        return f"choose motor-{name} or sensor-{name}"
    return hint(name, list(KINDS))


def invalid_claim(text: str, problem: str) -> ClaimError:
    """Return the error for a claim."""
    error = ClaimError(ExitCode.BAD_INPUT, f"{spelled('--tolerate', repr(text))}: {problem}")
    error.claim, error.problem = text, problem
    return error
