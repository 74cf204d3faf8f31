"""The cost that tuning minimises. Every candidate has one, and lower is always better.

    cost                candidate
    below FELL          does not fall: time-weighted mean deviation in degrees, times any penalties
    FELL to 2 FELL      falls, collapses, diverges or has a controller fault; later is better
    UNSTABLE and above  is linearly unstable and is not simulated; slower growth is better

The deviation is |controlled variable - reference| + RATE_S |joint rate|, summed over the joints.
Weighting it with time (the ITAE criterion) favours a short settling time, but unlike a settling
time it is defined for a body that never settles. The rate term penalises oscillation.
"""

from math import inf, isfinite, log1p
from typing import NamedTuple

import numpy as np

from decmesh.metrics.posture.foot_margin import sole_of
from decmesh.prediction.loop.closed_loop import ClosedLoop, if_computable, unsupported
from decmesh.prediction.loop.damping import growth_at_margin_per_s
from decmesh.recording.trajectory import Simulation, Trajectory
from decmesh.scenario.lengthening import lengthened
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.detection import posture_warnings
from module_agent.firmware.config import board_config, extra_features
from plant_server.body.mujoco_profiler import profiler_paused
from plant_server.session.record import COMPLETE
from protocol.robot.event_properties import properties_of
from protocol.robot.events import BoardFault
from protocol.robot.gains import with_upright_gains
from protocol.robot.scenario import Scenario

FELL, UNSTABLE, INVALID = 1e4, 3e4, 1e5
RATE_S = 0.25
SOLE_SHARE = 0.8
"""Using more than this fraction of the sole is penalised, to leave a margin for disturbances."""
PENALTY = 20.0
"""Relative cost of a missing gain margin or a lost posture, and the weight of the sole's excess."""
TRIAL_S, AFTER_EVENT_S, TRIAL_MAX_S = 6.0, 4.0, 30.0
"""A trial lasts until some time after the last event, within these limits."""
STATES_MAX = 300
"""Above this size, simulating is cheaper than computing eigenvalues."""
PYTHON_WORK, RESOLVE_WORK, STATES_SQUARED_PER_WORK = 5, 200, 12
"""Work estimates. The unit is one tick of one C board with its share of the plant."""


class Evaluation(NamedTuple):
    """The cost of a candidate, and the work spent on it."""

    cost: float
    work: int
    """The work is estimated, not timed, so that a search does not depend on the machine's speed."""


def evaluate(scenario: Scenario, to_beat: float = inf) -> Evaluation:
    """Screen a candidate with the linear model, then simulate it if it is stable.

    A cost of at least `to_beat` may omit penalties.
    """
    trial, work = _trial(scenario), RESOLVE_WORK * len(scenario.boards)
    if (loop := screening_loop(scenario)) is not None:
        solve_work = len(loop.modes) * loop.states**2 // STATES_SQUARED_PER_WORK
        growth_per_s = loop_growth_per_s(loop)
        work += solve_work * (1 if growth_per_s >= 0.0 else 4)
        if growth_per_s >= 0.0:
            return Evaluation(min(UNSTABLE + log1p(growth_per_s), INVALID), work)
    run = simulate(trial, trial_s(scenario))
    work += run.ticks * tick_work(trial)
    if (fall_cost := _fall_cost(run)) is not None:
        return Evaluation(fall_cost, work)
    if to_beat <= (least_cost := _deviation_deg(run)) < FELL:
        return Evaluation(least_cost, work)
    penalty = 1.0
    if loop is not None and (at_margin_per_s := loop_growth_per_s(loop, at_margin=True)) >= 0.0:
        penalty += PENALTY * (1.0 + log1p(at_margin_per_s))
    return Evaluation(run_cost(run, penalty), work)


def screening_loop(scenario: Scenario) -> ClosedLoop | None:
    """Return the linear model, or None if there is none or simulating is cheaper."""
    loop = ClosedLoop(with_upright_gains(scenario))
    return loop if unsupported(scenario) is None and loop.states <= STATES_MAX else None


