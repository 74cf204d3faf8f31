"""What a board is to whoever drives it, and what every board does with an observation.

There are two: `Board` is written to be read, and takes any controller; `BoardInC` is the same for
boards that have none, to the bit and many times as fast.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping

from msgspec import Struct

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import FaultError
from protocol.robot.states import State
from protocol.wire.frames import (
    LinkFrame,
    Observation,
    ProtocolError,
    Reason,
    decode,
    is_sealed,
)
from protocol.wire.trace import HeardFrame


class Actuation(Struct, frozen=True, gc=False):
    """What a tick says: encoded frames, the links in the order of `BoardConfig.neighbours`."""

    torque: bytes
    links: tuple[bytes, ...]
    faults: tuple[bytes, ...] = ()
    """What has failed in this tick; to be said before the torque."""


class AnsweredError(Exception):
    """An observation of the tick that was answered last: the plant has not got the answer."""


class ReplacedError(Exception):
    """The plant addresses another incarnation of this joint, or none (0)."""

    def __init__(self, incarnation: int) -> None:
        super().__init__(f"the plant addresses incarnation {incarnation}")
        self.incarnation = incarnation


class Firmware(ABC):
    """The firmware of one joint board, from the tick in which the plant admits it."""

    state: State = State.ENROLLING
    next_tick: int | None = None
    fault: FaultError | None = None
    """What has put this board out of action."""

    def __init__(self, config: BoardConfig, *, run_id: int, incarnation: int) -> None:
        self.config = config
        self.run_id = run_id
        self.incarnation = incarnation

    @abstractmethod
    def hear(self, link: int, payload: bytes) -> int:
        """Take a frame of a link, whenever it came; the tick said, `NO_TICK` if it is of no use."""

    @abstractmethod
    def observe(self, payload: bytes) -> int:
        """Take the observation of the next tick, and tell which that is. Raises as `read`."""

    @abstractmethod
    def awaited_link(self) -> int | None:
        """The first link whose frame of the tick before has yet to arrive, if any."""

    @abstractmethod
    def play(self) -> Actuation:
        """Go through the tick that was observed last; they come without gaps."""

    @abstractmethod
    def refuse(self, reason: Reason, *, link: int | None = None, frames: int = 1) -> None:
        """Count frames that were of no use: of a link, or None for observations."""

    @abstractmethod
    def refusals(self, link: int | None = None) -> Mapping[Reason, int]:
        """How many frames of a link were refused, or observations, by the reason."""

    def heard_frames(self, _link: int) -> list[HeardFrame]:
        """What was taken of a link lately, each frame once.

        To be told when its sender cannot tell of it: it is gone, or it is another's program.
        """
        return []

    def load_report(self, *, final: bool) -> bytes | None:  # noqa: ARG002 - for emulated boards
        """Return an `Mcu` frame if one is due. Call it after each tick, and `final` at the end."""
        return None

    def read(self, payload: bytes) -> Observation:
        """Check the observation of the next tick.

        Raises `ProtocolError`, `ReplacedError` when it is not for this incarnation, or
        `AnsweredError` when it is of the last tick.
        """
        observation = self.read_any(payload)
        tick = observation.tick
        if self.next_tick is not None and tick != self.next_tick:
            if tick == self.next_tick - 1:
                raise AnsweredError
            raise ProtocolError(Reason.TICK, f"tick {tick}, expected {self.next_tick}")
        if len(observation.neighbours) != len(self.config.neighbours):
            self.check_roster(observation)
        return observation

    def read_any(self, payload: bytes) -> Observation:
        """Check an observation of whichever tick. Raises `ProtocolError` or `ReplacedError`."""
        observation = decode(Observation, payload)
        if observation.run_id != self.run_id:
            raise ProtocolError(Reason.RUN, f"run {observation.run_id:08x}")
        if observation.incarnation != self.incarnation:
            raise ReplacedError(observation.incarnation)
        return observation

    def check_roster(self, observation: Observation) -> None:
        """See whether a roster is of as many neighbours as there are. Raises `ProtocolError`."""
        if len(observation.neighbours) != len(self.config.neighbours):
            raise ProtocolError(
                Reason.RANGE, f"unexpected roster length {len(observation.neighbours)}"
            )

    def could_observe(self, payload: bytes) -> bool:
        """Whether an observation may be of the tick to come, or of the one just answered."""
        return self._is_news(Observation, payload)

    def could_hear(self, payload: bytes) -> bool:
        """Whether a neighbour's frame may be of the tick before the one to come, or newer."""
        return self._is_news(LinkFrame, payload)

    def _is_news(self, kind: type[Observation] | type[LinkFrame], payload: bytes) -> bool:
        if not is_sealed(payload):  # Most of a storm, and quickly seen.
            return False
        try:
            frame = decode(kind, payload)
        except ProtocolError:
            return False
        first_tick = frame.tick if self.next_tick is None else self.next_tick - 1
        return frame.run_id == self.run_id and frame.tick >= first_tick
