"""The steps of a link trace within a stretch of the native loop.

A trace changes its links about every ten ticks, and leaving the loop costs as much as a hundred.
So the loop calls back for each step. A queue and the roster apply it as in a Python tick, and
C only hands the resulting commands to the boards. Nothing is applied in advance, so a stretch can
end in any tick.

The rest of the plant is out of date during a call. A step needs none of it, because it cuts no
link, and the receivers on a bus apply the faults themselves.

Step boards are excluded. The loop undoes their tick if a library prints or is slow, but neither the
queue nor the roster can undo a step.
"""

import sys

from plant_server.session.command_queue import CommandQueue
from plant_server.session.plant import Plant
from protocol.robot.events import LinkCommand


class LinkSteps:
    """The steps of one stretch, which begins after the command of the plant's tick."""

    def __init__(self, plant: Plant, queue: CommandQueue) -> None:
        self._queue, self._roster = queue, plant.roster
        self.applied: list[LinkCommand] = []
        self.callback = self._apply, self._next_tick(plant.tick)
        """The function for the loop, and the tick of its first call."""

    def _apply(self, tick: int, free_bytes: list[int]) -> tuple[bool, list[bytes], int] | None:
        """Begin a tick; return None if Python must run it.

        Otherwise, return whether a step was due, each board's command, and the next call's tick.
        `free_bytes` is the room for a command in each board's observation.
        """
        queue, roster = self._queue, self._roster
        is_due = (due_tick := queue.next_tick) is not None and due_tick <= tick
        if is_due:
            if not queue.starts_with_trace_step:
                return None
            step = queue.due(tick)
            assert isinstance(step, LinkCommand)
            roster.change(step)
            self.applied.append(step)
        commands = [*map(roster.command_for, range(roster.size), free_bytes)]
        return is_due, commands, self._next_tick(tick)

    def _next_tick(self, tick: int) -> int:
        if not self._roster.is_quiet:  # A board receives one command per tick.
            return tick + 1
        due_tick = self._queue.next_tick
        return sys.maxsize if due_tick is None else min(max(due_tick, tick + 1), sys.maxsize)
