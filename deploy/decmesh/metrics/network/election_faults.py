"""The causes of a run's failed elections: faults, or settings that do not suit the links.

Each failed election is attributed to the faults of the first group that has one during it:

1. Faults that no vote can pass: a cut between two members, a missing board that forwards the votes
   of others, a crashed election rule, crashed step firmware, a silent link. With spare links, cuts,
   total loss and missing boards count here if they leave no route that the rounds suffice for.
   With two legs, a pause that disabled the winner comes next.
2. Faults that kept a board from driving its joint, if all boards agreed but none was enabled.
3. An overloaded bus.
4. Loss, if it is frequent enough to have hit that many elections, and delay, if the rounds are too
   few for it. With custom code, the loss must have hit a vote (`lost_votes`).
5. A cut or a missing board shortly before the election. This needs a built-in rule.
6. A crashed or unresponsive board, or a silent link, during the election or the one before.
7. In realtime, a deadline that a board missed during the election, or a gap in the plant's
   observations that left a board without readings.
8. In lockstep, a slow clock that made a member late during the election, if the rounds suffice
   otherwise. It is no injected fault, so the failure remains unprovoked.

Pushes and duplicated frames are never named. Faults of one group can share an election.

No fault is named for a unanimous election of a custom rule, whose members all named the one enabled
board. It failed only by the definition of agreement, which the rule can replace with an estimate.
"""

from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from math import inf, sqrt
from operator import attrgetter, ne
from typing import NamedTuple

import numpy as np
from msgspec.structs import replace

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.injected.faults import (
    CAUSES_MAX,
    Fault,
    LinkFilter,
    fault_list,
    faulty_links,
    outages,
    sensor_faults,
)
from decmesh.metrics.injected.silent_boards import silent_boards
from decmesh.metrics.network.bus import BusSummary
from decmesh.metrics.network.lost_votes import follows_lost_vote
from decmesh.recording.epochs import ELECTION_FAULTS, Epochs
from decmesh.recording.estimate_agreement import ESTIMATE_ADVICE
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.bus_forecast import BusForecast
from decmesh.scenario.overruns import overrun_series
from decmesh.stability.election_network import epoch_timing, loss_rate
from decmesh.stability.rounds import election_remedy, has_built_in_rounds
from decmesh.tabular.column_statistics import matching_spans
from decmesh.tabular.columns import Flags, Integers, blocks
from module_agent.firmware.sensing.readings import HOLD_TICKS_MAX, RECOVERY_TICKS
from protocol.robot.clocks import Clock
from protocol.robot.events import PERFECT, Admission, BoardFault, LinkCommand, LinkParameters
from protocol.robot.link_traces import LinkTraces
from protocol.robot.network import diameter, routes_from, without_links
from protocol.robot.scenario import Scenario, ScenarioEvent
from protocol.robot.states import State
from protocol.robot.structure import all_pairs

DELAYS = ("delay_ticks", "jitter_ticks", "reorder")
LOSSES = ("loss", "burst_start", "burst_end", "burst_loss", "corrupt")
DEVIATIONS_MAX = 10.0
"""Loss is not the cause if it would have had to exceed its mean by so many standard deviations."""


class _Suspect(NamedTuple):
    """A fault, and the conditions under which it can fail an election."""

    fault: Fault
    effect_ticks: int = 0
    """The time for which its effect outlasts it."""
    pairs: tuple[tuple[int, int], ...] = ()
    """For a link fault: its links, of which one must connect two members."""
    loss: float | None = None
    """For a random fault: the share of frames that it affects."""


class ElectionFailures(NamedTuple):
    """The causes of a run's failed elections."""

    text: str
    is_unprovoked: bool
    """Whether some failed without an injected fault or another warning's cause, or would have."""
    is_due_to_misses: bool = False
    """Whether missed deadlines of boards and plant alone make them unprovoked."""


