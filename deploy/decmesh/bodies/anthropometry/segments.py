"""Anthropometric tables: the distribution of body mass and stature over the segments.

    winter      Winter, Biomechanics and Motor Control of Human Movement, 4th ed. (2009), table 4.1,
                after Dempster (1955); lengths by Drillis and Contini (1966), its figure 4.1
    de-leva     de Leva, J. Biomech. 29 (1996) 1223-1230, table 4, males, after Zatsiorsky and
                Seluyanov; lengths as fractions of the mean stature of 1.741 m

Masses are fractions of the body mass, and lengths are fractions of the stature. A centre of mass is
measured from the lower end of its segment. A radius of gyration is about the centre of mass, for
rotation in the sagittal plane. Both are fractions of the segment's length. Paired limbs (legs,
arms) are merged into one.
"""

from collections.abc import Iterable
from typing import Literal, NamedTuple

Source = Literal["winter", "de-leva"]


class SegmentProportions(NamedTuple):
    """A segment, or a rigid group of segments, scaled to a body of 1 kg and 1 m."""

    mass: float
    length: float
    """Distance from the lower joint to the upper joint."""
    com: float
    """Distance of the centre of mass from the lower joint."""
    inertia: float
    """Moment of inertia about the centre of mass."""


class BodyTable(NamedTuple):
    """The segments of one anthropometric table, from the ground up."""

    foot: float
    """Mass of the feet, which are fixed to the ground."""
    shank: SegmentProportions
    thigh: SegmentProportions
    trunk: SegmentProportions
    """The trunk with hanging arms. It excludes the head if `head` is given."""
    head: SegmentProportions | None
    """The head, or None if the table includes it in the trunk."""


def _segment(mass: float, length: float, com: float, gyration: float) -> SegmentProportions:
    """Build a segment; `com` and `gyration` are fractions of its length."""
    return SegmentProportions(mass, length, com * length, mass * (gyration * length) ** 2)


def lumped(parts: Iterable[tuple[SegmentProportions, float]], length: float) -> SegmentProportions:
    """Combine segments into one rigid segment with the parallel-axis theorem.

    Each part is paired with the height of its lower end.
    """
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
"""Mean stature of the male subjects in de Leva's table."""


def _de_leva() -> BodyTable:
    def from_row(
        mass: float, length_mm: float, from_above: float, gyration: float
    ) -> SegmentProportions:
        """Convert a table row, which measures the centre of mass from the upper end."""
        return _segment(mass, length_mm / STATURE_MM, 1.0 - from_above, gyration)

    upper_arm = from_row(2 * 0.0271, 281.7, 0.5772, 0.269)
    forearm = from_row(2 * 0.0162, 268.9, 0.4574, 0.265)
    hand = from_row(2 * 0.0061, 86.2, 0.7900, 0.513)
    torso = from_row(0.4346, 603.3, 0.5138, 0.306)
    shoulder = 515.5 / STATURE_MM
    elbow = shoulder - upper_arm.length
    wrist = elbow - forearm.length
    arms = [(upper_arm, elbow), (forearm, wrist), (hand, wrist - hand.length)]
    return BodyTable(
        foot=2 * 0.0137,
        shank=from_row(2 * 0.0433, 434.0, 0.4459, 0.249),
        thigh=from_row(2 * 0.1416, 422.2, 0.4095, 0.329),
        trunk=lumped([(torso, 0.0), *arms], torso.length),
        head=from_row(0.0694, 242.9, 0.5002, 0.315),
    )


TABLES: dict[Source, BodyTable] = {"winter": _winter(), "de-leva": _de_leva()}
