"""Dynamics of a planar chain of rigid links on a joint fixed to the ground.

    M(q) q'' + b(q, q') = tau

Any number of links. Coordinates are joint angles q, from the ground up; the work is done in the
links' orientations in space theta_i = q_0 + ... + q_i, from the vertical, forward positive, where
mass matrix and bias are short (Goldstein; the same equations as in Alexandrov et al. 2005):

    A_ij cos(theta_i - theta_j) theta''_j + A_ij sin(theta_i - theta_j) theta'_j^2
        - B_i g sin(theta_i) = tau_i - tau_(i+1)

with B_i = m_i c_i + l_i (mass above link i), A_ii = I_i + m_i c_i^2 + l_i^2 (mass above link i)
and A_ij = l_j B_i for j < i. Scalar Python: for three links it is twice as fast as numpy, and does
the same floating-point operations on every run. The work grows with the cube of the links:
`plant_server.body.articulated` has the same equations for long chains.

A centre of mass may lie f_i in front of the line from joint to joint. With C_i = m_i f_i, and
D_ij = l_j C_i for j < i, that adds m_i f_i^2 to A_ii and makes

    A cos - D sin    of A cos        A sin + D cos    of A sin        B sin + C cos    of B sin

Where f_i is 0, nothing of it is reckoned.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from itertools import accumulate
from math import cos, sin

from plant_server.body.clusters import clusters, differences, product, solve, solve_held
from plant_server.body.unrolled import (
    LINKS_MAX,
    Accelerations,
    Across,
    Step,
    accelerations,
    runge_kutta,
)
from protocol.robot.hardware import GRAVITY_M_S2, Link
from protocol.robot.structure import Structure, in_line


class Chain:
    """Equations of motion of a chain; holds parameters, no state."""

    def __init__(
        self,
        links: Sequence[Link],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
    ) -> None:
        self.links = tuple(links)
        self.size = len(self.links)
        self.structure = structure or in_line(self.size)
        """A chain is a line; what is not comes from `plant_server.body.articulated`."""
        self.gravity_m_s2 = gravity_m_s2
        masses = [link.mass_kg for link in self.links]
        self.mass_kg = self.structure.gathered(masses)[0]
        above = self.structure.above(masses)
        moments = [
            link.mass_kg * link.com_m + link.length_m * mass
            for link, mass in zip(self.links, above, strict=True)
        ]
        self._weights = [gravity_m_s2 * moment for moment in moments]
        self.moments_kg_m = moments
        """B_i: how much each link and all above it weigh upon its joint, by gravity."""
        self.ahead_kg_m = [link.mass_kg * link.com_forward_m for link in self.links]
        """C_i: what each link weighs across the line to the next joint."""
        self._above_kg = above
        self.is_short_line = self.size <= LINKS_MAX and self.structure.is_line
        """Whether its equations can be written out."""

    def free_step(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        step_s: float,
    ) -> tuple[list[float], list[float]]:
        """Angles and rates after a Runge-Kutta step of a short line that only motors act on."""
        return self._written_out_step(*angles_rad, *rates_rad_s, *torques_nm, step_s)

    def moved(self, values: Sequence[float], rates: Sequence[float], time_s: float) -> list[float]:
        """A value of each joint after a time at its rate, shape (n,)."""
        return [value + time_s * rate for value, rate in zip(values, rates, strict=True)]

    def weighted(self, *stages: Sequence[float]) -> list[float]:
        """Six times the mean of the rates at the four stages of a Runge-Kutta step, shape (n,)."""
        return [a + 2.0 * (b + c) + d for a, b, c, d in zip(*stages, strict=True)]

    @cached_property
    def _written_out(self) -> Accelerations:
        return accelerations(self._inertias, self._weights, self._across)

    @cached_property
    def _written_out_step(self) -> Step:
        return runge_kutta(self._written_out, self.size)

    def written_out_for(
        self, *, sine: Callable[..., object], cosine: Callable[..., object]
    ) -> Step:
        """The step of `unrolled.runge_kutta` for many bodies of this chain at once, in arrays."""
        equations = self._inertias, self._weights, self._across
        own = accelerations(*equations, sine=sine, cosine=cosine)
        return runge_kutta(own, self.size)

    @cached_property
    def _inertias(self) -> list[list[float]]:
        """Lower triangle of A_ij: as many numbers as a long chain would not want to hold."""
        rows = [
            [self.links[j].length_m * self.moments_kg_m[i] for j in range(i)]
            + [link.inertia_kg_m2 + link.mass_kg * link.com_m**2 + link.length_m**2 * above_kg]
            for i, (link, above_kg) in enumerate(zip(self.links, self._above_kg, strict=True))
        ]
        for row, link, ahead in zip(rows, self.links, self.ahead_kg_m, strict=True):
            row[-1] += ahead * link.com_forward_m
        return rows

    @cached_property
    def _across(self) -> dict[int, Across]:
        """Of the links with a C_i: D_ij for all j < i, and C_i g."""
        return {
            i: ([below.length_m * ahead for below in self.links[:i]], self.gravity_m_s2 * ahead)
            for i, ahead in enumerate(self.ahead_kg_m)
            if ahead != 0.0
        }

    def in_space(self, joints: Sequence[float]) -> Iterable[float]:
        """Orientations of the links from the angles of the joints, or their rates."""
        return accumulate(joints)

    def orientation(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], link: int
    ) -> tuple[float, float]:
        """Of one link in space, and its rate."""
        return list(self.in_space(angles_rad))[link], list(self.in_space(rates_rad_s))[link]

    def mass_matrix(self, angles_rad: Sequence[float]) -> list[list[float]]:
        """M(q), shape (n, n), in joint coordinates, kg m^2."""
        thetas = list(accumulate(angles_rad))
        n = self.size
        full = [
            [self._inertias[max(i, j)][min(i, j)] * cos(thetas[i] - thetas[j]) for j in range(n)]
            for i in range(n)
        ]
        for i, (inertias, _) in self._across.items():
            for j, inertia in enumerate(inertias):
                full[i][j] -= inertia * sin(thetas[i] - thetas[j])
                full[j][i] = full[i][j]
        # theta_i counts every joint below it, so each joint gathers all links above it.
        return [
            [sum(full[a][b] for a in range(i, n) for b in range(j, n)) for j in range(n)]
            for i in range(n)
        ]

    def bias_nm(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> list[float]:
        """b(q, q'), shape (n,): the torques that give no acceleration, gravity included, N m."""
        _, forces = self._equations(angles_rad, rates_rad_s, [0.0] * self.size)
        # The links' equations carry tau_i - tau_(i+1); summing from the top gives tau_i.
        return [-force for force in accumulate(reversed(forces))][::-1]

    def accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> list[float]:
        """Joint accelerations q'' for joint torques tau, shape (n,)."""
        if self.is_short_line:
            return list(self._written_out(*angles_rad, *rates_rad_s, *torques_nm))
        return self.accelerations_in_loops_rad_s2(angles_rad, rates_rad_s, torques_nm)

    def accelerations_in_loops_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> list[float]:
        """Give the same, to the bit, by the equations as they stand above."""
        matrix, forces = self._equations(angles_rad, rates_rad_s, torques_nm)
        return differences(solve(matrix, forces))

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
        matrix, forces = self._equations(angles_rad, rates_rad_s, torques_nm)
        return differences(solve_held(matrix, forces, clusters(braked)))

    def braked_rates_rad_s(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], braked: Sequence[bool]
    ) -> list[float]:
        """Joint rates after the brakes have closed at once: those of the braked are exactly 0.0.

        A plastic impact: only braked joints take an impulse, so the momenta conjugate to the free
        angles stay, which makes the new rates the nearest ones in kinetic energy.
        """
        matrix, _ = self._equations(angles_rad, [0.0] * self.size, [0.0] * self.size)
        momenta = product(matrix, list(accumulate(rates_rad_s)))
        return differences(solve_held(matrix, momenta, clusters(braked)))

    def inverse_nm(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> list[float]:
        """M(q) q'' + b(q, q'): the torques of a motion, those that brakes bear included, N m."""
        matrix, forces = self._equations(angles_rad, rates_rad_s, [0.0] * self.size)
        inertial = product(matrix, list(accumulate(accelerations_rad_s2)))
        loads = [a - b for a, b in zip(inertial, forces, strict=True)]
        return list(accumulate(reversed(loads)))[::-1]

    def impulses_nms(
        self, angles_rad: Sequence[float], rate_changes_rad_s: Sequence[float]
    ) -> list[float]:
        """M(q) dq': the angular impulses at the joints that change the rates at once, N m s."""
        matrix, _ = self._equations(angles_rad, [0.0] * self.size, [0.0] * self.size)
        momenta = product(matrix, list(accumulate(rate_changes_rad_s)))
        return list(accumulate(reversed(momenta)))[::-1]

    def push_torques_nm(
        self, angles_rad: Sequence[float], forces_n: Sequence[float]
    ) -> list[float]:
        """Joint torques of horizontal forces, forward positive, at the links' centres of mass.

        J^T F: on the orientation of link i, F_i pulls at its centre of mass and the forces above
        pull at its end, both by cos(theta_i); a joint carries all links above it.
        """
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

    def _equations(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> tuple[list[list[float]], list[float]]:
        """Lower triangle of the mass matrix and right-hand side, in orientations of the links."""
        sines: list[float] = []
        cosines: list[float] = []
        squares: list[float] = []
        forces: list[float] = []
        matrix: list[list[float]] = []
        theta = omega = 0.0
        above = [*torques_nm[1:], 0.0]
        for i, row in enumerate(self._inertias):
            across = self._across.get(i)
            theta += angles_rad[i]
            omega += rates_rad_s[i]
            sine, cosine, square = sin(theta), cos(theta), omega * omega
            force = torques_nm[i] - above[i] + self._weights[i] * sine
            if across is not None:
                force += across[1] * cosine
            entries = []
            for j in range(i):
                inertia = row[j]
                sine_j, cosine_j = sines[j], cosines[j]
                coupling = inertia * (sine * cosine_j - cosine * sine_j)
                entry = inertia * (cosine * cosine_j + sine * sine_j)
                if across is not None:
                    coupling += across[0][j] * (cosine * cosine_j + sine * sine_j)
                    entry -= across[0][j] * (sine * cosine_j - cosine * sine_j)
                entries.append(entry)
                force -= coupling * squares[j]
                forces[j] += coupling * square
            entries.append(row[i])
            sines.append(sine)
            cosines.append(cosine)
            squares.append(square)
            matrix.append(entries)
            forces.append(force)
        return matrix, forces