def election_failures(
    run: Trajectory,
    epochs: Epochs,
    bus: BusSummary | None,
    times: RealtimeTimes | None = None,
    forecast: BusForecast | None = None,
    paused: Flags | None = None,
    boards: Sequence[int] | None = None,
) -> ElectionFailures:
    """Name the faults that made elections fail, and the settings that `check` would change.

    For one of two legs, `forecast` is its `leg_forecast`, `paused` its `paused_winners`, and
    `boards` the indices of its boards in the robot.
    """
    scenario, failed = run.scenario, _FailedElections(run, epochs)
    election = scenario.election
    cuts, absences = list(_link_faults(run, ("cut",))), list(map(_Suspect, outages(run)))
    silences = list(_silent_links(run, times))
    rule_failures = list(_board_failures(run, of_rule=True))
    every = failed.unexplained.copy()
    losses = list(_link_faults(run, LOSSES))
    down = [*cuts, *(each for each in losses if each.loss == 1.0 and scenario.spare_links)]
    failed.attribute([*down, *_relays(run, absences)], only=failed.lack_a_route(down))
    failed.attribute([*rule_failures, *silences], among=every)
    failed.attribute_to_pauses(paused)
    needs_advice = bool(failed.unexplained.any())

    agreed, winners = epochs.agreed()[failed.rows], epochs.enabled_boards[failed.rows]
    board_faults = [*absences, *_board_failures(run, of_rule=False), *_sensor_faults(run)]
    failed.attribute(board_faults, only=agreed & (winners == 0))

    by_network = ~agreed | _needs_every_frame(scenario)
    if bus is not None and (bus.dropped or any(link.starved for link in bus.links)):
        failed.attribute([_Suspect(Fault(0, run.end_tick, "the overloaded bus"))], only=by_network)
    delays = list(_link_faults(run, DELAYS))
    undelayed = failed.unexplained & by_network
    failed.attribute(losses, only=by_network & _may_be_lost(run, epochs, boards)[failed.rows])
    if election.air is not None and not delays:  # The analysis of this channel is slow.
        needs_advice = bool(failed.unexplained.any())
    fix = election_remedy(_with_recorded_links(run), forecast) if needs_advice else ""
    if fix or not has_built_in_rounds(scenario):
        failed.attribute(delays, among=undelayed)
    if not fix and not _has_custom_rule(scenario):
        effect_ticks = election.period_ticks
        failed.attribute(fault._replace(effect_ticks=effect_ticks) for fault in (*cuts, *absences))
    breakdowns = *silences, *rule_failures, *_crashes(run, absences)
    if not fix:
        failed.attribute(_Suspect(suspect.fault, election.period_ticks) for suspect in breakdowns)
    failed.attribute(_listed_overruns(run.scenario))
    is_misconfigured = bool(fix and election_remedy(without_faults(scenario), forecast))
    is_unprovoked = is_misconfigured or bool(failed.unexplained.any())
    failed.attribute_to_misses(times)
    is_due_to_misses = is_unprovoked and not (is_misconfigured or failed.unexplained.any())
    if not fix and scenario.realtime is None:
        failed.attribute_to_slow_clocks(boards or range(len(run.joints)))

    if scenario.spare_links and (down or absences):
        fix = election_remedy(_with_recorded_links(run), after_fault=True)
    text = failed.text(fix, [suspect.fault for suspect in breakdowns])
    return ElectionFailures(text, is_unprovoked, is_due_to_misses)


def _may_be_lost(run: Trajectory, epochs: Epochs, boards: Sequence[int] | None) -> Flags:
    """Mark the elections that loss can explain; all, unless custom code votes in link frames."""
    scenario = run.scenario
    is_custom = scenario.election.rule is not None or bool(scenario.rig.commands)
    if not is_custom or scenario.realtime or scenario.election.air or scenario.has_step_boards:
        return np.ones(len(epochs.number), dtype=bool)
    losses = faulty_links(run, _only(LOSSES))
    return follows_lost_vote(scenario, epochs, losses, boards or range(len(run.joints)))


