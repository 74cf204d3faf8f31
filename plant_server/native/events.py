"""The events that the native loop detects: impacts and tipping."""

from collections.abc import Iterable
from typing import NamedTuple

from plant_server.body.table import unpack
from plant_server.native.block import Block
from plant_server.session.plant import Plant
from protocol.robot.events import EnergyLoss, Event, Tipping

TIPPING_EVENT, LINK_STEP_EVENT = -1, -2


class EventRow(NamedTuple):
    """An impact with its energy in J, `TIPPING_EVENT` (1: it begins) or `LINK_STEP_EVENT`."""

    tick: int
    joint: int
    value: float

    def event(self) -> Event:
        """Convert the row."""
        if self.joint == TIPPING_EVENT:
            return Tipping(bool(self.value))
        return EnergyLoss(self.joint, self.value)


def record_events(
    plant: Plant, block: Block, first_tick: int, rows: bytes, link_steps: Iterable[Event] = ()
) -> None:
    """Record the events of the closed ticks. Those of the next tick stay with the plant.

    `link_steps` has the command of each `LINK_STEP_EVENT`.
    """
    steps = iter(link_steps)
    events = [(first_tick, event) for event in plant.events]
    events += [
        (row.tick, next(steps) if row.joint == LINK_STEP_EVENT else row.event())
        for row in unpack(EventRow, rows)
    ]
    plant.events = [event for tick, event in events if tick == plant.tick]
    closed = [(tick, event) for tick, event in events if tick < plant.tick]
    plant.record_events(closed)
    block.events += closed
