"""The results of a run: a record of each tick, and the outcome."""

from collections.abc import Iterable
from typing import NamedTuple

from plant_server.body.foot_state import FootState
from plant_server.body.stance import Stance
from protocol.robot.events import Event

COMPLETE = "complete"
FELL = "fell"
DIVERGED = "diverged"
STOPPED = "stopped"
CUT_OFF = "cut off"
"""The termination reasons. `termination.RUN_ENDS` describes each of them."""
NATURAL_ENDINGS = (COMPLETE, FELL, DIVERGED)
"""The reasons that follow from the simulation itself rather than from an interruption."""


DIVERGENCE_HINT = (
    "the motion is too fast for the integration step, so the last ticks are not physical; "
    "increase run.substeps"
)


class TickRecord(NamedTuple):
    """One tick: the state before it, the applied torques, the boards' replies and the events."""

    tick: int
    angles_rad: tuple[float, ...]
    rates_rad_s: tuple[float, ...]
    torques_nm: tuple[float, ...]
    answers: tuple[bytes, ...]
    """Torque frames, from the ground up; empty where there was no board."""
    events: tuple[Event, ...]
    """Applied commands, admissions, departures, faults and other events of the tick."""
    foot: FootState | None = None
    """None unless the body is planar and its foot is free."""
    stance: Stance | None = None
    """None unless the body has two legs."""


class TickWallTimes(NamedTuple):
    """The wall times of a tick, on the monotonic clock of the plant's host."""

    opened_ns: int
    """The time before the observations were sent."""
    answered_ns: tuple[int, ...]
    """The time at which each board's reply was accepted; 0 if there was none."""
    closed_ns: int
    """The time after the last reply and before the integration."""


class UndrivenJoint(NamedTuple):
    """A joint that no board was driving when the run ended."""

    joint: str
    since_tick: int
    how: str
    """The joint's mode: "limp", "braked" or "passive"."""
    has_board: bool
    """Whether it had a board that was still syncing or, in fail-operational mode, had stopped."""


class Outcome(NamedTuple):
    """The state after the last tick of a run, and the termination reason."""

    tick: int
    angles_rad: tuple[float, ...]
    rates_rad_s: tuple[float, ...]
    ending: str
    """`COMPLETE`, `FELL`, `DIVERGED`, `STOPPED`, or another reason for an early end."""
    wall_s: float
    """Wall time from the release of the body to the end."""
    undriven: tuple[UndrivenJoint, ...] = ()
    foot: FootState | None = None
    stance: Stance | None = None
    """As in `TickRecord`."""

    @property
    def stored(self) -> tuple[object, ...]:
        """The fields for spools and digests, which omit a fixed foot."""
        return (*self[:-2], *stored_feet(self))


def stored_feet(state: TickRecord | Outcome) -> tuple[tuple[float, ...], ...]:
    """Return the optional last field of a stored record: the free foot, or the stance as a row."""
    if state.stance is not None:
        return (state.stance.row,)
    return () if state.foot is None else (state.foot,)


def last_line(outcome: Outcome, tick_s: float) -> str:
    """Describe why a run ended before its last tick."""
    at = f"{outcome.ending} at {outcome.tick * tick_s:.2f} s"
    if outcome.ending == DIVERGED:
        return f"{at}: {DIVERGENCE_HINT}"
    if outcome.ending != FELL:
        return outcome.ending
    return "; ".join([at, *undriven_clauses(outcome.undriven, tick_s)])


def undriven_clauses(undriven: Iterable[UndrivenJoint], tick_s: float) -> list[str]:
    """Describe each joint that no board was driving when the body fell."""
    clauses = []
    for joint, since_tick, mode, has_board in undriven:
        lacked = "not been driven" if has_board else "had no board"
        clauses.append(f"{joint} had {lacked} since {since_tick * tick_s:.2f} s and was {mode}")
    return clauses
