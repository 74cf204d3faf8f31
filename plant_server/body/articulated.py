"""Dynamics of bodies that are long or branch: the work grows with the links, not with their cube.

Articulated body (Featherstone), in the plane. From the top down, each link takes up what stands on
its end, e from its joint. What a joint asks of the link below is linear in the acceleration a of
the joint, and for what a brake holds also in the angular acceleration alpha of that link:

    force   F = P a + k alpha + p        moment   N = k.a + K alpha + n

With s the first moment of the link's mass and J_0 the second, both seen from its joint, w its rate,
x' what x becomes as the link turns, and t the torque at its joint less those at the next,

    q = p - w^2 P e     h = s' + P e' + k     J = J_0 + e'.P e' + 2 e'.k + K
    J alpha = t - h.a - f               f = e'.q + n - w^2 k.e

is how it turns. A free joint passes on a torque that is known, so alpha drops out:

    P <- P + m - h h^T / J     p <- q - w^2 s + h (t - f) / J     and no k, K, n

A braked one turns with the link below, or not at all on the ground, and so passes on

    P <- P + m     p <- q - w^2 s     k <- h     K <- J     n <- f - t

From the ground up, alpha follows from a, and then what stands on the link has a <- a + e' alpha -
e w^2. Gravity is a ground that accelerates upwards. The same equations with momenta for torques,
and without rates and gravity, are those of an impact.
"""

from collections.abc import Sequence
from functools import cached_property
from operator import add
from struct import pack

from plant_server.body.chain import LINKS_MAX, Chain
from plant_server.body.linkage import Linkage
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import GROUND, Structure

ShortChain: type[Chain]
try:
    from plant_server.body.chain_in_c import ChainInC as ShortChain
    from plant_server.body.tree_core import tree_accelerations_rad_s2
except ImportError:  # There was no C compiler.
    ShortChain = Chain

Piece = tuple[float, float, float, float, float, float, float, float]
"""m, s_x, s_y, e_x, e_y, J_0, w^2, t: kg, kg m, m, kg m^2, rad^2/s^2, N m. A plain tuple, because
each is made and taken apart again in every evaluation."""
Carried = tuple[float, float, float, float, float, float, float, float, float]
"""P_xx, P_xy, P_yy, p_x, p_y, k_x, k_y, K, n: what stands on the end of a link."""
NOTHING: Carried = (0.0,) * 9


