"""Dynamics of long or branching bodies, at a cost linear in the number of segments.

This is Featherstone's articulated-body algorithm in the plane. The first pass runs from the top
down and adds to each segment the subtree at its end, which is at e from its joint. The load that a
joint puts on the parent segment is linear in the joint's acceleration a and, with a brake or
a rotor, also in the parent's angular acceleration alpha:

    force   F = P a + k alpha + p        moment   N = k.a + K alpha + n

Let s and J_0 be the first and second moments of the segment's mass about its joint, w its rate, x'
the derivative of x with respect to its angle, and t the torque at its joint minus the torques at
its children's joints. The segment's rotation follows from

    q = p - w^2 P e     h = s' + P e' + k     J = J_0 + e'.P e' + 2 e'.k + K
    J alpha = t - h.a - f               f = e'.q + n - w^2 k.e

A free joint transmits a known torque, so alpha can be eliminated:

    P <- P + m - h h^T / J     p <- q - w^2 s + h (t - f) / J     k = K = n = 0

A rotor r takes the torque r (alpha - alpha_parent) from its joint. With D = J + r in place of J in
P and p, that joint also transmits

    k <- h r / D     K <- J r / D     n <- (f - t) r / D

A braked segment turns with its parent, or not at all if that is the ground, and so transmits

    P <- P + m     p <- q - w^2 s     k <- h     K <- J     n <- f - t

The second pass runs from the ground up: alpha follows from a, and the segment's children get

    a <- a + e' alpha - e w^2

Gravity is modelled as an upward acceleration of the ground. With momenta in place of torques, and
without rates and gravity, the same equations describe an impact.
"""

from collections.abc import Sequence
from operator import add

from plant_server.body.chain import SEGMENTS_MAX, Chain
from plant_server.body.linkage import Linkage
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.edits import is_edited
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import GROUND, Structure

SegmentTerms = tuple[float, float, float, float, float, float, float, float]
"""m, s_x, s_y, e_x, e_y, J_0, w^2, t in kg, kg m, m, kg m^2, rad^2/s^2, N m.

A plain tuple for speed: it is built and unpacked in every evaluation.
"""
SubtreeLoad = tuple[float, float, float, float, float, float, float, float, float]
"""P_xx, P_xy, P_yy, p_x, p_y, k_x, k_y, K, n: the load of the subtree at a segment's end."""
NO_LOAD: SubtreeLoad = (0.0,) * 9


