"""One board's model of the body: its segment, and one lumped mass for everything above it.

From the top down, each board adds its segment to the mass received from above and passes the sum on
(the paper's "variables are reconstructed locally using the exchanged sensory input"). The ankle
thus obtains the sway of the whole body, although each board knows the anthropometry of only one
segment.

Coordinates are in the sagittal plane, in metres, with x forward and y up. Orientations are measured
from the vertical; forward is positive.
"""

from collections.abc import Sequence
from typing import NamedTuple

from protocol.arithmetic.functions import LIBM, PORTABLE, Arithmetic
from protocol.robot.hardware import Segment


class CarriedMass(NamedTuple):
    """Everything above a joint as one point mass, relative to that joint, in world axes."""

    mass_kg: float
    x_m: float
    y_m: float
    x_m_s: float
    y_m_s: float

    def sway_rad(self) -> float:
        """Return the angle of the centre of mass from the vertical at the joint (alpha_CoM; BS)."""
        return LIBM.atan2(self.x_m, self.y_m)

    def sway_rad_s(self) -> float:
        """Return the rate of `sway_rad`."""
        distance_squared = self.x_m * self.x_m + self.y_m * self.y_m
        if distance_squared == 0.0:
            return 0.0  # The angle of a mass at the joint itself is undefined.
        return (self.x_m_s * self.y_m - self.x_m * self.y_m_s) / distance_squared


class PortableMass(CarriedMass):
    """A `CarriedMass` under portable arithmetic.

    A subclass instead of a sixth field, because controllers unpack the five.
    """

    __slots__ = ()

    def sway_rad(self) -> float:
        """Return the angle of the centre of mass from the vertical through the joint."""
        return PORTABLE.atan2(self.x_m, self.y_m)


NO_MASS = CarriedMass(0.0, 0.0, 0.0, 0.0, 0.0)


def add_segment(
    segment: Segment,
    angle_rad: float,
    rate_rad_s: float,
    above: CarriedMass,
    arithmetic: Arithmetic = LIBM,
) -> CarriedMass:
    """Lump a segment with the mass on its upper end. The result is relative to its lower end."""
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    segment_kg, carried_kg = segment.mass_kg, above.mass_kg
    mass = segment_kg + carried_kg
    x_m = segment_kg * segment.com_m * sine + carried_kg * (segment.length_m * sine + above.x_m)
    y_m = segment_kg * segment.com_m * cosine + carried_kg * (segment.length_m * cosine + above.y_m)
    across, along = cosine * rate_rad_s, -sine * rate_rad_s
    x_m_s = segment_kg * segment.com_m * across + carried_kg * (
        segment.length_m * across + above.x_m_s
    )
    y_m_s = segment_kg * segment.com_m * along + carried_kg * (
        segment.length_m * along + above.y_m_s
    )
    ahead_kg_m = segment_kg * segment.com_forward_m
    if ahead_kg_m != 0.0:
        x_m += ahead_kg_m * cosine
        y_m -= ahead_kg_m * sine
        x_m_s += ahead_kg_m * along
        y_m_s -= ahead_kg_m * across
    kind = PortableMass if arithmetic.portable else CarriedMass
    return kind(mass, x_m / mass, y_m / mass, x_m_s / mass, y_m_s / mass)


def lump_masses(above: Sequence[CarriedMass]) -> CarriedMass:
    """Lump the masses on one segment's upper end. All positions are relative to that end."""
    if len(above) == 1:
        return above[0]
    mass = x_kg_m = y_kg_m = x_kg_m_s = y_kg_m_s = 0.0
    for part in above:
        mass += part.mass_kg
        x_kg_m += part.mass_kg * part.x_m
        y_kg_m += part.mass_kg * part.y_m
        x_kg_m_s += part.mass_kg * part.x_m_s
        y_kg_m_s += part.mass_kg * part.y_m_s
    if mass == 0.0:
        return NO_MASS
    return CarriedMass(mass, x_kg_m / mass, y_kg_m / mass, x_kg_m_s / mass, y_kg_m_s / mass)


class CarriedShape(NamedTuple):
    """The last known position of the supported mass, in the axes of the segment below it."""

    mass_kg: float
    along_m: float
    across_m: float


def shape_of(above: CarriedMass, angle_rad: float, arithmetic: Arithmetic = LIBM) -> CarriedShape:
    """Express the supported mass in the axes of the segment below it."""
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    return CarriedShape(
        mass_kg=above.mass_kg,
        along_m=above.x_m * sine + above.y_m * cosine,
        across_m=above.x_m * cosine - above.y_m * sine,
    )


def carried_rigidly(
    shape: CarriedShape, angle_rad: float, rate_rad_s: float, arithmetic: Arithmetic = LIBM
) -> CarriedMass:
    """Rotate a stored shape with its segment, as if it were rigidly attached (S9)."""
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    x_m = shape.along_m * sine + shape.across_m * cosine
    y_m = shape.along_m * cosine - shape.across_m * sine
    return CarriedMass(shape.mass_kg, x_m, y_m, y_m * rate_rad_s, -x_m * rate_rad_s)
