"""The causes of a run's failed elections: faults, or settings that do not suit the links.

A custom election has its own rules, in `custom_election_causes`. With a built-in protocol, the
failures are excused if a fault touched each (`touched_elections`), unless the settings fail without
faults too. A cut, an outage or the change of a module also touches the following epoch. A board
that joins first has to fill its delay line, so its epoch follows that.
Under any protocol, `poor_links` cannot excuse most elections.
Here a formula judges the settings. Where a run has one, `election_repeat` overrules it.

For the wording, each failed election is attributed to the first group that has a fault during it.
In groups 1 and 4, a link fault must have hit a vote that the election needed (`lost_votes`).

1. Faults that no vote can pass: a cut between two members, a missing board that forwards the votes
   of others, a crashed election, a silent link. With spare links, cuts, total loss and missing
   boards count here if they leave no route that the rounds suffice for.
   With two legs, a pause that disabled the winner comes next.
   Then comes any other board that the election needed and lacked (`missing_boards`).
2. Faults that kept a board from driving its joint, if all boards agreed but none was enabled.
3. An overloaded bus.
4. Loss, if it is frequent enough to have hit that many elections, and delay, if the rounds are too
   few for it. With an external program, only a lost vote is an excuse.
5. A cut or a missing board shortly before the election, if the rounds suffice.
6. Any other fault that touched the election.
7. In realtime, a deadline that a board missed during the election, or a gap in the plant's
   observations that left a board without readings.
8. In lockstep, a slow clock that made a member late during the election, if the rounds suffice
   otherwise. It is no injected fault, so the failure remains unprovoked.

Before all of this, and under any protocol, `RunMetrics.election_failures` checks whether free
timers are too far apart (`timer_offsets`).

Pushes and duplicated frames are never named. Faults of one group can share an election.
"""

import dataclasses
from collections.abc import Sequence
from functools import partial

import numpy as np
from msgspec.structs import replace

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.network.bus import BusSummary
from decmesh.metrics.network.custom_election_causes import custom_election_failures
from decmesh.metrics.network.election_suspects import Suspects, prolonged, relays
from decmesh.metrics.network.fault_attribution import ElectionFailures, FailedElections
from decmesh.metrics.network.lost_votes import NeededVotes, follows_lost_vote, needs_every_frame
from decmesh.metrics.network.missing_boards import attribute_to_missing_boards
from decmesh.metrics.network.poor_links import MORE_ROUNDS, links_fail_most
from decmesh.metrics.network.touched_elections import Reach, attribute_touched
from decmesh.prediction.network.rounds import constant_delays, election_remedy, fails_without_loss
from decmesh.prediction.network.vote_flood import sufficient_repeats, vote_repeats
from decmesh.recording.epochs import Epochs
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.bus_forecast import BusForecast
from decmesh.tabular.columns import Flags
from protocol.robot.events import LinkCommand
from protocol.robot.scenario import LinkFaults, Scenario, ScenarioEvent


def election_failures(
    run: Trajectory,
    epochs: Epochs,
    bus: BusSummary | None,
    times: RealtimeTimes | None = None,
    forecast: BusForecast | None = None,
    paused: Flags | None = None,
    boards: Sequence[int] | None = None,
    *,
    names_causes: bool = True,
) -> ElectionFailures:
    """Name the faults that made elections fail, and the settings that `check` would change.

    For one of two legs, `forecast` is its `leg_forecast`, `paused` its `paused_winners`, and
    `boards` the indices of its boards in the robot.

    Without `names_causes`, a built-in protocol gets no `causes` and nothing is `explained`. That
    saves following the votes of each failed election, and changes no other field.
    """
    suspects, boards = Suspects.of(run, bus, times), boards or range(len(run.joints))
    if run.scenario.has_custom_election:
        has_detours = bool(run.scenario.spare_links and (suspects.cuts or suspects.absences))
        fix = election_remedy(_with_recorded_links(run), forecast, after_fault=has_detours)
        judge = partial(custom_election_failures, fix=fix)
    else:
        judge = partial(_built_in_failures, forecast=forecast, names_causes=names_causes)
    judge = partial(judge, suspects=suspects, times=times, paused=paused, boards=boards)
    failures = judge(run, epochs)
    if links_fail_most(run, epochs, suspects, times, paused):
        failures = failures._replace(links_fail_most=True, advice=failures.advice or MORE_ROUNDS)
    if not epochs.stale.any():
        return failures
    # Stale elections get their causes in the text, but have no part in the verdict.
    judged = ElectionFailures((), "", is_unprovoked=False)
    if epochs.failed_outright(run.scenario.election).any():
        judged = judge(run, dataclasses.replace(epochs, stale=np.zeros_like(epochs.stale)))
    return judged._replace(
        causes=failures.causes,
        advice=failures.advice,
        disturbed=failures.disturbed,
        explained=failures.explained,
        links_fail_most=failures.links_fail_most,
    )


