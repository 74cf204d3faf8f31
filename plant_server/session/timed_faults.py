"""Faults that a control client injects for a limited simulated time (`--for`). No I/O.

Rule 1: a fault ends with a queued action. Link faults stack with all others (`link_stack`).
Rule 2: a plug or unplug replaces the end of the board's timed unplug.
Rule 3: to keep durations exact, a live command starts a few ticks later if it would delay the end
        of a timed fault, or if its own end would be delayed.
Rule 4: the commands of a `GroupOrder` wait for enough consecutive free ticks. If other events leave
        none within `GROUP_DEFERRAL_TICKS_MAX`, each command follows rule 3 on its own.
"""

from itertools import count, islice
from math import inf

from plant_server.session.command_queue import Entry
from plant_server.session.plant import Plant
from protocol.robot.events import EventError, LinkChange, Plug, Unplug
from protocol.robot.link_stack import timed_fault

DEFERRAL_TICKS_MAX = 10
GROUP_DEFERRAL_TICKS_MAX = 100


class TimedFaults:
    """The timed faults of one plant."""

    def __init__(self, plant: Plant) -> None:
        self._plant = plant
        self._plugs: dict[int, Entry] = {}
        """By board: the queue entry that ends its latest timed unplug."""
        self._restore_ticks: set[int] = set()
        self._deferred_tick = -inf
        """The start of the latest deferred command; later commands must follow it."""

    def deferred_start(self, ticks: int | None) -> int | None:
        """Return the tick for a live command with this duration, or None if it need not wait."""
        queue, next_tick = self._plant.command_queue, self._plant.tick + 1
        self._restore_ticks = {tick for tick in self._restore_ticks if tick >= next_tick}
        follows = self._deferred_tick >= next_tick
        if ticks is None and not (follows or self._restore_ticks):
            return None
        execution_tick = queue.execution_tick(next_tick, self._plant.next_command_tick)
        taken = queue.busy_ticks(self._plant.next_command_tick) | self._restore_ticks

        def ends_on_time(start: int) -> bool:
            return ticks is None or start + ticks not in taken

        if (
            not follows
            and execution_tick not in self._restore_ticks
            and ends_on_time(execution_tick)
        ):
            return None
        first = self.first_free_tick()
        free = (tick for tick in count(first) if tick not in taken)
        starts = list(islice(free, DEFERRAL_TICKS_MAX))
        return next(filter(ends_on_time, starts), starts[0])

    def first_free_tick(self) -> int:
        """Return the earliest tick for a live command, which follows all earlier live commands."""
        plant = self._plant
        execution_tick = plant.command_queue.execution_tick(plant.tick + 1, plant.next_command_tick)
        return int(max(execution_tick, self._deferred_tick + 1))

    def defer_group(self, size: int, ticks: int | None) -> None:
        """Give the next `size` live commands, and their ends after `ticks`, consecutive ticks.

        Raises `EventError` if the first would end before the last has begun.
        """
        if ticks is not None and ticks < size:
            tick_ms = self._plant.config.run.tick_s * 1e3
            raise EventError(
                f"{ticks * tick_ms:g} ms is too short for {size} faults that begin in consecutive"
                f" ticks; use at least {size * tick_ms:g}ms"
            )
        plant = self._plant
        taken = plant.command_queue.busy_ticks(plant.next_command_tick) | self._restore_ticks
        first = self.first_free_tick()
        offsets = {start + place for start in (0, ticks or 0) for place in range(size)}
        for start in range(first, first + GROUP_DEFERRAL_TICKS_MAX):
            if taken.isdisjoint(start + offset for offset in offsets):
                self.defer(start - 1)
                return

    def defer(self, tick: int) -> None:
        """Note that a command was deferred to `tick`, so that later commands follow it."""
        self._deferred_tick = tick

    def actions(
        self, command: LinkChange | Unplug, ticks: int = 0
    ) -> tuple[LinkChange | Unplug, LinkChange | Plug]:
        """Return the start and the end of a command that lasts for a limited time."""
        if isinstance(command, Unplug):
            return command, Plug(command.board)
        return timed_fault(command, self._plant.link_stack.new_number(), ticks)

    def schedule_end(self, end: LinkChange | Plug, tick: int) -> None:
        """Queue the end of a timed fault."""
        self._restore_ticks.add(tick)
        entry = self._plant.command_queue.add(tick, end)
        if isinstance(end, Plug):
            self._plugs[end.board] = entry

    def cancel_plug(self, board: int, tick: int) -> None:
        """Cancel the end of a timed unplug if a command for `tick` precedes it."""
        entry = self._plugs.get(board)
        if entry is not None and entry.tick > tick:
            self._plant.command_queue.remove(entry)
