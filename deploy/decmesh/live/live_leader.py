"""The time to leader of a running robot, without keeping a sample for every epoch."""

from collections import Counter

import numpy as np

from decmesh.metrics.network.consensus_summary import LeaderSummary, leader_summary
from decmesh.metrics.network.time_to_leader import leader_samples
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
