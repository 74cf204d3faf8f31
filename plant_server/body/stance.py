"""The state of a body with two legs in space, as the plant records it with the joint angles.

x points forward, y to the left and z up, from the origin of the reference pose on the floor.
"""

from collections.abc import Sequence
from typing import NamedTuple, Self


class TrunkState(NamedTuple):
    """The transform of the trunk from the reference pose, and the whole body's centre of mass.

    A point p of the trunk in the reference pose is now at R p + (x, y, z), with the rotation R of
    the quaternion. R turns about the origin on the floor, so (x, y, z) is not the trunk's position:
    x is negative in a forward bow.
    """

    x_m: float = 0.0
    y_m: float = 0.0
    z_m: float = 0.0
    """The translation, applied after the rotation."""
    quaternion_w: float = 1.0
    quaternion_x: float = 0.0
    quaternion_y: float = 0.0
    quaternion_z: float = 0.0
    com_x_m: float = 0.0
    com_y_m: float = 0.0
    com_z_m: float = 0.0
    """The centre of mass of the whole body."""


class SoleContact(NamedTuple):
    """One foot. Its position is that of the point on the sole's middle line below the ankle."""

    tilt_rad: float = 0.0
    """Pitch from the horizontal, positive with the toes down."""
    tilt_rad_s: float = 0.0
    roll_rad: float = 0.0
    """Positive with the left edge up."""
    yaw_rad: float = 0.0
    """Positive with the toes to the left."""
    forward_m: float = 0.0
    left_m: float = 0.0
    up_m: float = 0.0
    """Displacement from the initial position."""
    force_n: float = 0.0
    """Vertical ground reaction."""
    shear_n: float = 0.0
    """Forward ground reaction."""
    cop_m: float = 0.0
    cop_left_m: float = 0.0
    """Centre of pressure, from the foot's position; 0 without contact."""


TRUNK_COLUMNS = slice(0, len(TrunkState._fields))
FOOT_COLUMNS = tuple(
    slice(start, start + len(SoleContact._fields))
    for start in (TRUNK_COLUMNS.stop, TRUNK_COLUMNS.stop + len(SoleContact._fields))
)
"""The columns of the left and of the right foot in a row."""
STANCE_COLUMNS = FOOT_COLUMNS[-1].stop
STANCE_NAMES = (
    *(name if name.startswith("com_") else f"trunk_{name}" for name in TrunkState._fields),
    *(f"{side}_foot_{name}" for side in ("left", "right") for name in SoleContact._fields),
)
"""The name of each column."""


class Stance(NamedTuple):
    """The trunk and both feet at the start of a tick."""

    trunk: TrunkState
    left: SoleContact
    right: SoleContact

    @classmethod
    def from_row(cls, row: Sequence[float]) -> Self:
        """Convert a row of `STANCE_COLUMNS` numbers."""
        left, right = (SoleContact._make(row[columns]) for columns in FOOT_COLUMNS)
        return cls(TrunkState._make(row[TRUNK_COLUMNS]), left, right)

    @property
    def row(self) -> tuple[float, ...]:
        """All numbers, in the order of the fields."""
        return (*self.trunk, *self.left, *self.right)