def fault_free_variants(scenario: Scenario) -> list[Scenario]:
    """Return the robots whose elections must all fail before the settings are blamed.

    A constant delay is a fault, but it can also hold few repeats until their receiver listens.
    """
    robot = without_faults(scenario)
    if vote_repeats(robot) >= sufficient_repeats(robot):
        return [robot]
    delays = constant_delays(scenario).items()
    links = tuple(LinkFaults(*pair, {"delay_ticks": float(ticks)}) for pair, ticks in delays)
    return [robot, replace(robot, link_faults=links)] if links else [robot]


def _built_in_failures(
    run: Trajectory,
    epochs: Epochs,
    suspects: Suspects,
    *,
    times: RealtimeTimes | None,
    forecast: BusForecast | None,
    paused: Flags | None,
    boards: Sequence[int],
    names_causes: bool,
) -> ElectionFailures:
    needed = NeededVotes(run, epochs, boards)
    scenario, failed = run.scenario, FailedElections(run, epochs, needed if names_causes else None)
    likely = _likely_reach(run, epochs, suspects, boards)
    # A lone fault has no rival to be ranked against.
    votes = needed if sum(map(len, suspects)) > 1 else None
    _name_blocking_faults(run, failed, suspects, paused, votes)
    needs_advice = bool(failed.unexplained.any())
    # This step only changes the wording: the settings are checked even if it explains the rest.
    attribute_to_missing_boards(run, epochs, failed, suspects)
    has_other_causes = bool(failed.unexplained.any())
    fix = (
        _name_likely_causes(run, failed, suspects, likely, forecast, votes) if needs_advice else ""
    )
    doubts_settings = bool(fix or failed.unexplained.any())
    is_misconfigured = doubts_settings and all(
        fails_without_loss(each, forecast)
        for each in fault_free_variants(_with_recorded_links(run))
    )

    if scenario.rig.commands or scenario.rig.firmware or scenario.rig.serial:
        # The user's code can fail by itself, which a harmless fault must not hide.
        reach = likely if fix else likely._replace(delays=np.zeros_like(failed.unexplained))
    else:
        losses = likely.losses
        if failed.unexplained.any():  # Drawing the losses again is slow.
            losses = losses | follows_lost_vote(run, epochs, boards)[failed.rows]
        reach = Reach(losses, after_ticks=likely.after_ticks)
    attribute_touched(failed, suspects, reach, paused, votes)

    is_unprovoked = is_misconfigured or bool(failed.unexplained.any())
    is_predicted = is_misconfigured and not failed.unexplained.any()
    failed.attribute_to_misses(times)
    is_due_to_misses = is_unprovoked and not (is_misconfigured or failed.unexplained.any())
    if not fix and scenario.realtime is None:
        failed.attribute_to_slow_clocks(boards)

    if not (has_other_causes or is_misconfigured):
        fix = ""  # More rounds do not replace a board.
    if scenario.spare_links and (suspects.dead_links or suspects.absences):
        fix = election_remedy(_with_recorded_links(run), forecast, after_fault=True)
    failures = ElectionFailures(
        (), failed.advice(fix), is_unprovoked, is_due_to_misses, is_predicted=is_predicted
    )
    if not names_causes:
        return failures
    causes = failed.cause_texts(fix, [suspect.fault for suspect in suspects.breakdowns])
    return failures._replace(causes=causes, explained=failed.by_fault())


