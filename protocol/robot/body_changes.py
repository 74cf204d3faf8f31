"""Body changes: a load is put on a link or taken off it, or a link is exchanged for another.

Rule 1: a load becomes one with its link: masses, first and second moments of both add up. So a link
        is one data sheet at any time, whatever has been put on it, and the equations of motion
        know of no loads.
Rule 2: what comes has the velocity of its place already, and what goes keeps it. So all joint
        angles and rates stay as they are, and no joint feels a blow. Momentum and energy of the
        body change by what comes and goes.
Rule 3: nobody can take off what is not there: a command that asks for it is refused, and one that
        nobody could refuse changes nothing.
Rule 4: loads stand on the line from joint to joint. So what a link's first moment is across that
        line never changes, and nobody has to say it; and a link that has one is not exchanged.
"""

from collections.abc import Sequence
from typing import Annotated

import msgspec
from msgspec import Meta, Struct
from msgspec.structs import replace

from protocol.robot.hardware import BOARDS_MAX, Length, Mass, NotNegative, Segment

LOAD_KG_MAX = 1e4
ROUNDING = 1e-9
"""An inertia that is less than nothing by no more than this share of what was there is 0."""

OfLink = Annotated[int, Meta(ge=0, lt=BOARDS_MAX, description="segment index; 0 is the lowest")]


class LoadError(ValueError):
    """What a link cannot become; says why."""


class Load(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="load"):
    """A load is put on a link, or taken off it."""

    link: OfLink
    mass_kg: Annotated[
        float,
        Meta(
            ge=-LOAD_KG_MAX,
            le=LOAD_KG_MAX,
            description="mass to add; negative removes mass",
            extra={"unit": "kg"},
        ),
    ]
    at_m: Annotated[
        float,
        Meta(
            ge=0.0,
            le=1e3,
            description="distance from the segment's joint to the load's centre of mass",
            extra={"unit": "m"},
        ),
    ]
    inertia_kg_m2: Annotated[
        float,
        Meta(
            ge=0.0,
            le=1e6,
            description="moment of inertia about the centre of mass",
            extra={"unit": "kg m²"},
        ),
    ]


SheetMass = Annotated[Mass, Meta(description="mass of the new segment", extra={"unit": "kg"})]
SheetLength = Annotated[
    Length, Meta(description="segment length, joint to joint", extra={"unit": "m"})
]
SheetCom = Annotated[
    Length,
    Meta(
        description="distance from the joint to the segment's centre of mass", extra={"unit": "m"}
    ),
]
SheetInertia = Annotated[
    NotNegative,
    Meta(description="moment of inertia about the centre of mass", extra={"unit": "kg m²"}),
]


class _NewLink(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    link: OfLink
    mass_kg: SheetMass
    length_m: SheetLength
    com_m: SheetCom
    inertia_kg_m2: SheetInertia

    @property
    def sheet(self) -> Segment:
        """The new link by itself."""
        return Segment(self.mass_kg, self.length_m, self.com_m, self.inertia_kg_m2)


class Swap(_NewLink, frozen=True, tag="swap"):
    """A link is exchanged for another, and what it carried goes with it."""


class Refit(_NewLink, frozen=True, tag="refit"):
    """A link is another than before, with all that it carries; its board is told so."""

    energy_j: Annotated[
        float, Meta(description="energy added to the body by the change", extra={"unit": "J"})
    ]


class SegmentOrder(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=3):
    """A board is told the data sheet of its own link, with all that the link carries."""

    mass_kg: SheetMass
    length_m: SheetLength
    com_m: SheetCom
    inertia_kg_m2: SheetInertia

    @property
    def sheet(self) -> Segment:
        """The link by itself."""
        return Segment(self.mass_kg, self.length_m, self.com_m, self.inertia_kg_m2)


SheetSaid = tuple[float, float, float, float]
"""Mass, length, place of the centre of mass along the link, inertia."""


def said_of(link: Segment) -> SheetSaid:
    """What commands, orders and events say of a link."""
    return link.mass_kg, link.length_m, link.com_m, link.inertia_kg_m2


def heard_of(said: Segment, at_first: Segment) -> Segment:
    """A link of which that was said, for whoever knows what it was at first (rule 4)."""
    if at_first.com_forward_m == 0.0:
        return said
    across_kg_m = at_first.mass_kg * at_first.com_forward_m
    return replace(said, com_forward_m=across_kg_m / said.mass_kg)


BodyCommand = Load | Swap
"""What makes another body of a body."""


def refitted(links: Sequence[Segment], command: BodyCommand) -> tuple[Segment, ...]:
    """The links of a body after a command. Raises `LoadError`."""
    place = command.link
    if isinstance(command, Load):
        new = loaded(links[place], command)
    elif links[place].com_forward_m == 0.0:
        new = command.sheet
    else:
        raise LoadError("cannot swap a segment whose centre of mass is off its axis")
    return (*links[:place], new, *links[place + 1 :])


def loaded(link: Segment, load: Load) -> Segment:
    """A link with a load on it, or without one that was on it. Raises `LoadError`."""
    mass_kg = link.mass_kg + load.mass_kg
    if mass_kg <= 0.0:
        raise LoadError(f"cannot remove {-load.mass_kg:g} kg from a segment of {link.mass_kg:g} kg")
    com_m = (link.mass_kg * link.com_m + load.mass_kg * load.at_m) / mass_kg
    apart_m = load.at_m - link.com_m
    own_kg_m2 = load.inertia_kg_m2 if load.mass_kg >= 0.0 else -load.inertia_kg_m2
    reduced_kg = link.mass_kg * load.mass_kg / mass_kg
    steiner_kg_m2 = reduced_kg * apart_m * apart_m
    if link.com_forward_m != 0.0:
        steiner_kg_m2 += reduced_kg * link.com_forward_m * link.com_forward_m
    inertia_kg_m2 = link.inertia_kg_m2 + own_kg_m2 + steiner_kg_m2
    if -ROUNDING * link.inertia_kg_m2 <= inertia_kg_m2 < 0.0:
        inertia_kg_m2 = 0.0
    values = {
        "mass_kg": mass_kg,
        "length_m": link.length_m,
        "com_m": com_m,
        "inertia_kg_m2": inertia_kg_m2,
        "com_forward_m": link.mass_kg * link.com_forward_m / mass_kg,
    }
    try:
        return msgspec.convert(values, Segment)
    except msgspec.ValidationError as error:
        what = f"{load.mass_kg:+g} kg at {load.at_m:g} m"
        raise LoadError(
            f"{what} would leave a physically invalid segment; check the load's mass and position"
        ) from error
