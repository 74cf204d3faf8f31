"""Shape of the centre-of-mass path, the subject of the paper's central claim.

According to the paper, the centre of mass makes a "circular (overshooting)" movement with the
original controller, and its path is "rather described by straight lines" with the distributed one.
The paper gives no numbers, so the measures here are specific to decmesh. All except `forward_cm`
are invariant under rotation, translation and additional samples along the path.

A path is an array of points, (S, 2), forward and up, joined by straight lines.
"""

from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np

from decmesh.metrics.posture.indices import Samples
from decmesh.metrics.posture.stance import com_position_m
from decmesh.recording.changing_body import measure_body
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import parts
from decmesh.tabular.columns import Floats, blocks, blockwise

CHORD_MIN = 1e-9
"""Fraction of the path length. A path that ends this close to its start is closed and has no chord.
"""
CM_PER_M = 100.0


class ComPath(NamedTuple):
    """Shape of the centre-of-mass path in the sagittal plane, sampled at 100 Hz."""

    forward_cm: float
    """Maximum distance forward of the ankle."""
    enclosed_cm2: float
    """Area between the path and its chord (the straight line from start to end). Clockwise and
    anticlockwise loops cancel."""
    path_over_chord: float | None
    """Path length divided by chord length: 1 for a straight path, None for a closed one."""
    backtrack_cm: float | None
    """Largest backward movement along the chord; None for a closed path."""


def com_path(trajectory: Trajectory, sampled: Samples) -> ComPath:
    """Measure the path of a run, up to its first non-finite state."""
    if trajectory.stance is None:
        points_m = measure_body(trajectory, sampled.states, sampled.orientations_rad, com_m)
    else:
        points_m = blockwise(len(sampled.states), partial(_sagittal_m, trajectory, sampled))
    return measure_path(blockwise(len(points_m), lambda block: CM_PER_M * points_m[block]))


def _sagittal_m(run: Trajectory, sampled: Samples, block: slice) -> Floats:
    """Return the recorded centre of mass of a robot with two legs in some samples, (S, 2)."""
    rows = sampled.states[block]
    return com_position_m(run.rows(slice(rows[0], rows[-1])))[rows - rows[0], ::2]


def measure_path(points_cm: Floats) -> ComPath:
    """Measure a path given in centimetres."""
    return ComPath(
        max(float(part[:, 0].max()) for part in parts(points_cm)),
        enclosed_area(points_cm),
        path_over_chord(points_cm),
        largest_backtrack(points_cm),
    )


def enclosed_area(points: Floats) -> float:
    """Return the area between a path and its chord: |sum of x dy - y dx| / 2 (Green's theorem)."""
    sections = ((section - points[0]).T for section in _sections(points))
    return abs(sum(float(np.sum(x[:-1] * y[1:] - x[1:] * y[:-1])) for x, y in sections)) / 2.0


def path_over_chord(points: Floats) -> float | None:
    """Return the path length divided by the chord length; None for a closed path."""
    chord, length = _chord(points), _length(points)
    return None if chord is None else length / float(np.hypot(*chord))


def largest_backtrack(points: Floats) -> float | None:
    """Return the largest retreat from the farthest point reached so far along the chord.

    Overshooting the end point and returning to it counts as backtrack. None for a closed path.
    """
    chord = _chord(points)
    if chord is None:
        return None
    farthest = backtrack = 0.0
    for part in parts(points):
        along = (part - points[0]) @ (chord / np.hypot(*chord))
        reached = np.maximum(np.maximum.accumulate(along), farthest)
        farthest, backtrack = reached[-1], max(backtrack, float((reached - along).max()))
    return backtrack


def _chord(points: Floats) -> Floats | None:
    """Return the vector from start to end; None for a closed path."""
    chord: Floats = points[-1] - points[0]
    return chord if np.hypot(*chord) > CHORD_MIN * _length(points) else None


def _length(points: Floats) -> float:
    return sum(float(np.hypot(*np.diff(section, axis=0).T).sum()) for section in _sections(points))


def _sections(points: Floats) -> Iterator[Floats]:
    """Split a path into sections, each of which ends at the first point of the next."""
    return (points[block.start : block.stop + 1] for block in blocks(len(points)))
