"""Scenario tables for body segments: the initial ones, and replacements plugged in later."""

from typing import Annotated, Self

from msgspec.structs import replace
from pydantic import BaseModel, ConfigDict, Field, model_validator

from decmesh.scenario.problems import KeysError
from protocol.arithmetic.functions import ARITHMETICS, ArithmeticName
from protocol.robot.hardware import Segment

Positive = Annotated[float, Field(gt=0, allow_inf_nan=False)]


class SegmentSpecTable(BaseModel):
    """Dimensions and mass properties of a body segment."""

    model_config = ConfigDict(extra="forbid", strict=True, frozen=True, defer_build=True)

    mass_kg: Positive
    """Mass."""
    length_m: Positive
    """Length from joint to joint."""
    com_m: Positive
    """Distance from the lower joint to the centre of mass."""
    inertia_kg_m2: Positive | None = None
    """Moment of inertia about the centre of mass. Default: a slender rod, m l² / 12."""

    @model_validator(mode="after")
    def _check_com(self) -> Self:
        if self.com_m > self.length_m:
            reason = f"com_m {self.com_m} must not exceed length_m {self.length_m}"
            raise KeysError(reason, "com_m", "length_m")
        return self


class BodyLinkTable(SegmentSpecTable):
    """A segment of the initial body."""

    com_forward_m: Annotated[float, Field(ge=-1000, le=1000)] = 0.0
    """Forward offset of the centre of mass from the joint-to-joint axis of the upright segment."""

    def segment(self, arithmetic: ArithmeticName) -> Segment:
        """Return the segment's dimensions and mass properties."""
        return replace(segment_of(self, arithmetic), com_forward_m=self.com_forward_m)


def segment_of(table: SegmentSpecTable, arithmetic: ArithmeticName) -> Segment:
    """Convert a segment table. The inertia defaults to that of a slender rod."""
    rod_inertia = table.mass_kg * ARITHMETICS[arithmetic].square(table.length_m) / 12.0
    return Segment(
        mass_kg=table.mass_kg,
        length_m=table.length_m,
        com_m=table.com_m,
        inertia_kg_m2=rod_inertia if table.inertia_kg_m2 is None else table.inertia_kg_m2,
    )
