"""The cause of missed deadlines and a sustainable rate, derived from the load of the host.

The first rule that applies gives the cause:

1. Stalls, if their time explains at least half of the misses.
2. Other processes, if they fill the cores together with a robot that would fit alone, and that has
   no realtime priority.
3. The robot, if it takes most of its cores, or of one core that it cannot leave.

Otherwise the cause is unknown. A lower rate adds delay, so it is named only if the robot is known
to be stable at it. The plant has no analysis of the loop, and names none. All functions are pure.
"""

import math
from collections.abc import Callable, Mapping
from typing import Literal, NamedTuple

from protocol.robot.loop_rates import loop_rate_hz, lowest_rate_hz, rate_text
from protocol.robot.scenario import Scenario

Cause = Literal["robot", "other-processes", "stalls", "unknown", "custom-code"]
"""Only the boards' traces show `custom-code`, so the analysis of the run finds that one."""

MISSED_SHARE_MAX = 0.01
"""A host holds a rate if at most this share of the deadlines is missed."""
FULL_SHARE = 0.7
"""Above this CPU share, processes that wake at the same time queue for longer than a period."""
SATURATED_SHARE = 0.85
"""Above this CPU share, the robot would miss deadlines on an idle host too."""
TARGET_SHARE = 0.55
"""The share of the free CPU time that the robot should need at the suggested rate."""
OTHER_SHARE_MIN = 0.1
PLANT_SHARE_MAX = 0.6
"""Above this share, the physics is the limit, and it does not depend on the boards' rate."""
FIXED_PART = 0.15
"""The part of the robot's CPU time that does not fall with the rate, such as the physics."""
CONTENDED_RATE_HZ = 125.0
"""A period must outlast two time slices of a competing process, of about 4 ms each."""


class HostLoad(NamedTuple):
    """The load of the plant's host during an interval. The field names are recorded keys."""

    cores: float
    """Usable cores, after CPU affinity and a container's quota."""
    robot_share: float
    """CPU time of the robot's processes, as a share of the usable cores."""
    busiest_share: float
    """The same for the busiest process, or for the processes that are pinned to one core."""
    other_share: float
    """CPU time of all other processes, as a share of the usable cores."""
    stalled_share: float
    """Share of the time that the hypervisor took, or in which the plant was suspended."""
    missed_share: float
    """Share of the deadlines that were missed, or of the time that the plant slipped."""
    unseen_boards: float
    """Number of running boards whose process was not found on this host."""
    priority: float
    """1 if the plant had realtime priority, else 0."""
    plant_share: float = 0.0
    """CPU time of the plant's main thread, as a share of one core."""


class Rates(NamedTuple):
    """The rate of a run and the limits for another one."""

    current_hz: float
    lowest_hz: float
    tick_hz: float


class Diagnosis(NamedTuple):
    """The cause of missed deadlines, and the advice for the user."""

    cause: Cause
    rate_hz: float | None
    """A stable rate that the host is expected to hold; None if there is none or it is unknown."""
    finding: str
    advice: str

    @property
    def text(self) -> str:
        """The finding and the advice in one line."""
        return f"{self.finding}; {self.advice}"


def rates_of(scenario: Scenario) -> Rates:
    """Return the rates of a realtime scenario."""
    return Rates(loop_rate_hz(scenario), lowest_rate_hz(scenario), 1.0 / scenario.run.tick_s)


def recorded_load(record: Mapping[str, float]) -> HostLoad | None:
    """Return the load in the plant's lag record; None if it was not measured or is invalid."""
    values = [record.get(name, math.nan) for name in HostLoad._fields]
    return HostLoad(*values) if all(0.0 <= value < 1e6 for value in values) else None  # noqa: PLR2004 - beyond any host