class Tree(Linkage):
    """Solver for any tree of segments. It agrees with `Chain` up to rounding.

    `Chain` is faster for an unbranched body of up to `SEGMENTS_MAX` segments, and easier to read.
    """

    def __init__(
        self,
        segments: Sequence[Segment],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        super().__init__(segments, gravity_m_s2, structure, arithmetic)
        self._free = [False] * self.size
        self._constants = [
            (
                segment.mass_kg,
                segment.mass_kg * segment.com_m,
                segment.length_m,
                segment.inertia_kg_m2
                + segment.mass_kg * segment.com_m * segment.com_m
                + ahead * segment.com_forward_m,
                ahead,
            )
            for segment, ahead in zip(self.segments, self.ahead_kg_m, strict=True)
        ]

    def bias_nm(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> list[float]:
        """Return b(q, q')."""
        return self.inverse_nm(angles_rad, rates_rad_s, [0.0] * self.size)

    def accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> list[float]:
        """Solve for the joint accelerations."""
        return self.braked_accelerations_rad_s2(angles_rad, rates_rad_s, torques_nm, self._free)

    def braked_accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        braked: Sequence[bool],
    ) -> list[float]:
        """Solve for the joint accelerations; those of braked joints are exactly 0."""
        terms = self._segment_terms(angles_rad, rates_rad_s, self._segment_torques_nm(torques_nm))
        return self._solve(terms, braked, self.gravity_m_s2)

    def braked_rates_rad_s(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], braked: Sequence[bool]
    ) -> list[float]:
        """Solve for the joint rates after the impact of the brakes."""
        zeros = [0.0] * self.size
        terms = self._segment_terms(angles_rad, zeros, zeros)
        momenta = self._moments(terms, self.structure.in_space(rates_rad_s), 0.0)
        return self._solve(self._segment_terms(angles_rad, zeros, momenta), braked, 0.0)

    def inverse_nm(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> list[float]:
        """Return M(q) q'' + b(q, q')."""
        terms = self._segment_terms(angles_rad, rates_rad_s, [0.0] * self.size)
        alphas = self.structure.in_space(accelerations_rad_s2)
        return self.structure.subtree_sums(self._moments(terms, alphas, self.gravity_m_s2))

    def impulses_nms(
        self, angles_rad: Sequence[float], rate_changes_rad_s: Sequence[float]
    ) -> list[float]:
        """Return M(q) dq'."""
        zeros = [0.0] * self.size
        terms = self._segment_terms(angles_rad, zeros, zeros)
        changes = self.structure.in_space(rate_changes_rad_s)
        return self.structure.subtree_sums(self._moments(terms, changes, 0.0))

    def _solver_constants(self) -> tuple[bool, list[float]]:
        return True, [inertia for _mass, _moment, _length, inertia, _ahead in self._constants]

    def _segment_torques_nm(self, torques_nm: Sequence[float]) -> list[float]:
        """Return the net torque on each segment. A joint's reaction acts on the parent."""
        net_nm = list(torques_nm)
        for parent, torque_nm in zip(self.structure.parents, torques_nm, strict=True):
            if parent != GROUND:
                net_nm[parent] -= torque_nm
        return net_nm

    def _segment_terms(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], loads_nm: Sequence[float]
    ) -> list[SegmentTerms]:
        """Return each segment's terms in this state; `loads_nm` are the net segment torques."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        terms: list[SegmentTerms] = []
        thetas, omegas = self.in_space(angles_rad), self.in_space(rates_rad_s)
        for (mass, moment, length, inertia, ahead), theta, omega, load in zip(
            self._constants, thetas, omegas, loads_nm, strict=True
        ):
            x, y = sin(theta), cos(theta)
            sx, sy = moment * x, moment * y
            if ahead != 0.0:
                sx += ahead * y
                sy -= ahead * x
            terms.append((mass, sx, sy, length * x, length * y, inertia, omega * omega, load))
        return terms

    def _solve(
        self, terms: Sequence[SegmentTerms], braked: Sequence[bool], rise_m_s2: float
    ) -> list[float]:
        """Return the joint accelerations for an upward ground acceleration; 0 if braked."""
        parents = self.structure.parents
        carried = [NO_LOAD] * (self.size + 1)
        """The load at each segment's end. The last entry (index `GROUND`) is never read."""
        responses = []
        for joint in range(self.size - 1, -1, -1):
            rotor = self.rotors.get(joint, 0.0)
            response, load = _articulate(terms[joint], carried[joint], rotor, held=braked[joint])
            responses.append(response)
            siblings = carried[parents[joint]]
            if siblings is not NO_LOAD:
                load = tuple(map(add, siblings, load))
            carried[parents[joint]] = load
        ends = [(0.0, rise_m_s2, 0.0)] * (self.size + 1)
        """The linear acceleration of each segment's end, and its angular acceleration."""
        accelerations = []
        for joint, (hx, hy, inertia, net_nm) in enumerate(reversed(responses)):
            ax, ay, below = ends[parents[joint]]
            _mass, _sx, _sy, ex, ey, _inertia, square, _load = terms[joint]
            drive_nm = net_nm + self.rotors[joint] * below if joint in self.rotors else net_nm
            alpha = below if braked[joint] else (drive_nm - hx * ax - hy * ay) / inertia
            ax += ey * alpha - ex * square
            ay -= ex * alpha + ey * square
            ends[joint] = ax, ay, alpha
            accelerations.append(alpha - below)
        return accelerations

    def _moments(
        self, terms: Sequence[SegmentTerms], accelerations_rad_s2: Sequence[float], rise_m_s2: float
    ) -> list[float]:
        """Return the net segment torques that cause these angular accelerations in space.

        Recursive Newton-Euler: accelerations from the ground up, then forces from the top down.
        """
        parents = self.structure.parents
        ends, motions = [(0.0, rise_m_s2)] * (self.size + 1), []
        for joint, alpha in enumerate(accelerations_rad_s2):
            ax, ay = ends[parents[joint]]
            _mass, _sx, _sy, ex, ey, _inertia, square, _load = terms[joint]
            motions.append((ax, ay, alpha))
            ax += ey * alpha - ex * square
            ay -= ex * alpha + ey * square
            ends[joint] = ax, ay
        moments, forces = [], [(0.0, 0.0)] * (self.size + 1)
        for joint in range(self.size - 1, -1, -1):
            (ax, ay, alpha), (fx, fy) = motions[joint], forces[joint]
            mass, sx, sy, ex, ey, inertia, square, _load = terms[joint]
            moments.append(inertia * alpha + sy * ax - sx * ay + ey * fx - ex * fy)
            fx += mass * ax + sy * alpha - sx * square
            fy += mass * ay - sx * alpha - sy * square
            others_x, others_y = forces[parents[joint]]
            forces[parents[joint]] = others_x + fx, others_y + fy
        return self._with_rotors(moments[::-1], accelerations_rad_s2)

    def _with_rotors(self, moments_nm: list[float], alphas_rad_s2: Sequence[float]) -> list[float]:
        """Add the joint torques that accelerate the rotors to the net segment torques, in place."""
        for joint, armature in self.rotors.items():
            parent = self.structure.parents[joint]
            below = 0.0 if parent == GROUND else alphas_rad_s2[parent]
            rotor_nm = armature * (alphas_rad_s2[joint] - below)
            moments_nm[joint] += rotor_nm
            if parent != GROUND:
                moments_nm[parent] -= rotor_nm
        return moments_nm


