"""The results of consecutive ticks of the native loop."""

from enum import IntEnum
from functools import cached_property
from itertools import repeat
from struct import Struct
from typing import NamedTuple

from plant_server.body.foot_state import FootState
from plant_server.body.stance import STANCE_COLUMNS, Stance
from plant_server.body.table import layout, unpack
from plant_server.bus.links import BusLayout
from plant_server.native.bus_log import BusLog
from plant_server.session.record import TickRecord
from protocol.robot.events import Event

Draw = tuple[tuple[int, ...], bool, bool]
"""As in `BoardInC.drawn`: the delays of the copies, and whether it is corrupt or the link cut."""
_STANCE = Struct(f"{STANCE_COLUMNS}d")


class Detail(IntEnum):
    """The frames that a block contains in encoded form. Each level includes the lower ones."""

    NUMBERS = 0
    """None. This is the fastest, because boards exchange their frames as structs."""
    RECORDS = 1
    """Torque frames, as a `TickRecord` needs them."""
    FRAMES = 2
    """Observations and link frames, and the draws of the link models."""


class DrawRow(NamedTuple):
    """The draw of one link model in one tick."""

    drawn: bool
    corrupt: bool
    cut: bool
    copies: int
    first_late_ticks: int
    second_late_ticks: int


class Stretch(NamedTuple):
    """The results of one call of the C code; see the attributes of `Block`."""

    motion: bytes
    frames: bytes
    support: bytes
    foot: bytes
    stance: bytes
    events: bytes
    draws: bytes
    bus_ticks: bytes
    settled: bytes
    transmissions: bytes
    user_frames: bytes
    answers: list[bytes]
    observations: list[bytes]
    links: list[bytes]
    latest: list[bytes]
    """Each board's torque frame of the last tick."""


class Block:
    """T ticks of a robot with N joints and L directed links, without a roster change.

    Its only commands are the steps of a trace.
    Numbers have eight bytes. Lists are flat, tick by tick, with empty bytes for an absent board.
    Links are ordered by board, and then by neighbour.
    """

    def __init__(self, first_tick: int, joints: int, bus: BusLayout | None) -> None:
        self.first_tick, self.ticks, self.joints = first_tick, 0, joints
        self.events: list[tuple[int, Event]] = []
        self.motion = b""
        """Angles and rates before each tick, and the applied torques, (T, 3, N)."""
        self.frames = b""
        """The fields of each torque frame up to `counted`, (T, N, 13)."""
        self.support = b""
        """Tilt, tilt rate, translation and velocity of the support after each tick, (T, 4)."""
        self.foot = b""
        """The `FootState` before each tick; empty unless the foot is free."""
        self.stance = b""
        """The `Stance` before each tick; empty unless the body has two legs."""
        self.bus = None if bus is None else BusLog(bus)
        self.user_frames = b""
        """The frames that step boards have sent, as rows of `FRAME_ROW`."""
        self.answers: list[bytes] = []
        """The torque frames, (T N,); needs `Detail.RECORDS`."""
        self.observations: list[bytes] = []
        """The observations, (T N,); needs `Detail.FRAMES`."""
        self.links: list[bytes] = []
        """The link frames, by sender, (T L,); needs `Detail.FRAMES`."""
        self._draws = b""

    def extend(self, stretch: Stretch) -> None:
        """Append a stretch, except for its events and its number of ticks."""
        self.motion += stretch.motion
        self.frames += stretch.frames
        self.support += stretch.support
        self.foot += stretch.foot
        self.stance += stretch.stance
        self.user_frames += stretch.user_frames
        self.answers = _joined(self.answers, stretch.answers)
        self.observations = _joined(self.observations, stretch.observations)
        self.links = _joined(self.links, stretch.links)
        self._draws += stretch.draws
        if self.bus is not None:
            self.bus.extend(stretch.bus_ticks, stretch.settled, stretch.transmissions)

    def draw(self, row: int, link: int) -> Draw | None:
        """Return the draw of a receiver's link model in tick `first_tick + row`, if it made one."""
        entry = layout(DrawRow)
        offset = (row * (len(self.links) // self.ticks) + link) * entry.size
        drawn, corrupt, cut, copies, *late_ticks = entry.unpack_from(self._draws, offset)
        return (tuple(late_ticks[:copies]), bool(corrupt), bool(cut)) if drawn else None

    @cached_property
    def records(self) -> list[TickRecord]:
        """The ticks as `Twin.tick` returns them; needs `Detail.RECORDS`."""
        assert self.answers, "the block has encoded torque frames"
        vectors = list(zip(*[iter(memoryview(self.motion).cast("d"))] * self.joints, strict=True))
        events: list[tuple[Event, ...]] = [()] * self.ticks
        for tick, event in self.events:
            events[tick - self.first_tick] += (event,)
        columns = zip(
            range(self.first_tick, self.first_tick + self.ticks),
            *(vectors[part::3] for part in range(3)),
            zip(*[iter(self.answers)] * self.joints, strict=True),
            events,
            unpack(FootState, self.foot) or repeat(None, self.ticks),
            [*map(Stance.from_row, _STANCE.iter_unpack(self.stance))] or repeat(None, self.ticks),
            strict=True,
        )
        return list(map(TickRecord._make, columns))


def _joined(first: list[bytes], second: list[bytes]) -> list[bytes]:
    """Concatenate two lists. Most blocks have only one stretch, which is not copied."""
    return first + second if first else second
