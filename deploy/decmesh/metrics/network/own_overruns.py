"""The deadlines that a realtime board misses because its custom code takes longer than a period.

The traced computing time includes preemption, so one long iteration can be due to the host.
An overrun is the board's own unless another board was kept from waking at the same time. A board's
own overruns are the cause of its misses if they exceed `MISSED_SHARE_MAX` of its periods, and
explain at least half of its misses.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from decmesh.recording.realtime_times import RealtimeBoardTimes, RealtimeTimes
from decmesh.tabular.columns import Floats, blocks
from protocol.process.miss_causes import MISSED_SHARE_MAX, Diagnosis
from protocol.robot.scenario import Scenario


class OwnOverruns(NamedTuple):
    """The overruns of one board's custom code."""

    joint: str
    iterations: int
    median_ms: float
    period_ms: float

    @property
    def text(self) -> str:
        """The finding, as a clause."""
        times = "once" if self.iterations == 1 else f"{self.iterations:,} times"
        return (
            f"the custom code of {self.joint} overran its period of {self.period_ms:g} ms {times},"
            f" taking {self.median_ms:.1f} ms"
        )


def own_overruns(times: RealtimeTimes, scenario: Scenario) -> list[OwnOverruns]:
    """Return the boards whose custom code is the cause of their misses."""
    found = []
    for settings, board in zip(scenario.boards, times.boards, strict=True):
        is_external = settings.joint in scenario.rig.commands
        is_custom = settings.custom_laws or scenario.election.rule or is_external
        if not is_custom or board.missed <= MISSED_SHARE_MAX * board.periods:
            continue
        period_ms = 1e3 / board.rate_hz
        from_s, busy_ms = np.concatenate([*_overruns(board)], axis=1)
        is_own = np.ones(len(busy_ms), bool)
        for other in (other for other in times.boards if other is not board and other.traced):
            first_s, last_s = np.concatenate([*_late_wake_ups(other)], axis=1)
            begun = np.searchsorted(first_s, from_s + busy_ms / 1e3)
            is_own &= begun <= np.searchsorted(last_s, from_s)
        own_ms = busy_ms[is_own]
        missed = (own_ms // period_ms).sum()
        if missed > MISSED_SHARE_MAX * board.periods and 2 * missed >= board.missed:
            median_ms = float(np.median(own_ms))
            found.append(OwnOverruns(settings.joint, len(own_ms), median_ms, period_ms))
    return found


def overrun_diagnosis(overruns: Sequence[OwnOverruns]) -> Diagnosis | None:
    """Return the cause and the advice for some overruns; None if there are none."""
    if not overruns:
        return None
    first, *others = overruns
    also = f" (likewise {', '.join(each.joint for each in others)})" if others else ""
    advice = "make that code faster, or give its board a lower rate_hz"
    return Diagnosis("custom-code", None, f"{first.text}{also}", advice)


def _overruns(board: RealtimeBoardTimes) -> Iterator[Floats]:
    """Yield the start and the computing time of the iterations that exceed a period, (2, K)."""
    for rows in _with_predecessors(board):
        busy_ms, late_ms = board.busy_ms[rows], board.wake_late_ms[rows]
        # Iterations that catch up share a wake-up, from which all their times count.
        catches_up = board.late[rows][:-1] & (np.diff(late_ms) == 0.0) & (np.diff(busy_ms) > 0.0)
        own_ms = busy_ms[1:] - np.where(catches_up, busy_ms[:-1], 0.0)
        yield np.stack([board.due_s[rows][1:], own_ms])[:, own_ms > 1e3 / board.rate_hz]


def _late_wake_ups(board: RealtimeBoardTimes) -> Iterator[Floats]:
    """Yield the start and end of the times in which a board slept a period too long, (2, K)."""
    period_ms = 1e3 / board.rate_hz
    for rows in _with_predecessors(board):
        due_s, was_idle = board.due_s[rows], board.busy_ms[rows][:-1] <= period_ms
        overslept = was_idle & (board.wake_late_ms[rows][1:] > period_ms)
        yield np.stack([due_s[:-1], due_s[1:]])[:, overslept]


def _with_predecessors(board: RealtimeBoardTimes) -> Iterator[slice]:
    """Yield blocks of iterations that overlap by one."""
    return (slice(rows.start, rows.stop + 1) for rows in blocks(len(board.late)))
