"""Kinematics of a planar body of rigid segments, and the interface of its dynamics solvers.

Coordinates are joint angles q, from the ground up. A segment's orientation theta is the sum of the
joint angles below it, measured from the vertical, forward positive. Two solvers implement
M(q) q'' + b(q, q') = tau: `chain`, which defines the symbols, and `articulated`.

A joint's rotor adds its armature r to the joint's diagonal entry of M, as in MuJoCo. This is the
limit of a high gear ratio: the rotor stores the energy r q'^2 / 2, but no angular momentum. Of a
motor's torque, tau - r q'' reaches the two segments.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from functools import cached_property

from plant_server.body import runge_kutta
from plant_server.body.native_rows import SegmentRow
from plant_server.body.table import pack
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import Structure, in_line

EMPTY_SUM = -0.0
"""Adding any float to it gives that float bit for bit, whereas 0.0 + -0.0 is 0.0."""


class Linkage(ABC):
    """Equations of motion of a body; holds parameters, no state."""

    def __init__(
        self,
        segments: Sequence[Segment],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        self.arithmetic = arithmetic
        self.segments = tuple(segments)
        self.size = len(self.segments)
        self.structure = structure or in_line(self.size)
        self.gravity_m_s2 = gravity_m_s2
        masses = [segment.mass_kg for segment in self.segments]
        self.mass_kg = self.structure.subtree_sums(masses)[0]
        above = self.structure.sums_above(masses)
        moments = [
            segment.mass_kg * segment.com_m + segment.length_m * mass
            for segment, mass in zip(self.segments, above, strict=True)
        ]
        self.moments_kg_m = moments
        """B_i: the first moment about its joint of each segment and the mass at its end."""
        self.ahead_kg_m = [segment.mass_kg * segment.com_forward_m for segment in self.segments]
        """C_i: the first moment of each segment perpendicular to its axis."""
        self.rotors = {
            joint: segment.armature_kg_m2
            for joint, segment in enumerate(self.segments)
            if segment.armature_kg_m2
        }
        """The armature r of each joint that has one."""
        self._above_kg = above

    @abstractmethod
    def bias_nm(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> list[float]:
        """Return b(q, q'), the torques for zero acceleration under gravity, shape (n,)."""

    @abstractmethod
    def accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> list[float]:
        """Return the joint accelerations q'' for joint torques tau, shape (n,)."""

    @abstractmethod
    def braked_accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        braked: Sequence[bool],
    ) -> list[float]:
        """Return the joint accelerations with some joints braked; theirs are exactly 0.0.

        Braked joints must be at rest. Their torques are internal to a rigid cluster and have no
        effect.
        """

    @abstractmethod
    def braked_rates_rad_s(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], braked: Sequence[bool]
    ) -> list[float]:
        """Return the joint rates after the brakes close; braked joints get exactly 0.0.

        The impact is plastic. Only braked joints take an impulse, so the momenta conjugate to the
        free angles are conserved, and the new rates are the nearest in the kinetic-energy norm.
        """

    @abstractmethod
    def inverse_nm(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> list[float]:
        """Return M(q) q'' + b(q, q'): the joint torques of a motion, including brake torques."""

    @abstractmethod
    def impulses_nms(
        self, angles_rad: Sequence[float], rate_changes_rad_s: Sequence[float]
    ) -> list[float]:
        """Return M(q) dq': the joint impulses that cause these changes of rate, in N m s."""

    @abstractmethod
    def _solver_constants(self) -> tuple[bool, list[float]]:
        """Return whether this is the solver for trees, and its inertia for each segment."""

    @cached_property
    def c_fields(self) -> tuple[bytearray, bool, bool, float, float]:
        """The parameters as `load_linkage` in `c/load.c` reads them."""
        is_tree, inertias = self._solver_constants()
        rows = [
            SegmentRow(
                parent=self.structure.parents[i],
                mass_kg=segment.mass_kg,
                length_m=segment.length_m,
                com_m=segment.com_m,
                inertia_kg_m2=segment.inertia_kg_m2,
                com_forward_m=segment.com_forward_m,
                armature_kg_m2=segment.armature_kg_m2,
                moment_kg_m=self.moments_kg_m[i],
                ahead_kg_m=self.ahead_kg_m[i],
                solver_inertia_kg_m2=inertias[i],
            )
            for i, segment in enumerate(self.segments)
        ]
        portable = self.arithmetic.portable
        return pack(SegmentRow, rows), is_tree, portable, self.mass_kg, self.gravity_m_s2

    def free_step(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        step_s: float,
    ) -> tuple[list[float], list[float]]:
        """Return angles and rates after a Runge-Kutta step under motor torques and gravity."""
        return runge_kutta.step(
            self.accelerations_rad_s2, angles_rad, rates_rad_s, torques_nm, step_s
        )

    def in_space(self, joints: Sequence[float]) -> Iterable[float]:
        """Convert joint angles (or rates) to segment orientations (or rates) in space."""
        return self.structure.in_space(joints)

    def orientation(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], segment: int
    ) -> tuple[float, float]:
        """Return one segment's angle from the vertical, and its rate."""
        theta = omega = EMPTY_SUM
        for i in reversed(self.structure.path_to_ground(segment)):
            theta += angles_rad[i]
            omega += rates_rad_s[i]
        return theta, omega

    def push_torques_nm(
        self, angles_rad: Sequence[float], forces_n: Sequence[float]
    ) -> list[float]:
        """Return the joint torques J^T F of forward forces at the segments' centres of mass.

        On segment i, F_i acts at the centre of mass and the forces above act at the end, both with
        a lever proportional to cos(theta_i). A joint's torque is the sum over all segments above
        it.
        """
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        above_n = self.structure.sums_above(forces_n)
        thetas = list(self.in_space(angles_rad))
        loads_nm = [
            (segment.com_m * force_n + segment.length_m * carried_n) * cos(theta)
            for segment, force_n, carried_n, theta in zip(
                self.segments, forces_n, above_n, thetas, strict=True
            )
        ]
        for i, segment in enumerate(self.segments):
            if segment.com_forward_m != 0.0:
                loads_nm[i] -= segment.com_forward_m * forces_n[i] * sin(thetas[i])
        return self.structure.subtree_sums(loads_nm)

    def push_work_j(
        self, before_rad: Sequence[float], after_rad: Sequence[float], forces_n: Sequence[float]
    ) -> float:
        """Return the work of constant forward forces at the centres of mass between postures."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        work_j = 0.0
        displacements_m = [0.0] * (self.size + 1)
        """Forward displacement of each segment's end; the last entry is for `GROUND`."""
        for i, (segment, parent, theta, theta_after, force_n) in enumerate(
            zip(
                self.segments,
                self.structure.parents,
                self.in_space(before_rad),
                self.in_space(after_rad),
                forces_n,
                strict=True,
            )
        ):
            swing, displacement_m = sin(theta_after) - sin(theta), displacements_m[parent]
            work_j += force_n * (displacement_m + segment.com_m * swing)
            if segment.com_forward_m != 0.0:
                work_j += force_n * segment.com_forward_m * (cos(theta_after) - cos(theta))
            displacements_m[i] = displacement_m + segment.length_m * swing
        return work_j

    def energy_j(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> float:
        """Return the segments' kinetic and potential energy, with heights from the ground joint."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        energy = 0.0
        ends = [(0.0, 0.0, 0.0)] * (self.size + 1)  # The last entry is for `GROUND`.
        for i, (segment, parent, theta, omega) in enumerate(
            zip(
                self.segments,
                self.structure.parents,
                self.in_space(angles_rad),
                self.in_space(rates_rad_s),
                strict=True,
            )
        ):
            forward_m_s, rise_m_s, height_m = ends[parent]
            sine, cosine = sin(theta), cos(theta)
            x = forward_m_s + segment.com_m * cosine * omega
            y = rise_m_s - segment.com_m * sine * omega
            if segment.com_forward_m != 0.0:
                x -= segment.com_forward_m * sine * omega
                y -= segment.com_forward_m * cosine * omega
                energy -= segment.mass_kg * self.gravity_m_s2 * segment.com_forward_m * sine
            energy += 0.5 * (
                segment.mass_kg * (x * x + y * y) + segment.inertia_kg_m2 * omega * omega
            )
            energy += segment.mass_kg * self.gravity_m_s2 * (height_m + segment.com_m * cosine)
            ends[i] = (
                forward_m_s + segment.length_m * cosine * omega,
                rise_m_s - segment.length_m * sine * omega,
                height_m + segment.length_m * cosine,
            )
        return energy

    def rotor_energy_j(self, rates_rad_s: Sequence[float]) -> float:
        """Return the rotors' kinetic energy. The ankle's rate must be relative to the foot."""
        energy = 0.0
        for joint, armature in self.rotors.items():
            energy += 0.5 * armature * rates_rad_s[joint] * rates_rad_s[joint]
        return energy

    def rotor_torques_nm(
        self, before_rad_s: Sequence[float], after_rad_s: Sequence[float], time_s: float
    ) -> list[float]:
        """Return the mean torque that each rotor absorbs while the joint rates change."""
        torques_nm = [0.0] * self.size
        for joint, armature in self.rotors.items():
            torques_nm[joint] = armature * (after_rad_s[joint] - before_rad_s[joint]) / time_s
        return torques_nm

    def com_m(self, angles_rad: Sequence[float]) -> tuple[float, float]:
        """Return the body's centre of mass as (forward, up) from the ground joint."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        x_m = y_m = 0.0
        for moment, ahead, theta in zip(
            self.moments_kg_m, self.ahead_kg_m, self.in_space(angles_rad), strict=True
        ):
            x_m += moment * sin(theta)
            y_m += moment * cos(theta)
            if ahead != 0.0:
                x_m += ahead * cos(theta)
                y_m -= ahead * sin(theta)
        return x_m / self.mass_kg, y_m / self.mass_kg

    def com_rise_m_s(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> float:
        """Return the vertical velocity of the centre of mass."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        rise = 0.0
        thetas, omegas = self.in_space(angles_rad), self.in_space(rates_rad_s)
        for moment, ahead, theta, omega in zip(
            self.moments_kg_m, self.ahead_kg_m, thetas, omegas, strict=True
        ):
            rise -= moment * sin(theta) * omega
            if ahead != 0.0:
                rise -= ahead * cos(theta) * omega
        return rise / self.mass_kg

    def momentum_kg_m_s(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> float:
        """Return the body's forward momentum relative to the ground joint."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        momentum = 0.0
        thetas, omegas = self.in_space(angles_rad), self.in_space(rates_rad_s)
        for moment, ahead, theta, omega in zip(
            self.moments_kg_m, self.ahead_kg_m, thetas, omegas, strict=True
        ):
            momentum += moment * cos(theta) * omega
            if ahead != 0.0:
                momentum -= ahead * sin(theta) * omega
        return momentum

    def specific_force_m_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
        ground_m_s2: float,
        segment: int,
        at_m: float,
    ) -> tuple[float, float]:
        """Return acceleration minus gravity at a point of a segment: across it and along it.

        Across is positive forward and along is positive up. `ground_m_s2` is the forward
        acceleration of the ground joint.
        """
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        theta = omega = alpha = EMPTY_SUM
        x_m_s2, y_m_s2 = ground_m_s2, self.gravity_m_s2
        sine = cosine = 0.0
        for i in reversed(self.structure.path_to_ground(segment)):
            lever_m = at_m if i == segment else self.segments[i].length_m
            theta += angles_rad[i]
            omega += rates_rad_s[i]
            alpha += accelerations_rad_s2[i]
            sine, cosine, omega_squared = sin(theta), cos(theta), omega * omega
            x_m_s2 += lever_m * (alpha * cosine - omega_squared * sine)
            y_m_s2 -= lever_m * (alpha * sine + omega_squared * cosine)
        return x_m_s2 * cosine - y_m_s2 * sine, x_m_s2 * sine + y_m_s2 * cosine
