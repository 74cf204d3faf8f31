"""Whether a run has returned to the fault-free motion, and its early end if it has.

Most outages leave no trace, and a longer run would repeat the fault-free one. A recovery counts
only after the last event, when the fault-free robot has no large movement left to make, and if the
future follows from the motion: requirements cover the whole run, and custom code or firmware can
hide state. With two legs, the motion includes the feet and the sideways sway (`stance`).
"""

from math import ceil, radians

import numpy as np
from numpy.typing import ArrayLike

from decmesh.evaluation.stance import STANCE_TOLERANCES, stance_states
from decmesh.metrics.injected.obstacles import INCIDENTAL
from decmesh.recording.trajectory import Simulation, Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.tabular.columns import Floats
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records import gates
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import RunWarning
from plant_server.session.record import CUT_OFF
from protocol.robot.scenario import Scenario
from protocol.robot.states import State

Checkpoints = tuple[tuple[float, ...], ...]
"""The joint angles, joint rates and any `stance_states` of the fault-free run, per `INTERVAL_S`."""
INTERVAL_S, MATCHES = 0.125, 8
"""A run has recovered if this many consecutive checkpoints match, which takes a second."""
ANGLE_RAD, RATE_RAD_S = radians(1.5), radians(15.0)
"""The largest differences that match. Another order of elections causes nearly as much."""
REMAINING_RAD = radians(5.0)
"""The fault-free robot has done its task when no joint will move further than this."""


def trial_warnings(analysis: RunAnalysis) -> list[RunWarning]:
    """Return the warnings of a run, except those about faults that the search placed in vain."""
    return analysis.warnings_except(INCIDENTAL)


def can_end_early(scenario: Scenario) -> bool:
    """Return whether runs of a scenario may end when they have recovered."""
    return CustomCode.of(scenario).is_built_in and not scenario.requirements


def checkpoints(run: Trajectory) -> Checkpoints:
    """Sample the fault-free run."""
    return tuple(map(tuple, np.round(_states(run), 6).tolist()))


def deviates(run: Trajectory, expected: Checkpoints) -> bool:
    """Return whether a run differs from the fault-free one in its last second."""
    states = _states(run)[: len(expected)]
    last = slice(max(len(states) - MATCHES, 0), len(states))
    return bool(expected) and not _matches(states[last], expected[last], _tolerances(run.scenario))


def has_recovered(analysis: RunAnalysis, end_tick: int, expected: Checkpoints) -> bool:
    """Return whether a run whose added faults end at `end_tick` has recovered by its end."""
    run = analysis.trajectory
    last = run.end_tick // _interval_ticks(run.scenario)
    quiet = _first_checkpoint(run.scenario, end_tick, expected) + MATCHES - 1 <= last
    return quiet and not deviates(run, expected) and _is_settled(analysis)


def run_until_recovered(
    simulation: Simulation, end_tick: int, expected: Checkpoints
) -> RunAnalysis:
    """Continue a run whose added faults end at `end_tick`. An early end is `CUT_OFF`."""
    scenario = simulation.scenario
    interval = _interval_ticks(scenario)
    plant = simulation.plant
    matches, joints = 0, slice(2 * len(scenario.boards))
    tolerances = _tolerances(scenario)[joints]
    number = _first_checkpoint(scenario, end_tick, expected)
    while number < len(expected):
        # No recovery can be complete before the last of these checkpoints.
        end = min(number + max(MATCHES - matches, 1), len(expected))
        states = simulation.joint_states(range(number * interval, end * interval, interval))
        if plant.over:
            break
        for state, checkpoint in zip(states, expected[number:end], strict=True):
            matches = matches + 1 if _matches(state, checkpoint[joints], tolerances) else 0
        number = end
        if matches == MATCHES:
            simulation.run_until(plant.tick + 1)
            if plant.over:
                break
            analysis = RunAnalysis(simulation.trajectory(plant.outcome(0.0, CUT_OFF)))
            if deviates(analysis.trajectory, expected):  # Only the joints have matched.
                matches = 0
            elif _is_settled(analysis):
                return analysis
    return RunAnalysis(simulation.finish(), follow_up=FollowUpPolicy.REQUIREMENTS)


def _first_checkpoint(scenario: Scenario, end_tick: int, expected: Checkpoints) -> int:
    """Return the number of the first checkpoint that counts towards a recovery."""
    quiet_tick = max([end_tick, *scenario.event_ticks])
    angles_rad = np.array(expected)[:, : len(scenario.boards)]
    moving = np.flatnonzero(np.abs(angles_rad - angles_rad[-1]).max(axis=1) > REMAINING_RAD)
    return max(quiet_tick // _interval_ticks(scenario), int(moving.max(initial=0))) + 1


def _interval_ticks(scenario: Scenario) -> int:
    return ceil(INTERVAL_S / scenario.run.tick_s)


def _states(run: Trajectory) -> Floats:
    interval = _interval_ticks(run.scenario)
    stance = [] if not run.scenario.has_two_legs else [stance_states(run, interval)]
    return np.hstack([run.angles_rad[::interval], run.rates_rad_s[::interval], *stance])


def _tolerances(scenario: Scenario) -> Floats:
    joints = np.repeat([ANGLE_RAD, RATE_RAD_S], len(scenario.boards))
    return joints if not scenario.has_two_legs else np.concatenate([joints, STANCE_TOLERANCES])


def _matches(state: Floats, expected: ArrayLike, tolerances: Floats) -> bool:
    return bool((np.abs(state - np.asarray(expected)) < tolerances).all())


def _is_settled(analysis: RunAnalysis) -> bool:
    """Return whether all boards run normally, since a balanced body stands briefly without one."""
    run = analysis.trajectory
    running = np.all(run.state[-1, run.scenario.built_in] == State.RUNNING.value)
    return bool(running) and not any(
        gates.RECOVERY.counts(Reason.of(warning)) for warning in trial_warnings(analysis)
    )