def cause_of(load: HostLoad) -> Cause:
    """Return the main cause of the misses."""
    if load.stalled_share > 0.0 and 2.0 * load.stalled_share >= load.missed_share:
        return "stalls"
    own = max(load.robot_share, load.busiest_share)
    contended = load.other_share >= OTHER_SHARE_MIN and own + load.other_share >= FULL_SHARE
    if contended and own < SATURATED_SHARE and not load.priority:
        return "other-processes"
    return "robot" if own >= FULL_SHARE else "unknown"


def sustainable_rate_hz(load: HostLoad, rates: Rates) -> float | None:
    """Estimate the highest valid rate that the host can hold; None if no rate would help."""
    cause = cause_of(load)
    if cause in ("unknown", "stalls") or load.plant_share > PLANT_SHARE_MAX:
        return None
    # A robot that skips periods would need more CPU time than it has used.
    needed = max(load.robot_share, load.busiest_share) / max(1.0 - load.missed_share / 2.0, 0.5)
    free = 1.0 if load.priority else max(1.0 - load.other_share, 1.0 - FULL_SHARE)
    factor = (TARGET_SHARE * free / max(needed, 1e-3) - FIXED_PART) / (1.0 - FIXED_PART)
    limit_hz = rates.current_hz * min(factor, 0.99)
    if cause == "other-processes":  # Time slices matter here, more than the CPU share.
        limit_hz = min(max(limit_hz, rates.current_hz / 4.0), CONTENDED_RATE_HZ)
    if limit_hz <= 0.0:
        return None
    rate_hz = rates.tick_hz / math.ceil(rates.tick_hz / limit_hz - 1e-9)
    return rate_hz if rate_hz >= rates.lowest_hz * (1.0 - 1e-9) else None


def diagnose(
    load: HostLoad, rates: Rates, is_stable_at: Callable[[float], bool | None] = lambda _hz: None
) -> Diagnosis:
    """Return the cause of the misses, the suggested rate, and both in words."""
    cause, rate_hz = cause_of(load), sustainable_rate_hz(load, rates)
    stable, lower = rate_hz is not None and is_stable_at(rate_hz), None
    if stable is None:
        lower = "a lower --rate at which the robot is stable"
    elif stable and rate_hz:
        lower = f"--rate {rate_text(rate_hz)}"
    advice = _advice(cause, load, lower)
    if unseen := round(load.unseen_boards):
        boards = "1 board was" if unseen == 1 else f"{unseen} boards were"
        advice += f" (measured on the plant's host, where {boards} not found)"
    return Diagnosis(cause, rate_hz if stable else None, _finding(cause, load), advice)


def _finding(cause: Cause, load: HostLoad) -> str:
    cores = f"{load.cores:.3g} {'core' if load.cores == 1.0 else 'cores'}"
    robot, other = f"{load.robot_share:.0%}", f"{load.other_share:.0%}"
    if cause == "stalls":
        return f"the machine stalled for {load.stalled_share:.1%} of the time"
    if cause == "other-processes":
        return f"other processes take {other} of {cores}, and the robot {robot}"
    if cause == "unknown":
        return f"no cause was measured, as the robot takes {robot} of {cores} and others {other}"
    share = f"{min(load.robot_share, 1.0):.0%} of {cores}"
    if load.robot_share < FULL_SHARE:
        share += f" ({min(load.busiest_share, 1.0):.0%} of the busiest)"
    also = f", and other processes {other}" if load.other_share >= OTHER_SHARE_MIN else ""
    return f"the robot itself takes {share}{also}"


def _advice(cause: Cause, load: HostLoad, lower: str | None) -> str:
    if cause == "stalls":
        return "a lower rate does not prevent stalls, so check the hypervisor and power management"
    if cause == "unknown":
        return "look for short stalls, or for a board that blocks"
    if cause == "robot" and load.plant_share > PLANT_SHARE_MAX:
        return "the plant is the limit, so raise run.tick_ms, lower run.substeps or use lockstep"
    if cause == "robot":
        return f"try {lower}" if lower else "no stable rate is low enough, so use lockstep"
    return "stop them, or try --realtime-priority" + (f" or {lower}" if lower else "")
