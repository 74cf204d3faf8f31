"""Kinematics of a planar body of rigid segments, and the interface of its dynamics solvers.

Coordinates are joint angles q, from the ground up. A segment's orientation theta is the sum of the
joint angles below it, measured from the vertical, forward positive. Two solvers implement
M(q) q'' + b(q, q') = tau: `chain`, which defines the symbols, and `articulated`.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence

from plant_server.body import runge_kutta
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import Structure, in_line


class Linkage(ABC):
    """Equations of motion of a body; holds parameters, no state."""

    def __init__(
        self,
        links: Sequence[Segment],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        self.arithmetic = arithmetic
        self.links = tuple(links)
        self.size = len(self.links)
        self.structure = structure or in_line(self.size)
        self.gravity_m_s2 = gravity_m_s2
        masses = [link.mass_kg for link in self.links]
        self.mass_kg = self.structure.gathered(masses)[0]
        above = self.structure.above(masses)
        moments = [
            link.mass_kg * link.com_m + link.length_m * mass
            for link, mass in zip(self.links, above, strict=True)
        ]
        self.moments_kg_m = moments
        """B_i: how much each link and all above it weigh upon its joint, by gravity."""
        self.ahead_kg_m = [link.mass_kg * link.com_forward_m for link in self.links]
        """C_i: what each link weighs across the line to the next joint."""
        self._above_kg = above

    @abstractmethod
    def mass_matrix(self, angles_rad: Sequence[float]) -> list[list[float]]:
        """M(q), shape (n, n), in joint coordinates, kg m^2."""

    @abstractmethod
    def bias_nm(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> list[float]:
        """b(q, q'), shape (n,): the torques that give no acceleration, gravity included, N m."""

    @abstractmethod
    def accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> list[float]:
        """Joint accelerations q'' for joint torques tau, shape (n,)."""

    @abstractmethod
    def braked_accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        braked: Sequence[bool],
    ) -> list[float]:
        """Joint accelerations while some joints are braked: theirs are exactly 0.0.

        Braked joints must be at rest. Their torques act within a rigid piece, so they do nothing.
        """

    @abstractmethod
    def braked_rates_rad_s(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], braked: Sequence[bool]
    ) -> list[float]:
        """Joint rates after the brakes have closed at once: those of the braked are exactly 0.0.

        A plastic impact: only braked joints take an impulse, so the momenta conjugate to the free
        angles stay, which makes the new rates the nearest ones in kinetic energy.
        """

    @abstractmethod
    def inverse_nm(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> list[float]:
        """M(q) q'' + b(q, q'): the torques of a motion, those that brakes bear included, N m."""

    @abstractmethod
    def impulses_nms(
        self, angles_rad: Sequence[float], rate_changes_rad_s: Sequence[float]
    ) -> list[float]:
        """M(q) dq': the angular impulses at the joints that change the rates at once, N m s."""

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
        """Orientations of the links from the angles of the joints, or their rates."""
        return self.structure.in_space(joints)

    def orientation(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], link: int
    ) -> tuple[float, float]:
        """Of one link in space, and its rate."""
        return list(self.in_space(angles_rad))[link], list(self.in_space(rates_rad_s))[link]

    def push_torques_nm(
        self, angles_rad: Sequence[float], forces_n: Sequence[float]
    ) -> list[float]:
        """Joint torques of horizontal forces, forward positive, at the links' centres of mass.

        J^T F: on the orientation of link i, F_i pulls at its centre of mass and the forces above
        pull at its end, both by cos(theta_i); a joint carries all links above it.
        """
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        above_n = self.structure.above(forces_n)
        thetas = list(self.in_space(angles_rad))
        loads_nm = [
            (link.com_m * own_n + link.length_m * carried_n) * cos(theta)
            for link, own_n, carried_n, theta in zip(
                self.links, forces_n, above_n, thetas, strict=True
            )
        ]
        for i, link in enumerate(self.links):
            if link.com_forward_m != 0.0:
                loads_nm[i] -= link.com_forward_m * forces_n[i] * sin(thetas[i])
        return self.structure.gathered(loads_nm)

    def push_work_j(
        self, before_rad: Sequence[float], after_rad: Sequence[float], forces_n: Sequence[float]
    ) -> float:
        """Work of such forces, held while the joints turn: force times way, link by link."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        work_j = 0.0
        ways_m = [0.0] * (self.size + 1)
        """Of the ends of the links, and last, as `GROUND` counts, of the ground."""
        for i, (link, parent, theta, later, force_n) in enumerate(
            zip(
                self.links,
                self.structure.parents,
                self.in_space(before_rad),
                self.in_space(after_rad),
                forces_n,
                strict=True,
            )
        ):
            swing, way_m = sin(later) - sin(theta), ways_m[parent]
            work_j += force_n * (way_m + link.com_m * swing)
            if link.com_forward_m != 0.0:
                work_j += force_n * link.com_forward_m * (cos(later) - cos(theta))
            ways_m[i] = way_m + link.length_m * swing
        return work_j

    def energy_j(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> float:
        """Kinetic plus potential energy; potential counts from the ground joint."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        energy = 0.0
        ends = [(0.0, 0.0, 0.0)] * (self.size + 1)  # Of the links, and last of the ground.
        for i, (link, parent, theta, omega) in enumerate(
            zip(
                self.links,
                self.structure.parents,
                self.in_space(angles_rad),
                self.in_space(rates_rad_s),
                strict=True,
            )
        ):
            forward_m_s, rise_m_s, height_m = ends[parent]
            sine, cosine = sin(theta), cos(theta)
            x = forward_m_s + link.com_m * cosine * omega
            y = rise_m_s - link.com_m * sine * omega
            if link.com_forward_m != 0.0:
                x -= link.com_forward_m * sine * omega
                y -= link.com_forward_m * cosine * omega
                energy -= link.mass_kg * self.gravity_m_s2 * link.com_forward_m * sine
            energy += 0.5 * (link.mass_kg * (x * x + y * y) + link.inertia_kg_m2 * omega * omega)
            energy += link.mass_kg * self.gravity_m_s2 * (height_m + link.com_m * cosine)
            ends[i] = (
                forward_m_s + link.length_m * cosine * omega,
                rise_m_s - link.length_m * sine * omega,
                height_m + link.length_m * cosine,
            )
        return energy

    def com_m(self, angles_rad: Sequence[float]) -> tuple[float, float]:
        """Centre of mass of the chain, (forward, up) of the ground joint."""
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
        """Vertical velocity of the centre of mass."""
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
        """Forward momentum of the chain as seen from the ground joint."""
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
        link: int,
        at_m: float,
    ) -> tuple[float, float]:
        """Acceleration less gravity of a place on a link: across it, forward, and along it, up.

        The ground joint is accelerated forward by `ground_m_s2`.
        """
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        thetas, omegas = list(self.in_space(angles_rad)), list(self.in_space(rates_rad_s))
        alphas = list(self.in_space(accelerations_rad_s2))
        x_m_s2, y_m_s2 = ground_m_s2, self.gravity_m_s2
        sine = cosine = 0.0
        for i in reversed(self.structure.way_down(link)):
            lever_m = at_m if i == link else self.links[i].length_m
            sine, cosine = sin(thetas[i]), cos(thetas[i])
            turning, inward = alphas[i], omegas[i] * omegas[i]
            x_m_s2 += lever_m * (turning * cosine - inward * sine)
            y_m_s2 -= lever_m * (turning * sine + inward * cosine)
        return x_m_s2 * cosine - y_m_s2 * sine, x_m_s2 * sine + y_m_s2 * cosine
