"""The ticks around an election, in which a realtime plant postpones its bookkeeping.

A round lasts two periods, so a board that waits a few milliseconds for a core loses the round. Work
that recurs every second would otherwise coincide with the start of an epoch each time.
"""

from typing import NamedTuple

from protocol.robot.scenario import Scenario

LEAD_S = 0.003
"""Work that starts this long before an election can still delay it."""
WINDOW_S_MAX = 0.025
"""Postponed work accumulates. Longer elections have longer rounds, which tolerate the delay."""


class ElectionWindow(NamedTuple):
    """A span of ticks that recurs in every epoch. By default it is empty."""

    epoch_ticks: int = 1
    lead_ticks: int = 0
    """The part of the span that precedes the epoch."""
    ticks: int = 0

    def covers(self, tick: int) -> bool:
        """Return whether a tick is in the span."""
        return (tick + self.lead_ticks) % self.epoch_ticks < self.ticks


def election_window(scenario: Scenario) -> ElectionWindow:
    """Return the window of a realtime scenario. It takes at most half of an epoch."""
    election, tick_s = scenario.election, scenario.run.tick_s
    if not election.enabled or scenario.realtime is None:
        return ElectionWindow()
    lead_ticks = round(LEAD_S / tick_s)
    ticks = lead_ticks + (election.rounds + 1) * scenario.realtime.ticks_per_round
    ticks_max = min(round(WINDOW_S_MAX / tick_s), election.period_ticks // 2)
    return ElectionWindow(election.period_ticks, lead_ticks, min(ticks, ticks_max))
