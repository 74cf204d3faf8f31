"""One joint board on its own clock: the same firmware, at its own rate, waiting for nobody.

    board.observe(payload)          whenever an observation arrives
    board.hear(link, payload)       whenever a frame of a neighbour does
    actuation = board.play(slot)    once a period, with what there is

Rule 1: inside, a tick is an own period (a slot); `SlotTranslator` translates.
Rule 2: slots only go on, but may leap. Between two observations the latest one holds.
Rule 3: commands are obeyed in the next slot, also those in observations that have been overtaken.
Rule 4: what a slot does follows from what was observed and heard before it, and from its number;
        not from any clock. `used` says what that was, and a replay needs no more (S24).
"""

from collections.abc import Sequence
from typing import NamedTuple

from module_agent.firmware.board import Board
from module_agent.firmware.election import NOTHING_MARKED
from module_agent.firmware.firmware import Actuation, AnsweredError
from module_agent.firmware.realtime.mailbox import Mailbox
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.wire.frames import NO_TICK, Neighbour, Observation, ProtocolError, Reason
from protocol.wire.trace import HeardFrame, Mark, TakenFrames


class SlotInputs(NamedTuple):
    """What a slot was played with."""

    seen_tick: int
    taken: tuple[TakenFrames, ...]
    marks: Mark


class RealtimeBoard:
    """A board, its translator, and what has arrived for its next slot."""

    def __init__(
        self, board: Board, own_time: SlotTranslator, mailboxes: Sequence[Mailbox]
    ) -> None:
        self.board = board
        self.own_time = own_time
        self.heard_frames: list[HeardFrame] = []
        """What was heard of neighbours that do not tell it themselves, for whoever drives this."""
        self._mailboxes = mailboxes
        self._latest: Observation | None = None
        self._commands: list[bytes] = []
        self._there: tuple[int, ...] = ()
        """Incarnations of the neighbours in the last slot."""

    @property
    def seen_tick(self) -> int:
        """The plant's tick of the latest observation; `NO_TICK` before the first."""
        return NO_TICK if self._latest is None else self._latest.tick

    def observe(self, payload: bytes) -> None:
        """Take an observation.

        Raises `ProtocolError`, `ReplacedError` when it is not for this incarnation, or
        `AnsweredError` when it is the latest one again.
        """
        observation = self.board.read_any(payload)
        if observation.tick == self.seen_tick:
            raise AnsweredError
        if observation.tick < self.seen_tick:
            raise ProtocolError(
                Reason.TICK, f"tick {observation.tick} is older than the latest observation"
            )
        self.board.check_roster(observation)
        self._latest = observation
        if observation.command:
            self._commands.append(observation.command)

    def hear(self, link: int, payload: bytes) -> int:
        """Take a frame of a link, as `Board.hear`."""
        return self.board.hear(link, payload)

    def play(self, slot: int) -> Actuation:
        """Go through one own period; they come in order, but some may be left out."""
        board, latest = self.board, self._latest
        assert latest is not None, "the loop begins with an observation"
        assert board.next_tick is None or slot >= board.next_tick
        for command in self._commands:
            board.obey(command)
        self._commands.clear()
        self._collect_last_frames(latest.neighbours)
        said = board.step(slot, self.own_time.round(slot), self.own_time.observation(latest))
        for link in board.config.foreign_links:
            self.heard_frames += board.heard_frames(link)
        return said

    @property
    def used(self) -> SlotInputs:
        """What the last slot was played with."""
        taken = tuple(mailbox.taken for mailbox in self._mailboxes)
        election = self.board.election
        marks = NOTHING_MARKED if election is None else election.marks
        return SlotInputs(self.seen_tick, taken, marks)

    def link_state(self, link: int) -> tuple[int, bool]:
        """Return the tick of a link's newest frame, and whether its sender is on the roster."""
        return self._mailboxes[link].taken.newest_tick, bool(self._there[link])

    def _collect_last_frames(self, roster: tuple[Neighbour, ...]) -> None:
        """Keep the last frames of neighbours that have left the roster."""
        there = tuple(neighbour.incarnation for neighbour in roster)
        if there == self._there:
            return
        for link, (before, now) in enumerate(zip(self._there, there, strict=False)):
            if before not in (0, now):
                self.heard_frames += self.board.heard_frames(link)
        self._there = there
