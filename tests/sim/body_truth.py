"""The best estimate of the body that a board can have, computed from the true motion (S9).

This is independent of the product's code: it places every segment from the ground up, whereas
boards accumulate masses from the top down.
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
    """A supported mass, with position and velocity relative to its joint, in world axes."""

    mass_kg: float
    x_m: float
    y_m: float
    x_m_s: float
    y_m_s: float


class Belief(NamedTuple):
    """The sample from which a board computes its torque."""

    joint: Turn
    link: Turn
    carried: Carried

    @property
    def sway(self) -> Turn:
        """The angle and rate of the supported centre of mass about the joint."""
        _, x, y, x_m_s, y_m_s = self.carried
        return Turn(atan2(x, y), (x_m_s * y - x * y_m_s) / (x * x + y * y))

    @property
    def sway_slack_rad(self) -> float:
        """The tolerance for the sway, which grows as the centre of mass approaches the joint."""
        return SAME * (1.0 + 1.0 / max(1e-12, hypot(self.carried.x_m, self.carried.y_m)))


def joint_at(observer: Observer, board: int, tick: int) -> Turn:
    """Return the angle and rate of a board's joint."""
    motion = observer.motions[tick]
    return Turn(motion.joints_rad[board], motion.joint_rates_rad_s[board])


def link_at(observer: Observer, board: int, tick: int) -> Turn:
    """Return the orientation in space of a board's segment. Index -1 is the ground."""
    motion = observer.motions[tick]
    return Turn(motion.links_rad[board], motion.link_rates_rad_s[board]) if board >= 0 else GROUND


def carried_at(observer: Observer, board: int, tick: int) -> Carried:
    """Return the mass that a board's joint supports."""
    return standing_at(observer, [board], tick)


def standing_at(observer: Observer, joints: Sequence[int], tick: int) -> Carried:
    """Return the mass supported by several joints at the same point, relative to that point."""
    motion, structure = observer.motions[tick], observer.structure
    mass = x = y = x_m_s = y_m_s = 0.0
    ends: dict[int, tuple[float, float, float, float]] = {}
    for board in sorted(other for joint in joints for other in structure.carried(joint)):
        link, rad, rad_s = (
            observer.links[board],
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


def sampled(observer: Observer, board: int, tick: int, *, joint_tick: int) -> Belief:
    """Return the sample of `tick`, with the joint state of the newer `joint_tick`."""
    link, carried = link_at(observer, board, tick), carried_at(observer, board, tick)
    return Belief(joint_at(observer, board, joint_tick), link, carried)


def extrapolated(sample: Belief, ahead_s: float) -> Belief:
    """Return a sample extrapolated linearly by `ahead_s`."""
    mass, x, y, x_m_s, y_m_s = sample.carried
    return Belief(
        sample.joint,
        Turn(sample.link.rad + ahead_s * sample.link.rad_s, sample.link.rad_s),
        Carried(mass, x + ahead_s * x_m_s, y + ahead_s * y_m_s, x_m_s, y_m_s),
    )


def reckoned(
    observer: Observer, board: int, joint: Turn, link: Turn, shape_tick: int | None
) -> Belief:
    """Return the dead-reckoning sample, in which all supported segments are rigid.

    They keep the shape that they had in `shape_tick`. With None, only the board's own segment
    counts.
    """
    segment = observer.links[board]
    above = NOTHING
    children = observer.structure.children[board]
    if shape_tick is not None and children:
        mass, x, y, _, _ = standing_at(observer, children, shape_tick)
        turned = link.rad - link_at(observer, board, shape_tick).rad
        x, y = x * cos(turned) + y * sin(turned), y * cos(turned) - x * sin(turned)
        above = Carried(mass, x, y, y * link.rad_s, -x * link.rad_s)
    sine, cosine = sin(link.rad), cos(link.rad)
    total = segment.mass_kg + above.mass_kg
    lever = (segment.mass_kg * segment.com_m + above.mass_kg * segment.length_m) / total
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


def apart_rad(first: float, second: float) -> float:
    """Return the absolute angle between two directions."""
    return fabs((first - second + pi) % (2.0 * pi) - pi)


GROUND = Turn(0.0, 0.0)
NOTHING = Carried(0.0, 0.0, 0.0, 0.0, 0.0)
