"""The best estimate of the body that a board can have, computed from the true motion (S9).

This is independent of the product's code: it places every segment from the ground up, whereas
boards accumulate masses from the top down.
"""

from collections.abc import Sequence
from math import atan2, cos, fabs, hypot, pi, sin
from typing import NamedTuple

from tests.sim.observer import TOLERANCE, Observer


class AngleState(NamedTuple):
    """An angle and its rate."""

    rad: float
    rad_s: float


class SupportedMass(NamedTuple):
    """A supported mass, with position and velocity relative to its joint, in world axes."""

    mass_kg: float
    x_m: float
    y_m: float
    x_m_s: float
    y_m_s: float


class ExpectedSample(NamedTuple):
    """The sample from which a board computes its torque."""

    joint: AngleState
    link: AngleState
    supported: SupportedMass

    @property
    def sway(self) -> AngleState:
        """The angle and rate of the supported centre of mass about the joint."""
        _, x, y, x_m_s, y_m_s = self.supported
        return AngleState(atan2(x, y), (x_m_s * y - x * y_m_s) / (x * x + y * y))

    @property
    def sway_tolerance_rad(self) -> float:
        """The tolerance for the sway, which grows as the centre of mass approaches the joint."""
        return TOLERANCE * (1.0 + 1.0 / max(1e-12, hypot(self.supported.x_m, self.supported.y_m)))


def joint_at(observer: Observer, board: int, tick: int) -> AngleState:
    """Return the angle and rate of a board's joint."""
    motion = observer.motions[tick]
    return AngleState(motion.joints_rad[board], motion.joint_rates_rad_s[board])


def link_at(observer: Observer, board: int, tick: int) -> AngleState:
    """Return the orientation in space of a board's segment. Index -1 is the ground."""
    motion = observer.motions[tick]
    return (
        AngleState(motion.links_rad[board], motion.link_rates_rad_s[board])
        if board >= 0
        else GROUND
    )


def supported_at(observer: Observer, board: int, tick: int) -> SupportedMass:
    """Return the mass that a board's joint supports."""
    return supported_by_joints(observer, [board], tick)


def supported_by_joints(observer: Observer, joints: Sequence[int], tick: int) -> SupportedMass:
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
        return NO_MASS
    return SupportedMass(mass, x / mass, y / mass, x_m_s / mass, y_m_s / mass)


def sampled(observer: Observer, board: int, tick: int, *, joint_tick: int) -> ExpectedSample:
    """Return the sample of `tick`, with the joint state of the newer `joint_tick`."""
    link, carried = link_at(observer, board, tick), supported_at(observer, board, tick)
    return ExpectedSample(joint_at(observer, board, joint_tick), link, carried)


def extrapolated(sample: ExpectedSample, ahead_s: float) -> ExpectedSample:
    """Return a sample extrapolated linearly by `ahead_s`."""
    mass, x, y, x_m_s, y_m_s = sample.supported
    return ExpectedSample(
        sample.joint,
        AngleState(sample.link.rad + ahead_s * sample.link.rad_s, sample.link.rad_s),
        SupportedMass(mass, x + ahead_s * x_m_s, y + ahead_s * y_m_s, x_m_s, y_m_s),
    )


def reckoned(
    observer: Observer, board: int, joint: AngleState, link: AngleState, shape_tick: int | None
) -> ExpectedSample:
    """Return the dead-reckoning sample, in which all supported segments are rigid.

    They keep the shape that they had in `shape_tick`. With None, only the board's own segment
    counts.
    """
    segment = observer.links[board]
    above = NO_MASS
    children = observer.structure.children[board]
    if shape_tick is not None and children:
        mass, x, y, _, _ = supported_by_joints(observer, children, shape_tick)
        turned = link.rad - link_at(observer, board, shape_tick).rad
        x, y = x * cos(turned) + y * sin(turned), y * cos(turned) - x * sin(turned)
        above = SupportedMass(mass, x, y, y * link.rad_s, -x * link.rad_s)
    sine, cosine = sin(link.rad), cos(link.rad)
    total = segment.mass_kg + above.mass_kg
    lever = (segment.mass_kg * segment.com_m + above.mass_kg * segment.length_m) / total
    share = above.mass_kg / total
    return ExpectedSample(
        joint,
        link,
        SupportedMass(
            total,
            lever * sine + share * above.x_m,
            lever * cosine + share * above.y_m,
            lever * cosine * link.rad_s + share * above.x_m_s,
            -lever * sine * link.rad_s + share * above.y_m_s,
        ),
    )


def angle_between_rad(first: float, second: float) -> float:
    """Return the absolute angle between two directions."""
    return fabs((first - second + pi) % (2.0 * pi) - pi)


GROUND = AngleState(0.0, 0.0)
NO_MASS = SupportedMass(0.0, 0.0, 0.0, 0.0, 0.0)