class Tree(Linkage):
    """Links of which any number may stand on one, with the answers of `Chain`, but for rounding.

    `Chain` is faster for a line of up to `LINKS_MAX` links, and the one to read first.
    """

    def __init__(
        self,
        links: Sequence[Segment],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        super().__init__(links, gravity_m_s2, structure, arithmetic)
        self._free = [False] * self.size
        self._constants = [
            (
                link.mass_kg,
                link.mass_kg * link.com_m,
                link.length_m,
                link.inertia_kg_m2
                + link.mass_kg * link.com_m * link.com_m
                + ahead * link.com_forward_m,
                ahead,
            )
            for link, ahead in zip(self.links, self.ahead_kg_m, strict=True)
        ]

    def mass_matrix(self, angles_rad: Sequence[float]) -> list[list[float]]:
        """M(q), as `Linkage.mass_matrix`: the impulses of one joint after the other."""
        return [
            self.impulses_nms(angles_rad, [float(i == joint) for i in range(self.size)])
            for joint in range(self.size)
        ]

    def bias_nm(self, angles_rad: Sequence[float], rates_rad_s: Sequence[float]) -> list[float]:
        """b(q, q'), as `Linkage.bias_nm`."""
        return self.inverse_nm(angles_rad, rates_rad_s, [0.0] * self.size)

    def accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
    ) -> list[float]:
        """Joint accelerations, as `Linkage.accelerations_rad_s2`."""
        return self.braked_accelerations_rad_s2(angles_rad, rates_rad_s, torques_nm, self._free)

    def braked_accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        braked: Sequence[bool],
    ) -> list[float]:
        """Joint accelerations, as `Linkage.braked_accelerations_rad_s2`."""
        pieces = self._pieces(angles_rad, rates_rad_s, self._on_links(torques_nm))
        return self._turned(pieces, braked, self.gravity_m_s2)

    def braked_rates_rad_s(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], braked: Sequence[bool]
    ) -> list[float]:
        """Joint rates after the brakes have closed, as `Linkage.braked_rates_rad_s`."""
        still = [0.0] * self.size
        pieces = self._pieces(angles_rad, still, still)
        momenta = self._moments(pieces, self.structure.in_space(rates_rad_s), 0.0)
        return self._turned(self._pieces(angles_rad, still, momenta), braked, 0.0)

    def inverse_nm(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> list[float]:
        """Torques of a motion, as `Linkage.inverse_nm`."""
        pieces = self._pieces(angles_rad, rates_rad_s, [0.0] * self.size)
        turning = self.structure.in_space(accelerations_rad_s2)
        return self.structure.gathered(self._moments(pieces, turning, self.gravity_m_s2))

    def impulses_nms(
        self, angles_rad: Sequence[float], rate_changes_rad_s: Sequence[float]
    ) -> list[float]:
        """Impulses at the joints, as `Linkage.impulses_nms`."""
        still = [0.0] * self.size
        pieces = self._pieces(angles_rad, still, still)
        changes = self.structure.in_space(rate_changes_rad_s)
        return self.structure.gathered(self._moments(pieces, changes, 0.0))

    def _on_links(self, torques_nm: Sequence[float]) -> list[float]:
        """Torques on the links' orientations: a joint turns its link, and back the one below."""
        found = list(torques_nm)
        for parent, torque_nm in zip(self.structure.parents, torques_nm, strict=True):
            if parent != GROUND:
                found[parent] -= torque_nm
        return found

    def _pieces(
        self, angles_rad: Sequence[float], rates_rad_s: Sequence[float], loads_nm: Sequence[float]
    ) -> list[Piece]:
        """Each link in its place; `loads_nm` are the torques on the orientations of the links."""
        sin, cos = self.arithmetic.sin, self.arithmetic.cos
        pieces: list[Piece] = []
        thetas, omegas = self.in_space(angles_rad), self.in_space(rates_rad_s)
        for (mass, moment, length, inertia, ahead), theta, omega, load in zip(
            self._constants, thetas, omegas, loads_nm, strict=True
        ):
            x, y = sin(theta), cos(theta)
            sx, sy = moment * x, moment * y
            if ahead != 0.0:
                sx += ahead * y
                sy -= ahead * x
            pieces.append((mass, sx, sy, length * x, length * y, inertia, omega * omega, load))
        return pieces

    def _turned(
        self, pieces: Sequence[Piece], braked: Sequence[bool], rise_m_s2: float
    ) -> list[float]:
        """Joint accelerations on a ground that accelerates upwards; of braked joints exactly 0."""
        parents = self.structure.parents
        carried = [NOTHING] * (self.size + 1)
        """By the links on whose ends it stands; last, as `GROUND` counts, what nobody asks for."""
        answers = []
        for joint in range(self.size - 1, -1, -1):
            answer, more = _taken_up(pieces[joint], carried[joint], held=braked[joint])
            answers.append(answer)
            there = carried[parents[joint]]
            if there is not NOTHING:
                more = tuple(map(add, there, more))
            carried[parents[joint]] = more
        ends = [(0.0, rise_m_s2, 0.0)] * (self.size + 1)
        """Acceleration of the end of each link, and how it turns."""
        accelerations = []
        for joint, (hx, hy, turning, free) in enumerate(reversed(answers)):
            ax, ay, below = ends[parents[joint]]
            _mass, _sx, _sy, ex, ey, _inertia, square, _load = pieces[joint]
            alpha = below if braked[joint] else (free - hx * ax - hy * ay) / turning
            ax += ey * alpha - ex * square
            ay -= ex * alpha + ey * square
            ends[joint] = ax, ay, alpha
            accelerations.append(alpha - below)
        return accelerations

    def _moments(
        self, pieces: Sequence[Piece], accelerations_rad_s2: Sequence[float], rise_m_s2: float
    ) -> list[float]:
        """The torques on the links' orientations that give these angular accelerations in space.

        Newton and Euler, link by link: accelerations from the ground up, forces from the top down.
        """
        parents = self.structure.parents
        ends, motions = [(0.0, rise_m_s2)] * (self.size + 1), []
        for joint, alpha in enumerate(accelerations_rad_s2):
            ax, ay = ends[parents[joint]]
            _mass, _sx, _sy, ex, ey, _inertia, square, _load = pieces[joint]
            motions.append((ax, ay, alpha))
            ax += ey * alpha - ex * square
            ay -= ex * alpha + ey * square
            ends[joint] = ax, ay
        moments, forces = [], [(0.0, 0.0)] * (self.size + 1)
        for joint in range(self.size - 1, -1, -1):
            (ax, ay, alpha), (fx, fy) = motions[joint], forces[joint]
            mass, sx, sy, ex, ey, inertia, square, _load = pieces[joint]
            moments.append(inertia * alpha + sy * ax - sx * ay + ey * fx - ex * fy)
            fx += mass * ax + sy * alpha - sx * square
            fy += mass * ay - sx * alpha - sy * square
            others_x, others_y = forces[parents[joint]]
            forces[parents[joint]] = others_x + fx, others_y + fy
        return moments[::-1]


class TreeInC(Tree):
    """The same to the bit, with accelerations by `tree_core.c`: all boards wait for those."""

    def braked_accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        braked: Sequence[bool],
    ) -> list[float]:
        """Joint accelerations, as `Linkage.braked_accelerations_rad_s2`."""
        return tree_accelerations_rad_s2(
            self._packed,
            self.gravity_m_s2,
            self.arithmetic.portable,
            angles_rad,
            rates_rad_s,
            torques_nm,
            braked,
        )

    @cached_property
    def _packed(self) -> bytes:
        links = zip(self._constants, self.structure.parents, strict=True)
        return b"".join(pack("6d", *constants, parent) for constants, parent in links)


