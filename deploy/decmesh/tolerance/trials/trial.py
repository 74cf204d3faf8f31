"""One run of a fault search, as a case of the sweep runner."""

from collections.abc import Callable, Iterable
from functools import cache, partial
from operator import attrgetter
from typing import NamedTuple, Self

import numpy as np
from msgspec import structs

from decmesh.evaluation.recovery import (
    Checkpoints,
    can_end_early,
    checkpoints,
    deviates,
    has_recovered,
    run_until_recovered,
    trial_warnings,
)
from decmesh.evaluation.stance import stance_load
from decmesh.evaluation.totals import Energies, longer_results, required_energies
from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.injected.rest import first_holder_motion_tick, first_motion_tick
from decmesh.metrics.judging import gates
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.metrics.judging.judgement import Reason
from decmesh.metrics.judging.kinds import Category, RunVerdict, VerdictKind
from decmesh.metrics.judging.requirement_result import RequirementResult
from decmesh.metrics.judging.requirements import awaits_repair
from decmesh.recording.trajectory import Simulation, Trajectory, simulated
from decmesh.sweep.journal import Entry
from decmesh.sweep.runner import Experiment, journal_key
from decmesh.tabular.columns import Floats
from decmesh.tolerance.plans.faults import Length, Plan, seconds
from plant_server.body.mujoco_profiler import profiler_paused
from plant_server.session.record import COMPLETE, CUT_OFF, FELL
from protocol.robot.scenario import Scenario
from protocol.robot.sole import plausible_sole

REQUIREMENT, ERROR = "requirement", "error"
"""Kinds of problems besides the verdicts: a violated requirement, and a run that crashed."""
RULES = 8
"""Part of each journal key. Increase it when a stored outcome could differ from a new one."""
MOTION_BINS = 200
LOAD_MAX = 1e3
EDGE = 0.999
"""The load from which a tick is at the edge of the sole. A free foot tips instead of passing 1."""


class Continuation(NamedTuple):
    """The longer run that a plan needs next if its own run decides nothing."""

    length: Length
    ticks: int
    expected: Checkpoints
    allowed: tuple[str, ...]
    """The kinds of warnings that do not fail the own run."""


class Trial(NamedTuple):
    """A scenario to run."""

    scenario: Scenario
    plan: Plan
    """The changes that the scenario already contains."""
    expected: Checkpoints = ()
    """The fault-free motion, with which the run is compared."""
    own_ticks: int | None = None
    """For a lengthened run, the scenario's own duration. After it, a recovered run can end."""
    is_extended_later: bool = False
    """Whether the plan also gets the extended run, unless this one fails."""
    continuation: Continuation | None = None
    """Lets the worker continue this run, which saves repeating it. No outcome depends on this."""
    added_energies: Energies = {}  # noqa: RUF012 - a read-only mapping
    """For a lengthened run, the amounts by which its limits on energy rise."""


class Problem(NamedTuple):
    """A warning, a violated requirement or an error."""

    kind: str
    message: str
    subject: str | None = None
    """The joint of a warning, or the text of a requirement."""

    @property
    def reason(self) -> Reason:
        """The problem as a gate sees it."""
        category = {REQUIREMENT: Category.VIOLATION, ERROR: Category.FATAL}.get(self.kind)
        if category is None:
            return Reason.of(RunVerdict(*self))
        return Reason(category, self.message, subject=self.subject)


