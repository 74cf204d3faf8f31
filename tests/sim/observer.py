"""The witness: what the simulator knows of a run, for laws to compare with what the product says.

Rule 1: it believes receipts, which laws of their own check, and the body's recorded state. It asks
        no part of a board what it remembers.
Rule 2: a *life* is one incarnation of a board. What a life must know follows from what it has
        sensed and heard since its first tick.
"""

from collections.abc import Iterator, Sequence
from math import fabs
from typing import NamedTuple

from module_agent.firmware.board import Board
from module_agent.firmware.plausibility import WINDOW_TICKS
from plant_server.session.record import TickRecord
from protocol.robot.events import EnergyLoss
from protocol.robot.hardware import Segment
from protocol.robot.sensors import EXACT
from protocol.wire.frames import LinkFrame, TorqueFrame, decode
from tests.sim.robot import Robot

REMEMBERED_TICKS = 400
"""A sample has come down a whole chain by then, whatever its links are like, or is of no use."""
TRUSTED_TICKS = 10 + 1 + 50
"""Sensors that have lied are held for 10 ticks, given up, and back after 50 good readings."""
FLAILS_RAD_S, FLAILS_WHEN_BRAKED_RAD_S = 40.0, 10.0
"""Up to here no sensor that works is accused; in a tick in which a joint is braked, up to there."""
SAME = 1e-9
"""Angles, positions and rates are sums of a few numbers of order 1 to 100: rounding is 1e-13."""


class Motion(NamedTuple):
    """The body at the start of a tick; angles of links are in space."""

    joints_rad: tuple[float, ...]
    joint_rates_rad_s: tuple[float, ...]
    links_rad: tuple[float, ...]
    link_rates_rad_s: tuple[float, ...]


class HeardFrame(NamedTuple):
    """A link frame that a board has used."""

    sender: int
    frame: LinkFrame


class Life:
    """One incarnation of a board, since its first tick."""

    def __init__(self, firmware: Board, tick: int) -> None:
        self.firmware = firmware
        self.began_tick = tick
        self.true_ticks = 0
        """For how many ticks in a row the sensors have said the truth, on a body that any sensor
        can follow."""
        self.never_lied = True
        self.excused_ticks = 0
        """For how long its angle may yet be called stuck, if it does not change."""
        self.trusted_since = tick
        """Since which tick the board has every reason to believe its sensors."""

    def trusts_since(self, tick: int) -> bool:
        """Whether it has trusted its sensors from that tick on."""
        return self.never_lied or (self.trusted and self.trusted_since <= tick)

    @property
    def trusted(self) -> bool:
        """Whether the board has every reason to believe its sensors, and they are right."""
        return self.never_lied or self.true_ticks > TRUSTED_TICKS


