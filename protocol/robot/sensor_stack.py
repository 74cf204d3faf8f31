"""Overlapping faults of one board's sensors (S33).

Rule 1: for each sensor, the latest fault that is still active applies. `ok` clears them all.
Rule 2: a protected fault takes precedence over the others, and `ok` does not clear it.

A plain `SensorFault` replaces the earlier faults, as it does in every stored recording. Where an
earlier fault would outlast it, the plant therefore executes and records a `StackedSensorFault`.
"""

from collections.abc import Callable, Sequence
from math import inf
from typing import Generic, NamedTuple, TypeVar

from msgspec.structs import astuple

from protocol.robot.events import ProtectedSensorFault, SensorFault, StackedSensorFault
from protocol.robot.sensors import ALL, OK, SensorName

T = TypeVar("T")


class _Layer(NamedTuple, Generic[T]):
    content: T
    until_tick: float
    protected: bool


class SensorStack(Generic[T]):
    """The active faults of each sensor, with any content that the owner needs."""

    def __init__(self, sensors: Sequence[SensorName]) -> None:
        self._sensors = sensors
        self._layers: dict[SensorName, list[_Layer[T]]] = {}

    def stacked(self, tick: int, command: SensorFault) -> SensorFault:
        """Return the form of a new command that keeps the faults that outlast it."""
        if type(command) is not SensorFault or command.fault == OK:
            return command
        layers = (layer for name in self._targets(command) for layer in self._layers.get(name, ()))
        until_tick = _until_tick(tick, command)
        if any(not layer.protected and layer.until_tick > until_tick for layer in layers):
            return StackedSensorFault(*astuple(command))
        return command

    def apply(self, tick: int, command: SensorFault, content: Callable[[], T]) -> None:
        """Execute a command. `content` is called for each sensor that gets a fault."""
        protected = isinstance(command, ProtectedSensorFault)
        for name in self._targets(command):
            layers = self._layers.setdefault(name, [])
            if type(command) is SensorFault or command.fault == OK:
                layers[:] = [layer for layer in layers if layer.protected]
            if command.fault != OK:
                layers.append(_Layer(content(), _until_tick(tick, command), protected))
                layers.sort(key=lambda layer: layer.protected)

    def active(self, tick: int) -> dict[SensorName, list[T]]:
        """Return the faults of each faulty sensor; the last applies. Ticks must not decrease."""
        for layers in self._layers.values():
            layers[:] = [layer for layer in layers if layer.until_tick > tick]
        return self.contents()

    def contents(self) -> dict[SensorName, list[T]]:
        """Like `active`, but including faults that have expired since its last call."""
        return {
            name: [layer.content for layer in layers]
            for name, layers in self._layers.items()
            if layers
        }

    def _targets(self, command: SensorFault) -> Sequence[SensorName]:
        return self._sensors if command.sensor == ALL else (command.sensor,)


def _until_tick(tick: int, command: SensorFault) -> float:
    return tick + command.ticks if command.ticks else inf
