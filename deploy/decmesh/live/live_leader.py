"""The time to leader of a running robot, without keeping a sample for every epoch."""

from collections import Counter
from copy import copy
from typing import Self

import numpy as np

from decmesh.metrics.network.consensus_summary import LeaderSummary, leader_summary
from decmesh.metrics.network.election_latency import ticks_to_ms
from decmesh.metrics.network.time_to_leader import TimeToLeader, correct_decisions, leader_samples
from decmesh.recording.epochs import Epochs
from decmesh.recording.own_timers import epoch_starts
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Integers
from protocol.robot.scenario import Scenario

NO_DECISIONS: Integers = np.zeros(0, np.int64)


class LiveTimeToLeader:
    """A histogram of the exact samples, and the epochs that still wait for a correct decision."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario, self._first_waiting = scenario, 0
        self._exact_ms = Counter[float]()

    def add(self, decisions: Integers) -> None:
        """Add the ticks of the next correct decisions."""
        if len(decisions):
            last = int(decisions[-1])
            numbers = range(self._first_waiting, last // self._scenario.election.period_ticks + 1)
            samples = leader_samples(self._scenario, numbers, decisions, last + 1)
            self._exact_ms.update(samples.time_ms.tolist())
            self._first_waiting = numbers.stop

    def summary(self, next_epoch: int, end_tick: int) -> LeaderSummary:
        """Return the figures of the epochs before `next_epoch`, given the ticks to `end_tick`."""
        election, realtime = self._scenario.election, self._scenario.realtime
        # The next election has not been evaluated, so it may already have decided correctly.
        rounds_ticks = election.rounds * (realtime.ticks_per_round if realtime else 1)
        known_until = min(end_tick, next_epoch * election.period_ticks + rounds_ticks)
        numbers = range(self._first_waiting, next_epoch)
        waiting = leader_samples(self._scenario, numbers, NO_DECISIONS, known_until)
        return leader_summary(waiting, self._exact_ms)


class TimedLeader:
    """The same for own timers. Their epochs are irregular, so each waiting one keeps its tick."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario, self._end_tick = scenario, 0
        self._last_opening = -scenario.election.period_ticks
        self._waiting: Integers = np.zeros(0, np.int64)
        self._exact_ms = Counter[float]()

    def copy(self) -> Self:
        """Return an independent copy."""
        return copy(self)  # `add` replaces the containers, and never changes them.

    def add(self, run: Trajectory, elections: Epochs) -> None:
        """Add the next elections, which lie within `run`."""
        # Periods without an election count from the last opening, so they are derived again.
        last, openings = self._last_opening, np.append(self._last_opening, elections.first_tick)
        starts = epoch_starts(run, openings)
        starts = np.append(self._waiting[self._waiting <= last], starts[starts > last])
        correct = elections.first_tick[~elections.failed(self._scenario.election)]
        following = np.searchsorted(correct, starts)
        is_led = following < len(correct)
        ticks = correct_decisions(run, elections)[following[is_led]] - starts[is_led]
        self._exact_ms = self._exact_ms + Counter(ticks_to_ms(self._scenario, ticks).tolist())
        self._waiting, self._last_opening = starts[~is_led], int(openings[-1])
        self._end_tick = run.end_tick

    def summary(self) -> LeaderSummary:
        """Return the figures up to the end of the last `run` that was added."""
        waiting = TimeToLeader(
            epoch=self._exact_ms.total() + np.arange(len(self._waiting)),
            first_tick=self._waiting,
            time_ms=ticks_to_ms(self._scenario, self._end_tick - self._waiting),
            lower_bound=np.ones(len(self._waiting), bool),
        )
        return leader_summary(waiting, self._exact_ms)
