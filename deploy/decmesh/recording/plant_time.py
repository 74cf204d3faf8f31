"""The tick from which boards with `clock.counts_from_boot` may no longer follow the plant's tick.

Elections are read at the plant's tick. Boards that agree on another time can elect correctly and
still seem to fail, so later elections are no evidence. The rules use only the faults of a run, not
the firmware's outputs, so firmware that ignores the time still fails.

1. A board has the plant's time unless its count has restarted.
2. It has it again after one election period with a route from a board that has it. Reboots one
   after the other therefore keep the time.
3. The time is lost when no running board has it. While none runs, a board without the key can
   still bring it back.
4. It is also lost when a link or the bus delays frames after a restart, because an unknown delay
   becomes an offset. The offset can outlast the delay, so a loss is final.

Each of two legs is judged alone, because its firmware need not take the time from the other.
"""

from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

from decmesh.recording.bus_history import BACKGROUND, END_NS, SENT_TICK
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import blocks
from protocol.robot.events import (
    Admission,
    AnyDeparture,
    BoardFault,
    LinkCommand,
    LinkParameters,
    applies_to,
    parameters_after,
)
from protocol.robot.link_conditions import is_down, late_ticks_max
from protocol.robot.network import reached_among
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

ClockEvent = Admission | AnyDeparture | BoardFault | LinkCommand
"""The events that the rules read."""
Links = dict[tuple[int, int], LinkParameters]


class TimeLoss(NamedTuple):
    """The first tick in which no election can be read, and the cause as a clause."""

    tick: int
    cause: str


def has_own_clocks(scenario: Scenario) -> bool:
    """Return whether the tick of some board can restart."""
    return any(board.clock.counts_from_boot for board in scenario.boards)


def clock_restarts(run: Trajectory) -> Iterator[tuple[int, int]]:
    """Yield the tick and the board of each admission with a `StepBoard.zero_tick` above 0."""
    for tick, event in run.events:
        if isinstance(event, Admission):
            board = run.scenario.boards[event.board]
            if board.clock.counts_from_boot and tick + board.lumped_delay_ticks > 0:
                yield tick, event.board


def time_loss(run: Trajectory) -> TimeLoss | None:
    """Return the loss of the plant's time in a planar run or a leg; None if it is kept."""
    if run.scenario.has_two_legs or not has_own_clocks(run.scenario):
        return None
    losses = _loss_by_events(run), _loss_by_bus(run)
    return min((loss for loss in losses if loss and loss.tick < run.end_tick), default=None)


def _loss_by_events(run: Trajectory) -> TimeLoss | None:
    scenario, restarts = run.scenario, set(clock_restarts(run))
    all_restart = all(board.clock.counts_from_boot for board in scenario.boards)
    links: Links = {
        pair: scenario.initial_link_parameters(*pair) for pair in all_pairs(scenario.adjacency)
    }
    on_time, restarted, has_restart = set(range(len(scenario.boards))), set[int](), False
    due_ticks: dict[int, int] = {}
    relevant = (entry for entry in run.events if isinstance(entry[1], ClockEvent))
    for tick, events in groupby(relevant, key=itemgetter(0)):
        on_time |= {board for board, due in due_ticks.items() if due <= tick}
        restarted -= on_time
        for _, event in events:
            if isinstance(event, LinkCommand):
                for pair in (pair for pair in links if applies_to(event, *pair)):
                    links[pair] = parameters_after(event, links[pair])
            elif isinstance(event, Admission):
                (restarted if (tick, event.board) in restarts else on_time).add(event.board)
            elif isinstance(event, AnyDeparture | BoardFault):
                on_time.discard(event.board)
                restarted.discard(event.board)
                due_ticks.pop(event.board, None)
        on_time -= restarted
        has_restart |= bool(restarted)
        if not on_time and (restarted or all_restart):
            return TimeLoss(max(tick, 0), "no board kept running with the plant's time")
        if has_restart and any(map(late_ticks_max, links.values())):
            return TimeLoss(max(tick, 0), "a link delayed frames after a reboot")
        due = tick + scenario.election.period_ticks
        alive = (pair for pair, link in links.items() if not is_down(link))
        due_ticks = {i: due_ticks.get(i, due) for i in reached_among(restarted, on_time, alive)}
    return None


def _loss_by_bus(run: Trajectory) -> TimeLoss | None:
    bus, restart = run.bus or run.shared_bus, next(clock_restarts(run), None)
    if bus is None or restart is None:
        return None
    for block in blocks(len(bus.transmissions)):
        sent_tick, end_ns = bus.transmissions[block][:, [SENT_TICK, END_NS]].T
        arrival_tick = -(-end_ns // round(run.tick_s * 1e9))
        is_late = (sent_tick != BACKGROUND) & (arrival_tick > sent_tick + 1)
        if len(ticks := arrival_tick[is_late & (arrival_tick >= restart[0])]):
            return TimeLoss(int(ticks.min()), "the bus delayed frames after a reboot")
    return None
