"""The torque frames of some ticks as one array, which C reads without an object per value.

1. C accepts only *plain* frames: valid ones without optional fields, in the canonical encoding. It
   checks that by encoding each frame again, so the digest can hash the bytes as they are.
2. One other frame makes it decline all ticks. Python then reads them, and reports any error.
3. An absent board has the row of `NO_FRAME`.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from plant_server.native.obstacle import LOOP_AVAILABLE, loop_obstacle
from plant_server.session.record import TickRecord
from protocol.robot.scenario import Scenario
from protocol.robot.states import ON_WIRE
from protocol.wire.frames import NO_FRAME, TorqueFrame

if LOOP_AVAILABLE:
    from plant_server.native import loop_core

FRAME_NUMBERS = TorqueFrame._fields.index("links")
FRAME_TYPE = np.dtype(
    [(name, type(getattr(NO_FRAME, name))) for name in TorqueFrame._fields[:FRAME_NUMBERS]]
)
"""The numbers that start a torque frame, which are also a row of `Block.frames`."""
_VALID_STATES = sum(1 << state for state in ON_WIRE)


def frame_table(scenario: Scenario, ticks: Sequence[TickRecord]) -> NDArray[Any] | None:
    """Return the frames as a read-only array of `FRAME_TYPE`, (T, N); None if C declines them.

    The reader is part of the native loop, so it has the same obstacles, such as an edited format.
    """
    if not ticks or loop_obstacle(scenario):
        return None
    answers, links = [record.answers for record in ticks], bytes(map(len, scenario.adjacency))
    if (table := loop_core.frame_table(answers, links, _VALID_STATES)) is None:
        return None
    return np.frombuffer(table, FRAME_TYPE).reshape(len(ticks), -1)
