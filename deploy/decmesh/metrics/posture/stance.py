"""The feet and the balance of a robot with two legs.

A foot has failed when it tilts by `TILT_MAX_RAD` in any direction, or shifts by `SHIFT_MAX_M`. Its
shift combines the largest horizontal displacement of a corner of its sole, which includes turning,
with the height of its lowest corner. Smaller motions and an uneven load on the feet are normal.

A run can end while the body topples: its capture point is outside the support polygon, and it still
moves that way.
"""

from math import degrees, radians, sqrt
from typing import NamedTuple

import numpy as np

from decmesh.metrics.posture.ground_reaction import Points
from decmesh.metrics.posture.toppling import PRESSING_SHARE, RESTING_M_S
from decmesh.recording.legs import sole_column
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats, Integers
from plant_server.body.stance import TrunkState
from plant_server.session.record import COMPLETE
from protocol.robot.biped import ANKLES, SIDES
from protocol.robot.events import Disturbance, Push
from protocol.robot.hardware import GRAVITY_M_S2

TILT_MAX_RAD, SHIFT_MAX_M = radians(5.0), 0.02
WINDOW_S = 0.05
"""Final rates are averaged over this time."""
DIRECTIONS = {"forward": 1.0, "backward": -1.0, "to the left": 1j, "to the right": -1j}
"""Points on the floor are complex numbers: forward + i left."""


class FootMotion(NamedTuple):
    """The motion of one foot from its initial pose."""

    tilt_deg: float
    """Largest angle between the sole and the floor, in any direction. 5° is a failure."""
    shift_cm: float
    """Largest displacement of the sole by sliding, turning or lifting. 2 cm is a failure."""
    tilted_tick: int | None
    """First tick with a tilt of 5°; None if there is none."""
    shifted_tick: int | None
    """First tick with a shift of 2 cm; None if there is none."""
    load_share: float | None
    """The foot's share of the vertical ground reaction over the run; None without any."""


class Topple(NamedTuple):
    """A fall that has become inevitable when the run ends."""

    direction: str
    beyond_m: float
    """The distance of the capture point from the support polygon, in that direction."""


def foot_motion(run: Trajectory, leg: int) -> FootMotion:
    """Measure one foot; 0 is the left one. Non-finite states are ignored."""
    largest, first_ticks = np.zeros(2), list[int | None]((None, None))
    forces_n = np.zeros(len(SIDES))
    for part in run.blocks():
        shares = np.nan_to_num(limit_shares(part, leg), nan=0.0)
        largest = np.maximum(largest, shares.max(axis=1))
        for kind, failed in enumerate(shares >= 1.0):
            if first_ticks[kind] is None and failed.any():
                first_ticks[kind] = part.start_tick + int(failed.argmax())
        forces_n += [np.nansum(sole_column(part, foot, "force_n")[1:]) for foot in (0, 1)]
    tilt, shift = largest.tolist()
    load_share = float(forces_n[leg] / forces_n.sum()) if forces_n.sum() > 0.0 else None
    tilt_deg, shift_cm = degrees(tilt * TILT_MAX_RAD), 100.0 * shift * SHIFT_MAX_M
    return FootMotion(tilt_deg, shift_cm, first_ticks[0], first_ticks[1], load_share)


def limit_shares(run: Trajectory, leg: int) -> Floats:
    """Return a foot's tilt and shift as shares of their limits, (2, T + 1)."""
    pitch, roll, yaw, forward_m, left_m, up_m = (
        sole_column(run, leg, name).copy()
        for name in ("tilt_rad", "roll_rad", "yaw_rad", "forward_m", "left_m", "up_m")
    )
    corners_m = _corners_m(run, leg)[:, None]  # NumPy reduces long rows much faster than short.
    with np.errstate(invalid="ignore", over="ignore"):
        tilt_rad = np.arccos(np.cos(pitch) * np.cos(roll))
        slid_m = np.abs(forward_m + 1j * left_m + corners_m * (np.exp(1j * yaw) - 1.0))
        heights_m = up_m - corners_m.real * np.sin(pitch) + corners_m.imag * np.sin(roll)
        shift_m = np.hypot(slid_m.max(axis=0), np.maximum(heights_m.min(axis=0), 0.0))
    return np.array([tilt_rad / TILT_MAX_RAD, shift_m / SHIFT_MAX_M])


