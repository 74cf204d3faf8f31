"""The result of replaying one tick of a lockstep run."""

from collections.abc import Callable
from typing import NamedTuple

from msgspec import Struct

from plant_server.bus.robot_bus import BusTick
from plant_server.session.record import TickRecord

Link = tuple[int, int]
"""A directed link: sender and receiver."""


class LinkDraw(NamedTuple):
    """The random outcome that the link model drew for one frame."""

    late_ticks: tuple[int, ...]
    """Delay of each copy that arrives; empty if the frame is lost."""
    corrupt: bool
    """Whether a bit was flipped, so that the receiver rejected the frame."""
    cut: bool
    """Whether the link was cut, so that the loss was not random."""


class ReplayedTick(Struct, gc=False):
    """The result of replaying one tick."""

    record: TickRecord
    """The tick as the replay would record it."""
    incarnations: tuple[int, ...]
    """Incarnation of each joint's board when the tick was opened; 0 if there was none."""
    admitted: frozenset[int]
    """Boards that were just admitted. Earlier frames were not addressed to them."""
    observations: dict[int, bytes]
    """The observation of each board that completed the tick."""
    sent: dict[int, tuple[bytes, ...]]
    """The link frames that these boards sent, one per neighbour; empty if unknown."""
    drawn: Callable[[Link], LinkDraw | None]
    """`Replay.drawn`, which is valid until the next tick is replayed."""
    bus: BusTick | None = None
    """The bus in the previous tick, whose deliveries are consumed in this one."""
