"""The repeat without faults that decides whether the settings of a built-in election work.

`check` predicts failed elections from a formula. It assumes the worst winner, timer offsets and bus
timing, and typical wireless urgencies, so it also doubts robots that work. Here the formula only
selects the robots to repeat, and the repeat decides. A run of 10 s gets one of 70 s.

Boards with their own timers can take hours to reach their worst offsets, so the clocks of the
repeat drift faster. The offsets depend on the order of the skews and on the clocks' phases, and
both are kept: skews of -20, 0 and 30 ppm become 190, 580 and 970 ppm. None becomes negative. A slow
clock misses a tick now and then, and a much slower one would do so far more often than the robot's.

The formula's prediction stands in two cases. A user's own ELF gets no repeat. And a repeat can
decide nothing, as when the change of a module fails one of its elections.

Allowing `late-fault` or `failed-elections` accepts the failures of a repeat.
"""

from collections.abc import Collection, Iterator
from math import ceil

from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from decmesh.metrics.network.election_causes import fault_free_variants
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.prediction.network.rounds import election_remedy, round_overrides
from decmesh.recording.repeats import repeat_simulation
from decmesh.scenario.automatic_rounds import wireless_rounds
from decmesh.scenario.lengthening import can_last, lengthened
from decmesh.scenario.messages.clock_notes import free_timer_remedy
from decmesh.scenario.timers import free_drift_ppm, leases_can_overlap
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.follow_up_policy import can_continue, can_follow
from decmesh.verdict.records.judgement import Reason, problem_reason
from decmesh.verdict.records.kinds import RunWarning, WarningKind
from decmesh.verdict.rules.detection import overlapping_leases
from decmesh.verdict.rules.durations import lasting_end
from decmesh.verdict.rules.election_verdict import KIND, is_never_whole
from module_agent.assembly import CustomParts
from protocol.process.shell import set_options
from protocol.robot.scenario import BoardSettings, Scenario

LATER_S = 60.0
"""The repeat outlasts the run by this time, because a board can take half a minute to win."""
SLOWEST_PPM, FASTEST_PPM = 190.0, 970.0
"""The skews of the repeat. Round values would always slip in the same round of an epoch."""
PERIOD_TICKS = 100
"""A longer period gets smaller skews, so that slips do not become more frequent per epoch."""
SLIP_SHARE = 0.01
"""The share of a sound robot's elections that faster drift may fail with gossip."""
Failures = tuple[RunWarning, ...] | UnsetType


def needs_repeat(metrics: RunMetrics) -> bool:
    """Return whether the verdict on a run's elections would rest on a prediction."""
    scenario = metrics.trajectory.scenario
    if scenario.has_custom_election or scenario.rig.firmware or not can_follow(scenario):
        return False
    if free_drift_ppm(scenario) or not can_continue(metrics) or _has_unexplained_failures(metrics):
        return False
    is_wired = scenario.election.air is None
    is_open = metrics.has_unprovoked_election_failures if is_wired else metrics.failed_elections > 0
    return (is_open or is_doubted(scenario)) and not is_never_whole(metrics)


def is_doubted(scenario: Scenario) -> bool:
    """Return whether the analysis cannot rule out that elections fail without faults."""
    if scenario.election.air is not None:
        return scenario.election.rounds < wireless_rounds(scenario)
    return all(map(_remedy, fault_free_variants(scenario)))


def repeat_ticks(scenario: Scenario) -> int:
    """Return the duration of the repeat.

    Noise can fail a wireless election at any time, and a fault must not make that count. Such a
    robot therefore gets a longer repeat only if its rounds are doubted.
    """
    is_longer = scenario.election.air is None or is_doubted(scenario)
    return scenario.run.ticks + (round(LATER_S / scenario.run.tick_s) if is_longer else 0)


def failures_without_faults(
    scenario: Scenario, custom: CustomParts, *, is_predicted: bool
) -> Failures:
    """Return the `FollowUp.without_faults` of a run, whose failure may be predicted already."""
    failures: Failures = UNSET
    ticks = repeat_ticks(scenario)
    boards = tuple(map(_without_overruns, scenario.boards))
    for robot in fault_free_variants(replace(scenario, boards=boards)):
        if not can_last(robot, ticks):
            return UNSET
        drifting = _with_faster_drift(robot)
        until = repeat_simulation(lengthened(drifting, ticks), custom).until
        can_end_early = is_predicted and robot.election.air is None
        if can_end_early and RunMetrics(until(robot.run.ticks)).failed_elections:
            continue
        failures = _judged(RunMetrics(until(ticks)), robot, is_faster=drifting != robot)
        if not failures:
            break
    return failures


