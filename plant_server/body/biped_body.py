"""The body with two legs, whose feet can tip, lift and slip, integrated by MuJoCo.

It implements `SimulatedBody`. After each step it converts the readings of the model's sensors;
`c/biped_body.c` does the same operations in the same order.
"""

from collections.abc import Sequence
from math import atan2, isfinite, nan, sqrt

from plant_server.body.biped_model import (
    ACCELEROMETER,
    CENTRE,
    COM,
    FIRST_IMU,
    FORCE,
    FORWARD_AXIS,
    GYRO,
    IMU_READINGS,
    LEFT_EDGE,
    NORMAL,
    POSITION,
    SOLE_READINGS,
    TOES,
    TORQUE,
    TRUNK_READINGS,
    TURN_RATE,
    UP_AXIS,
    BipedHardware,
    BipedModel,
    X,
    Y,
    Z,
)
from plant_server.body.disturbances import Contact
from plant_server.body.foot_state import FootState
from plant_server.body.linkage import Linkage
from plant_server.body.mujoco_body import FLAT_M, TIPPED_M, MujocoBody
from plant_server.body.spring import Spring
from plant_server.body.stance import SoleContact, Stance, TrunkState
from plant_server.body.stops import Stops
from protocol.arithmetic.functions import ordered_sum
from protocol.robot.biped import ANKLES, LEGS

SOLES = TRUNK_READINGS, TRUNK_READINGS + SOLE_READINGS
"""The index of each foot's first reading."""


