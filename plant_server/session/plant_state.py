"""The plant's own state, as it is handed to the native tick loop and back."""

from typing import NamedTuple


class PlantProgress(NamedTuple):
    """The position of the plant in its run."""

    tick: int
    tipping: bool
    is_open: bool
    """Whether the boards have replied in that tick, and only the step of the body remains."""
    impact_j_min: float
    """Smaller impacts are not recorded."""


class JointState(NamedTuple):
    """The plant's view of one joint and its board."""

    completed_tick: int
    driven: bool
    mode_change_states: int
    """Bit s is set if the joint changes its mode when its board reports the state s."""
