"""The failed elections of a run, their attribution to faults, and its description.

No fault is named for a unanimous election of a custom rule, whose members all named the one enabled
board. It failed only by the definition of agreement, which the rule can replace with an estimate.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cache
from math import inf, sqrt
from operator import attrgetter
from typing import NamedTuple

import numpy as np
from msgspec.structs import replace

from decmesh.metrics.injected.faults import CAUSES_MAX, Fault, fault_list
from decmesh.metrics.injected.merged_faults import merged_faults
from decmesh.metrics.network.election_recovery import START, OpenSeries, Problem
from decmesh.metrics.network.election_suspects import Suspect, lacked_observations, missed_deadlines
from decmesh.metrics.network.lost_votes import NeededVotes
from decmesh.prediction.network.election_network import epoch_timing
from decmesh.recording.epochs import Epochs
from decmesh.recording.estimate_agreement import ESTIMATE_ADVICE
from decmesh.recording.plant_time import has_own_clocks
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Integers
from protocol.counts import counted
from protocol.robot.clocks import Clock
from protocol.robot.network import diameter, routes_from, without_links
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

DEVIATIONS_MAX = 10.0
"""Loss is not the cause if it would have had to exceed its mean by so many standard deviations."""


class ExplainedElections(NamedTuple):
    """A fault as the warning names it, and the rows of the failed elections that it explains."""

    fault: Fault
    rows: Integers


class ElectionFailures(NamedTuple):
    """The causes of a run's failed elections."""

    causes: tuple[str, ...]
    advice: str
    is_unprovoked: bool
    """Whether some failed without an injected fault or another warning's cause, or would have."""
    is_due_to_misses: bool = False
    """Whether missed deadlines of boards and plant alone make them unprovoked."""
    problem: Problem | None = None
    """For a custom election or free timers, the plain statement of those failures."""
    open_series: OpenSeries | None = None
    """For a custom election, the failures with which the run ends."""
    is_impaired: bool = False
    """For a custom election, whether the run ends under faults that leave all boards connected."""
    disturbed: Flags | None = None
    """For a custom election with stale leaders, the failures under a fault or a late board."""
    is_predicted: bool = False
    """Whether faults touched them all, so that only the analysis makes them unprovoked."""
    explained: Sequence[ExplainedElections] = ()
    """The faults that `causes` count."""
    links_fail_most: bool = False
    """Whether most elections failed with no other excuse than `poor_links`."""

    @property
    def headline(self) -> Problem | None:
        """The statement of the failures that no fault touched, if they may fail the run."""
        return self.problem or (self.open_series.problem if self.open_series else None)


