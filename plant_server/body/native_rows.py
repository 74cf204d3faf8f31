"""The rows of the tables that a body shares with C. Each has the fields of a struct in `c/`."""

from math import inf
from typing import NamedTuple


class SegmentRow(NamedTuple):
    """`segment_t`. C caches the segment's latest orientation in the last three fields."""

    parent: int
    mass_kg: float
    length_m: float
    com_m: float
    inertia_kg_m2: float
    com_forward_m: float
    armature_kg_m2: float
    moment_kg_m: float
    ahead_kg_m: float
    solver_inertia_kg_m2: float
    theta: float = 0.0
    sine: float = 0.0
    cosine: float = 1.0


class Status(NamedTuple):
    """`status_t`."""

    foot_force_n: float
    foot_cop_m: float
    fallen: bool
    diverged: bool
    tipping: bool
    impact_count: int
    contact_count: int


class JointRow(NamedTuple):
    """`joint_t`."""

    is_passive: bool
    has_spring: bool
    has_stops: bool = False
    stuck: bool = False
    low_rad: float = -inf
    high_rad: float = inf
    pressed: float = 0.0
    friction_nm: float = 0.0


class PushRow(NamedTuple):
    """`push_t`."""

    segment: int
    force_n: float
    remaining_ticks: int
    left_n: float


class WrenchRow(NamedTuple):
    """`wrench_t`."""

    segment: int
    at_m: float
    forward_n: float
    up_n: float
    moment_nm: float
    waveform: int
    elapsed_ticks: int
    finished: bool = False


class DriveRow(NamedTuple):
    """`drive_t`."""

    first_tick: int
    size: float
    waveform: int


class History(NamedTuple):
    """`history_t`: the values that the built-in engine keeps from earlier ticks."""

    ticks: int
    has_momentum: bool
    momentum_kg_m_s: float
    rise_m_s: float
    ankle_nm: float
    ankle_impulse_nms: float


class EnergyRow(NamedTuple):
    """`energy_balance_t`."""

    minimum_j: float
    work_j: float
    turnover_j: float


class ImpactRow(NamedTuple):
    """`impact_t`."""

    joint: int
    lost_j: float


class AnkleRow(NamedTuple):
    """`ankle_t`."""

    ahead_m: float
    behind_m: float
    loaded: bool
    forward_m_s2: float
    up_m_s2: float


class LoadShare(NamedTuple):
    """`load_share_t`: a rigid part's share of its segment's mass, and so of a push on it."""

    segment: int
    wrench_row: int
    share: float


class SegmentFrame(NamedTuple):
    """`segment_frame_t`: the rigid part that takes a segment's wrenches.

    The coordinates are those of the segment's joint, from the part's centre of mass.
    """

    wrench_row: int
    x_m: float
    y_m: float
    z_m: float


class FreeJointRow(NamedTuple):
    """`free_joint_t`."""

    coordinate: int
    wrench_row: int
    rad: float
    rad_s: float
    rad_s2: float
