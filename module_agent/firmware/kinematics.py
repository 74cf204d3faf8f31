"""The body as one board knows it: its own link, and one lumped mass for all that it carries.

From the top down each board adds its own link to what it heard from above and passes the sum on
(the paper's "variables are reconstructed locally using the exchanged sensory input"). So the
ankle learns the sway of the whole body while every board knows the anthropometrics of one link.

Sagittal plane; x forward, y up, in metres; orientations from the vertical, forward positive.
"""

from collections.abc import Sequence
from typing import NamedTuple

from protocol.arithmetic.functions import LIBM, PORTABLE, Arithmetic
from protocol.robot.hardware import Segment


class CarriedMass(NamedTuple):
    """Everything above a joint as one mass, seen from that joint, in space."""

    mass_kg: float
    x_m: float
    y_m: float
    x_m_s: float
    y_m_s: float

    def sway_rad(self) -> float:
        """Angle of the centre of mass from the vertical through the joint (alpha_CoM; BS)."""
        return LIBM.atan2(self.x_m, self.y_m)

    def sway_rad_s(self) -> float:
        """Rate of `sway_rad`."""
        distance_squared = self.x_m * self.x_m + self.y_m * self.y_m
        if distance_squared == 0.0:
            return 0.0  # A mass on the joint itself has no angle to change.
        return (self.x_m_s * self.y_m - self.x_m * self.y_m_s) / distance_squared


class PortableMass(CarriedMass):
    """A `CarriedMass` under portable arithmetic.

    A subclass instead of a sixth field, because controllers unpack the five.
    """

    __slots__ = ()

    def sway_rad(self) -> float:
        """Return the angle of the centre of mass from the vertical through the joint."""
        return PORTABLE.atan2(self.x_m, self.y_m)


NOTHING = CarriedMass(0.0, 0.0, 0.0, 0.0, 0.0)


def add_link(
    link: Segment,
    angle_rad: float,
    rate_rad_s: float,
    above: CarriedMass,
    arithmetic: Arithmetic = LIBM,
) -> CarriedMass:
    """Lump a link with what it carries at its upper end; the result is seen from its lower end."""
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    own, carried = link.mass_kg, above.mass_kg
    mass = own + carried
    x_m = own * link.com_m * sine + carried * (link.length_m * sine + above.x_m)
    y_m = own * link.com_m * cosine + carried * (link.length_m * cosine + above.y_m)
    across, along = cosine * rate_rad_s, -sine * rate_rad_s
    x_m_s = own * link.com_m * across + carried * (link.length_m * across + above.x_m_s)
    y_m_s = own * link.com_m * along + carried * (link.length_m * along + above.y_m_s)
    ahead_kg_m = own * link.com_forward_m
    if ahead_kg_m != 0.0:
        x_m += ahead_kg_m * cosine
        y_m -= ahead_kg_m * sine
        x_m_s += ahead_kg_m * along
        y_m_s -= ahead_kg_m * across
    kind = PortableMass if arithmetic.portable else CarriedMass
    return kind(mass, x_m / mass, y_m / mass, x_m_s / mass, y_m_s / mass)


def together(above: Sequence[CarriedMass]) -> CarriedMass:
    """Lump what stands on the end of one link; all of it is seen from there."""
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
        return NOTHING
    return CarriedMass(mass, x_kg_m / mass, y_kg_m / mass, x_kg_m_s / mass, y_kg_m_s / mass)


class CarriedShape(NamedTuple):
    """Where the mass above was, relative to the link that carries it, when last heard of."""

    mass_kg: float
    along_m: float
    across_m: float


def shape_of(above: CarriedMass, angle_rad: float, arithmetic: Arithmetic = LIBM) -> CarriedShape:
    """Express what lies above in the frame of the link below it."""
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    return CarriedShape(
        mass_kg=above.mass_kg,
        along_m=above.x_m * sine + above.y_m * cosine,
        across_m=above.x_m * cosine - above.y_m * sine,
    )


def carried_rigidly(
    shape: CarriedShape, angle_rad: float, rate_rad_s: float, arithmetic: Arithmetic = LIBM
) -> CarriedMass:
    """Turn a remembered shape with its link, as if it were bolted to it (S9)."""
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    x_m = shape.along_m * sine + shape.across_m * cosine
    y_m = shape.along_m * cosine - shape.across_m * sine
    return CarriedMass(shape.mass_kg, x_m, y_m, y_m * rate_rad_s, -x_m * rate_rad_s)
