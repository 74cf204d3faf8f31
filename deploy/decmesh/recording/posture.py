"""Positions of the joints and the centre of mass, computed from the segment orientations."""

from collections.abc import Sequence

import numpy as np

from decmesh.tabular.columns import Floats
from protocol.robot.hardware import FootSpec
from protocol.robot.scenario import BoardSettings, structure_of


def joint_positions_m(boards: Sequence[BoardSettings], orientations_rad: Floats) -> Floats:
    """Return the positions of the lowest joint and of each segment's upper end, (S, N + 1, 2).

    Coordinates are forward and up from the lowest joint. Child segments start at the upper end.
    """
    return np.ascontiguousarray(_ends_m(boards, _directions(orientations_rad)).transpose(2, 0, 1))


def _ends_m(boards: Sequence[BoardSettings], directions: Floats) -> Floats:
    """Return `joint_positions_m` as (N + 1, 2, S)."""
    steps_m = [board.link.length_m * directions[i] for i, board in enumerate(boards)]
    ends_m = structure_of(boards).in_space(steps_m)
    return np.stack([np.zeros_like(ends_m[0]), *ends_m])


def com_m(boards: Sequence[BoardSettings], orientations_rad: Floats, joint: int = 0) -> Floats:
    """Return the centre of mass that a joint supports, relative to that joint, (S, 2)."""
    structure = structure_of(boards)
    carried = structure.carried(joint)
    masses_kg = np.array([boards[segment].link.mass_kg for segment in carried])
    coms_m = np.array([boards[segment].link.com_m for segment in carried])
    directions = _directions(orientations_rad)
    ends_m, directions = _ends_m(boards, directions), directions.take(carried, axis=0)
    lower_m = ends_m[[structure.parents[segment] + 1 for segment in carried]]
    if joint:
        lower_m = lower_m - lower_m[0]
    centres_m = lower_m + coms_m[:, None, None] * directions
    ahead_m = np.array([boards[segment].link.com_forward_m for segment in carried])
    if ahead_m.any():
        across = directions[:, ::-1] * [[1.0], [-1.0]]
        centres_m = centres_m + ahead_m[:, None, None] * across
    centre_m = (masses_kg[:, None, None] * centres_m).sum(axis=0) / masses_kg.sum()
    return np.ascontiguousarray(centre_m.T)


def sole_ends_m(sole: FootSpec, tilt_rad: Floats) -> Floats:
    """Return heel and toes relative to the ankle for each tilt of the foot, (S, 2, 2)."""
    forward = np.stack([np.cos(tilt_rad), -np.sin(tilt_rad)], axis=-1)
    return np.stack([-sole.behind_m * forward, sole.ahead_m * forward], axis=1)


def _directions(orientations_rad: Floats) -> Floats:
    """Return each segment's axis, (N, 2, S). NumPy is slow if the last dimension is short."""
    by_segment_rad = np.ascontiguousarray(orientations_rad.T)
    return np.stack([np.sin(by_segment_rad), np.cos(by_segment_rad)], axis=1)
