"""The servo invariants (S10, S11, S17): the torque for each sample, and undriven joints.

    tau = -[ G_g alpha_CoM + G_servo (K_p eps + K_d rate + K_i integral) ]

The integral starts at 0 and grows by eps dt before it is used. A change of y neither resets nor
stops it. Anti-windup stops it while the torque is saturated and the error would increase it
further. A disabled board holds its controlled variable, or its segment's orientation, at the value
sampled in the tick in which it was disabled. After an uncertain sample, the checker recovers the
integral from the next unsaturated torque.
"""

from math import fabs

from plant_server.session.record import TickRecord
from protocol.robot.scenario import Controls
from protocol.robot.states import DRIVING, State
from protocol.wire.frames import TorqueFrame
from tests.sim.body_truth import AngleState, ExpectedSample
from tests.sim.broken import invariant
from tests.sim.observer import BoardInstance, Observer

TORQUE_TOLERANCE_NM = 1e-6
"""Tolerance of a torque: the rounding error of an angle times a gain."""
SWAY_TOLERANCE_MAX_RAD = 1e-6
"""The torque is not checked if the tolerance of the sway exceeds this."""


class ServoModel:
    """The expected servo state of one incarnation of a board."""

    def __init__(self, instance: BoardInstance) -> None:
        self.instance = instance
        self.config = instance.firmware.config
        self.integral_rad_s: float | None = 0.0
        """None if it is unknown after an uncertain sample."""
        self.held_rad: float | None = None
        self.holds = False
        """Whether the servo holds a value, even if that value is unknown."""

    def check(self, frame: TorqueFrame, sample: ExpectedSample | None) -> None:
        """Check the torque of one tick."""
        if frame.state not in DRIVING:
            invariant(frame.torque_nm == 0.0, "S17 a board that does not drive sends 0 N m", frame)
            return
        if sample is None or sample.sway_tolerance_rad > SWAY_TOLERANCE_MAX_RAD:
            self.integral_rad_s = None
            if frame.enabled:
                self.holds = False
            elif not self.holds:
                self.holds, self.held_rad = True, None
            return
        error_rad, rate_rad_s = self._error(frame, sample)
        if error_rad is None:
            self.integral_rad_s = None
            return
        self._check_torque(frame.torque_nm, error_rad, rate_rad_s, sample)

    def _error(self, frame: TorqueFrame, sample: ExpectedSample) -> tuple[float | None, float]:
        """Return the expected error, or None if the held value is unknown, and its rate."""
        match self.config.controls:
            case Controls.BODY_SWAY:
                target = sample.sway
            case Controls.JOINT_ANGLE:
                target = sample.joint
            case Controls.LINK_ORIENTATION:
                target = sample.link
        if frame.enabled:
            self.holds = False
            return target.rad - self.instance.firmware.reference_rad, target.rad_s
        if self.config.holds_orientation:
            target = AngleState(*sample.link)
        if not self.holds:
            self.holds, self.held_rad = True, target.rad
        if self.held_rad is None:
            return None, target.rad_s
        return target.rad - self.held_rad, target.rad_s

    def _check_torque(
        self, torque_nm: float, error_rad: float, rate_rad_s: float, sample: ExpectedSample
    ) -> None:
        gains, limit_nm = self.config.gains, self.config.gains.torque_limit_nm
        gravity_nm = gains.gravity_weight * gains.kp_nm_rad * sample.sway.rad
        servo_nm = gains.kp_nm_rad * error_rad + gains.kd_nm_s_rad * rate_rad_s
        rest_nm = gravity_nm + gains.g_servo * servo_nm
        integral_gain = gains.g_servo * gains.ki_nm_rad_s
        if self.integral_rad_s is None:
            if fabs(torque_nm) < limit_nm:
                self.integral_rad_s = -(torque_nm + rest_nm) / integral_gain
            return
        integral_rad_s = self.integral_rad_s + error_rad * self.config.tick_s
        unlimited_nm = -(rest_nm + integral_gain * integral_rad_s)
        expected_nm = max(-limit_nm, min(limit_nm, unlimited_nm))
        same = fabs(torque_nm - expected_nm) <= TORQUE_TOLERANCE_NM * (1.0 + fabs(unlimited_nm))
        invariant(
            same,
            "S10 the torque is that of the control law",
            (torque_nm, expected_nm, self.instance),
        )
        if fabs(fabs(unlimited_nm) - limit_nm) <= TORQUE_TOLERANCE_NM * (1.0 + limit_nm):
            self.integral_rad_s = None  # Too close to the limit to know if it is saturated.
        elif fabs(unlimited_nm) < limit_nm or error_rad * unlimited_nm > 0.0:
            self.integral_rad_s = integral_rad_s


class ServoInvariants:
    """The checker of all servos and undriven joints."""

    def __init__(self, observer: Observer) -> None:
        self.observer = observer
        boards = observer.robot.twin.scenario.boards
        self._brakes = [board.unattended.how == "braked" for board in boards]
        self._servos: dict[int, ServoModel] = {}
        self._undriven = [False] * len(boards)
        self._stopped_rad: list[float | None] = [None] * len(boards)
        """The angle of each joint that has been braked since the last tick."""

    def check(self, record: TickRecord, samples: dict[int, ExpectedSample]) -> None:
        """Check the last tick."""
        for board, frame in self.observer.torque_frames.items():
            instance = self.observer.instances[board]
            servo = self._servos.get(board)
            if servo is None or servo.instance is not instance:
                servo = self._servos[board] = ServoModel(instance)
            servo.check(frame, samples.get(board))
        self._check_brakes(record)

    def _check_brakes(self, record: TickRecord) -> None:
        for board, held_rad in enumerate(self._stopped_rad):
            frame, now_rad = self.observer.torque_frames.get(board), record.angles_rad[board]
            if held_rad is not None:
                invariant(
                    now_rad == held_rad, "S17 a braked joint does not turn", (board, record.tick)
                )
            if frame is None:
                self._undriven[board] = True
            elif frame.state not in (State.SYNCING, State.FAULT):
                self._undriven[board] = False
            stopped = self._undriven[board] and self._brakes[board]
            self._stopped_rad[board] = now_rad if stopped else None