def _unanimous(run: Trajectory, epochs: Epochs, rows: Integers) -> Flags:
    """Mark the elections of a custom rule without estimates that all named their only winner."""
    election = run.scenario.election
    if election.rule is None:
        return np.zeros(len(rows), dtype=bool)
    latch, winner = epochs.latch_tick[rows] - run.start_tick, epochs.enabled[rows].argmax(axis=1)
    names_winner = (
        (run.epoch[latch] == epochs.number[rows, None])
        & (run.round[latch] >= election.rounds)
        & (run.candidate[latch] == winner[:, None])
    )
    if run.estimate is not None:
        names_winner &= np.isnan(run.estimate[latch])
    is_decided = (epochs.enabled_boards[rows] == 1) & ~epochs.crashed[rows]
    unanimous: Flags = is_decided & (names_winner | ~epochs.members[rows]).all(axis=1)
    return unanimous


def _needs_every_frame(scenario: Scenario) -> bool:
    """Return whether a missing frame matters even if all boards learn the maximum."""
    election = scenario.election
    counts_frames = election.active_protocol.needs_majority or election.incomplete == "keep-last"
    return counts_frames or election.air is not None or scenario.realtime is not None


class _FailedElections:
    """The failed elections of a run, and the number that each fault explains."""

    def __init__(self, run: Trajectory, epochs: Epochs) -> None:
        self._run = run
        self.rows = np.flatnonzero(epochs.failed(run.scenario.election))
        self.unexplained = np.ones(len(self.rows), dtype=bool)
        self._counts: Counter[Fault] = Counter()
        self._unanimous = _unanimous(run, epochs, self.rows)
        self._first_tick = epochs.first_tick[self.rows]
        self._latch_tick = epochs.latch_tick[self.rows]
        self._members = epochs.members[self.rows]

    def attribute(
        self, group: Iterable[_Suspect], *, only: Flags | None = None, among: Flags | None = None
    ) -> None:
        """Attribute elections to faults: the unexplained ones, `only` some of them, or `among`."""
        candidates = self.unexplained.copy() if among is None else among
        if only is not None:
            candidates &= only
        for suspect in group:
            fault = suspect.fault
            during = slice(
                np.searchsorted(self._latch_tick, fault.first_tick),
                np.searchsorted(self._first_tick, fault.end_tick + suspect.effect_ticks),
            )
            affected = candidates[during]
            if suspect.pairs:
                senders, receivers = self._members[during][:, suspect.pairs].transpose(2, 0, 1)
                affected = affected & (senders & receivers).any(axis=1)
            if 0 < affected.sum() <= self._elections_max(suspect):
                if count := int((affected & ~self._unanimous[during]).sum()):
                    self._counts[fault] += count
                self.unexplained[during] &= ~affected

    def attribute_to_pauses(self, paused: Flags | None) -> None:
        """Attribute the unexplained elections of a leg whose winner was paused."""
        if paused is not None:
            pause = _Suspect(Fault(0, self._run.end_tick, "the winner's pause for a degraded leg"))
            self.attribute([pause], only=paused[self.rows])

    def attribute_to_misses(self, times: RealtimeTimes | None) -> None:
        """Attribute the unexplained elections in which a realtime board or the plant was late."""
        if times is not None:
            misses = _Suspect(Fault(0, self._run.end_tick, "missed deadlines"))
            self.attribute([misses], only=_missed_deadlines(self._run, times, self._first_tick))
            gaps = _Suspect(Fault(0, self._run.end_tick, "gaps in the plant's observations"))
            self.attribute([gaps], only=_lacked_observations(self._run, times, self._first_tick))

    def attribute_to_slow_clocks(self, boards: Sequence[int]) -> None:
        """Attribute the unexplained elections in which a slow clock made a member late.

        `boards` are the indices in the whole robot, on which the phase of each clock depends.
        A slow clock only makes the readings of step firmware older.
        """
        run, unexplained = self._run, self.unexplained.copy()
        for own, (index, board) in enumerate(zip(boards, run.scenario.boards, strict=True)):
            if board.clock.skew_ppm >= 0.0 or board.step is not None:
                continue
            spec = replace(board.clock, overrun_ticks=())
            clock = Clock(spec, seed=run.scenario.run.seed, board=index, tick_s=run.tick_s)
            hit = unexplained & self._members[:, own]
            for row in np.flatnonzero(hit):
                ticks = range(self._first_tick[row], self._latch_tick[row] + 1)
                hit[row] = any(map(clock.late, ticks))
            name = f"the slow clock of {board.joint} (skew_ppm = {spec.skew_ppm:g})"
            self.attribute([_Suspect(Fault(0, run.end_tick, name))], among=hit)

    def lack_a_route(self, cuts: Iterable[_Suspect]) -> Flags | None:
        """Mark the elections whose faults no spare link bridged; None without spare links."""
        scenario = self._run.scenario
        if not scenario.spare_links:
            return None
        pairs = all_pairs(scenario.adjacency)
        dead = np.array(~self._members[:, pairs].all(axis=2))
        for cut in cuts:
            first = np.searchsorted(self._latch_tick, cut.fault.first_tick)
            end = np.searchsorted(self._first_tick, cut.fault.end_tick)
            dead[first:end, list(map(pairs.index, cut.pairs))] = True

        @cache
        def lacks(lost: tuple[int, ...], members: tuple[int, ...]) -> bool:
            left = without_links(scenario.adjacency, (pairs[i] for i in lost))
            hops, election = diameter(left), scenario.election
            is_split = not members or len(routes_from(left, members[0])) < len(members)
            return is_split or election.active_protocol.rounds_needed(hops) > election.rounds

        rows = zip(map(np.flatnonzero, dead), map(np.flatnonzero, self._members), strict=True)
        return np.array([lacks(tuple(lost), tuple(members)) for lost, members in rows], dtype=bool)

    def _elections_max(self, suspect: _Suspect) -> float:
        """Return a generous bound on the elections in which a random fault hits a frame."""
        if suspect.loss is None:
            return inf
        fault, timing = suspect.fault, epoch_timing(self._run.scenario)
        elections = (fault.end_tick - fault.first_tick) / timing.epoch_ticks + 1.0
        frames = self._run.scenario.election.rounds * timing.round_ticks * len(suspect.pairs)
        mean = elections * (1.0 - (1.0 - suspect.loss) ** frames)
        return 1.0 + mean + DEVIATIONS_MAX * sqrt(mean)

    def text(self, fix: str, breakdowns: list[Fault]) -> str:
        """Return the causes, the `fix` or the suspects of the rest, and the advice on estimates."""
        if self._unanimous.all():
            return f"all boards named the one enabled board, but {ESTIMATE_ADVICE}"
        parts = [self._cause_text(), fix]
        if not fix and (rest := int((self.unexplained & ~self._unanimous).sum())):
            count = rest if rest < len(self.rows) else None
            parts.append(_unexplained_text(self._run, count, breakdowns))
        if count := int(self._unanimous.sum()):
            parts.append(
                f"in {count:,}, all boards named the one enabled board, but {ESTIMATE_ADVICE}"
            )
        return "; ".join(filter(None, parts))

    def _cause_text(self) -> str:
        """List the faults that explain the most elections, in chronological order."""
        counts = self._counts
        if list(counts.values()) == [len(self.rows)]:
            return f"caused by {self._name(next(iter(counts)))}"
        order = attrgetter("first_tick", "end_tick", "name")
        shown = sorted(counts.most_common(CAUSES_MAX), key=lambda entry: order(entry[0]))
        parts = [f"{count:,} by {self._name(fault)}" for fault, count in shown]
        if others := len(counts) - len(shown):
            parts.append(f"others by {others:,} more")
        if counts.total() > (~self.unexplained & ~self._unanimous).sum():
            parts.append("some by several")
        return ", ".join(parts).replace(" by ", " caused by ", 1)

    def _name(self, fault: Fault) -> str:
        is_constant = fault.first_tick == 0 and fault.end_tick >= self._run.end_tick
        return fault.name if is_constant else fault.describe(self._run)


