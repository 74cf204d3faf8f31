"""The realtime driver: the body advances whether or not the boards have replied.

    command = driver.plant.begin()          as in lockstep
    observations = driver.open()            for the boards whose period starts in this tick
    driver.receive_torque(board, payload)   at any time between two ticks
    driver.take_trace(board, payload)       likewise, for a board's timing trace
    record = driver.close()                 with the torques in force

Rule 1: a board gets an observation in each tick that is a multiple of its period, so all boards
        label their samples with the same tick numbers.
Rule 2: a board's latest torque is in force until a newer one arrives. Older ones have no effect.
Rule 3: a torque's age counts from the board's estimate of its sending tick or from its arrival,
        whichever is earlier. An expired torque is replaced by 0 N m until a newer one arrives.
Rule 4: a tick's record holds the torque frames in force in that tick, whenever they arrived.

The plant waits for no board, so boards join and leave only between ticks (compare S5).
"""

from collections.abc import Iterator
from dataclasses import dataclass

from plant_server.hardware.actuators import SAFE_TORQUE_NM
from plant_server.session.plant import Plant
from plant_server.session.record import TickRecord
from plant_server.session.telemetry import Failure
from plant_server.session.termination import late_death
from protocol.robot.events import DepartureCause, FreshTorque, StaleTorque
from protocol.wire.frames import NO_TICK, ProtocolError, Reason, TorqueFrame
from protocol.wire.trace_differences import TraceSummary


@dataclass(slots=True)
class DeadlineTally:
    """A board's deadline statistics, from the traces received so far."""

    periods: int = 0
    missed: int = 0
    """Periods whose torque was sent late or not at all."""
    late_us_max: int = 0
    """The greatest wake-up latency."""
    seen_tick: int = NO_TICK
    """The tick of the latest observation that the board has used."""


class RealtimeDriver:
    """Drives a plant that does not wait for its boards."""

    def __init__(self, plant: Plant) -> None:
        assert plant.config.cadence is not None, "requires a realtime scenario"
        self.plant = plant
        self.cadence = plant.config.cadence
        self.stale_ticks = [0] * plant.size
        """Ticks in which a board's torque was too old to be applied."""
        self.sent_ticks = [0] * plant.size
        """The tick from which the age of each board's torque is counted."""
        self.tallies = [DeadlineTally() for _ in range(plant.size)]
        self._in_force: list[bytes] = [b""] * plant.size
        self._expired_unseen: set[int] = set()
        self.stale = [False] * plant.size
        """Whether the latest torque of each board has expired."""

    def remove(self, board: int, why: DepartureCause) -> None:
        """Remove a board from the roster and stop applying its torque."""
        if self.plant.roster.present(board):
            self.plant.remove(board, why, midway=False)
            self._expired_unseen.discard(board)
        else:
            self.plant.events += late_death(board, why)

    def open(self) -> Iterator[tuple[int, bytes]]:
        """Open the tick and yield the observations of the boards whose period starts in it."""
        plant = self.plant
        plant.start_tick()
        for board, period in enumerate(self.cadence.ticks_per_period):
            if plant.tick % period == 0 and plant.roster.present(board):
                yield board, plant.observation(board)

    def receive_torque(self, board: int, payload: bytes) -> bool:
        """Receive a torque frame; return whether it is now in force."""
        plant = self.plant
        try:
            frame = self._read(board, payload)
        except ProtocolError as error:
            plant.reject(board, error.reason)
            return False
        plant.telemetry.add(board, frame)
        latest = plant.latest[board]
        if latest is not None and frame.tick <= latest.tick:
            return False
        self._in_force[board] = payload
        self.sent_ticks[board] = min(frame.tick, plant.tick)
        plant.actuators.set_command(board, frame.torque_nm)
        plant.latest[board] = frame
        return True

    def assume_expired(self, board: int) -> None:
        """For replay: a board's first torque frame had expired on arrival, so no record has it."""
        if self.plant.latest[board] is None:
            self._expired_unseen.add(board)

    def is_awaited(self, board: int, payload: bytes) -> bool:
        """Return whether a torque frame is newer than the one in force; count it if invalid."""
        try:
            frame = self._read(board, payload)
        except ProtocolError as error:
            self.plant.reject(board, error.reason)
            return False
        latest = self.plant.latest[board]
        return latest is None or frame.tick > latest.tick

    def report(self, board: int, payload: bytes) -> Failure | None:
        """Receive one part of a board's fault report, for any tick."""
        return self.plant.report(board, payload, tick=None)

    def take_trace(self, board: int, payload: bytes) -> bool:
        """Add a trace to the statistics; return whether the payload is valid for this run."""
        frame = self.plant.read_trace(board, payload)
        if not isinstance(frame, TraceSummary):
            return frame is not None
        tally = self.tallies[board]
        tally.periods += frame.periods
        tally.missed += frame.missed
        tally.seen_tick = max(tally.seen_tick, frame.seen_tick_max)
        tally.late_us_max = max(tally.late_us_max, frame.late_us_max)
        return True

    def close(self) -> TickRecord:
        """Close the tick: integrate to the next one with the torques in force."""
        return self.plant.advance([self._usable_answer(board) for board in range(self.plant.size)])

    def _read(self, board: int, payload: bytes) -> TorqueFrame:
        frame, tick = self.plant.decode_torque(board, payload, tick=None), self.plant.tick
        if frame.tick > tick + self.cadence.ahead_ticks_max:
            raise ProtocolError(Reason.TICK, f"tick {frame.tick} is far ahead of {tick}")
        return frame

    def _usable_answer(self, board: int) -> bytes:
        """Return the torque frame in force, or empty bytes if there is none or it has expired."""
        plant = self.plant
        unseen = plant.latest[board] is None
        if unseen and board not in self._expired_unseen:
            self.stale[board] = False
            return b""
        stale = unseen or plant.tick - self.sent_ticks[board] > self.cadence.age_ticks_max
        if stale != self.stale[board]:
            self.stale[board] = stale
            plant.events.append(StaleTorque(board) if stale else FreshTorque(board))
        if not stale:
            return self._in_force[board]
        self.stale_ticks[board] += 1
        plant.actuators.set_command(board, SAFE_TORQUE_NM)
        return b""
