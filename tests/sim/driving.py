"""The laws of driving (S10, S11, S17): which torque follows from a belief, and what a joint does
that nobody drives.

    tau = -[ G_g alpha_CoM + G_servo (K_p eps + K_d rate + K_i integral) ]

The integral grows by eps dt before it is used, from 0; switching neither resets nor stops it; it
stands still while the torque is at its limit and the error points outwards. A disabled board holds
what it controls, or the orientation of its link, as it was in the sample of the tick in which it
was disabled. Where a belief is uncertain the integral is found again from the next torque that is.
"""

from math import fabs

from plant_server.session.record import TickRecord
from protocol.robot.scenario import Controls
from protocol.robot.states import DRIVING, State
from protocol.wire.frames import TorqueFrame
from tests.sim.body_truth import Belief, Turn
from tests.sim.broken import law
from tests.sim.observer import Life, Observer

TORQUE_NM = 1e-6
"""Rounding of an angle, times a gain."""
NEAR_RAD = 1e-6
"""A sway that is less certain says nothing of the torque."""


class Drive:
    """What the servo of one life must remember."""

    def __init__(self, life: Life) -> None:
        self.life = life
        self.config = life.firmware.config
        self.integral_rad_s: float | None = 0.0
        """None: it has gone through what is uncertain."""
        self.held_rad: float | None = None
        self.holds = False
        """Whether a value is held, be it known or not."""

    def check(self, frame: TorqueFrame, belief: Belief | None) -> None:
        """Judge the torque of a tick."""
        if frame.state not in DRIVING:
            law(frame.torque_nm == 0.0, "S17 who does not drive sends 0 N m", frame)
            return
        if belief is None or belief.sway_slack_rad > NEAR_RAD:
            self.integral_rad_s = None
            if frame.enabled:
                self.holds = False
            elif not self.holds:
                self.holds, self.held_rad = True, None
            return
        error_rad, rate_rad_s = self._error(frame, belief)
        if error_rad is None:
            self.integral_rad_s = None
            return
        self._torque(frame.torque_nm, error_rad, rate_rad_s, belief)

    def _error(self, frame: TorqueFrame, belief: Belief) -> tuple[float | None, float]:
        """The error that the servo has to see, and its rate; None: the value held is unknown."""
        match self.config.controls:
            case Controls.BODY_SWAY:
                target = belief.sway
            case Controls.JOINT_ANGLE:
                target = belief.joint
            case Controls.LINK_ORIENTATION:
                target = belief.link
        if frame.enabled:
            self.holds = False
            return target.rad - self.life.firmware.reference_rad, target.rad_s
        if self.config.holds_orientation:
            target = Turn(*belief.link)
        if not self.holds:
            self.holds, self.held_rad = True, target.rad
        if self.held_rad is None:
            return None, target.rad_s
        return target.rad - self.held_rad, target.rad_s

    def _torque(
        self, torque_nm: float, error_rad: float, rate_rad_s: float, belief: Belief
    ) -> None:
        gains, limit_nm = self.config.gains, self.config.gains.torque_limit_nm
        gravity_nm = gains.gravity_weight * gains.kp_nm_rad * belief.sway.rad
        servo_nm = gains.kp_nm_rad * error_rad + gains.kd_nm_s_rad * rate_rad_s
        rest_nm = gravity_nm + gains.g_servo * servo_nm
        integral_gain = gains.g_servo * gains.ki_nm_rad_s
        if self.integral_rad_s is None:
            if fabs(torque_nm) < limit_nm:
                self.integral_rad_s = -(torque_nm + rest_nm) / integral_gain
            return
        integral_rad_s = self.integral_rad_s + error_rad * self.config.tick_s
        wanted_nm = -(rest_nm + integral_gain * integral_rad_s)
        expected_nm = max(-limit_nm, min(limit_nm, wanted_nm))
        same = fabs(torque_nm - expected_nm) <= TORQUE_NM * (1.0 + fabs(wanted_nm))
        law(same, "S10 the torque is that of the control law", (torque_nm, expected_nm, self.life))
        if fabs(fabs(wanted_nm) - limit_nm) <= TORQUE_NM * (1.0 + limit_nm):
            self.integral_rad_s = None  # Too close to say whether it is at its limit.
        elif fabs(wanted_nm) < limit_nm or error_rad * wanted_nm > 0.0:
            self.integral_rad_s = integral_rad_s


class Driving:
    """The servos of all boards, and the joints without one."""

    def __init__(self, witness: Observer) -> None:
        self.witness = witness
        boards = witness.robot.twin.scenario.boards
        self._brakes = [board.unattended.how == "braked" for board in boards]
        self._drives: dict[int, Drive] = {}
        self._undriven = [False] * len(boards)
        self._stopped_rad: list[float | None] = [None] * len(boards)
        """Of joints that brakes hold since the last tick."""

    def check(self, record: TickRecord, beliefs: dict[int, Belief]) -> None:
        """Judge the last tick."""
        for board, frame in self.witness.said.items():
            life = self.witness.lives[board]
            drive = self._drives.get(board)
            if drive is None or drive.life is not life:
                drive = self._drives[board] = Drive(life)
            drive.check(frame, beliefs.get(board))
        self._brake(record)

    def _brake(self, record: TickRecord) -> None:
        for board, held_rad in enumerate(self._stopped_rad):
            frame, now_rad = self.witness.said.get(board), record.angles_rad[board]
            if held_rad is not None:
                law(now_rad == held_rad, "S17 a braked joint does not turn", (board, record.tick))
            if frame is None:
                self._undriven[board] = True
            elif frame.state not in (State.SYNCING, State.FAULT):
                self._undriven[board] = False
            stopped = self._undriven[board] and self._brakes[board]
            self._stopped_rad[board] = now_rad if stopped else None
