"""The stimuli of a test, as steps whose size the calibration chooses."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple, Self

from decmesh.generated_tests.control.robot import Posture, Robot, angle_deg
from decmesh.generated_tests.plan import Events, Settings
from decmesh.scenario.schema.units import Table, duration
from decmesh.scenario.ticks import ticks_for
from decmesh.verdict.records.allow_lists import LENIENT
from decmesh.verdict.records.kinds import WarningKind

TURN = "turn_deg"
"""Stands for `reference_deg` in a step, and counts from the reference of the test's posture."""
TIMES = "at_s", "duration_s", "every_s"
"""The keys that are written as whole ticks, so that no run has a note on their rounding."""
PUSH_OF_WEIGHT = 0.06


class Sized(float):
    """The largest value of a key. The calibration multiplies it by the size of its step."""


class Step(NamedTuple):
    """Events that one comment explains. Their times count from the step's start."""

    comment: str
    length_s: float
    events: Sequence[Table] = ()

    @property
    def has_size(self) -> bool:
        """Whether a smaller size changes it."""
        return any(isinstance(value, Sized) for event in self.events for value in event.values())

    def scaled(self, size: float) -> Self:
        """Return the step at a share of its size. At the size 0, it only waits."""
        if not size:
            return self._replace(events=())
        events = [
            each
            | {key: Sized(size * value) for key, value in each.items() if isinstance(value, Sized)}
            for each in self.events
        ]
        return self._replace(events=events)


class Theme(NamedTuple):
    """A test before its calibration."""

    name: str
    description: str
    posture: Posture
    steps: Sequence[Step]
    start_sign: int | None = 1
    """The side of the posture on which the joints start; None for the scenario's own start."""
    allow: tuple[WarningKind, ...] = LENIENT
    settings: Sequence[Settings] = ()
    margin: float = 2.0
    """The built-in law must pass this multiple of each size."""
    tracks: bool = False
    """Whether the joint of each step's first event gets limits on how far it moves."""
    keeps_torque_steps: bool = True
    """False with another tick, to which a promise on the torque's step does not apply."""

    def scaled(self, size: float) -> Self:
        """Return the test with all steps at a share of their size."""
        return self._replace(steps=[step.scaled(size) for step in self.steps])


def event(do: str, at_s: float = 0.0, **keys: Any) -> Table:
    """Return the table of an event."""
    return {"at_s": at_s, "do": do, **keys}


def push(robot: Robot, share: float = 1.0) -> Step:
    """Return a brief push on the trunk, and a second to react. A negative share is backward."""
    force_n = Sized(share * PUSH_OF_WEIGHT * robot.weight_n)
    pushing = event("push", segment=robot.trunk, force_n=force_n, duration_s=robot.fall_s / 3)
    return Step(f"A push {'forward' if share > 0 else 'backward'}.", 1.0, [pushing])


def move(joint: str, turn_deg: float, hold_s: float) -> Step:
    """Return a turn of a joint's reference away from that of the posture, and its return."""
    away = event("reference", joint=joint, turn_deg=Sized(turn_deg))
    back = event("reference", hold_s, joint=joint, turn_deg=Sized(0))
    return Step(f"{joint} moves, and returns.", 2 * hold_s, [away, back])


def wait(length_s: float) -> Step:
    """Return a time without events."""
    return Step("", length_s)


def timeline(robot: Robot, theme: Theme, tick_s: float) -> Iterator[Events]:
    """Yield the events of each step as a file states them."""
    start_s = 0.0
    for step in theme.steps:
        shifted = (each | {"at_s": each["at_s"] + start_s} for each in step.events)
        tables = [_written(robot, theme.posture, each, tick_s) for each in shifted]
        yield Events(step.comment, tables)
        start_s += step.length_s


def whole_ticks_s(time_s: float, tick_s: float) -> float:
    """Round a time up to whole ticks."""
    return duration(ticks_for(time_s, tick_s), tick_s)


def rounded(value: float, digits: int = 2) -> float:
    """Round to some significant digits, so that a file is easy to read."""
    return float(f"{value:.{digits}g}")


def _written(robot: Robot, posture: Posture, event: Table, tick_s: float) -> Table:
    table: Table = {}
    for key, value in event.items():
        if key == TURN:
            reference_deg = robot.reference_deg(posture, event["joint"]) + rounded(value)
            table["reference_deg"] = angle_deg(reference_deg)
        elif key in TIMES:
            table[key] = whole_ticks_s(value, tick_s)
        else:
            table[key] = rounded(value) if isinstance(value, float) else value
    return table
