"""The direction from which all 3D pictures show a robot: from ahead on its left, slightly above."""

import numpy as np

from decmesh.tabular.columns import Floats

AZIMUTH_DEG, ELEVATION_DEG = 232.0, -12.0
"""The direction of view, as MuJoCo defines it."""


def projected_m(points_m: Floats) -> Floats:
    """Project points (..., 3) in parallel; return right, up and the distance from the viewer."""
    azimuth, elevation = np.radians([AZIMUTH_DEG, ELEVATION_DEG])
    level = np.array([np.cos(azimuth), np.sin(azimuth), 0.0])
    ahead = np.cos(elevation) * level + [0.0, 0.0, np.sin(elevation)]
    right = np.cross(level, [0.0, 0.0, 1.0])
    in_view_m: Floats = points_m @ np.array([right, np.cross(right, ahead), ahead]).T
    return in_view_m
