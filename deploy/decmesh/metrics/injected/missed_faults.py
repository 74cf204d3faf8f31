"""The sensor and link faults of a realtime run that ended before they could act.

Rule 1: a board uses one observation per loop iteration. A sensor fault acts only if one of these
        was read while the fault applied.
Rule 2: a link fault acts on the frames that its receiver consumes. Each observation carries one
        command, so the fault lasts at least one period there. It still meets no frame if the
        receiver stalls, or if the sender is slower or stalls.
Rule 3: where a board's trace is missing, every period is assumed to have been executed.
"""

from collections import defaultdict
from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np

from decmesh.recording.realtime_times import RealtimeBoardTimes, RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import parts
from protocol.robot.body_changes import Refit
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import (
    PERFECT,
    LinkCommand,
    LinkParameters,
    ReferenceChange,
    SensorFault,
    applies_to,
    parameters_after,
)
from protocol.robot.fault_stack import end_tick
from protocol.robot.sensor_stack import SensorStack
from protocol.robot.sensors import OK, SENSORS
from protocol.robot.structure import all_pairs


class _LinkInterval(NamedTuple):
    """The observations in which a receiver may have had a fault of one directed link."""

    sender: int
    receiver: int
    ticks: range


def missed_fault_lines(
    run: Trajectory, times: RealtimeTimes | None
) -> Iterator[tuple[str | None, str]]:
    """Yield a warning for each missed fault, with its joint if it is that of a sensor."""
    formatter = EventFormatter.from_scenario(run.scenario)

    def line(position: int, reason: str) -> str:
        tick, event = run.events[position]
        name = f"the event at {tick * run.tick_s:.10g} s ({formatter.event(event)})"
        return f"{name} had no effect: {reason}"

    for position, board, ticks in _sensor_intervals(run):
        if reason := _why_unsampled(run, times, board, ticks):
            yield run.joints[board], line(position, reason)
    if times is None:
        return
    for position, intervals in _link_intervals(run).items():
        if all(_met_no_frame(times, interval) for interval in intervals):
            reason = "no frame was consumed on its links while it lasted; make it last longer"
            yield None, line(position, reason)


def _why_unsampled(
    run: Trajectory, times: RealtimeTimes | None, board: int, ticks: range
) -> str | None:
    """Return why a board used no observation of some ticks, and the fix; None if it used one."""
    period = _period_ticks(run, board)
    if _next_sample(ticks.start, period) not in ticks:
        period_ms = f"{1e3 * period * run.tick_s:.10g} ms"
        return (
            f"it fell between two samples, which are {period_ms} apart; make it last at least"
            f" {period_ms}, or increase the loop rate"
        )
    rows = None if times is None else _iterations_within(times.boards[board], ticks)
    if rows is not None and rows.start == rows.stop:
        return (
            "the board skipped its samples, because it or the plant was late; make it last longer"
        )
    return None


def _met_no_frame(times: RealtimeTimes, interval: _LinkInterval) -> bool:
    receiver = times.boards[interval.receiver]
    rows = _iterations_within(receiver, interval.ticks)
    if rows is None:
        return False
    newest_tick = receiver.newest_tick[interval.sender]
    return bool(newest_tick[rows.start - 1] == newest_tick[rows.stop - 1])


def _iterations_within(board: RealtimeBoardTimes, ticks: range) -> slice | None:
    """Return the iterations that used an observation of `ticks`; None if the trace has a gap."""
    first, stop = np.searchsorted(board.seen_tick, (ticks.start, ticks.stop)).tolist()
    if first == 0 or stop == len(board.seen_tick):
        return None
    is_complete = all(part.all() for part in parts(board.has_successor[first - 1 : stop]))
    return slice(first, stop) if is_complete else None


def _sensor_intervals(run: Trajectory) -> Iterator[tuple[int, int, range]]:
    """Yield the position, board and ticks of each sensor fault that ended within the run."""
    stacks = defaultdict[int, SensorStack[int]](lambda: SensorStack(SENSORS))
    faults: dict[int, tuple[int, int, float]] = {}
    for position, (tick, event) in enumerate(run.events):
        if not isinstance(event, SensorFault):
            continue
        stack = stacks[event.board]
        before = _active(stack, tick)
        stack.apply(tick, event, partial(int, position))
        for cleared in before - _active(stack, tick):
            faults[cleared] = (*faults[cleared][:2], tick)
        if event.fault != OK:
            faults[position] = event.board, tick, end_tick(tick, event.ticks)
    for position, (board, start, stop) in faults.items():
        if stop <= run.end_tick:
            yield position, board, range(start, int(stop))


def _active(stack: SensorStack[int], tick: int) -> set[int]:
    return {position for positions in stack.active(tick).values() for position in positions}


def _link_intervals(run: Trajectory) -> dict[int, list[_LinkInterval]]:
    """Return the intervals of each command that made links worse, by its position."""
    scenario = run.scenario
    links = {
        pair: scenario.initial_link_parameters(*pair) for pair in all_pairs(scenario.adjacency)
    }
    intervals = defaultdict[int, list[_LinkInterval]](list)
    lasting: dict[tuple[int, int], int] = {}
    for position, command, received_ticks in _link_commands(run):
        for pair, before in links.items():
            if not applies_to(command, *pair):
                continue
            links[pair] = after = parameters_after(command, before)
            if after != before and (start := lasting.pop(pair, None)) is not None:
                ticks = range(run.events[start][0], received_ticks[pair[1]])
                intervals[start].append(_LinkInterval(*pair, ticks))
            if _is_worse(after, before):
                lasting[pair] = position
    unfinished = set(lasting.values())
    return {start: found for start, found in intervals.items() if start not in unfinished}


def _link_commands(run: Trajectory) -> Iterator[tuple[int, LinkCommand, dict[int, int]]]:
    """Yield each link command with its position and the tick by which each receiver has it.

    The ticks are upper bounds: the plant may combine the orders for several links into one.
    """
    received_ticks: dict[int, int] = {}
    pairs = list(all_pairs(run.scenario.adjacency))
    for position, (tick, event) in enumerate(run.events):
        if isinstance(event, LinkCommand):
            receivers = [pair[1] for pair in pairs if applies_to(event, *pair)]
        elif isinstance(event, ReferenceChange | Refit):
            receivers = [event.link if isinstance(event, Refit) else event.board]
        else:
            continue
        for board in receivers:
            earliest = max(tick, received_ticks.get(board, tick - 1) + 1)
            received_ticks[board] = _next_sample(earliest, _period_ticks(run, board))
        if isinstance(event, LinkCommand):
            yield position, event, dict(received_ticks)


def _is_worse(after: LinkParameters, before: LinkParameters) -> bool:
    return any(
        abs(new - perfect) > abs(old - perfect)
        for new, old, perfect in zip(after, before, PERFECT, strict=True)
    )


def _period_ticks(run: Trajectory, board: int) -> int:
    return run.scenario.boards[board].ticks_per_period or 1


def _next_sample(tick: int, period: int) -> int:
    """Return the first tick from `tick` on in which a board gets an observation."""
    return tick + -tick % period