def _likely_reach(
    run: Trajectory, epochs: Epochs, suspects: Suspects, boards: Sequence[int]
) -> Reach:
    """Limit each kind of fault to the elections that failed in the way that it typically causes."""
    scenario, failed = run.scenario, FailedElections(run, epochs)
    period_ticks, agreed = scenario.election.period_ticks, epochs.agreed()[failed.rows]
    by_network = ~agreed | needs_every_frame(scenario)
    losses, cuts = by_network, None
    if scenario.rig.commands:
        losses = by_network & follows_lost_vote(run, epochs, boards)[failed.rows]
        cuts = failed.lack_a_route(prolonged(suspects.dead_links, period_ticks))
    if cuts is not None:
        # A detour does not help if it is delayed, or if a board needs each neighbour's frames.
        failed.attribute(suspects.delays, only=by_network)
        cuts |= ~failed.unexplained | (scenario.election.incomplete == "keep-last")
    return Reach(
        losses=losses,
        cuts=cuts,
        delays=by_network,
        board_faults=agreed & (epochs.enabled_boards[failed.rows] == 0),
        overloads=by_network,
        after_ticks=period_ticks,
    )


def _name_blocking_faults(
    run: Trajectory,
    failed: FailedElections,
    suspects: Suspects,
    paused: Flags | None,
    votes: NeededVotes | None,
) -> None:
    """Attribute elections to the faults that no vote can pass, whatever the settings."""
    every = failed.unexplained.copy()
    down = suspects.dead_links if run.scenario.spare_links else suspects.cuts
    blocking = [*down, *relays(run, suspects.absences)]
    failed.attribute(blocking, only=failed.lack_a_route(down), votes=votes)
    failed.attribute([*suspects.rule_failures, *suspects.silences], among=every)
    failed.attribute_to_pauses(paused)


def _name_likely_causes(
    run: Trajectory,
    failed: FailedElections,
    suspects: Suspects,
    likely: Reach,
    forecast: BusForecast | None,
    votes: NeededVotes | None,
) -> str:
    """Attribute elections to groups 2 to 5, and return the advice on the settings, if any.

    Each of these faults also touches its elections, so the ranking adds no excuse.
    """
    # Lost votes also leave a quorum without a winner, so that does not point to an absence.
    absences = [] if run.scenario.election.active_protocol.needs_majority else suspects.absences
    failed.attribute([*absences, *suspects.board_faults], only=likely.board_faults)
    failed.attribute(suspects.overloads, only=likely.overloads)
    before_losses = failed.unexplained.copy()
    failed.attribute(suspects.losses, only=likely.losses, votes=votes)
    # The analysis of a wireless channel is slow.
    needs_advice = run.scenario.election.air is None or suspects.delays or failed.unexplained.any()
    fix = election_remedy(_with_recorded_links(run), forecast) if needs_advice else ""
    if fix:
        failed.attribute(suspects.delays, among=before_losses, only=likely.delays, votes=votes)
    else:
        recent = prolonged([*suspects.cuts, *suspects.absences], likely.after_ticks)
        failed.attribute(recent, only=likely.cuts)
    return fix


def _with_recorded_links(run: Trajectory) -> Scenario:
    """Return the scenario with the link commands of `Robot.do` and control clients as events."""
    scenario = run.scenario
    planned = [event.command for event in scenario.events if isinstance(event.command, LinkCommand)]
    recorded = [
        ScenarioEvent(max(tick, 0), event)
        for tick, event in run.events
        if isinstance(event, LinkCommand)
    ]
    if [event.command for event in recorded] == planned[: len(recorded)]:
        return scenario
    others = (event for event in scenario.events if not isinstance(event.command, LinkCommand))
    events = sorted([*others, *recorded], key=lambda event: event.tick)
    return replace(scenario, events=tuple(events))
