"""Whether a robot fell because a joint without a board was limp. It affects no verdict.

A repeat in which such joints are braked decides. If the robot fell at 2 s, the limp joints are
blamed only if the repeat still stands at 5 s. Custom code and long runs get no repeat. For them, a
limp joint is blamed if it lacked its board within the last 3 s before the fall.
"""

from typing import Any, NamedTuple

from msgspec.structs import replace

from decmesh.metrics.injected.faults import outages
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.repeats import repeat_simulation
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.follow_up_policy import can_follow
from decmesh.verdict.rules.fall_cause import RECENT_S
from protocol.robot.scenario import ConflictError, Scenario, ScenarioError

POSTPONED_S = 3.0
"""A robot that stands so much longer with brakes has another reason if it falls after all."""
REPEATED_TICKS_MAX = 120_000
"""A hint is not worth the wait for a longer repeat."""


class Fall(NamedTuple):
    """A fall or a collapse, in a run or in its follow-up."""

    time_s: float
    limp_joints: tuple[str, ...]
    """The joints that were limp without a board at any time before it."""
    is_after_outage: bool
    """Whether one of them was within the last `RECENT_S`."""

    def is_prevented(self, with_brakes: Fall | None) -> bool:
        """Return whether brakes prevent this fall, given the fall of a repeat with them."""
        return with_brakes is None or with_brakes.time_s > self.time_s + POSTPONED_S


def fall_of(metrics: RunMetrics, follow_up: FollowUp | None = None) -> Fall | None:
    """Return the fall of a run, or else that of its follow-up."""
    run = metrics.trajectory
    if metrics.fell:
        time_s = metrics.ended_s
    elif follow_up is not None and follow_up.fell:
        time_s = metrics.simulated_s + follow_up.simulated_s
    else:
        return None
    limp = limp_joints(run.scenario)
    ends_s = [
        (outage.joint, outage.end_tick * run.tick_s if outage.end_tick < run.end_tick else time_s)
        for outage in outages(run)
        if outage.joint in limp and outage.first_tick * run.tick_s < time_s
    ]
    absent = {joint for joint, _ in ends_s}
    is_recent = any(time_s - end_s <= RECENT_S for _, end_s in ends_s)
    return Fall(time_s, tuple(joint for joint in limp if joint in absent), is_recent)


def limp_joints(scenario: Scenario) -> list[str]:
    """Return the joints that are limp whenever they have no board."""
    return [board.joint for board in scenario.boards if board.unattended.how == "limp"]


def with_brakes(scenario: Scenario) -> Scenario:
    """Return a scenario whose limp joints are braked instead."""
    boards = tuple(
        replace(board, unattended=replace(board.unattended, how="braked"))
        if board.unattended.how == "limp"
        else board
        for board in scenario.boards
    )
    return replace(scenario, boards=boards)


def joints_to_brake(
    metrics: RunMetrics, facts: dict[str, Any], follow_up: FollowUp | None, *, may_repeat: bool
) -> tuple[str, ...]:
    """Return the limp joints that made a run fall. Custom code is never executed again."""
    run, fall = metrics.trajectory, fall_of(metrics, follow_up)
    if fall is None or not fall.limp_joints:
        return ()
    suspects = fall.limp_joints if fall.is_after_outage else ()
    ticks = round((fall.time_s + POSTPONED_S) / run.tick_s)
    is_quick = (
        ticks <= REPEATED_TICKS_MAX
        and can_follow(run.scenario)
        and CustomCode.of(run.scenario).is_built_in
    )
    if not (may_repeat and is_quick):
        return suspects
    try:
        scenario = continuation(run, facts, max(ticks, run.scenario.run.ticks))
        repeat = repeat_simulation(with_brakes(scenario)).until(ticks)
    except ConflictError, ScenarioError, OSError:
        return suspects
    return fall.limp_joints if fall.is_prevented(fall_of(RunMetrics(repeat))) else ()
