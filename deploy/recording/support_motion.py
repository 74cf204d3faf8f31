"""How the support moved in a run: nobody records it, for it follows from the commands."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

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
    events: Sequence[tuple[int, Event]], *, ticks: int, tick_s: float, arithmetic: Arithmetic = LIBM
) -> NDArray[np.float64] | None:
    """Its state before each tick and after the last, (T + 1, 4), as in `SupportState`.

    None if it never moved.
    """
    commands = [(tick, event) for tick, event in events if isinstance(event, SupportCommand)]
    if not commands:
        return None
    platform = Platform(tick_s, arithmetic)
    states = np.zeros((ticks + 1, len(SupportState._fields)))
    waiting = iter([*commands, (ticks + 1, None)])
    due, command = next(waiting)
    for tick in range(min(due, 0), ticks + 1):
        if platform.moves and tick >= 0:
            now = platform.at(tick)
            states[tick] = (
                now.tilt_rad, now.tilt_rad_s, now.translation_m, now.translation_m_s,
            )  # fmt: skip
        while command is not None and due <= tick:  # What begins in a tick shows in the next.
            platform.begin(due, command)
            due, command = next(waiting)
    return states
