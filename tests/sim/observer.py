"""The simulator's own record of a run, which the invariants compare with the product's frames.

The observer relies on the body's recorded state and on receipts, which have their own invariants.
It does not read a board's memory. The expected knowledge of each incarnation follows from its
readings and the frames that it has consumed since its first tick.
"""

from collections.abc import Iterator, Sequence
from math import fabs
from typing import NamedTuple

from module_agent.firmware.board import Board
from module_agent.firmware.sensing.plausibility import WINDOW_TICKS
from plant_server.session.record import TickRecord
from protocol.robot.events import EnergyLoss
from protocol.robot.hardware import Segment
from protocol.robot.sensors import EXACT
from protocol.wire.frames import LinkFrame, TorqueFrame, decode
from tests.sim.robot import Robot

REMEMBERED_TICKS = 400
"""Within this time a sample has crossed the whole chain under any link faults, or is useless."""
TRUSTED_AFTER_TICKS = 10 + 1 + 50
"""Faulty sensors are bridged for 10 ticks, then rejected, and recover after 50 good readings."""
TRACKABLE_RAD_S_MAX, TRACKABLE_WHEN_BRAKED_RAD_S_MAX = 40.0, 10.0
"""Joint rates up to which no working sensor is rejected: normally, and when a brake engages."""
TOLERANCE = 1e-9
"""Tolerance for sums of a few numbers of order 1 to 100, whose rounding error is about 1e-13."""


class Motion(NamedTuple):
    """The body's state at the start of a tick. Segment angles are orientations in space."""

    joints_rad: tuple[float, ...]
    joint_rates_rad_s: tuple[float, ...]
    links_rad: tuple[float, ...]
    link_rates_rad_s: tuple[float, ...]


class ConsumedFrame(NamedTuple):
    """A link frame that a board has consumed."""

    sender: int
    frame: LinkFrame


class BoardInstance:
    """One incarnation of a board, since its first tick."""

    def __init__(self, firmware: Board, tick: int) -> None:
        self.firmware = firmware
        self.began_tick = tick
        self.correct_ticks = 0
        """Consecutive ticks with correct readings, at rates that the sensor checks accept."""
        self.always_correct = True
        self.maybe_stuck_ticks = 0
        """Remaining ticks for which an unchanged angle may still be rejected as stuck."""
        self.trusted_since = tick
        """The tick from which the board must trust its sensors."""

    def trusts_since(self, tick: int) -> bool:
        """Return whether the board has trusted its sensors since `tick` or earlier."""
        return self.always_correct or (self.trusted and self.trusted_since <= tick)

    @property
    def trusted(self) -> bool:
        """Whether the sensors are correct and the board must trust them."""
        return self.always_correct or self.correct_ticks > TRUSTED_AFTER_TICKS