def topple(run: Trajectory) -> Topple | None:
    """Return the direction in which the body is toppling at the end, if it is."""
    if (last := _final_window(run)) is None:
        return None
    com_m = com_position_m(last)[[0, -1]]
    (before_m, now_m), height_m = com_m[:, 0] + 1j * com_m[:, 1], com_m[1, 2]
    if not height_m > 0.0:
        return None
    speed_m_s = (now_m - before_m) / (last.ticks * run.tick_s)
    capture_m = now_m + speed_m_s * sqrt(height_m / GRAVITY_M_S2)
    feet_m = [_position_m(last, leg) for leg in range(len(SIDES))]
    corners_m = np.hstack([at_m[-1] + _corners_m(run, leg) for leg, at_m in enumerate(feet_m)])
    found = []
    for name, direction in DIRECTIONS.items():
        edge_m = (corners_m / direction).real.max()
        beyond_m = float((capture_m / direction).real - edge_m)
        moves = (speed_m_s / direction).real >= RESTING_M_S
        if beyond_m > 0.0 and moves and not _leans_on_push(last, direction, edge_m):
            found.append(Topple(name, beyond_m))
    return max(found, key=lambda entry: entry.beyond_m, default=None)


def com_position_m(run: Trajectory, rows: Integers | slice = np.s_[:]) -> Floats:
    """Return the centre of mass, forward, left and up from the middle of the ankles, (T + 1, 3)."""
    assert run.stance is not None
    first = TrunkState._fields.index("com_x_m")
    position_m: Floats = run.stance[rows, first : first + 3] - _ankles_m(run).mean(axis=0)
    return position_m


def sideways_cm(run: Trajectory) -> float:
    """Return the largest sideways distance of the centre of mass from the middle of the ankles."""
    distances_m = (np.abs(com_position_m(part)[:, 1]) for part in run.blocks())
    return 100.0 * max(float(part[np.isfinite(part)].max(initial=0.0)) for part in distances_m)


def sideways_lean_rad(run: Trajectory, rows: Integers) -> Floats:
    """Return the angle by which the centre of mass leans left of the middle of the ankles."""
    _, left_m, up_m = com_position_m(run, rows).T
    lean_rad: Floats = np.arctan2(left_m, up_m)
    return lean_rad


def trunk_tilt_rad(run: Trajectory, rows: Integers) -> Floats:
    """Return the angle of the trunk from the vertical, in any direction."""
    assert run.stance is not None
    x, y = (run.stance[rows, TrunkState._fields.index(f"quaternion_{axis}")] for axis in "xy")
    tilt_rad: Floats = 2.0 * np.arcsin(np.minimum(np.hypot(x, y), 1.0))
    return tilt_rad


def _final_window(run: Trajectory) -> Trajectory | None:
    ticks = min(run.ticks, max(1, round(WINDOW_S / run.tick_s)))
    if run.ending != COMPLETE or ticks * run.tick_s < 0.5 * WINDOW_S:
        return None
    return run.rows(slice(run.ticks - ticks, run.ticks))


def _acts_after(load: Disturbance, ticks: int, run: Trajectory) -> bool:
    if isinstance(load, Push):
        return 0 < ticks <= load.ticks
    time_s = (ticks - 0.5) * run.tick_s
    return ticks > 0 and load.stimulus.at(time_s, run.scenario.run.math).value != 0.0


def _leans_on_push(last: Trajectory, direction: complex, edge_m: float) -> bool:
    """Return whether a push or wrench still acts, and the feet press on no edge of the polygon."""
    if not any(
        isinstance(event, Disturbance) and _acts_after(event, last.end_tick - tick, last)
        for tick, event in last.events
    ):
        return False
    moment_nm = force_n = 0.0
    for leg in range(len(SIDES)):
        cop_m = sole_column(last, leg, "cop_m") + 1j * sole_column(last, leg, "cop_left_m")
        forces_n = sole_column(last, leg, "force_n")
        moment_nm += float(((_position_m(last, leg) + cop_m) / direction).real @ forces_n)
        force_n += float(forces_n.sum())
    return moment_nm < PRESSING_SHARE * edge_m * force_n


def _ankles_m(run: Trajectory) -> Floats:
    """Return the ankles in the reference pose, above the middle lines of the soles, (2, 3)."""
    assert run.scenario.body is not None
    points_m = []
    for leg, ankle in zip(run.scenario.body.legs, ANKLES, strict=True):
        x_m, _, z_m = leg.hinge(run.joints[ankle]).anchor_m
        points_m.append((x_m, leg.sole_left_m, z_m))
    return np.array(points_m)


def _position_m(run: Trajectory, leg: int) -> Points:
    """Return a foot's position on the floor, from the middle of the ankles, (T + 1,)."""
    ankles_m = _ankles_m(run)
    x_m, y_m, _ = ankles_m[leg] - ankles_m.mean(axis=0)
    position_m: Points = sole_column(run, leg, "forward_m") + 1j * sole_column(run, leg, "left_m")
    return position_m + complex(x_m, y_m)


def _corners_m(run: Trajectory, leg: int) -> Points:
    """Return the corners of a sole, from the foot's position, (4,)."""
    body, sole = run.scenario.body, run.scenario.boards[ANKLES[leg]].foot
    assert body is not None
    assert sole is not None
    half_m = 0.5 * body.legs[leg].sole_width_m
    return np.array(
        [complex(x, y) for x in (sole.ahead_m, -sole.behind_m) for y in (half_m, -half_m)]
    )
