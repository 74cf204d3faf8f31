"""The board in C (`module_agent/c`) behind the doors of our others.

It was written from the specification, knows the servo and the election of ours, and nothing else.
Where no C compiler was there when decmesh was installed, there is no `board_core`.
"""

from collections.abc import Mapping

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.firmware import Actuation, Firmware
from protocol.robot.states import State
from protocol.wire.frames import NO_TICK, ProtocolError, Reason

try:
    from module_agent.firmware.board_core import Core
except ImportError:
    THERE = False
else:
    THERE = True
"""Whether it was compiled."""

OBSERVATIONS = -1
"""Stands for a link where frames are counted."""
STATES = {state.value: state for state in State}
REASONS = {reason: number for number, reason in enumerate(Reason)}


class BoardInC(Firmware):
    """One board. What it is asked in each tick, C answers."""

    def __init__(self, config: BoardConfig, run_id: int, incarnation: int) -> None:
        """Raise ValueError, with the key of its file, if the board is to do more than C knows."""
        super().__init__(config, run_id=run_id, incarnation=incarnation)
        self._core = Core(config.file, run_id, incarnation)
        self._tick = NO_TICK

    def observe(self, payload: bytes) -> int:
        """Take the observation of the next tick, as `Firmware.observe`."""
        tick = self._core.read(payload)
        if tick is None:
            self.read(payload)  # It has the words for what is wrong.
            raise ProtocolError(Reason.MALFORMED, "not an observation")
        self._tick = tick
        return tick

    def hear(self, link: int, payload: bytes) -> int:
        """Take a frame of a link, as `Firmware.hear`."""
        return self._core.hear(link, payload)

    def awaited_link(self) -> int | None:
        """The first link whose frame of the tick before has yet to arrive, if any."""
        return self._core.missing()

    def play(self) -> Actuation:
        """Go through the tick that was observed last."""
        torque, links = self._core.play()
        self.next_tick = self._tick + 1
        self.state = STATES[self._core.state]
        return Actuation(torque, links)

    def drawn(self) -> tuple[tuple[tuple[int, ...], bool, bool] | None, ...]:
        """What became of each neighbour's frame of the tick before; None: there was none to use.

        By how many ticks each copy that arrives is late, whether a bit was flipped, and whether the
        link is cut.
        """
        return self._core.drawn()

    def refuse(self, reason: Reason, *, link: int | None = None, frames: int = 1) -> None:
        """Count frames that were of no use."""
        self._core.refuse(OBSERVATIONS if link is None else link, REASONS[reason], frames)

    def refusals(self, link: int | None = None) -> Mapping[Reason, int]:
        """How many frames of a link were refused, or observations, by the reason."""
        counts = self._core.refused(OBSERVATIONS if link is None else link)
        return dict(zip(Reason, counts, strict=True))