def _only(names: tuple[str, ...]) -> LinkFilter:
    def select(link: LinkParameters) -> LinkParameters:
        return PERFECT._replace(**{name: getattr(link, name) for name in names})

    return select


def _link_faults(run: Trajectory, names: tuple[str, ...]) -> Iterator[_Suspect]:
    """Yield the faults of some link parameters. One with several values is named by its kind."""
    traces = LinkTraces(run.scenario)
    delays = {step.changes.get("delay_ticks", 0.0) for step in traces.steps if names is DELAYS}
    measured = {PERFECT._replace(delay_ticks=ticks) for ticks in delays if ticks}
    if measured:
        yield _Suspect(Fault(0, run.end_tick, "the trace's delays"), pairs=tuple(traces.pairs))
    for fault, pairs, parameters in faulty_links(run, _only(names)):
        if parameters in measured and traces.pairs.issuperset(pairs):
            continue
        loss = loss_rate(parameters) if names is LOSSES else None
        if loss != 0.0:
            has_several = sum(map(ne, parameters, PERFECT)) > 1
            summarised = fault._replace(effect_text="delay" if loss is None else "loss")
            yield _Suspect(summarised if has_several else fault, pairs=pairs, loss=loss)


def _relays(run: Trajectory, absences: Iterable[_Suspect]) -> Iterator[_Suspect]:
    """Yield the absences of boards that forward votes between others."""
    adjacency, sockets = run.scenario.adjacency, run.scenario.sockets
    relays = {
        joint
        for joint, neighbours in zip(run.joints, adjacency, strict=True)
        if len(set(neighbours) - sockets) > 1
    }
    return (absence for absence in absences if absence.fault.absent_joint in relays)


