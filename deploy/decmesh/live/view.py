"""What the page shows of a robot at one moment, whether it runs or was recorded.

Rule 1: these classes are the page's JSON, field by field. A number that is none becomes null.
Rule 2: positions are in metres, forward and up from where the ankle was at first; angles are in
        degrees, for people read them.
"""

import numpy as np
from msgspec import Struct

from decmesh.recording.posture import sole_ends_m
from plant_server.body.foot_state import FootState
from protocol.robot.hardware import FootSpec
from protocol.robot.states import State

PointM = tuple[float, float]
STATES = {state.name.lower(): int(state) for state in State}
"""What a view calls the states of boards; `absent` is none of them."""
EVENT, TROUBLE, ELECTION = "event", "trouble", "election"
"""Kinds of events."""


class SegmentView(Struct, frozen=True):
    """A link of the body."""

    name: str
    start_m: PointM
    """Its joint."""
    end_m: PointM


class FootView(Struct, frozen=True):
    """A free foot."""

    heel_m: PointM
    toes_m: PointM
    pivot_m: PointM
    """The point about which the support tilts."""


def foot_view(sole: FootSpec, foot: FootState, translation_m: float) -> FootView:
    """Place a sole in space, above a support that has moved forward by `translation_m`."""
    ends_m = sole_ends_m(sole, np.array([foot.tilt_rad]))[0] + [foot.forward_m, foot.up_m]
    heel_m, toes_m = map(tuple, ends_m.tolist())
    return FootView(heel_m, toes_m, (translation_m, 0.0))


class RoundView(Struct, frozen=True):
    """What a board knew after a round of an election."""

    round: int
    joint: str
    """The candidate: whose error was the largest that it knew."""
    error_deg: float | None


class BoardView(Struct, frozen=True):
    """A joint and its board."""

    joint: str
    state: str
    """`protocol.robot.states.State` in lower case, or `absent`."""
    enabled: bool
    torque_nm: float | None
    controlled_deg: float | None
    reference_deg: float
    epoch: int | None
    """The election that it is in."""
    rounds: list[RoundView]
    """Round by round; the first is its own error, with which it went into the election."""
    notes: list[str]
    """What is wrong with it, in words."""


class LinkView(Struct, frozen=True):
    """A directed link between two boards."""

    sender: str
    receiver: str
    look: str
    """`flowing`, `lossy` or `cut`."""
    faults: str
    """In words; empty: none."""


class RobotView(Struct, frozen=True):
    """A robot at one moment."""

    tick: int
    time_s: float
    segments: list[SegmentView]
    com_m: PointM
    tilt_deg: float
    """Of the support."""
    boards: list[BoardView]
    links: list[LinkView]
    notes: list[str]
    """What somebody is to know at once, such as who is waited for."""
    held: bool = False
    pace: float | None = None
    foot: FootView | None = None
    """None if the foot is fixed to the support."""


class Curves(Struct, frozen=True):
    """A plot over time."""

    title: str
    unit: str
    names: list[str]
    """Of its lines."""


class EventView(Struct, frozen=True):
    """Something that happened."""

    tick: int
    words: str
    kind: str = EVENT
    """`trouble`: nobody has ordered it; `election`: one that did not elect one board."""