class BipedBody(MujocoBody[BipedModel]):
    """A rigid upper body on two legs, which stands on the floor by contact and friction alone.

    `chain` only lists the boards' segments. Its planar kinematics do not apply.
    """

    STABLE_RATE_STEP = 1.0
    """Springs are explicit and stable up to 2. Contacts ignore the implicit part of a damper."""
    foot: FootState | None = None
    stance: Stance | None

    def __init__(
        self,
        chain: Linkage,
        *,
        hardware: BipedHardware,
        friction: float,
        initial_angles_rad: Sequence[float],
        tick_s: float,
        substeps: int,
        fallen_below: float = 0.5,
        passive: Sequence[Spring | None] = (),
        stops: Sequence[Stops | None] = (),
        friction_nm: Sequence[float] = (),
    ) -> None:
        super().__init__(
            initial_angles_rad,
            tick_s=tick_s,
            substeps=substeps,
            passive=passive,
            friction_nm=friction_nm,
        )
        stops, step_s = stops or [None] * chain.size, tick_s / self._steps_min
        model = BipedModel(hardware, chain, stops, friction=friction, step_s=step_s)
        self._use(chain, model)
        ankle_m = hardware.shape.legs[0].hinge(hardware.joints[ANKLES[0]]).anchor_m[Z]
        self._fallen_below_m = ankle_m + fallen_below * (float(model.readings[COM + Z]) - ankle_m)
        self._imus = {
            board: FIRST_IMU + i * IMU_READINGS for i, board in enumerate(hardware.imu_heights_m)
        }
        """The index of each IMU's first reading, by board."""
        model.stand(initial_angles_rad, hardware.shape.initial_left_m_s)
        self._places_m = [model.readings[sole + POSITION : sole + TOES].tolist() for sole in SOLES]
        """The initial position of each foot."""
        self._read_state()

    def refit(self, _chain: Linkage, /) -> float:
        """Raise: the plant rejects loads and modules for two legs."""
        raise NotImplementedError("the segments of a body with two legs cannot change")

    def lock_straight(self, _joint: int, /) -> None:
        """Raise: a scenario with two legs has no sockets."""
        raise NotImplementedError("a body with two legs has no sockets")

    def _configure(self, joint: int) -> None:
        super()._configure(joint)
        self.model.evaluate()

    def force_plate(self, board: int) -> tuple[float, float]:
        """Return the vertical force on a leg's sole, and the centre of pressure forward of it."""
        assert self.stance is not None
        sole = self.stance.left if board in LEGS[0] else self.stance.right
        return sole.force_n, sole.cop_m

    def orientations_rad(self) -> list[float]:
        """Return the pitch of each segment from the vertical; a holder's is that above it."""
        return [atan2(-x, z) for x, _y, z in self.model.verticals()]

    def orientation(self, segment: int) -> tuple[float, float]:
        """Return the pitch from the vertical and the pitch rate that a segment's IMU measures."""
        readings, imu = self.model.readings, self._imus[segment]
        pitch_rad = atan2(-readings[imu + FORWARD_AXIS + Z], readings[imu + UP_AXIS + Z])
        return pitch_rad, float(readings[imu + GYRO + Y])

    def roll(self, segment: int) -> tuple[float, float]:
        """Return the tilt of an IMU's lateral axis to the right, and the rate of that tilt."""
        first = self._imus[segment]
        imu = self.model.readings[first : first + IMU_READINGS].tolist()
        forward, up, gyro = imu[FORWARD_AXIS:], imu[UP_AXIS:], imu[GYRO:]
        sine = up[X] * forward[Y] - up[Y] * forward[X]
        cosine = sqrt(forward[Z] * forward[Z] + up[Z] * up[Z])
        sine_per_s = gyro[X] * up[Z] - gyro[Z] * forward[Z]
        return atan2(sine, cosine), sine_per_s / cosine if cosine else 0.0

    def specific_force_m_s2(self, segment: int, _at_m: float, /) -> tuple[float, float]:
        """Return acceleration minus gravity at a segment's IMU: across it and along it."""
        force_m_s2 = self.model.readings[self._imus[segment] + ACCELEROMETER :]
        return float(force_m_s2[X]), float(force_m_s2[Z])

    def step(self, torques_nm: Sequence[float]) -> None:
        """Integrate one tick with constant motor torques."""
        if self.locked or self.diverged:
            return
        before_rad_s = self.rates_rad_s
        self._apply_torques(torques_nm)
        if self.loads.acting or self._loaded:
            self._apply_loads()
        self.model.step(self._tick_s, self._steps)
        self._read_state()
        self.check_motion()
        if not self.ended:
            rates_rad_s = self.rates_rad_s
            self.rotors_nm = self.chain.rotor_torques_nm(before_rad_s, rates_rad_s, self._tick_s)

    def _apply_loads(self) -> None:
        """Spread each push over its segment's parts, so that it acts at their centre of mass."""
        wrenches, loads = self.model.wrenches, self.loads
        wrenches[:] = 0.0
        for segment, row, share in self.model.load_shares:
            wrenches[row, X] += share * loads.forces_n[segment]
            wrenches[row, Y] += share * loads.left_forces_n[segment]
        for contact in loads.contacts:
            self._apply_contact(contact)
        self._loaded = loads.acting

    def _apply_contact(self, contact: Contact) -> None:
        """Add a wrench, whose directions are fixed in space, to the part that carries its point."""
        segment, at_m, forward_n, up_n, moment_nm = contact
        row, x_m, y_m, z_m = self.model.segment_frames[segment]
        rotation = self.model.rotations[row].reshape(3, 3).tolist()
        ahead_m, left_m, up_m = (x * x_m + y * y_m + z * (z_m + at_m) for x, y, z in rotation)
        pitch_nm = moment_nm + up_m * forward_n - ahead_m * up_n
        moments_nm = left_m * up_n, pitch_nm, -left_m * forward_n
        self.model.wrenches[row] += forward_n, 0.0, up_n, *moments_nm

    def _read_state(self) -> None:
        self._pin_braked_joints()
        model = self.model
        q, v, readings = model.positions.tolist(), model.rates.tolist(), model.readings.tolist()
        if not isfinite(ordered_sum(q) + ordered_sum(v) + ordered_sum(readings)):
            self.angles_rad = self.rates_rad_s = [nan] * self.chain.size
            self.fallen, self.diverged = False, True
            return
        self.angles_rad = [q[i] for i in self._coordinates]
        self.rates_rad_s = [v[i] for i in self._coordinates]
        left, right = (
            _sole_contact(readings[sole : sole + SOLE_READINGS], place_m)
            for sole, place_m in zip(SOLES, self._places_m, strict=True)
        )
        self.stance = Stance(TrunkState._make(readings[:TRUNK_READINGS]), left, right)
        overturned = any(readings[sole + NORMAL + Z] < 0.0 for sole in SOLES)
        self.fallen = readings[COM + Z] < self._fallen_below_m or overturned
        gap_m: float = max(model.corners_m[:, Z].tolist())
        self.tipping = gap_m > (FLAT_M if self.tipping else TIPPED_M)


def _sole_contact(sole: Sequence[float], place_m: Sequence[float]) -> SoleContact:
    """Convert the readings of a foot that started at `place_m`."""
    force_n, cop_m, cop_left_m = sole[FORCE + Z], 0.0, 0.0
    if force_n > 0.0:
        cop_m = sole[CENTRE + X] - sole[POSITION + X] - sole[TORQUE + Y] / force_n
        cop_left_m = sole[CENTRE + Y] - sole[POSITION + Y] + sole[TORQUE + X] / force_n
    return SoleContact(
        atan2(-sole[TOES + Z], sole[NORMAL + Z]),
        sole[TURN_RATE + Y],
        atan2(sole[LEFT_EDGE + Z], sole[NORMAL + Z]),
        atan2(-sole[LEFT_EDGE + X], sole[LEFT_EDGE + Y]),
        sole[POSITION + X] - place_m[X],
        sole[POSITION + Y] - place_m[Y],
        sole[POSITION + Z] - place_m[Z],
        force_n,
        sole[FORCE + X],
        cop_m,
        cop_left_m,
    )
