"""The full duration of a scenario's timed faults: each end moves with its start.

The loader normally applies this rule (`decmesh.scenario.queue_delays`). Only a run shows how many
cables a leader has, so with a fault of these, the plant's queue applies it instead.

It counts one tick for each event, and none for a start-up, a trace or a live command. The ends are
therefore those of a scenario that names the leader's joint.
"""

from collections.abc import Collection, Hashable, Iterator, Sequence

from protocol.robot.events import Command, LinkCommand, MidwayUnplug, Pairs, Plug, Scheduled, Unplug
from protocol.robot.leader_events import LeaderCommand
from protocol.robot.link_stack import FaultEnd, FaultStart, TraceStep
from protocol.robot.settings import TimedUnplug

Actions = Sequence[tuple[int, Command | LeaderCommand]]


class FullDurations:
    """Follows the events of a scenario, which it knows by their index, in order of execution."""

    def __init__(self, actions: Actions, unplugs: Collection[TimedUnplug]) -> None:
        self._event_count = len(actions)
        self._starts = {
            end: (start, actions[end][0] - actions[start][0])
            for start, end in _timed_faults(actions, unplugs)
        }
        """By the index of an end: that of its start, and the duration."""
        self._executed: dict[tuple[int, Pairs], int] = {}
        """The tick of each event. One for the leader has a tick for each cable."""
        self._free_tick = 0

    def postponed_tick(self, index: int, due_tick: int, command: Scheduled) -> int | None:
        """Return the new tick of an end that would come too soon, or else count it as executed."""
        if index >= self._event_count or isinstance(command, TraceStep):
            return None
        shares_tick = isinstance(command, MidwayUnplug)  # See `CommandQueue.continues`.
        tick = max(due_tick, self._free_tick - shares_tick)
        pairs = command.pairs if isinstance(command, LinkCommand) else ()
        if index in self._starts:
            start, ticks = self._starts[index]
            start_tick = self._executed.get((start, pairs))
            if start_tick is not None and tick < start_tick + ticks:
                return start_tick + ticks
        self._executed[index, pairs], self._free_tick = tick, tick + 1
        return None


def _timed_faults(actions: Actions, unplugs: Collection[TimedUnplug]) -> Iterator[tuple[int, int]]:
    """Yield the indices of the start and the end of each timed fault."""
    end_ticks = {(each.tick, each.board): each.end_tick for each in unplugs}
    started: dict[Hashable, int] = {}
    for index, (tick, action) in enumerate(actions):
        key: Hashable = None
        if isinstance(action, FaultStart):
            started[action.number, action.pairs] = index
        elif isinstance(action, FaultEnd):
            key = action.number, action.pairs
        elif isinstance(action, Unplug) and (tick, action.board) in end_ticks:
            started[end_ticks[tick, action.board], Plug(action.board)] = index
        elif isinstance(action, Plug):
            key = tick, action
        elif isinstance(action, LeaderCommand) and action.is_end:
            key = action
        elif isinstance(action, LeaderCommand) and action.number:
            started[action.end] = index
        if key in started:
            yield started.pop(key), index
