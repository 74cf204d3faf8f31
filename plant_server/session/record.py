"""What a run leaves behind: a record of every tick, and how it ended."""

from typing import NamedTuple

from plant_server.body.foot_state import FootState
from protocol.robot.events import Event

COMPLETE = "complete"
FELL = "fell"
DIVERGED = "diverged"
STOPPED = "stopped"
CUT_OFF = "cut off"
"""The endings of a run: it had its ticks, the body fell, its integration gave what is no motion of
it, it had to stop; its recording does not say how it ended (`endings` has what each means)."""
BY_ITSELF = (COMPLETE, FELL, DIVERGED)
"""Those that follow from what the run was."""


NO_MOTION = (
    "the motion is too fast for the integration step, so the last ticks are not physical; "
    "increase run.substeps"
)


class TickRecord(NamedTuple):
    """One tick as it happened: state before it, torques applied in it, and what boards said."""

    tick: int
    angles_rad: tuple[float, ...]
    rates_rad_s: tuple[float, ...]
    torques_nm: tuple[float, ...]
    answers: tuple[bytes, ...]
    """Torque frames, from the ground up; empty where there was no board."""
    events: tuple[Event, ...]
    """Commands that took effect, boards that came, went and failed, verdicts."""
    foot: FootState | None = None
    """None unless the foot is free."""


class TickWallTimes(NamedTuple):
    """When a tick happened, on the monotonic clock of the plant's machine."""

    opened_ns: int
    """Before the observations went out."""
    answered_ns: tuple[int, ...]
    """When the answer of each board was taken; 0: it did not answer."""
    closed_ns: int
    """After the last answer, before the body moved on."""


class UndrivenJoint(NamedTuple):
    """A joint that nobody drove when the run ended."""

    joint: str
    since_tick: int
    how: str
    """What it did meanwhile: "limp", "braked" or "passive"."""
    has_board: bool
    """A board had been put in, but had not driven yet."""


class Outcome(NamedTuple):
    """How a run ended: the state after its last tick, and why it was the last."""

    tick: int
    angles_rad: tuple[float, ...]
    rates_rad_s: tuple[float, ...]
    ending: str
    """`COMPLETE`, `FELL`, `DIVERGED`, `STOPPED`, or why else it was cut short."""
    wall_s: float
    """Wall time from the release of the body to the end."""
    undriven: tuple[UndrivenJoint, ...] = ()
    foot: FootState | None = None
    """None unless the foot is free."""

    @property
    def stored(self) -> tuple[object, ...]:
        """The fields for spools and digests, which omit a fixed foot."""
        return self[:-1] if self.foot is None else self


def last_line(outcome: Outcome, tick_s: float) -> str:
    """How a run ended that has not had all its ticks, in words."""
    at = f"{outcome.ending} at {outcome.tick * tick_s:.2f} s"
    if outcome.ending == DIVERGED:
        return f"{at}: {NO_MOTION}"
    if outcome.ending != FELL:
        return outcome.ending
    sentences = [at]
    for joint, since_tick, how, has_board in outcome.undriven:
        lacked = "not been driven" if has_board else "had no board"
        sentences.append(f"{joint} had {lacked} since {since_tick * tick_s:.2f} s and was {how}")
    return "; ".join(sentences)