def _board_failures(run: Trajectory, *, of_rule: bool) -> Iterator[_Suspect]:
    """Yield the failures of election rules, or of controllers, until the board was replaced.

    Step firmware contains its election rule, so each of its failures is one of the rule.
    """
    current: dict[int, Fault] = {}
    is_step = run.scenario.has_step_boards
    part = "firmware" if is_step else "election rule" if of_rule else "controller"
    for tick, event in run.events:
        if isinstance(event, BoardFault) and (is_step or event.code in ELECTION_FAULTS) == of_rule:
            name = f"the failed {part} of {run.joints[event.board]}"
            current[event.board] = Fault(tick, run.end_tick, name)
        elif isinstance(event, Admission) and event.board in current:
            yield _Suspect(current.pop(event.board)._replace(end_tick=tick))
    yield from map(_Suspect, current.values())


def _crashes(run: Trajectory, absences: Iterable[_Suspect]) -> Iterator[_Suspect]:
    """Yield the failed controllers, and the boards that died or stopped responding."""
    yield from _board_failures(run, of_rule=False)
    died = {joint for joint, _, _ in run.lost.deaths}
    yield from (absence for absence in absences if absence.fault.absent_joint in died)
    for joint, from_s in silent_boards(run):
        yield _Suspect(Fault(round(from_s / run.tick_s), run.end_tick, f"{joint} not responding"))


def _silent_links(run: Trajectory, times: RealtimeTimes | None) -> Iterator[_Suspect]:
    """Yield the outages of real links. Overlapping ones of the two directions count as one."""
    merged: list[Fault] = []
    for link in sorted(times.silent_links if times else (), key=attrgetter("link", "from_s")):
        first = round(link.from_s / run.tick_s)
        end = round(link.until_s / run.tick_s)
        name = f"the silent link {link.link}"
        if merged and merged[-1].name == name and first <= merged[-1].end_tick:
            earlier = merged.pop()
            first, end = earlier.first_tick, max(end, earlier.end_tick)
        merged.append(Fault(first, end, name))
    return map(_Suspect, merged)