ShortChain: type[Chain]
FastestTree: type[Tree]
try:
    from plant_server.body.body_core import Equations
except ImportError:  # Installed without a C compiler.
    ShortChain, FastestTree = Chain, Tree
else:

    class ChainInC(Equations, Chain):
        """A bit-identical `Chain` of up to `SEGMENTS_MAX` segments, computed in C."""

    class TreeInC(Equations, Tree):
        """A bit-identical `Tree`, computed in C."""

    ShortChain, FastestTree = ChainInC, TreeInC
    if is_edited("plant_server/body/", "protocol/arithmetic/", "protocol/robot/structure.py"):
        ShortChain, FastestTree = Chain, Tree


def chain_of(
    segments: Sequence[Segment],
    gravity_m_s2: float = GRAVITY_M_S2,
    structure: Structure | None = None,
    arithmetic: Arithmetic = LIBM,
) -> Linkage:
    """Return the fastest solver for this body."""
    short = len(segments) <= SEGMENTS_MAX and (structure is None or structure.is_line)
    solver = ShortChain if short else FastestTree
    return solver(segments, gravity_m_s2, structure, arithmetic)


def _articulate(
    terms: SegmentTerms, carried: SubtreeLoad, rotor: float, *, held: bool
) -> tuple[tuple[float, float, float, float], SubtreeLoad]:
    """Return a segment's response (h, D, t - f) and the load that it puts on its parent."""
    mass, sx, sy, ex, ey, inertia, square, load = terms
    xx, xy, yy, px, py, kx, ky, carried_inertia, moment = carried
    # Forward rotation maps (x, y) to the derivative (x, y)' = (y, -x).
    wx, wy = xx * ey - xy * ex, xy * ey - yy * ex
    qx = px - square * (xx * ex + xy * ey)
    qy = py - square * (xy * ex + yy * ey)
    hx, hy = wx + sy + kx, wy - sx + ky
    total_inertia = inertia + ey * wx - ex * wy + (2.0 * (ey * kx - ex * ky) + carried_inertia)
    net_nm = load - ey * qx + ex * qy + (square * (kx * ex + ky * ey) - moment)
    qx -= square * sx
    qy -= square * sy
    driven_inertia = total_inertia + rotor
    response = hx, hy, driven_inertia, net_nm
    if held:
        return response, (xx + mass, xy, yy + mass, qx, qy, hx, hy, total_inertia, -net_nm)
    gx, gy = hx / driven_inertia, hy / driven_inertia
    xx += mass - hx * gx
    xy -= hx * gy
    yy += mass - hy * gy
    px, py = qx + gx * net_nm, qy + gy * net_nm
    if not rotor:
        return response, (xx, xy, yy, px, py, 0.0, 0.0, 0.0, 0.0)
    share = rotor / driven_inertia
    kx, ky = share * hx, share * hy
    return response, (xx, xy, yy, px, py, kx, ky, share * total_inertia, -share * net_nm)
