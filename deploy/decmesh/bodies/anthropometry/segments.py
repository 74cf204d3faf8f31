"""Segment tables: how mass and length of a person are shared among the segments of the body.

    winter      Winter, Biomechanics and Motor Control of Human Movement, 4th ed. (2009), table 4.1,
                after Dempster (1955); lengths by Drillis and Contini (1966), its figure 4.1
    de-leva     de Leva, J. Biomech. 29 (1996) 1223-1230, table 4, males, after Zatsiorsky and
                Seluyanov; lengths as shares of the mean stature of 1.741 m

Masses are shares of the body's mass, lengths of its stature. Centres of mass are counted from the
lower end of a segment, radii of gyration about it for a turn in the sagittal plane; both are shares
of the segment's length. What there is twice (legs, arms) is here as one.
"""

from collections.abc import Iterable
from typing import Literal, NamedTuple

Source = Literal["winter", "de-leva"]


class SegmentProportions(NamedTuple):
    """One segment, or several that move as one; of a body of 1 kg and 1 m, in these units."""

    mass: float
    length: float
    """From its joint below to the one above."""
    com: float
    """From the joint below."""
    inertia: float
    """About the centre of mass."""


class BodyTable(NamedTuple):
    """What a person consists of, from the ground up."""

    foot: float
    """Mass of the feet, which stand on the ground and move with nothing."""
    shank: SegmentProportions
    thigh: SegmentProportions
    trunk: SegmentProportions
    """With the arms, which hang down, and without the head."""
    head: SegmentProportions | None
    """None: the table has it with the trunk."""


def _segment(mass: float, length: float, com: float, gyration: float) -> SegmentProportions:
    """A segment from shares of its own length."""
    return SegmentProportions(mass, length, com * length, mass * (gyration * length) ** 2)


def lumped(parts: Iterable[tuple[SegmentProportions, float]], length: float) -> SegmentProportions:
    """Segments that move as one, each with the height of its lower end; parallel axes."""
    placed = [(part, height + part.com) for part, height in parts]
    mass = sum(part.mass for part, _ in placed)
    com = sum(part.mass * height for part, height in placed) / mass
    inertia = sum(part.inertia + part.mass * (height - com) ** 2 for part, height in placed)
    return SegmentProportions(mass, length, com, inertia)


def _winter() -> BodyTable:
    knee, hip, shoulder, ankle = 0.285, 0.530, 0.818, 0.039
    return BodyTable(
        foot=2 * 0.0145,
        shank=_segment(2 * 0.0465, knee - ankle, 0.567, 0.302),
        thigh=_segment(2 * 0.100, hip - knee, 0.567, 0.323),
        trunk=_segment(0.678, shoulder - hip, 0.626, 0.496),
        head=None,
    )


STATURE_MM = 1741.0
"""Mean of the men of de Leva's table."""


def _de_leva() -> BodyTable:
    def of(mass: float, length_mm: float, from_above: float, gyration: float) -> SegmentProportions:
        """Both arms, or legs, come with twice the mass; the table counts from the upper end."""
        return _segment(mass, length_mm / STATURE_MM, 1.0 - from_above, gyration)

    upper_arm = of(2 * 0.0271, 281.7, 0.5772, 0.269)
    forearm = of(2 * 0.0162, 268.9, 0.4574, 0.265)
    hand = of(2 * 0.0061, 86.2, 0.7900, 0.513)
    torso = of(0.4346, 603.3, 0.5138, 0.306)
    shoulder = 515.5 / STATURE_MM
    elbow = shoulder - upper_arm.length
    wrist = elbow - forearm.length
    arms = [(upper_arm, elbow), (forearm, wrist), (hand, wrist - hand.length)]
    return BodyTable(
        foot=2 * 0.0137,
        shank=of(2 * 0.0433, 434.0, 0.4459, 0.249),
        thigh=of(2 * 0.1416, 422.2, 0.4095, 0.329),
        trunk=lumped([(torso, 0.0), *arms], torso.length),
        head=of(0.0694, 242.9, 0.5002, 0.315),
    )


TABLES: dict[Source, BodyTable] = {"winter": _winter(), "de-leva": _de_leva()}