class Observer:
    """What has happened up to the last tick."""

    def __init__(self, robot: Robot) -> None:
        self.robot = robot
        self.links: list[Segment] = [board.link for board in robot.twin.scenario.boards]
        self.structure = robot.twin.scenario.structure
        self.tick = 0
        self.said: dict[int, TorqueFrame] = {}
        """What the boards answered in the last tick."""
        self.lives: dict[int, Life] = {}
        """The boards that did."""
        self._braked = False
        """Whether a brake has stopped a joint in it."""
        self.motions: dict[int, Motion] = {}
        self._frames: dict[int, dict[tuple[int, int], LinkFrame]] = {}
        """By tick, sender and receiver: what boards said who completed that tick."""

    def see(self, record: TickRecord, said: dict[int, TorqueFrame]) -> None:
        """Take in a tick."""
        self.tick, self.said = record.tick, said
        self._braked = any(isinstance(event, EnergyLoss) for event in record.events)
        links = self.structure.in_space(record.angles_rad)
        rates = self.structure.in_space(record.rates_rad_s)
        about = record.angles_rad, record.rates_rad_s, tuple(links), tuple(rates)
        self.motions[record.tick] = Motion(*about)
        self.motions.pop(record.tick - REMEMBERED_TICKS, None)
        frames = self._frames[record.tick] = {}
        self._frames.pop(record.tick - REMEMBERED_TICKS, None)
        for sender, receiver, _, payload in self.robot.said:
            frame = decode(LinkFrame, payload)
            answer = said.get(sender)
            same = answer is not None and frame[:3] == answer[:3]
            if same:
                frames[sender, receiver] = frame
        before, self.lives = self.lives, {}
        for board in said:
            life, firmware = before.get(board), self.robot.ticked[board]
            if life is None or life.firmware is not firmware:
                life = Life(firmware, record.tick)
            self.lives[board] = life
            self._sensed(life, board)

    def frame(self, sender: int, receiver: int, tick: int) -> LinkFrame | None:
        """What a board said in a tick that it completed."""
        return self._frames.get(tick, {}).get((sender, receiver))

    def heard(self, board: int) -> Iterator[HeardFrame]:
        """What a board has used in the last tick, by its receipts."""
        near = self.lives[board].firmware.config.neighbours
        for sender, use in zip(near, self.said[board].links, strict=True):
            for age in range(use.heard_mask.bit_length()):
                if use.heard_mask >> age & 1:
                    frame = self.frame(sender, board, self.tick - 1 - age)
                    if frame is not None:
                        yield HeardFrame(sender, frame)

    def may_lie(self, board: int) -> bool:
        """Whether a sensor of a board was told to fail, or is none that is exact."""
        if self.robot.twin.scenario.boards[board].sensors != EXACT:
            return True
        faults = self.robot.twin.lockstep.plant.sensors.faults(board, self.tick)
        return bool(faults) or board in self.robot.blinded

    def sees_truly(self, board: int) -> bool:
        """Whether a board was shown the joint and the link that are there."""
        now, motion = self.robot.readings[board], self.motions[self.tick]
        true = now.joint_rad == motion.joints_rad[board]
        true = true and now.joint_rad_s == motion.joint_rates_rad_s[board]
        if self.lives[board].firmware.config.has_imu:
            true = true and close(now.imu_rad, motion.links_rad[board])
            true = true and close(now.imu_rad_s, motion.link_rates_rad_s[board])
        return true

    def _sensed(self, life: Life, board: int) -> None:
        rates_rad_s = self.motions[self.tick].joint_rates_rad_s
        lies = self.may_lie(board) or not self.sees_truly(board)
        if lies or self._flails(rates_rad_s):
            life.true_ticks, life.never_lied = 0, False
            life.trusted_since = self.tick + TRUSTED_TICKS + 1
            life.excused_ticks = 2 * WINDOW_TICKS
        elif life.never_lied or life.excused_ticks == 0 or self._turns(board):
            life.true_ticks += 1
        else:  # Called stuck because of a rate that lied, it is so for a while.
            life.excused_ticks -= 1
            life.trusted_since += 1

    def _flails(self, rates_rad_s: Sequence[float]) -> bool:
        """Whether sensors that work may be accused."""
        before = self.motions.get(self.tick - 1)
        fastest_rad_s = max(map(fabs, rates_rad_s))
        if self._braked and before is not None:
            fastest_before_rad_s = max(map(fabs, before.joint_rates_rad_s))
            if max(fastest_rad_s, fastest_before_rad_s) > FLAILS_WHEN_BRAKED_RAD_S:
                return True
        return fastest_rad_s > FLAILS_RAD_S

    def _turns(self, board: int) -> bool:
        """Whether joint and link of a board have another angle than in the tick before."""
        before, now = self.motions.get(self.tick - 1), self.motions[self.tick]
        if before is None or before.joints_rad[board] == now.joints_rad[board]:
            return False
        return before.links_rad[board] != now.links_rad[board]


def close(said: float, true: float) -> bool:
    """Whether two numbers are the same but for rounding."""
    return fabs(said - true) <= SAME * (1.0 + fabs(true))
