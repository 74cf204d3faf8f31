"""The causes of the failed elections of a custom rule or of step boards.

The analysis cannot know what such a protocol needs. So each fault has its full reach in
`touched_elections`, but loss must have dropped a vote. `election_recovery` judges the rest.

A cut, a delay, jitter or reordering touches an election if it is active between two members during
the rounds, even if a spare link bridges it.
"""

from collections.abc import Iterable, Sequence
from itertools import chain

import numpy as np

from decmesh.metrics.network.election_recovery import Recovery, judge_recovery, reaction_ticks
from decmesh.metrics.network.election_suspects import Suspect, Suspects, prolonged
from decmesh.metrics.network.fault_attribution import ElectionFailures, FailedElections
from decmesh.metrics.network.lost_votes import NeededVotes, lost_votes, within
from decmesh.metrics.network.touched_elections import Reach, attribute_touched
from decmesh.recording.epochs import Epochs
from decmesh.recording.plant_time import clock_restarts
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags


def custom_election_failures(
    run: Trajectory,
    epochs: Epochs,
    suspects: Suspects,
    *,
    times: RealtimeTimes | None,
    paused: Flags | None,
    boards: Sequence[int],
    fix: str,
) -> ElectionFailures:
    """Attribute the failed elections to faults, and judge the recovery from these."""
    votes = NeededVotes(run, epochs, boards)
    failed, reaction = FailedElections(run, epochs, votes), reaction_ticks(run)
    reaction_epochs = reaction // run.scenario.election.period_ticks
    lost = lost_votes(run, epochs, boards, before=reaction_epochs)
    attribute_touched(failed, suspects, Reach(losses=lost[failed.rows]), paused, votes)
    touched, disturbed = failed.explained(), None
    if epochs.stale.any():
        late = FailedElections(run, epochs)
        late.attribute_to_misses(times)
        late.attribute_to_slow_clocks(boards)
        disturbed = touched | late.explained()

    begins_series = np.diff(failed.rows, prepend=-2) > 1
    follows_loss = within(lost, reaction_epochs)[failed.rows]
    failed.attribute(prolonged(_certain_faults(suspects), reaction), only=begins_series)
    failed.attribute(prolonged(suspects.losses, reaction), only=begins_series & follows_loss)
    recovery = _with_clock_hint(run, epochs, judge_recovery(run, epochs, touched, failed.causes))

    is_due_to_misses = False
    if recovery.problem is not None and times is not None:
        failed.attribute_to_misses(times)
        with_misses = judge_recovery(run, epochs, failed.explained(), failed.causes)
        is_due_to_misses = with_misses.problem is None
    elif recovery.problem is not None and not fix:
        failed.attribute_to_slow_clocks(boards)
    for fault, rows in recovery.recovering.items():
        failed.attribute_rows(fault, rows)
    failed.unexplained &= recovery.unexcused[failed.rows]  # An open series has its own line.
    return ElectionFailures(
        failed.cause_texts(fix, [each.fault for each in suspects.breakdowns]),
        failed.advice(fix),
        is_unprovoked=recovery.problem is not None,
        is_due_to_misses=is_due_to_misses,
        problem=recovery.problem,
        open_series=recovery.open_series,
        is_impaired=_ends_impaired(run, failed, suspects),
        disturbed=disturbed,
        explained=failed.by_fault(),
    )


def _with_clock_hint(run: Trajectory, epochs: Epochs, recovery: Recovery) -> Recovery:
    """Point to the clock if the count of a board restarted before the failures that count."""
    unexcused_ticks = epochs.latch_tick[recovery.unexcused]
    failed_tick = unexcused_ticks.min(initial=epochs.latch_tick[-1])
    boards = [board for tick, board in clock_restarts(run) if tick <= failed_tick]
    if not boards:
        return recovery
    hint = (
        f"the clock of {run.joints[boards[-1]]} restarted (clock.counts_from_boot), so its"
        " firmware must take the time from its neighbours, as the template minimal does on one leg"
    )
    if (series := recovery.open_series) and series.problem:
        series = series._replace(problem=series.problem._replace(advice=hint))
    problem = recovery.problem and recovery.problem._replace(advice=hint)
    return recovery._replace(problem=problem, open_series=series)


def _certain_faults(suspects: Suspects) -> list[Suspect]:
    """Return the faults that can provoke a reaction, unlike a loss that may drop no vote."""
    of_links = [*suspects.dead_links, *suspects.silences, *suspects.delays]
    of_boards = [*suspects.absences, *suspects.rule_failures, *suspects.board_faults]
    faults = [*of_links, *of_boards, *suspects.module_changes, *suspects.overruns]
    return sorted(faults, key=lambda each: each.fault.end_tick)  # A message names the last one.


def _ends_impaired(run: Trajectory, failed: FailedElections, suspects: Suspects) -> bool:
    """Return whether only loss, delay or cuts that a spare link bridges last to the end."""

    def lasting(*groups: Iterable[Suspect]) -> list[Suspect]:
        return [each for each in chain(*groups) if each.fault.end_tick >= run.end_tick]

    if lasting(suspects.absences, suspects.board_faults, suspects.breakdowns, suspects.overloads):
        return False
    if cuts := lasting(suspects.dead_links):
        lacks_route = failed.lack_a_route(cuts)
        return lacks_route is not None and not lacks_route[-1]
    return bool(lasting(suspects.losses, suspects.delays))
