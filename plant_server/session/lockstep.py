"""The lockstep driver: the body and its boards advance together, tick by tick.

    command = lockstep.plant.begin()          a board to plug or unplug before the tick
    observations = lockstep.open()            one encoded frame for each present board
    lockstep.receive_torque(board, payload)   in any order, any number of times
    record = lockstep.close()                 once every board has replied

Rule 1: a tick ends when every board on the roster has replied. The order of the replies and
        duplicates have no effect.
Rule 2: ticks -W ... -1 are the warm-up, which fills the delay lines. The barrier runs normally, but
        the body is locked in its initial posture and no torque is applied. Tick 0 releases the body
        (S8).
Rule 3: timeouts are the caller's responsibility.
"""

from collections.abc import Iterator, Sequence
from typing import cast

from plant_server.session.plant import Plant
from plant_server.session.record import TickRecord
from plant_server.session.telemetry import Failure
from plant_server.session.termination import late_death
from protocol.robot.events import DepartureCause, FrameWaived, MidwayUnplug
from protocol.wire.frames import (
    Observation,
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
    encode,
    receive,
)
from protocol.wire.rejections import Rejection, explain
from protocol.wire.trace import HeardFrame


class Lockstep:
    """Drives a plant that waits for its boards in every tick."""

    def __init__(self, plant: Plant) -> None:
        self.plant = plant
        self._boards = tuple(range(plant.size))
        self._answers: list[bytes | None] = [None] * plant.size
        self._observations: dict[int, bytes] = {}
        """The observation of each board in the open tick; empty between two ticks."""
        self._leaving: dict[int, DepartureCause] = {}
        """Boards that left after replying in the open tick, with the reasons."""
        self._rejected: dict[int, tuple[bytes, ProtocolError]] = {}
        """The latest rejected reply of each board in the open tick, until it is taken."""
        self.departing: set[int] = set()
        """Unplugged boards that stay on the roster until the next tick has been opened."""

    @property
    def waiting(self) -> bool:
        """Whether a board has not yet replied in the open tick."""
        return None in self._answers

    @property
    def waiting_for(self) -> list[int]:
        """The boards that have not yet replied in the open tick."""
        return [i for i, answer in enumerate(self._answers) if answer is None]

    def remove(self, board: int, why: DepartureCause) -> None:
        """Remove a board from the roster: at once, or after the tick if it has replied (S5)."""
        if not self.plant.roster.present(board):
            self.plant.events += late_death(board, why)
            return
        if not self._observations and MidwayUnplug(board) in self.plant.events:
            self.departing.add(board)
            return
        if self._observations and self._answers[board]:
            self._leaving.setdefault(board, why)
            return
        self._answers[board] = b""
        self.plant.remove(board, why, midway=bool(self._observations))

    def unplug_midway(self, board: int) -> None:
        """Remove a board during the first tick that it has not answered.

        A saved scenario can repeat any number of these in one tick, but only one other command.
        """
        if self._observations and not self._answers[board]:
            self.remove(board, "unplugged")
        else:
            self.departing.add(board)

    def waive_frame(self, sender: int, receiver: int) -> bytes:
        """Waive a link frame in the open tick; return the receiver's updated observation.

        The frame is not used even if it arrives later, so the decision has a single outcome (S6).
        """
        plant = self.plant
        observation, adjacent = (
            decode(Observation, self._observations[receiver]),
            plant.roster.adjacency[receiver],
        )
        if sender in adjacent and observation.neighbours[adjacent.index(sender)].waits:
            neighbours = list(observation.neighbours)
            link = adjacent.index(sender)
            completed_tick = min(neighbours[link].completed_tick, plant.tick - 2)
            neighbours[link] = neighbours[link]._replace(completed_tick=completed_tick, waits=0)
            self._observations[receiver] = encode(
                observation._replace(neighbours=tuple(neighbours))
            )
            plant.events.append(FrameWaived(sender, receiver))
        return self.observation(receiver)

    def observation(self, board: int) -> bytes:
        """Return a board's observation in the open tick again; incarnation 0 if it was removed."""
        incarnation = self.plant.roster.incarnations[board]
        return encode(
            decode(Observation, self._observations[board])._replace(incarnation=incarnation)
        )

    def open(self, order: Sequence[int] = ()) -> Iterator[tuple[int, bytes]]:
        """Open the tick and yield each present board with its observation.

        This is a generator so that a board can compute while the next one's sensors are read.
        `order` lists all boards; the default is from the ground up.
        """
        plant = self.plant
        plant.start_tick()
        present = plant.roster.incarnations
        self._answers = (
            [None] * plant.size if all(present) else [None if n else b"" for n in present]
        )
        self._observations = {}
        for board in order or self._boards:
            if self._answers[board] is None:
                observation = self._observations[board] = plant.observation(board)
                if board not in self.departing:
                    yield board, observation
        while self.departing:
            self.departing.remove(board := min(self.departing))
            self.remove(board, "unplugged")

    def resume(self, observations: Sequence[bytes], replies: Sequence[bytes | None]) -> None:
        """Continue a tick that the native loop has opened. An absent board has empty bytes."""
        self._observations = {board: each for board, each in enumerate(observations) if each}
        self._answers = [None if each else b"" for each in observations]
        for board, reply in enumerate(replies):
            if reply:
                self.receive_torque(board, reply)

    def receive_torque(self, board: int, payload: bytes) -> bool:
        """Receive a torque frame; return whether it is the board's first valid reply."""
        plant = self.plant
        try:
            frame = plant.decode_torque(board, payload, plant.tick)
        except ProtocolError as error:
            plant.reject(board, error.reason)
            if self._observations and not self._repeats_last_reply(board, payload, error):
                self._rejected[board] = payload, error
            return False
        if self._answers[board] is not None:
            return False
        self._answers[board] = payload
        plant.actuators.set_command(board, frame.torque_nm)
        plant.latest[board] = frame
        plant.telemetry.add(board, frame)
        return True

    def _repeats_last_reply(self, board: int, payload: bytes, error: ProtocolError) -> bool:
        if error.reason is not Reason.TICK:
            return False
        frame, last = receive(TorqueFrame, payload)[0], self.plant.latest[board]
        return repr(frame) == repr(last)  # The torque may be NaN, which equals nothing.

    def take_rejections(self) -> dict[int, Rejection]:
        """Return why replies were rejected in the open tick since the last call, by board."""
        rejected, self._rejected = self._rejected, {}
        return {board: explain(TorqueFrame, *each) for board, each in rejected.items()}

    def is_awaited(self, board: int, payload: bytes) -> bool:
        """Return whether a torque frame is a reply that is still awaited; count it if invalid."""
        try:
            self.plant.decode_torque(board, payload, tick=self.plant.tick)
        except ProtocolError as error:
            self.plant.reject(board, error.reason)
            return False
        return self._answers[board] is None

    def report(self, board: int, payload: bytes) -> Failure | None:
        """Receive one part of a board's fault report for the open tick."""
        return self.plant.report(board, payload, tick=self.plant.tick)

    def take_trace(self, board: int, payload: bytes) -> bool:
        """Return whether a payload is a valid forwarded frame from an external neighbour."""
        return isinstance(self.plant.read_trace(board, payload), HeardFrame)

    def close(self) -> TickRecord:
        """Close the tick: integrate to the next one and return this tick's record."""
        assert None not in self._answers, "a tick is closed when every board has answered"
        record = self.plant.advance(cast("list[bytes]", self._answers))
        self._observations, self._rejected = {}, {}
        while self._leaving:
            board = min(self._leaving)
            self.remove(board, self._leaving.pop(board))
        return record
