"""What a board can at best know of the body, worked out from where the body truly was (S9).

Nothing here is the product's: every link is placed from the ground up, where boards lump from the
top down.
"""

from collections.abc import Sequence
from math import atan2, cos, fabs, hypot, pi, sin
from typing import NamedTuple

from tests.sim.observer import SAME, Observer


class Turn(NamedTuple):
    """An angle and its rate."""

    rad: float
    rad_s: float


class Carried(NamedTuple):
    """A mass seen from the joint that carries it, in space; velocity relative to that joint."""

    mass_kg: float
    x_m: float
    y_m: float
    x_m_s: float
    y_m_s: float


class Belief(NamedTuple):
    """The sample that a board drives on."""

    joint: Turn
    link: Turn
    carried: Carried

    @property
    def sway(self) -> Turn:
        """Of the carried centre of mass about the joint."""
        _, x, y, x_m_s, y_m_s = self.carried
        return Turn(atan2(x, y), (x_m_s * y - x * y_m_s) / (x * x + y * y))

    @property
    def sway_slack_rad(self) -> float:
        """How far two ways to reckon the sway may differ: a centre of mass that is on the joint has
        no direction."""
        return SAME * (1.0 + 1.0 / max(1e-12, hypot(self.carried.x_m, self.carried.y_m)))


def joint_at(witness: Observer, board: int, tick: int) -> Turn:
    """The joint of a board."""
    motion = witness.motions[tick]
    return Turn(motion.joints_rad[board], motion.joint_rates_rad_s[board])


def link_at(witness: Observer, board: int, tick: int) -> Turn:
    """The link above the joint of a board, in space; below the lowest is the ground."""
    motion = witness.motions[tick]
    return Turn(motion.links_rad[board], motion.link_rates_rad_s[board]) if board >= 0 else GROUND


def carried_at(witness: Observer, board: int, tick: int) -> Carried:
    """All that the joint of a board carries."""
    return standing_at(witness, [board], tick)


def standing_at(witness: Observer, joints: Sequence[int], tick: int) -> Carried:
    """All that some joints carry which are at one place, seen from there."""
    motion, structure = witness.motions[tick], witness.structure
    mass = x = y = x_m_s = y_m_s = 0.0
    ends: dict[int, tuple[float, float, float, float]] = {}
    for board in sorted(other for joint in joints for other in structure.carried(joint)):
        link, rad, rad_s = (
            witness.links[board],
            motion.links_rad[board],
            motion.link_rates_rad_s[board],
        )
        at_x, at_y, at_x_m_s, at_y_m_s = ends.get(structure.parents[board], (0.0,) * 4)
        sine, cosine, m = sin(rad), cos(rad), link.mass_kg
        mass += m
        x += m * (at_x + link.com_m * sine)
        y += m * (at_y + link.com_m * cosine)
        x_m_s += m * (at_x_m_s + link.com_m * cosine * rad_s)
        y_m_s += m * (at_y_m_s - link.com_m * sine * rad_s)
        ends[board] = (
            at_x + link.length_m * sine,
            at_y + link.length_m * cosine,
            at_x_m_s + link.length_m * cosine * rad_s,
            at_y_m_s - link.length_m * sine * rad_s,
        )
    if mass == 0.0:
        return NOTHING
    return Carried(mass, x / mass, y / mass, x_m_s / mass, y_m_s / mass)


def sampled(witness: Observer, board: int, tick: int, *, joint_tick: int) -> Belief:
    """The body as of one tick, with a newer joint."""
    link, carried = link_at(witness, board, tick), carried_at(witness, board, tick)
    return Belief(joint_at(witness, board, joint_tick), link, carried)


def extrapolated(belief: Belief, ahead_s: float) -> Belief:
    """Moved on by its rates."""
    mass, x, y, x_m_s, y_m_s = belief.carried
    return Belief(
        belief.joint,
        Turn(belief.link.rad + ahead_s * belief.link.rad_s, belief.link.rad_s),
        Carried(mass, x + ahead_s * x_m_s, y + ahead_s * y_m_s, x_m_s, y_m_s),
    )


def reckoned(
    witness: Observer, board: int, joint: Turn, link: Turn, shape_tick: int | None
) -> Belief:
    """Everything above is bolted to the link as it was in `shape_tick`; None: there is nothing."""
    own = witness.links[board]
    above = NOTHING
    standing = witness.structure.children[board]
    if shape_tick is not None and standing:
        mass, x, y, _, _ = standing_at(witness, standing, shape_tick)
        turned = link.rad - link_at(witness, board, shape_tick).rad
        x, y = x * cos(turned) + y * sin(turned), y * cos(turned) - x * sin(turned)
        above = Carried(mass, x, y, y * link.rad_s, -x * link.rad_s)
    sine, cosine = sin(link.rad), cos(link.rad)
    total = own.mass_kg + above.mass_kg
    lever = (own.mass_kg * own.com_m + above.mass_kg * own.length_m) / total
    share = above.mass_kg / total
    return Belief(
        joint,
        link,
        Carried(
            total,
            lever * sine + share * above.x_m,
            lever * cosine + share * above.y_m,
            lever * cosine * link.rad_s + share * above.x_m_s,
            -lever * sine * link.rad_s + share * above.y_m_s,
        ),
    )


def apart_rad(one: float, other: float) -> float:
    """How far two directions are apart."""
    return fabs((one - other + pi) % (2.0 * pi) - pi)


GROUND = Turn(0.0, 0.0)
NOTHING = Carried(0.0, 0.0, 0.0, 0.0, 0.0)