def with_repeat(
    reasons: list[Reason], follow_up: FollowUp | None, allow: Collection[str]
) -> list[Reason]:
    """Add the failures that only the repeat has. They are failures of the follow-up."""
    if follow_up is None or WarningKind.LATE_FAULT in allow:
        return reasons
    known = {(each.category, each.kind) for each in (*reasons, *follow_up.reasons)}
    found = map(problem_reason, follow_up.without_faults or ())
    return reasons + [each for each in found if (each.category, each.kind) not in known]


def _judged(repeat: RunMetrics, robot: Scenario, *, is_faster: bool) -> Failures:
    """Return the failures of a repeat. They name no times, because its clocks drift faster."""
    is_noisy = is_faster and robot.election.timer == "gossip"
    tolerated = ceil(SLIP_SHARE * repeat.election_count) if is_noisy else 0
    if repeat.failed_elections <= tolerated and not any(_problems(repeat, tolerated)):
        return () if can_continue(repeat) else UNSET
    run, method = repeat.trajectory, "in a repeat without faults"
    # Real timers have not drifted apart yet while the body straightens up. A board may win only
    # in that time, so the early failures under a faster drift do not count.
    if is_faster:
        if (settled_tick := lasting_end(robot, robot.run.ticks)) >= run.end_tick:
            return UNSET
        repeat = RunMetrics(run.rows(slice(settled_tick, run.end_tick)))
        method += ", once the clocks had drifted"
    remedy = _remedy(robot)
    found = (
        RunWarning(kind, f"{text} {method}", advice=remedy)
        for kind, text in _problems(repeat, tolerated)
    )
    return tuple(found) or UNSET


def _problems(repeat: RunMetrics, tolerated: int) -> Iterator[tuple[str, str]]:
    if _has_unexplained_failures(repeat):
        if not repeat.failed_elections:
            yield KIND, "elections excluded a board"
        elif repeat.failed_elections > tolerated:
            yield KIND, f"{repeat.failed_elections:,} of {repeat.election_count:,} elections failed"
    for warning in overlapping_leases(repeat):
        yield warning.kind, "two leaders overlapped"


def _has_unexplained_failures(metrics: RunMetrics) -> bool:
    failures = (leg.election_failures for leg in metrics.legs.values() or [metrics])
    return any(each.is_unprovoked and not each.is_predicted for each in failures if each)


def _remedy(robot: Scenario) -> str:
    if robot.election.enabled and leases_can_overlap(robot):
        return free_timer_remedy(robot)
    if robot.election.air is None:
        return election_remedy(robot, with_slips=True)
    # The analysis assumes typical urgencies, and can advise too few rounds or none.
    if (rounds := wireless_rounds(robot)) > robot.election.rounds:
        return f"use {set_options(round_overrides(robot, rounds))}"
    return election_remedy(robot) or "increase election.rounds, or reduce election.noise"


def _without_overruns(board: BoardSettings) -> BoardSettings:
    """Remove the overruns, and the chip of built-in firmware, which elects the same without it."""
    mcu = board.mcu if board.controller else None
    return replace(board, mcu=mcu, clock=replace(board.clock, overrun_ticks=()))


def _with_faster_drift(robot: Scenario) -> Scenario:
    """Spread the skews of each leg, unless its clocks have no drift or drift fast already."""
    boards, scale = list(robot.boards), min(1.0, PERIOD_TICKS / robot.election.period_ticks)
    for leg in robot.legs if robot.election.has_own_timers else ():
        skews = sorted({boards[i].clock.skew_ppm for i in leg})
        if not 0.0 < max(map(abs, skews)) < scale * FASTEST_PPM / 2:
            continue
        slowest_ppm = SLOWEST_PPM if skews[0] else 0.0
        step_ppm = (FASTEST_PPM - slowest_ppm) / max(len(skews) - 1, 1)
        for i in leg:
            skew_ppm = scale * (slowest_ppm + step_ppm * skews.index(boards[i].clock.skew_ppm))
            boards[i] = replace(boards[i], clock=replace(boards[i].clock, skew_ppm=skew_ppm))
    return replace(robot, boards=tuple(boards))
