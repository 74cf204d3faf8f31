"""The body on a free foot that can tip, lift and slip, integrated by MuJoCo.

It implements `SimulatedBody`. The state lives in the MuJoCo model and is copied to plain lists
after each step. The built-in `Linkage` supplies the kinematics for sensors and fall detection.
"""

from collections.abc import Sequence
from math import fabs, isfinite, nan, pi

from plant_server.body.foot_state import FootState
from plant_server.body.linkage import Linkage
from plant_server.body.mujoco_body import FLAT_M, TIPPED_M, MujocoBody
from plant_server.body.mujoco_model import (
    ANKLE,
    LIFT,
    PRESCRIBED_ARMATURE,
    SLIP,
    TILT,
    TIP,
    TRANSLATION,
    MujocoModel,
)
from plant_server.body.spring import Spring
from plant_server.body.stance import Stance
from plant_server.body.stops import Stops
from plant_server.body.support import LEVEL
from protocol.arithmetic.functions import ordered_sum
from protocol.robot.hardware import FootSpec

OVERTURNED_RAD = pi / 2
"""A foot that has turned this far from the support counts as a fall."""


class FreeBody(MujocoBody[MujocoModel]):
    """A planar body whose foot rests on the support by contact and friction alone."""

    STABLE_RATE_STEP = 2.5
    """Runge-Kutta is stable while an eigenvalue times the step is below 2.78."""
    stance: Stance | None = None

    def __init__(
        self,
        chain: Linkage,
        *,
        sole: FootSpec,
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
        size, weight_n = chain.size, chain.mass_kg * chain.gravity_m_s2
        self.foot_force_n, self.foot_cop_m = weight_n, 0.0
        self.foot: FootState | None = FootState(force_n=weight_n)
        self._sole, self._friction, self._fallen_below = sole, friction, fallen_below
        self._stops = list(stops) or [None] * size
        self._in_space = list(initial_angles_rad), [0.0] * size, [0.0] * size
        """Joint angles, rates and accelerations, with the ankle's measured from the vertical."""
        self._ankle_m_s2 = 0.0, 0.0
        self._compile(chain)
        self.model.positions[self.model.joints] = initial_angles_rad

    def _compile(self, chain: Linkage) -> None:
        step_s = self._tick_s / self._steps_min
        model = MujocoModel(chain, self._sole, self._stops, friction=self._friction, step_s=step_s)
        self._fallen_below_m = self._fallen_below * chain.com_m([0.0] * chain.size)[1]
        self._use(chain, model)

    def refit(self, chain: Linkage) -> float:
        """Continue with other segments; return the change of energy, seen from the ankle, in J."""
        q, v, _ = self._in_space
        gained_j = chain.energy_j(q, v) - self.chain.energy_j(q, v)
        rates = self.rates_rad_s
        gained_j += chain.rotor_energy_j(rates) - self.chain.rotor_energy_j(rates)
        former = self.model
        self._compile(chain)
        self.model.positions[:], self.model.rates[:] = former.positions, former.rates
        return gained_j

    def lock_straight(self, joint: int) -> None:
        """Lock the joint of an empty socket at angle 0, without an impact."""
        coordinate = self._coordinates[joint]
        self.model.positions[coordinate] = self.model.rates[coordinate] = 0.0
        for values in (self.angles_rad, self.rates_rad_s, *self._in_space):
            values[joint] = 0.0
        self.brake(joint)

    def force_plate(self, _board: int) -> tuple[float, float]:
        """Return the normal force on the sole, and the centre of pressure forward of the ankle."""
        return self.foot_force_n, self.foot_cop_m

    def orientations_rad(self) -> list[float]:
        """Return the segment angles from the vertical."""
        return list(self.chain.in_space(self._in_space[0]))

    def orientation(self, segment: int) -> tuple[float, float]:
        """Return one segment's angle from the vertical, and its rate."""
        q, v, _ = self._in_space
        return self.chain.orientation(q, v, segment)

    def specific_force_m_s2(self, segment: int, at_m: float) -> tuple[float, float]:
        """Return acceleration minus gravity at a point of a segment: across it and along it."""
        (q, v, a), (forward_m_s2, up_m_s2) = self._in_space, self._ankle_m_s2
        across, along = self.chain.specific_force_m_s2(q, v, a, forward_m_s2, segment, at_m)
        theta, _ = self.chain.orientation(q, v, segment)
        sin, cos = self.chain.arithmetic.sin, self.chain.arithmetic.cos
        return across - up_m_s2 * sin(theta), along + up_m_s2 * cos(theta)

    def step(self, torques_nm: Sequence[float]) -> None:
        """Integrate one tick with constant motor torques."""
        if self.locked or self.diverged:
            return
        before_rad_s = self.rates_rad_s
        self._apply_torques(torques_nm)
        if self.loads.acting or self._loaded:
            self._apply_loads()
        if self.support is LEVEL:
            self.model.step(self._tick_s, self._steps)
        else:
            self._step_with_support()
        self._read_state()
        self.check_motion()
        if not self.ended:
            rates_rad_s = self.rates_rad_s
            self.rotors_nm = self.chain.rotor_torques_nm(before_rad_s, rates_rad_s, self._tick_s)

    def _apply_loads(self) -> None:
        """Apply pushes and wrenches at the centres of mass, with the levers of mid-tick."""
        sin, cos = self.chain.arithmetic.sin, self.chain.arithmetic.cos
        wrenches, rows = self.model.wrenches, self.model.segments
        wrenches[:] = 0.0
        wrenches[rows, 0] = self.loads.forces_n
        for segment, at_m, forward_n, up_n, moment_nm in self.loads.contacts:
            theta, omega = self.orientation(segment)
            theta += 0.5 * self._tick_s * omega
            spec = self.chain.segments[segment]
            along_m, across_m = at_m - spec.com_m, -spec.com_forward_m
            x_m = along_m * sin(theta) + across_m * cos(theta)
            z_m = along_m * cos(theta) - across_m * sin(theta)
            about_com_nm = moment_nm + z_m * forward_n - x_m * up_n
            wrenches[rows[segment]] += forward_n, 0.0, up_n, 0.0, about_com_nm, 0.0
        self._loaded = self.loads.acting

    def _step_with_support(self) -> None:
        """Follow the support's cubic over a tick.

        Its accelerations at 1/6 and 5/6 of the tick, each held for half a tick, give exactly the
        cubic's final position and rate.
        """
        model, start = self.model, self.support
        for share in (1.0 / 6.0, 5.0 / 6.0):
            self._accelerate_support(share * self._tick_s)
            model.step(0.5 * self._tick_s, self._steps)
        self._accelerate_support(self._tick_s)
        self.support = end = start.ahead(self._tick_s)
        model.positions[:SLIP] = end.translation_m, end.tilt_rad
        model.rates[:SLIP] = end.translation_m_s, end.tilt_rad_s

    def _accelerate_support(self, after_s: float) -> None:
        support = self.support.ahead(after_s)
        self.model.forces[TRANSLATION] = PRESCRIBED_ARMATURE * support.translation_m_s2
        self.model.forces[TILT] = PRESCRIBED_ARMATURE * support.tilt_rad_s2

    def _read_state(self) -> None:
        """Copy the state from the model, and detect a fall."""
        model, joints = self.model, self._coordinates
        self._pin_braked_joints()
        model.evaluate()
        state = q, v, a = (
            model.positions.tolist(),
            model.rates.tolist(),
            model.accelerations.tolist(),
        )
        if not isfinite(ordered_sum(q) + ordered_sum(v) + ordered_sum(a)):
            self.angles_rad = self.rates_rad_s = [nan] * self.chain.size
            self.fallen, self.diverged = False, True
            return
        angles, rates, accelerations = ([values[i] for i in joints] for values in state)
        self.angles_rad, self.rates_rad_s = angles.copy(), rates.copy()
        angles[0] += q[TILT] + q[TIP]
        rates[0] += v[TILT] + v[TIP]
        accelerations[0] += a[TILT] + a[TIP]
        self._in_space = angles, rates, accelerations
        too_low = self.chain.com_m(angles)[1] < self._fallen_below_m
        self.fallen = too_low or fabs(q[TIP]) > OVERTURNED_RAD
        self._read_foot(q, v, a)

    def _read_foot(self, q: list[float], v: list[float], a: list[float]) -> None:
        """Convert the foot's coordinates from the support's frame to space."""
        sin, cos = self.chain.arithmetic.sin, self.chain.arithmetic.cos
        translation_m, tilt_rad, slip_m, lift_m, tip_rad = q[:ANKLE]
        shear_n, force_n, moment_nm = self.model.reactions[SLIP:ANKLE].tolist()
        self.foot_force_n = force_n
        self.foot_cop_m = -(moment_nm + lift_m * shear_n) / force_n if force_n > 0.0 else 0.0
        sine, cosine, omega = sin(tilt_rad), cos(tilt_rad), v[TILT]
        self.foot = FootState(
            tilt_rad + tip_rad,
            omega + v[TIP],
            translation_m + slip_m * cosine + lift_m * sine,
            lift_m * cosine - slip_m * sine,
            slip_m,
            force_n,
            shear_n,
            self.foot_cop_m,
        )
        # Relative, Euler, Coriolis and centripetal acceleration in the rotating frame.
        along = a[SLIP] + a[TILT] * lift_m + omega * (2.0 * v[LIFT] - omega * slip_m)
        normal = a[LIFT] - a[TILT] * slip_m - omega * (2.0 * v[SLIP] + omega * lift_m)
        self._ankle_m_s2 = (
            a[TRANSLATION] + along * cosine + normal * sine,
            normal * cosine - along * sine,
        )
        slope = sin(tip_rad)
        gap_m = lift_m + max(self._sole.behind_m * slope, -self._sole.ahead_m * slope)
        self.tipping = gap_m > (FLAT_M if self.tipping else TIPPED_M)
