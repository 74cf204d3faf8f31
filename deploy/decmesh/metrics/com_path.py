"""The shape of the way of the centre of mass: the paper's central claim is about it.

The paper says of the original controller that the centre of mass makes a "circular (overshooting)"
movement, and of the distributed one that its path is "rather described by straight lines". It
prints no numbers. These are ours. All but `forward_cm` are the same for a path that is turned or
moved, and for one that has more samples on it.

Rule: a path is points in a row, (S, 2), forward and up, joined by straight lines.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from decmesh.metrics.indices import samples
from decmesh.recording.changing_body import as_it_was
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import parts
from decmesh.tabular.columns import Floats, blocks, blockwise

CHORD_MIN = 1e-9
"""Of the path: what ends so close to its start has no chord."""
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


def com_path(trajectory: Trajectory) -> ComPath:
    """Measure the path of a run, while its state is finite."""
    found = samples(trajectory)
    points_m = as_it_was(trajectory, found.states, found.orientations_rad, com_m)
    return measured(blockwise(len(points_m), lambda block: CM_PER_M * points_m[block]))


def measured(points_cm: Floats) -> ComPath:
    """Measure any path."""
    return ComPath(
        max(float(part[:, 0].max()) for part in parts(points_cm)),
        enclosed(points_cm),
        path_over_chord(points_cm),
        largest_backtrack(points_cm),
    )


def enclosed(points: Floats) -> float:
    """Area of a path closed by its chord: |sum of x dy - y dx| / 2 (Green's theorem)."""
    pieces = ((piece - points[0]).T for piece in _pieces(points))
    return abs(sum(float(np.sum(x[:-1] * y[1:] - x[1:] * y[:-1])) for x, y in pieces)) / 2.0


def path_over_chord(points: Floats) -> float | None:
    """Length of a path by that of its chord."""
    chord, length = _chord(points), _length(points)
    return None if chord is None else length / float(np.hypot(*chord))


def largest_backtrack(points: Floats) -> float | None:
    """How far a path goes back at most, from the farthest point along its chord so far.

    A path that overshoots its end, along the chord, comes back and has that as backtrack.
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
    """From the start to the end; None if they are one."""
    chord: Floats = points[-1] - points[0]
    return chord if np.hypot(*chord) > CHORD_MIN * _length(points) else None


def _length(points: Floats) -> float:
    return sum(float(np.hypot(*np.diff(piece, axis=0).T).sum()) for piece in _pieces(points))


def _pieces(points: Floats) -> Iterator[Floats]:
    """Divide a path into pieces, each of which ends at the first point of the next."""
    return (points[block.start : block.stop + 1] for block in blocks(len(points)))