class TrialResult(NamedTuple):
    """The result of a trial."""

    complete: bool
    """Whether the run neither ended early nor collapsed."""
    problems: tuple[Problem, ...]
    load: float = 0.0
    """The largest share of a limit that the run used, from its first fault on; 1 is the limit.

    The limits are those of the requirements, and the edges of the sole or those of `stance_load`.
    """
    onset_tick: int | None = None
    """The first tick that exceeded the sole, or else an early end of the run."""
    motion: tuple[float, ...] = ()
    """In a fault-free run, the mean joint speed in equal parts of the run, in rad/s."""
    checkpoints: Checkpoints = ()
    """In a fault-free run, samples of its state."""
    deviates: bool = False
    """Whether a run with faults ended away from the fault-free motion."""
    recovered: bool = False
    """Whether it has returned to that motion for good, so that a longer run would add nothing."""
    length: Length = "own"
    """The duration of the run that gave this outcome."""
    moves_from_tick: int | None = 0
    """The first tick in which a joint moves; None if the robot rests throughout."""
    rested: bool = False
    """Whether the run passed only in exact rest, where its faults could have no effect."""
    holders_move_from_tick: int | None = None
    """The same as `moves_from_tick` for the roll and yaw joints of two legs."""
    elections: int = 0
    """The number of elections in the run; with two legs, those of both."""
    failed_elections: int = 0
    continued: "tuple[str, TrialResult] | None" = None
    """The journal key and result of the `Continuation`, if it was run."""
    energies: Energies = {}  # noqa: RUF012 - a read-only mapping
    """In a fault-free run, the energies that requirements limit."""

    @property
    def failed(self) -> bool:
        """Whether the run ended early or has a problem."""
        return not self.complete or bool(self.problems)

    @property
    def undecided(self) -> bool:
        """Whether the run has neither failed nor recovered."""
        return self.deviates and not self.failed

    def needs(self, length: Length) -> bool:
        """Return whether a longer run could add to this one."""
        return self.undecided if length == "follow-up" else not (self.failed or self.recovered)

    def without(self, allowed: Iterable[str]) -> Self:
        """Keep the problems that count. Only a complete run can have allowed warnings."""
        gate = gates.TRIAL.allowing(allowed if self.complete else ())
        problems = (problem for problem in self.problems if gate.counts(problem.reason))
        return self._replace(problems=tuple(problems))

    def beyond(self, other: Self) -> Self:
        """If the run is complete, drop the problems that another run has too."""
        known = {(kind, subject) for kind, _, subject in other.problems if self.complete}
        problems = (new for new in self.problems if (new.kind, new.subject) not in known)
        return self._replace(problems=tuple(problems))


def _measurable_requirements(trial: Trial, analysis: RunAnalysis) -> list[RequirementResult]:
    """Leave the recovery from an added fault that outlasts this run to the extended run.

    A fault of the scenario itself is never left out, because no other run need follow. A fall
    fails the run anyway, and leaves no time for a repair.
    """
    run = analysis.trajectory
    outlasts = any(fault.lasting or fault.end_tick >= run.end_tick for fault in trial.plan.faults)
    if not (run.ending == FELL or (outlasts and trial.is_extended_later)):
        return analysis.requirements
    return [
        result for result in analysis.requirements if not awaits_repair(analysis, result.measure)
    ]


def run_trial(trial: Trial) -> TrialResult:
    """Run a scenario in-process and evaluate it."""
    scenario = trial.scenario
    if scenario.emulated:
        return _evaluate(trial, lambda: _analysis(simulated(scenario)))
    # Only a requirement can read the traffic. A crash in the constructor is a finding too.
    simulation = cache(partial(Simulation, scenario, counts_traffic=bool(scenario.requirements)))
    result = _evaluate(trial, lambda: _simulate(trial, simulation()))
    if (longer := _continued_trial(trial, result)) is None:
        return result
    simulation().lengthen(longer.scenario)
    continued = _evaluate(longer, lambda: _simulate(longer, simulation()))
    # The energy check at the end of the own run can make the later checks stricter.
    if _encode(continued) is None or simulation().plant.body.diverged:
        return result
    return result._replace(continued=(_key(longer), continued))


def _continued_trial(trial: Trial, result: TrialResult) -> Trial | None:
    """Return the longer trial, if it is needed and continuing this run gives its outcome.

    The end of a run must not have dropped a command. Nothing may depend on the run's identifier,
    as the frames on a bus, the requirements on traffic and custom code can.
    """
    scenario, plan, wanted = trial.scenario, trial.plan, trial.continuation
    if wanted is None or not result.without(wanted.allowed).needs(wanted.length):
        return None
    ticks = scenario.run.ticks
    is_cut_short = scenario.rig.late_plugs or any(fault.end_tick >= ticks for fault in plan.faults)
    if is_cut_short or scenario.bus is not None or not can_end_early(scenario):
        return None
    longer = structs.replace(scenario, run=structs.replace(scenario.run, ticks=wanted.ticks))
    return Trial(longer, plan._replace(length=wanted.length), wanted.expected, ticks)


