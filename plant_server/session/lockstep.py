"""Lockstep: the body and its boards advance together, tick by tick.

    command = lockstep.plant.begin()        a board to put in or take away before the tick
    observations = lockstep.open()          one encoded frame for each board that is there
    lockstep.answer(board, payload)         in any order, any number of times
    record = lockstep.close()               when nobody is waited for any more

Rule 1: the tick k is over when every board of the roster has answered it. Answers are a set.
Rule 2: ticks -W ... -1 are the warm-up: the normal barrier, with the body locked in its initial
        posture and torques answered but not applied, until every delay line is full. Tick 0
        releases the body (S8).
Rule 3: whoever drives this decides how long it waits.
"""

from collections.abc import Iterator, Sequence
from typing import cast

from plant_server.session.plant import Plant
from plant_server.session.record import TickRecord
from plant_server.session.telemetry import Failure
from protocol.robot.events import FrameWaived, Why
from protocol.wire.frames import Observation, ProtocolError, decode, encode
from protocol.wire.trace import HeardFrame


class Lockstep:
    """A plant that waits for its boards."""

    def __init__(self, plant: Plant) -> None:
        self.plant = plant
        self._boards = tuple(range(plant.size))
        self._answers: list[bytes | None] = [None] * plant.size
        self._given: dict[int, bytes] = {}
        """The observation of each board in the open tick; empty between two ticks."""
        self._leaving: dict[int, Why] = {}
        """Boards that are gone since they answered the open tick, and why."""

    @property
    def waiting(self) -> bool:
        """Whether a board has not answered the open tick."""
        return None in self._answers

    @property
    def waiting_for(self) -> list[int]:
        """Boards that have not answered the open tick."""
        return [i for i, answer in enumerate(self._answers) if answer is None]

    def remove(self, board: int, why: Why) -> None:
        """Take a board off the roster: at once, or after the tick that it has answered (S5)."""
        if not self.plant.roster.present(board):
            return
        if self._given and self._answers[board]:
            self._leaving.setdefault(board, why)
            return
        self._answers[board] = b""
        self.plant.remove(board, why, midway=bool(self._given))

    def excuse(self, sender: int, receiver: int) -> bytes:
        """Let a board go on without a link frame in the open tick; the observation that says so.

        Should the frame come after all, it is not used, so that the verdict has one meaning (S6).
        """
        plant = self.plant
        given, near = decode(Observation, self._given[receiver]), plant.roster.near[receiver]
        if sender in near and given.neighbours[near.index(sender)].waits:
            about = list(given.neighbours)
            link = near.index(sender)
            completed_tick = min(about[link].completed_tick, plant.tick - 2)
            about[link] = about[link]._replace(completed_tick=completed_tick, waits=0)
            self._given[receiver] = encode(given._replace(neighbours=tuple(about)))
            plant.events.append(FrameWaived(sender, receiver))
        return self.observation(receiver)

    def observation(self, board: int) -> bytes:
        """A board's observation in the open tick, once more; or that it is not on the roster."""
        incarnation = self.plant.roster.incarnations[board]
        return encode(decode(Observation, self._given[board])._replace(incarnation=incarnation))

    def open(self, order: Sequence[int] = ()) -> Iterator[tuple[int, bytes]]:
        """Start the tick: each board that is there, and what it senses.

        One by one, so that a board thinks while the next one's sensors are read; in an `order` of
        all boards, or else from the ground up.
        """
        plant = self.plant
        plant.start_tick()
        there = plant.roster.incarnations
        self._answers = [None] * plant.size if all(there) else [None if n else b"" for n in there]
        self._given = {}
        for board in order or self._boards:
            if self._answers[board] is None:
                observation = self._given[board] = plant.observation(board)
                yield board, observation

    def answer(self, board: int, payload: bytes) -> bool:
        """Take a torque frame; tell whether it was the answer that was waited for."""
        plant = self.plant
        try:
            frame = plant.read_answer(board, payload, plant.tick)
        except ProtocolError as error:
            plant.refuse(board, error.reason)
            return False
        if self._answers[board] is not None:
            return False
        self._answers[board] = payload
        plant.actuators.ask(board, frame.torque_nm)
        plant.latest[board] = frame
        plant.telemetry.take(board, frame)
        return True

    def could_use(self, board: int, payload: bytes) -> bool:
        """Whether a torque frame may be an answer that is waited for; of what is none, count it."""
        try:
            self.plant.read_answer(board, payload, tick=self.plant.tick)
        except ProtocolError as error:
            self.plant.refuse(board, error.reason)
            return False
        return self._answers[board] is None

    def report(self, board: int, payload: bytes) -> Failure | None:
        """Take a part of what a board reports of its failure in the open tick."""
        return self.plant.report(board, payload, tick=self.plant.tick)

    def take_trace(self, board: int, payload: bytes) -> bool:
        """Take what a board has heard of another's program; tell whether it is that."""
        return isinstance(self.plant.read_trace(board, payload), HeardFrame)

    def close(self) -> TickRecord:
        """End the tick: integrate to the next one, and return what happened in this one."""
        assert None not in self._answers, "a tick is closed when every board has answered"
        record = self.plant.advance(cast("list[bytes]", self._answers))
        self._given = {}
        while self._leaving:
            board = min(self._leaving)
            self.remove(board, self._leaving.pop(board))
        return record
