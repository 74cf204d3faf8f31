"""A joint board in realtime: the same firmware at its own rate, without waiting for peers.

    board.observe(payload)          whenever an observation arrives
    board.receive(link, payload)    whenever a neighbour's frame arrives
    actuation = board.step(slot)    once per period, with the inputs that have arrived

1. Inside the firmware, a tick is one loop period (a slot). `SlotTranslator` converts between slots
   and plant ticks.
2. Slots increase, but some may be skipped. The latest observation holds until the next arrives.
3. Commands are applied in the next slot, including those of superseded observations.
4. A slot's output depends only on its number and on the inputs received before it, not on any
   clock. `used` identifies these inputs, which is all that a replay needs (S24).
"""

from collections.abc import Sequence
from typing import NamedTuple

from module_agent.firmware.board import Board
from module_agent.firmware.firmware import Actuation, Firmware, RepeatedObservationError
from module_agent.firmware.realtime.mailbox import Mailbox
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.wire.frames import NO_TICK, Neighbour, Observation, ProtocolError, Reason
from protocol.wire.trace import HeardFrame, Mark, TakenFrames


class SlotInputs(NamedTuple):
    """The inputs that a slot used, and its election events."""

    seen_tick: int
    taken: tuple[TakenFrames, ...]
    marks: Mark


def check_newer(firmware: Firmware, observation: Observation, seen_tick: int) -> None:
    """Raise unless an observation is newer than the latest one, and has the right roster."""
    if observation.tick == seen_tick:
        raise RepeatedObservationError
    if observation.tick < seen_tick:
        raise ProtocolError(
            Reason.TICK, f"tick {observation.tick} is older than the latest observation"
        )
    firmware.check_roster(observation)


class RealtimeBoard:
    """A board, its slot translator, and the inputs for its next slot."""

    def __init__(
        self, board: Board, translator: SlotTranslator, mailboxes: Sequence[Mailbox]
    ) -> None:
        self.board = board
        self.translator = translator
        self.received_frames: list[HeardFrame] = []
        """Frames of departed or external neighbours, for the runtime to forward to the plant."""
        self._mailboxes = mailboxes
        self._latest: Observation | None = None
        self._commands: list[bytes] = []
        self._incarnations: tuple[int, ...] = ()
        """Incarnations of the neighbours in the last slot."""

    @property
    def seen_tick(self) -> int:
        """The plant's tick of the latest observation; `NO_TICK` before the first."""
        return NO_TICK if self._latest is None else self._latest.tick

    def observe(self, payload: bytes) -> None:
        """Store an observation and queue its command.

        Raises `ProtocolError` if it is invalid or outdated, `ReplacedError` if it is for another
        incarnation, or `RepeatedObservationError` if it repeats the latest one.
        """
        observation = self.board.decode_any(payload)
        check_newer(self.board, observation, self.seen_tick)
        self._latest = observation
        if observation.command:
            self._commands.append(observation.command)

    def receive(self, link: int, payload: bytes) -> int:
        """Buffer a link frame; see `Board.receive`."""
        return self.board.receive(link, payload)

    def step(self, slot: int) -> Actuation:
        """Run one loop period. Slots must be ascending, but need not be consecutive."""
        board, latest = self.board, self._latest
        assert latest is not None, "the loop begins with an observation"
        assert board.next_tick is None or slot >= board.next_tick
        for command in self._commands:
            board.apply_command(command)
        self._commands.clear()
        self._collect_last_frames(latest.neighbours)
        if board.signals is not None:
            board.signals.slot = slot
        actuation = board.step(
            slot, self.translator.round(slot), self.translator.observation(latest)
        )
        for link in board.config.foreign_links:
            self.received_frames += board.received_frames(link)
        return actuation

    @property
    def used(self) -> SlotInputs:
        """The inputs that the last slot used."""
        taken = tuple(mailbox.taken for mailbox in self._mailboxes)
        return SlotInputs(self.seen_tick, taken, self.board.election.marks)

    def link_state(self, link: int) -> tuple[int, bool]:
        """Return the tick of a link's newest frame, and whether its sender is on the roster."""
        return self._mailboxes[link].taken.newest_tick, bool(self._incarnations[link])

    def _collect_last_frames(self, roster: tuple[Neighbour, ...]) -> None:
        """Keep the last frames of neighbours that have left the roster."""
        incarnations = tuple(neighbour.incarnation for neighbour in roster)
        if incarnations == self._incarnations:
            return
        for link, (before, now) in enumerate(zip(self._incarnations, incarnations, strict=False)):
            if before not in (0, now):
                self.received_frames += self.board.received_frames(link)
        self._incarnations = incarnations