def _evaluate(trial: Trial, simulate: Callable[[], RunAnalysis]) -> TrialResult:
    plan = trial.plan
    try:
        analysis = simulate()
        problems = [Problem(*warning) for warning in trial_warnings(analysis)]
        requirements = _measurable_requirements(trial, analysis)
    except Exception as error:  # noqa: BLE001 - a crash is a finding, and the search continues
        return _crash(trial, f"{type(error).__name__}: {error}")
    if plan.length != "own":
        duration_s = seconds(trial.scenario.run.ticks, trial.scenario.run.tick_s)
        requirements = longer_results(requirements, trial.added_energies, duration_s)
    problems += [
        Problem(REQUIREMENT, result.message, result.requirement)
        for result in requirements
        if (result.fails_gate if plan.is_fault_free else not result.met)
    ]
    run, first_tick = analysis.trajectory, plan.first_tick or 0
    fell = any(problem.kind == VerdictKind.FALL for problem in problems)
    complete = run.ending in (COMPLETE, CUT_OFF) and not fell
    sole_load = _sole_load(analysis)[first_tick:]
    shares = [
        result.value / result.limit
        for result in requirements
        if result.operator in ("<", "<=") and result.limit > 0.0 and result.value is not None
    ]
    overloads = (first_tick + np.flatnonzero(sole_load >= EDGE)[:1]).tolist()
    end_tick = _recovery_start(trial)
    return TrialResult(
        complete,
        tuple(problems),
        load=min(max([float(sole_load.max(initial=0.0)), *shares]), LOAD_MAX),
        onset_tick=next(iter(overloads), None if complete else run.end_tick),
        motion=_motion(run) if plan.is_fault_free else (),
        checkpoints=checkpoints(run) if plan.is_fault_free and complete else (),
        deviates=not plan.is_fault_free and deviates(run, trial.expected),
        recovered=end_tick is not None and has_recovered(analysis, end_tick, trial.expected),
        length=plan.length,
        moves_from_tick=first_motion_tick(run),
        holders_move_from_tick=first_holder_motion_tick(run),
        elections=analysis.election_count,
        failed_elections=analysis.failed_elections,
        energies=required_energies(analysis) if plan.is_fault_free else {},
    )


def _recovery_start(trial: Trial) -> int | None:
    """Return the end of the added faults; None if a recovery cannot decide the run."""
    plan = trial.plan
    if trial.expected and plan.ends and can_end_early(trial.scenario):
        return max(fault.end_tick for fault in plan.faults)
    return None


@profiler_paused()
def _simulate(trial: Trial, simulation: Simulation) -> RunAnalysis:
    if trial.own_ticks is None or (end_tick := _recovery_start(trial)) is None:
        return _analysis(simulation.finish())
    return run_until_recovered(simulation, max(end_tick, trial.own_ticks), trial.expected)


def _analysis(run: Trajectory) -> RunAnalysis:
    return RunAnalysis(run, follow_up=FollowUpPolicy.REQUIREMENTS)


def _sole_load(analysis: RunAnalysis) -> Floats:
    """Return the share of the sole that each tick needs."""
    if analysis.trajectory.scenario.has_two_legs:
        return stance_load(analysis.trajectory)
    boards = analysis.trajectory.scenario.boards
    sole = boards[0].foot or plausible_sole(boards)
    cop_m, unloaded = analysis.pressure
    reach_m = np.where(cop_m > 0.0, sole.ahead_m, sole.behind_m)
    return np.where(unloaded, LOAD_MAX, np.abs(cop_m) / np.maximum(reach_m, 1e-6))


def _motion(run: Trajectory) -> tuple[float, ...]:
    speeds = np.nan_to_num(np.abs(run.rates_rad_s), posinf=0.0).mean(axis=1)
    parts = np.array_split(speeds, min(MOTION_BINS, len(speeds)))
    return tuple(float(f"{part.mean():.3g}") for part in parts)


def _crash(trial: Trial, text: str) -> TrialResult:
    problem = Problem(ERROR, " ".join(text.split()))
    return TrialResult(complete=False, problems=(problem,), length=trial.plan.length)


def _key(trial: Trial) -> str:
    scenario, plan = trial.scenario, trial.plan
    comparison = [plan.first_tick, plan.length, len(trial.expected), trial.own_ticks]
    comparison.append(trial.is_extended_later and bool(scenario.requirements))
    return journal_key(scenario, stress=[RULES, list(scenario.requirements), *comparison])


def _encode(outcome: TrialResult) -> Entry | None:
    crashed = any(problem.kind == ERROR for problem in outcome.problems)
    entry = outcome._asdict()
    for name in ("holders_move_from_tick", "continued"):
        if entry[name] is None:
            del entry[name]
    if not outcome.energies:
        del entry["energies"]
    if outcome.continued is not None:
        key, longer = outcome.continued
        entry["continued"] = key, _encode(longer)
    return None if crashed else entry


def _decode(trial: Trial, entry: Entry) -> TrialResult:
    stored = TrialResult(**entry)
    problems = tuple(Problem(*problem) for problem in stored.problems)
    states = tuple(map(tuple, stored.checkpoints))
    if stored.continued is not None:
        key, longer = entry["continued"]
        stored = stored._replace(continued=(key, _decode(trial, longer)))
    return stored._replace(problems=problems, motion=tuple(stored.motion), checkpoints=states)


TRIALS = Experiment[Trial, TrialResult](
    task=run_trial,
    scenario=attrgetter("scenario"),
    key=_key,
    encode=_encode,
    decode=_decode,
    lost=lambda trial, error: _crash(trial, str(error)),
)
