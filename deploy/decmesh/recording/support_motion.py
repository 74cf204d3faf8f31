"""The motion of the support, recomputed from the commands because a spool does not store it."""

from collections import deque
from collections.abc import Sequence
from operator import attrgetter
from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats, blockwise
from plant_server.body.platform import Platform
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.events import Event, SupportCommand


class SupportState(NamedTuple):
    """The support at the start of a tick."""

    tilt_rad: float
    tilt_rad_s: float
    translation_m: float
    translation_m_s: float


def support_motion(
    events: Sequence[tuple[int, Event]],
    *,
    ticks: int,
    tick_s: float,
    arithmetic: Arithmetic = LIBM,
    start_tick: int = 0,
) -> Floats | None:
    """Return the `SupportState` before each tick and after the last; None if it never moves."""
    commands = deque((tick, event) for tick, event in events if isinstance(event, SupportCommand))
    if not commands:
        return None
    platform, values = Platform(tick_s, arithmetic), attrgetter(*SupportState._fields)

    def states(rows: slice) -> Floats:
        block = np.zeros((rows.stop - rows.start, len(SupportState._fields)))
        for row, tick in enumerate(range(start_tick + rows.start, start_tick + rows.stop)):
            while commands and commands[0][0] < tick:  # A command takes effect in the next tick.
                platform.begin(*commands.popleft())
            if platform.moves:
                block[row] = values(platform.at(tick))
        return block

    return blockwise(ticks + 1, states)
