"""The repeats that decide whether a custom election recovers (`election_verdict`, rules 2 to 5).

A lasting fault touches every election, so it would excuse a protocol that is broken for good. With
30 % loss to the end, for example, a protocol may fail most elections of the last 4 s. A repeat then
heals the links at that point, and runs for another 20 s. The protocol fails only if it does not
recover in that time.
"""

from msgspec.structs import replace

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.network.election_suspects import DELAYS, LOSSES
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.repeats import simulated_again
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import can_last
from decmesh.tabular.columns import Flags
from decmesh.verdict.records.kinds import RunWarning
from decmesh.verdict.rules.durations import lasting_end, timed_end
from decmesh.verdict.rules.election_verdict import (
    certain_loss,
    election_warning,
    has_had_its_time,
    is_never_whole,
    named_legs,
    open_series,
    unexcused_elections,
)
from decmesh.verdict.rules.lost_leader import lost_leader
from module_agent.assembly import CustomParts
from plant_server.session.record import COMPLETE
from protocol.robot.events import PERFECT, LinkChange, LinkCommand, LinkRepair
from protocol.robot.scenario import Scenario, ScenarioEvent

UNIMPAIRED = LinkChange((), {name: getattr(PERFECT, name) for name in (*LOSSES, *DELAYS)})
"""The command that ends loss and delay on all links, and heals no cut."""


def unrecovered_elections(longer: RunMetrics, custom: CustomParts | None) -> list[RunWarning]:
    """Return the warning about the custom elections of a first stage (rules 2, 3 and 5).

    `custom` builds the code of the repeat; None if the run cannot be repeated.
    """
    if found := unexcused_elections(longer):
        return found
    run = longer.trajectory
    ticks = lasting_end(run.scenario, run.end_tick)
    can_repeat = custom is not None and run.ending == COMPLETE and can_last(run.scenario, ticks)
    needs_repeat = has_lost_leader = False
    for name, leg in named_legs(longer):
        failures = leg.election_failures
        may_repeat = can_repeat and failures is not None and failures.is_impaired
        for series in open_series(leg):
            is_whole_stage = lasting_end(run.scenario, series.first_tick) <= run.end_tick
            if (
                series.problem
                and has_had_its_time(leg, series)
                and (is_whole_stage or not may_repeat)
            ):
                return [election_warning(name, series.problem)]
        if problem := certain_loss(leg):
            return [election_warning(name, problem)]
        has_lost_leader |= can_repeat and lost_leader(leg) is not None
        needs_repeat |= may_repeat and _mostly_fail(leg)
    if custom is None:
        return []
    when = f"at {run.end_tick * run.tick_s:g} s"
    if has_lost_leader:
        repeat = _with_last_link_command(run, UNIMPAIRED, ticks)
        found = _failures_of_repeat(repeat, custom, f"whose loss and delay end {when}")
    if needs_repeat and not found:
        repeat = _with_last_link_command(run, LinkRepair(()), ticks)
        found = _failures_of_repeat(repeat, custom, f"whose links are healed {when}")
    return found


def hidden_failures(longer: RunMetrics, custom: CustomParts | None) -> list[RunWarning]:
    """Return the warning about custom elections that fail without the faults too (rule 4)."""
    scenario = longer.trajectory.scenario
    if custom is None or not scenario.has_custom_election or is_never_whole(longer):
        return []
    fault_free, ticks = without_faults(scenario), lasting_end(scenario, 0)
    if fault_free.digest == scenario.digest or not any(
        leg.election_failures and _last_failures(leg, ticks).any() for _, leg in named_legs(longer)
    ):
        return []
    return _failures_of_repeat(fault_free, custom, "without faults")


def _failures_of_repeat(scenario: Scenario, custom: CustomParts, method: str) -> list[RunWarning]:
    return [
        each._replace(finding=f"{each.finding}, in a repeat {method}")
        for each in unrecovered_elections(RunMetrics(simulated_again(scenario, custom)), None)
    ]


def _mostly_fail(leg: RunMetrics) -> bool:
    """Return whether most of the last elections failed."""
    failed = _last_failures(leg, timed_end(leg.trajectory.scenario, 0))
    return 2 * int(failed.sum()) > len(failed)


def _last_failures(leg: RunMetrics, ticks: int) -> Flags:
    """Return whether each election of the last `ticks` failed."""
    assert leg.epochs is not None
    election = leg.trajectory.scenario.election
    rows = slice(-max(ticks // election.period_ticks, 1), None)
    return leg.epochs.failed_outright(election, rows)


def _with_last_link_command(run: Trajectory, command: LinkCommand, ticks: int) -> Scenario:
    scenario = continuation(run, {}, ticks)
    before = (event for event in scenario.events if event.tick < run.end_tick)
    after = (
        event
        for event in scenario.events
        if event.tick >= run.end_tick and not isinstance(event.command, LinkCommand)
    )
    return replace(scenario, events=(*before, ScenarioEvent(run.end_tick, command), *after))
