"""Overlapping faults of sensors or motors (S33).

Rule 1: for each part, the latest fault that is still active applies. `ok` clears them all.
Rule 2: a protected fault takes precedence over the others, and `ok` does not clear it.
"""

from math import inf
from typing import Generic, NamedTuple, TypeVar

Part = TypeVar("Part")
T = TypeVar("T")


class _Layer(NamedTuple, Generic[T]):
    content: T
    until_tick: float
    protected: bool


class FaultStack(Generic[Part, T]):
    """The active faults of each part, with any content that the owner needs."""

    def __init__(self) -> None:
        self._layers: dict[Part, list[_Layer[T]]] = {}

    def add(self, part: Part, content: T, until_tick: float, *, protected: bool) -> None:
        """Start a fault that applies before `until_tick`."""
        layers = self._layers.setdefault(part, [])
        layers.append(_Layer(content, until_tick, protected))
        layers.sort(key=lambda layer: layer.protected)

    def clear(self, part: Part) -> None:
        """End a part's faults, except the protected ones."""
        self._layers[part] = [layer for layer in self._layers.get(part, ()) if layer.protected]

    def replace_part(self, part: Part) -> None:
        """End all faults of a part that is removed from the robot."""
        self._layers.pop(part, None)

    def outlasts(self, part: Part, tick: float) -> bool:
        """Return whether a part has an unprotected fault that ends after a tick."""
        layers = self._layers.get(part, ())
        return any(not layer.protected and layer.until_tick > tick for layer in layers)

    def next_end(self) -> float:
        """Return the first tick in which one of the `contents` has expired; inf if none does."""
        ends = (layer.until_tick for layers in self._layers.values() for layer in layers)
        return min(ends, default=inf)

    def active(self, tick: int) -> dict[Part, list[T]]:
        """Return the faults of each faulty part; the last applies. Ticks must not decrease."""
        for layers in self._layers.values():
            layers[:] = [layer for layer in layers if layer.until_tick > tick]
        return self.contents()

    def contents(self) -> dict[Part, list[T]]:
        """Like `active`, but including faults that have expired since its last call."""
        return {
            part: [layer.content for layer in layers]
            for part, layers in self._layers.items()
            if layers
        }


def end_tick(tick: int, ticks: int) -> float:
    """Return the end of a fault with this start and duration. A duration of 0 is permanent."""
    return tick + ticks if ticks else inf