def _sensor_faults(run: Trajectory) -> Iterator[_Suspect]:
    """Yield the sensor faults that put their board into the safe state, until it left that."""
    injected = sensor_faults(run)
    for board, joint in enumerate(run.joints):
        faults = deque(fault for fault in injected if fault.joint == joint)
        begun: list[Fault] = []
        for first, end in matching_spans(run.state[:, board], State.SAFE) if faults else ():
            first_tick, end_tick = run.start_tick + first, run.start_tick + end
            delay_ticks = run.scenario.boards[board].lumped_delay_ticks
            while faults and faults[0].first_tick < end_tick:
                begun.append(faults.popleft())
            begun = [fault for fault in begun if first_tick <= fault.end_tick + delay_ticks]
            for fault in begun:
                yield _Suspect(fault, effect_ticks=max(end_tick - fault.end_tick, 0))


def _listed_overruns(scenario: Scenario) -> Iterator[_Suspect]:
    """Yield each series of consecutive overruns that the scenario injects."""
    for board in scenario.boards:
        for ticks in overrun_series(board.clock):
            fault = Fault(ticks.start, ticks.stop, f"the overrun of {board.joint}")
            yield _Suspect(fault, effect_ticks=1)


def _missed_deadlines(run: Trajectory, times: RealtimeTimes, first_tick: Integers) -> Flags:
    """Return whether a period was late or skipped in the elections that start in these ticks."""
    round_ticks = epoch_timing(run.scenario).round_ticks
    decision_tick = first_tick + run.scenario.election.rounds * round_ticks
    missed = np.zeros(len(first_tick), dtype=bool)
    for settings, board in zip(run.scenario.boards, times.boards, strict=True):
        period = settings.ticks_per_period or 1
        for rows in blocks(len(board.late)):
            late, skipped = board.late[rows], board.skipped[rows]
            due = np.rint(board.due_s[rows] / run.tick_s)
            spans = np.column_stack([due - skipped * period, due + late * period])
            for start, end in spans[late | (skipped > 0)]:
                affected = np.searchsorted(decision_tick, start), np.searchsorted(first_tick, end)
                missed[slice(*affected)] = True
    return missed


def _lacked_observations(run: Trajectory, times: RealtimeTimes, first_tick: Integers) -> Flags:
    """Return whether a board lacked readings or was recovering in the epochs with these starts."""
    end_tick = first_tick + run.scenario.election.period_ticks
    lacked = np.zeros(len(first_tick), dtype=bool)
    for settings, board in zip(run.scenario.boards, times.boards, strict=True):
        period = settings.ticks_per_period or 1
        # While the plant stalls, a board uses the same observation in consecutive iterations.
        seen_tick, uses = np.unique(board.seen_tick, return_counts=True)
        recovered_tick = seen_tick + (uses + RECOVERY_TICKS) * period + settings.lumped_delay_ticks
        for start, end in np.column_stack([seen_tick, recovered_tick])[uses >= HOLD_TICKS_MAX]:
            lacked[np.searchsorted(end_tick, start) : np.searchsorted(first_tick, end)] = True
    return lacked


def _has_custom_rule(scenario: Scenario) -> bool:
    return scenario.election.rule is not None or scenario.has_step_boards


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


def _unexplained_text(run: Trajectory, count: int | None, breakdowns: list[Fault]) -> str:
    """List the parts of a robot that can fail an election without an injected fault."""
    scenario = run.scenario
    suspects = {
        "the custom election": _has_custom_rule(scenario),
        "external boards": bool(scenario.rig.commands),
        "missed deadlines": scenario.realtime is not None
        or any(board.clock.overrun_ticks or board.mcu for board in scenario.boards),
        "the bus": scenario.bus is not None,
        "the wireless channel": scenario.election.air is not None,
        "election.rounds": scenario.election.air is not None,
    }
    text = "the cause is unknown" if count is None else f"the cause of {count:,} is unknown"
    if breakdowns:
        subject = "they" if count is None else f"{count:,}"
        text = f"{subject} did not coincide with {fault_list(run, breakdowns, CAUSES_MAX)}"
    named = " and ".join(name for name, applies in suspects.items() if applies)
    return f"{text}, check {named}" if named else text