def _trial(scenario: Scenario) -> Scenario:
    """Near upright, fixed gains match automatic ones, and they allow the faster C boards."""
    custom = any(board.controller is not None for board in scenario.boards)
    return scenario if custom else with_upright_gains(scenario)


def trial_s(scenario: Scenario) -> float:
    """Return how long each candidate is simulated."""
    times_s = [tick * scenario.run.tick_s for tick in scenario.event_ticks]
    ends_s = [time_s + AFTER_EVENT_S for time_s in times_s if time_s < TRIAL_MAX_S]
    return min(max([TRIAL_S, *ends_s]), TRIAL_MAX_S)


def simulate(scenario: Scenario, duration_s: float) -> Trajectory:
    """Run a scenario in-process for this long, whatever its own duration."""
    ticks = max(1, round(duration_s / scenario.run.tick_s))
    reads_traffic = bool(scenario.requirements)  # No verdict depends on it.
    simulation = Simulation(lengthened(scenario, ticks), counts_traffic=reads_traffic)
    with profiler_paused():
        return simulation.finish()


def tick_work(scenario: Scenario) -> int:
    """Estimate the work of one tick."""
    configs = [board_config(scenario, joint) for joint in scenario.joints]
    in_python = sum(bool(extra_features(config)) or len(config.standing) > 1 for config in configs)
    steps = (scenario.run.substeps + 3) // 4
    return steps * len(configs) + (PYTHON_WORK - 1) * in_python


def run_cost(run: Trajectory, penalty: float = 1.0) -> float:
    """Return the cost of a simulated run; `penalty` multiplies it if the body stands."""
    if (fall_cost := _fall_cost(run)) is not None:
        return fall_cost
    analysis = RunAnalysis(run)
    if analysis.collapse:
        return _cost_of_fall(run, analysis.collapse.tick)
    # A nearly unloaded foot needs many soles. The logarithm keeps such a run below `FELL`.
    penalty += PENALTY * log1p(max(0.0, _sole_share(analysis) - SOLE_SHARE))
    penalty += PENALTY * any(posture_warnings(analysis))
    cost = penalty * _deviation_deg(run)
    return min(cost, FELL) if isfinite(cost) else FELL


def _fall_cost(run: Trajectory) -> float | None:
    """Return the cost of a run that ends early or has a controller fault; None for any other."""
    faults = [tick for tick, event in run.events if isinstance(event, BoardFault)]
    if run.ending == COMPLETE and not faults:
        return None
    return _cost_of_fall(run, min([run.ticks, *faults]))


def _cost_of_fall(run: Trajectory, tick: int) -> float:
    return FELL * (2.0 - max(0, tick) / run.scenario.run.ticks)


def loop_growth_per_s(loop: ClosedLoop, *, at_margin: bool = False) -> float:
    """Return the growth rate at the nominal gains, or the worst one within the gain margin."""
    with if_computable():
        if at_margin:
            return growth_at_margin_per_s(loop, loop.tuning)
        return loop.worst(loop.tuning).growth_per_s
    return -inf  # The simulation decides alone.


def _deviation_deg(run: Trajectory) -> float:
    references = np.tile([board.reference_rad for board in run.scenario.boards], (run.ticks, 1))
    for tick, event in run.events:
        if change := properties_of(event).reference:
            references[max(tick, 0) :, change.board] = change.reference_rad
    deviations = np.abs(run.controlled_rad - references) + RATE_S * np.abs(run.rates_rad_s[1:])
    weights = np.arange(1, run.ticks + 1)
    return float(np.degrees((deviations.sum(axis=1) * weights).sum() / weights.sum()))


def _sole_share(analysis: RunAnalysis) -> float:
    """Return the largest fraction of the sole that the verdict's centre of pressure needs."""
    sole, needed = sole_of(analysis.trajectory), analysis.sole_needed
    return max(needed.ahead_m / sole.ahead_m, needed.behind_m / sole.behind_m)