class FailedElections:
    """The failed elections of a run, and the number that each fault explains.

    A loss that `votes` clears still excuses an election that it touched, but is not named for it.
    """

    def __init__(self, run: Trajectory, epochs: Epochs, votes: NeededVotes | None = None) -> None:
        self._run, self._votes = run, votes
        self.rows = np.flatnonzero(epochs.failed(run.scenario.election))
        self.unexplained = np.ones(len(self.rows), dtype=bool)
        self._unnamed = np.zeros_like(self.unexplained)
        """The elections that only a cleared loss excuses."""
        self.causes: dict[int, Fault] = {}
        """For the row of each explained election, a fault that explains it."""
        self._epochs = len(epochs.number)
        self._places: dict[Fault, list[Integers]] = {}
        """For each fault that explains some elections, their places in `rows`."""
        self._suspected: dict[Fault, None] = {}
        self._unanimous = _unanimous(run, epochs, self.rows)
        self._first_tick = epochs.first_tick[self.rows]
        self._latch_tick = epochs.latch_tick[self.rows]
        self._members = epochs.members[self.rows]

    def attribute(
        self,
        group: Iterable[Suspect],
        *,
        only: Flags | None = None,
        among: Flags | None = None,
        votes: NeededVotes | None = None,
    ) -> None:
        """Attribute elections to faults: the unexplained ones, `only` some of them, or `among`.

        With `votes`, a link fault must have hit one of them.
        """
        candidates = self.unexplained.copy() if among is None else among
        if only is not None:
            candidates = candidates & only
        for suspect in group:
            fault, end_tick = suspect.fault, suspect.fault.end_tick + suspect.lag_ticks
            self._suspected[fault] = None
            during = slice(
                np.searchsorted(self._latch_tick, fault.first_tick + suspect.onset_ticks),
                np.searchsorted(self._first_tick, end_tick + suspect.effect_ticks),
            )
            if not (affected := candidates[during]).any():
                continue
            if suspect.spans is not None:
                firsts, ends = suspect.spans[0], suspect.spans[1] + suspect.effect_ticks
                begun = np.searchsorted(firsts, self._latch_tick[during], "right")
                over = np.searchsorted(ends, self._first_tick[during], "right")
                affected = affected & (begun > over)
            if suspect.pairs:
                senders, receivers = self._members[during][:, suspect.pairs].transpose(2, 0, 1)
                affected = affected & (senders & receivers).any(axis=1)
            places = during.start + np.flatnonzero(affected)
            if votes is not None:
                places = places[[votes.has_hit(suspect, row) for row in self.rows[places].tolist()]]
            if 0 < len(places) <= self._elections_max(suspect):
                self._explain(fault, places if votes else self._without_cleared(suspect, places))

    def _without_cleared(self, suspect: Suspect, places: Integers) -> Integers:
        """Excuse the elections for which a suspect is cleared, and return the others."""
        if self._votes is None:
            return places
        is_cleared = np.array([self._votes.clears(suspect, row) for row in self.rows[places]])
        cleared = places[is_cleared & self.unexplained[places]]
        self.unexplained[cleared], self._unnamed[cleared] = False, True
        self.causes.update(dict.fromkeys(self.rows[cleared].tolist(), suspect.fault))
        named: Integers = places[~is_cleared]
        return named

    def attribute_rows(self, fault: Fault, rows: Integers) -> None:
        """Attribute the unexplained elections among some rows of the epochs to a fault."""
        places = np.searchsorted(self.rows, rows)
        self._explain(fault, places[self.unexplained[places]])

    def _explain(self, fault: Fault, places: Integers) -> None:
        if len(named := places[~self._unanimous[places]]):
            self._places.setdefault(fault, []).append(named)
        self.unexplained[places] = self._unnamed[places] = False
        self.causes.update(dict.fromkeys(self.rows[places].tolist(), fault))

    def explained(self) -> Flags:
        """Mark the explained elections among all epochs."""
        flags = np.zeros(self._epochs, dtype=bool)
        flags[self.rows] = ~self.unexplained
        return flags

    def attribute_to_pauses(self, paused: Flags | None) -> None:
        """Attribute the unexplained elections of a leg whose winner was paused."""
        if paused is not None:
            pause = Suspect(Fault(0, self._run.end_tick, "the winner's pause for a degraded leg"))
            self.attribute([pause], only=paused[self.rows])

    def attribute_to_misses(self, times: RealtimeTimes | None) -> None:
        """Attribute the unexplained elections in which a realtime board or the plant was late."""
        if times is not None:
            misses = Suspect(Fault(0, self._run.end_tick, "missed deadlines"))
            self.attribute([misses], only=missed_deadlines(self._run, times, self._first_tick))
            gaps = Suspect(Fault(0, self._run.end_tick, "gaps in the plant's observations"))
            self.attribute([gaps], only=lacked_observations(self._run, times, self._first_tick))

    def attribute_to_slow_clocks(self, boards: Sequence[int]) -> None:
        """Attribute the unexplained elections in which a slow clock made a member late.

        `boards` are the indices in the whole robot, on which the phase of each clock depends.
        A slow clock only makes the readings of step firmware older.
        """
        run, unexplained = self._run, self.unexplained | self._unnamed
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
            self.attribute([Suspect(Fault(0, run.end_tick, name))], among=hit)

    def lack_a_route(self, cuts: Iterable[Suspect]) -> Flags | None:
        """Mark the elections whose faults no spare link bridged; None without spare links."""
        scenario = self._run.scenario
        if not scenario.spare_links:
            return None
        pairs = all_pairs(scenario.adjacency)
        dead = np.array(~self._members[:, pairs].all(axis=2))
        for cut in cuts:
            first = np.searchsorted(self._latch_tick, cut.fault.first_tick)
            end = np.searchsorted(self._first_tick, cut.fault.end_tick + cut.effect_ticks)
            dead[first:end, list(map(pairs.index, cut.pairs))] = True

        @cache
        def lacks(lost: tuple[int, ...], members: tuple[int, ...]) -> bool:
            return lacks_route(scenario, (pairs[i] for i in lost), members)

        rows = zip(map(np.flatnonzero, dead), map(np.flatnonzero, self._members), strict=True)
        return np.array([lacks(tuple(lost), tuple(members)) for lost, members in rows], dtype=bool)

    def _elections_max(self, suspect: Suspect) -> float:
        """Return a generous bound on the elections in which a random fault hits a frame."""
        if suspect.loss is None:
            return inf
        fault, timing = suspect.fault, epoch_timing(self._run.scenario)
        elections = (fault.end_tick - fault.first_tick) / timing.epoch_ticks + 1.0
        frames = self._run.scenario.election.rounds * timing.round_ticks * len(suspect.pairs)
        mean = elections * (1.0 - (1.0 - suspect.loss) ** frames)
        return 1.0 + mean + DEVIATIONS_MAX * sqrt(mean)

    def cause_texts(self, fix: str, breakdowns: list[Fault]) -> tuple[str, ...]:
        """Describe the causes. Without a `fix`, suspects stand in for an unknown one."""
        if self._unanimous.all():
            return ()
        causes = self._counted_causes()
        if not fix and (rest := int(((self.unexplained | self._unnamed) & ~self._unanimous).sum())):
            count = rest if rest < len(self.rows) else None
            causes.append(_unexplained_text(self._run, count, breakdowns))
        return tuple(causes)

    def advice(self, fix: str) -> str:
        """Combine a `fix` for the settings with the advice on unanimous elections."""
        unanimous = f"all boards named the one enabled board, but {ESTIMATE_ADVICE}"
        if self._unanimous.all():
            return unanimous
        count = int(self._unanimous.sum())
        return "; ".join(filter(None, [fix, f"in {count:,}, {unanimous}" if count else ""]))

    def by_fault(self) -> list[ExplainedElections]:
        """List the elections of each displayed fault, once even if several links explain one."""
        return [
            ExplainedElections(fault, self.rows[np.unique(np.concatenate(places))])
            for fault, parts in merged_faults(self._run, {**self._places, **self._suspected})
            if (places := [each for part in parts for each in self._places.get(part, ())])
        ]

    def _counted_causes(self) -> list[str]:
        """List the faults that explain the most elections, in chronological order."""
        found = dict(self.by_fault())
        if len(outages := [each for each in found if each.is_trace_outage]) > 1:
            rows = np.unique(np.concatenate([found.pop(each) for each in outages]))
            found[Fault(0, self._run.end_tick, "the trace's outages")] = rows
        counts = Counter({fault: len(rows) for fault, rows in found.items()})
        if list(counts.values()) == [len(self.rows)]:
            return [f"caused by {self._name(next(iter(counts)))}"]
        order = attrgetter("first_tick", "end_tick", "name")
        shown = sorted(counts.most_common(CAUSES_MAX), key=lambda entry: order(entry[0]))
        parts = [f"{count:,} caused by {self._name(fault)}" for fault, count in shown]
        if others := len(counts) - len(shown):
            parts.append(f"others caused by {counted(others, 'more fault')}")
        named = np.isin(self.rows, [*self.causes]) & ~(self._unanimous | self._unnamed)
        if counts.total() > named.sum():
            parts.append("some had several of these causes")
        return parts

    def _name(self, fault: Fault) -> str:
        spans_run = fault.first_tick == 0 and fault.end_tick >= self._run.end_tick
        is_constant = spans_run and not fault.early_ends
        return fault.name if is_constant or fault is START else fault.describe(self._run)


def lacks_route(scenario: Scenario, dead: Iterable[tuple[int, int]], boards: Sequence[int]) -> bool:
    """Return whether the `dead` links leave some `boards` no route that the rounds suffice for."""
    left, election = without_links(scenario.adjacency, dead), scenario.election
    is_split = not boards or len(routes_from(left, boards[0])) < len(boards)
    return is_split or election.active_protocol.rounds_needed(diameter(left)) > election.rounds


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


def _unexplained_text(run: Trajectory, count: int | None, breakdowns: list[Fault]) -> str:
    """List the parts of a robot that can fail an election without an injected fault."""
    scenario = run.scenario
    suspects = {
        "the custom election": scenario.has_custom_election,
        "its clock": has_own_clocks(scenario),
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