class Observer:
    """The history of a run up to the last tick."""

    def __init__(self, robot: Robot) -> None:
        self.robot = robot
        self.links: list[Segment] = [board.link for board in robot.twin.scenario.boards]
        self.structure = robot.twin.scenario.structure
        self.tick = 0
        self.torque_frames: dict[int, TorqueFrame] = {}
        """The boards' torque frames of the last tick."""
        self.instances: dict[int, BoardInstance] = {}
        """The incarnations that sent them."""
        self._braked = False
        """Whether a brake stopped a joint in the last tick."""
        self.motions: dict[int, Motion] = {}
        self._frames: dict[int, dict[tuple[int, int], LinkFrame]] = {}
        """The link frames of boards that completed their tick, by tick, sender and receiver."""

    def record_tick(self, record: TickRecord, torque_frames: dict[int, TorqueFrame]) -> None:
        """Record one tick."""
        self.tick, self.torque_frames = record.tick, torque_frames
        self._braked = any(isinstance(event, EnergyLoss) for event in record.events)
        links = self.structure.in_space(record.angles_rad)
        rates = self.structure.in_space(record.rates_rad_s)
        state = record.angles_rad, record.rates_rad_s, tuple(links), tuple(rates)
        self.motions[record.tick] = Motion(*state)
        self.motions.pop(record.tick - REMEMBERED_TICKS, None)
        frames = self._frames[record.tick] = {}
        self._frames.pop(record.tick - REMEMBERED_TICKS, None)
        for sender, receiver, _, payload in self.robot.sent:
            frame = decode(LinkFrame, payload)
            reply = torque_frames.get(sender)
            same = reply is not None and frame[:3] == reply[:3]
            if same:
                frames[sender, receiver] = frame
        before, self.instances = self.instances, {}
        for board in torque_frames:
            instance, firmware = before.get(board), self.robot.ticked[board]
            if instance is None or instance.firmware is not firmware:
                instance = BoardInstance(firmware, record.tick)
            self.instances[board] = instance
            self._update_trust(instance, board)

    def frame(self, sender: int, receiver: int, tick: int) -> LinkFrame | None:
        """Return the link frame that a board sent in a tick that it completed, or None."""
        return self._frames.get(tick, {}).get((sender, receiver))

    def consumed(self, board: int) -> Iterator[ConsumedFrame]:
        """Yield the frames that a board consumed in the last tick, according to its receipts."""
        neighbours = self.instances[board].firmware.config.neighbours
        for sender, use in zip(neighbours, self.torque_frames[board].links, strict=True):
            for age in range(use.heard_mask.bit_length()):
                if use.heard_mask >> age & 1:
                    frame = self.frame(sender, board, self.tick - 1 - age)
                    if frame is not None:
                        yield ConsumedFrame(sender, frame)

    def may_misread(self, board: int) -> bool:
        """Return whether a board has an injected sensor fault or inexact sensors."""
        if self.robot.twin.scenario.boards[board].sensors != EXACT:
            return True
        faults = self.robot.twin.lockstep.plant.sensors.faults(board, self.tick)
        return bool(faults) or board in self.robot.corrupted

    def reads_correctly(self, board: int) -> bool:
        """Return whether a board's readings match the true joint and segment state."""
        readings, motion = self.robot.readings[board], self.motions[self.tick]
        correct = readings.joint_rad == motion.joints_rad[board]
        correct = correct and readings.joint_rad_s == motion.joint_rates_rad_s[board]
        if self.instances[board].firmware.config.has_imu:
            correct = correct and is_close(readings.imu_rad, motion.links_rad[board])
            correct = correct and is_close(readings.imu_rad_s, motion.link_rates_rad_s[board])
        return correct

    def _update_trust(self, instance: BoardInstance, board: int) -> None:
        rates_rad_s = self.motions[self.tick].joint_rates_rad_s
        faulty = self.may_misread(board) or not self.reads_correctly(board)
        if faulty or self._moves_too_fast(rates_rad_s):
            instance.correct_ticks, instance.always_correct = 0, False
            instance.trusted_since = self.tick + TRUSTED_AFTER_TICKS + 1
            instance.maybe_stuck_ticks = 2 * WINDOW_TICKS
        elif instance.always_correct or instance.maybe_stuck_ticks == 0 or self._has_moved(board):
            instance.correct_ticks += 1
        else:  # A faulty rate made the angle appear stuck, and that takes time to expire.
            instance.maybe_stuck_ticks -= 1
            instance.trusted_since += 1

    def _moves_too_fast(self, rates_rad_s: Sequence[float]) -> bool:
        """Return whether the body moves so fast that working sensors may be rejected."""
        before = self.motions.get(self.tick - 1)
        fastest_rad_s = max(map(fabs, rates_rad_s))
        if self._braked and before is not None:
            fastest_before_rad_s = max(map(fabs, before.joint_rates_rad_s))
            if max(fastest_rad_s, fastest_before_rad_s) > TRACKABLE_WHEN_BRAKED_RAD_S_MAX:
                return True
        return fastest_rad_s > TRACKABLE_RAD_S_MAX

    def _has_moved(self, board: int) -> bool:
        """Return whether a board's joint and segment angles both changed in the last tick."""
        before, now = self.motions.get(self.tick - 1), self.motions[self.tick]
        if before is None or before.joints_rad[board] == now.joints_rad[board]:
            return False
        return before.links_rad[board] != now.links_rad[board]


def is_close(actual: float, expected: float) -> bool:
    """Return whether two numbers are equal except for rounding."""
    return fabs(actual - expected) <= TOLERANCE * (1.0 + fabs(expected))