def chain_of(
    links: Sequence[Segment],
    gravity_m_s2: float = GRAVITY_M_S2,
    structure: Structure | None = None,
    arithmetic: Arithmetic = LIBM,
) -> Linkage:
    """Return the fastest solver for this body."""
    short = len(links) <= LINKS_MAX and (structure is None or structure.is_line)
    tree = Tree if ShortChain is Chain else TreeInC
    solver = ShortChain if short else tree
    return solver(links, gravity_m_s2, structure, arithmetic)


def _taken_up(
    piece: Piece, carried: Carried, *, held: bool
) -> tuple[tuple[float, float, float, float], Carried]:
    """How a link answers the acceleration of its joint (h, J, t - f), and what the joint asks."""
    mass, sx, sy, ex, ey, inertia, square, load = piece
    xx, xy, yy, px, py, kx, ky, turned, moment = carried
    # As a link turns forward, x grows with y and y falls with x: (x, y)' = (y, -x).
    wx, wy = xx * ey - xy * ex, xy * ey - yy * ex
    qx = px - square * (xx * ex + xy * ey)
    qy = py - square * (xy * ex + yy * ey)
    hx, hy = wx + sy + kx, wy - sx + ky
    turning = inertia + ey * wx - ex * wy + (2.0 * (ey * kx - ex * ky) + turned)
    free = load - ey * qx + ex * qy + (square * (kx * ex + ky * ey) - moment)
    qx -= square * sx
    qy -= square * sy
    answer = hx, hy, turning, free
    if held:
        return answer, (xx + mass, xy, yy + mass, qx, qy, hx, hy, turning, -free)
    gx, gy = hx / turning, hy / turning
    xx += mass - hx * gx
    xy -= hx * gy
    yy += mass - hy * gy
    return answer, (xx, xy, yy, qx + gx * free, qy + gy * free, 0.0, 0.0, 0.0, 0.0)
