"""Faults that a control client injects for a limited simulated time (`--for`). No I/O.

Rule 1: a fault ends with an ordinary queued command, so the recording replays without this module.
Rule 2: timed faults stack. When one ends, its link parameter returns to the value of the latest one
        still active, or else to the value before the first.
Rule 3: a permanent command overrides the timed faults on the parameters or the board that it sets.
Rule 4: restoring a link never displaces another command; it takes the first free tick.
Rule 5: to keep durations exact, a live command starts a few ticks later if it would delay the end
        of a timed fault, or if its own end would be delayed.
"""

from itertools import count, islice
from math import inf
from typing import NamedTuple

from plant_server.session.command_queue import Entry
from plant_server.session.plant import Plant
from protocol.robot.events import LinkChange, LinkCommand, LinkRepair, Plug, Unplug, applies_to

Pair = tuple[int, int]
DEFERRAL_TICKS_MAX = 10


class Layer(NamedTuple):
    """The value of a link parameter, and the tick in which it expires."""

    value: float
    until_tick: float


class TimedFaults:
    """The timed faults of one plant."""

    def __init__(self, plant: Plant) -> None:
        self._plant = plant
        self._queued: list[tuple[LinkChange, int]] = []
        """Link changes that are still queued, with their durations in ticks."""
        self._layers: dict[tuple[Pair, str], list[Layer]] = {}
        """By link and parameter: the original value, then the timed values in order."""
        self._expiry_tick = inf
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
        first = int(max(execution_tick, self._deferred_tick + 1))
        free = (tick for tick in count(first) if tick not in taken)
        starts = list(islice(free, DEFERRAL_TICKS_MAX))
        return next(filter(ends_on_time, starts), starts[0])

    def defer(self, tick: int) -> None:
        """Note that a command was deferred to `tick`, so that later commands follow it."""
        self._deferred_tick = tick

    def limit(self, command: LinkChange | Unplug, tick: int, ticks: int) -> None:
        """Undo a command, which is queued for `tick`, after `ticks` ticks."""
        self._restore_ticks.add(tick + ticks)
        if isinstance(command, LinkChange):
            self._queued.append((command, ticks))
        else:
            self._plugs[command.board] = self._plant.command_queue.add(
                tick + ticks, Plug(command.board)
            )

    def cancel_plug(self, board: int, tick: int) -> None:
        """Cancel the end of a timed unplug if a command for `tick` precedes it."""
        entry = self._plugs.get(board)
        if entry is not None and entry.tick > tick:
            self._plant.command_queue.remove(entry)

    def before_tick(self) -> None:
        """Track the command of the next tick or, if it has none, restore expired links."""
        if not (self._queued or self._layers):
            return
        queue, tick = self._plant.command_queue, self._plant.tick
        if queue.execution_tick(tick) > tick:
            due, *_ = queue.order_with(tick, LinkRepair(()))
            if isinstance(due, LinkCommand):
                self._track(due, tick)
        elif tick >= self._expiry_tick:
            self._restore(tick)

    def _track(self, command: LinkCommand, tick: int) -> None:
        links = self._plant.roster.links
        ticks = next((ticks for queued, ticks in self._queued if queued is command), None)
        if ticks is None or isinstance(command, LinkRepair):
            for pair, name in list(self._layers):
                replaced = isinstance(command, LinkRepair) or name in command.changes
                if replaced and applies_to(command, *pair):
                    del self._layers[pair, name]
            return
        self._queued = [entry for entry in self._queued if entry[0] is not command]
        self._expiry_tick = min(self._expiry_tick, tick + ticks)
        for pair in (pair for pair in links if applies_to(command, *pair)):
            for name, value in command.changes.items():
                original = Layer(getattr(links[pair], name), inf)
                layers = self._layers.setdefault((pair, name), [original])
                layers.append(Layer(value, tick + ticks))

    def _restore(self, tick: int) -> None:
        """Schedule one link change; links that need other values follow in the next ticks."""
        links = self._plant.roster.links
        needed: dict[Pair, dict[str, float]] = {}
        for (pair, name), layers in list(self._layers.items()):
            layers[:] = [layer for layer in layers if layer.until_tick > tick]
            if layers[-1].value != getattr(links[pair], name):
                needed.setdefault(pair, {})[name] = layers[-1].value
            elif len(layers) == 1:
                del self._layers[pair, name]
        if not needed:
            ends = (layer.until_tick for layers in self._layers.values() for layer in layers)
            self._expiry_tick = min(ends, default=inf)
            return
        changes = next(iter(needed.values()))
        pairs = tuple(pair for pair in needed if needed[pair] == changes)
        self._plant.command_queue.add(
            tick, LinkChange(() if len(pairs) == len(links) else pairs, changes)
        )
