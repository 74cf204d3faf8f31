"""Plans for the goals of two legs with bent knees."""

from functools import cache
from math import cos, degrees, radians, sin, sqrt
from random import Random

import numpy as np
from scipy.optimize import brentq

from decmesh.recording.trajectory import simulated
from plant_server.body.stance import STANCE_NAMES
from protocol.robot.hardware import GRAVITY_M_S2
from tests.module_agent.firmware.failsafe.runs import event, sensor
from tests.module_agent.firmware.failsafe.two_leg_plans import STANDS, Plan, outcome_of, scenario_of

PUSH_AT_S, PUSH_S, CAPTURE_SHARE = 1.0, 0.1, 0.1
SQUAT_DEG, SQUAT_S, SQUAT_STEPS = 40.0, 2.0, 20
STOP_CLEARANCE_DEG = 2.0
SWAY_TICKS, DECAYED_SHARE = 2000, 0.5
FAULTS = (
    "left_ankle-left_knee",
    "left_knee-left_hip",
    "left_hip.imu",
    "left_ankle-right_ankle",
    "right_ankle-right_knee",
    "right_knee-right_hip",
    "right_hip.imu",
)


@cache
def _robot(source):
    return scenario_of(Plan(source, bow_deg=(0.0, 0.0, 0.0)))


def _pose_deg(source, bend_deg):
    """Return the orientations of the segments that put the centre of mass above the ankles."""
    boards = _robot(source).boards[:3]

    def angles_rad(shank_rad):
        return shank_rad, shank_rad - radians(bend_deg), boards[2].reference_rad

    def moment_kg_m(shank_rad):
        moment = joint_m = 0.0
        for link, rad in zip((board.link for board in boards), angles_rad(shank_rad), strict=True):
            moment += link.mass_kg * (
                joint_m + link.com_m * sin(rad) + link.com_forward_m * cos(rad)
            )
            joint_m += link.length_m * sin(rad)
        return moment

    return [round(degrees(rad), 3) for rad in angles_rad(brentq(moment_kg_m, -1.0, 1.0))]


def reachable_deg(source, bend_deg):
    """Return the nearest bend, in whole degrees, at which all joints are clear of their stops."""

    def is_clear(bend):
        shank, thigh, trunk = _pose_deg(source, bend)
        joints = zip(_robot(source).boards, (shank, thigh - shank, trunk - thigh), strict=False)
        return all(
            min(deg - degrees(board.stops.low_rad), degrees(board.stops.high_rad) - deg)
            >= STOP_CLEARANCE_DEG
            for board, deg in joints
            if board.stops is not None
        )

    return next(filter(is_clear, sorted(range(90), key=lambda bend: abs(bend - bend_deg))))


def bent(source, bend_deg, events=(), duration_s=10.0, *, typical=False):
    """Return a plan that starts at rest in the bent posture, with the file's gains."""
    bend_deg = reachable_deg(source, bend_deg)
    pose = zip(("ankle", "knee", "hip"), _pose_deg(source, bend_deg), strict=True)
    settings = [f"board.{joint}.initial_deg={deg}" for joint, deg in pose]
    settings.append(f"board.knee.reference_deg={-bend_deg}")
    return Plan(source, typical, tuple(events), duration_s, tuple(settings))


def sideways_push(source, share=CAPTURE_SHARE):
    """Return a push with a share of the capture limit, m d sqrt(g / h), on straight legs."""
    body = _robot(source).body
    mass_kg = sum(part.mass_kg for part in body.parts)
    height_m = sum(part.mass_kg * part.com_m[2] for part in body.parts) / mass_kg
    edge_m = body.legs[0].sole_left_m + 0.5 * body.legs[0].sole_width_m
    force_n = share * mass_kg * edge_m * sqrt(GRAVITY_M_S2 / height_m) / PUSH_S
    return event("push", PUSH_AT_S, PUSH_S, segment="trunk", force_n=force_n, direction_deg=90)


def pushed(source, bend_deg, *, typical, follow_up_s=30.0):
    return bent(source, bend_deg, [sideways_push(source)], PUSH_AT_S + follow_up_s, typical=typical)


def push_outcome(plan):
    """Return the outcome, and the range of the sway in mm, just after the push and at the end."""
    scenario = scenario_of(plan)
    run = simulated(scenario)
    result = outcome_of(scenario, run)
    if result.verdict != STANDS:
        return result, ()
    left_mm = 1e3 * run.stance[round(1e3 * PUSH_AT_S) :, STANCE_NAMES.index("com_y_m")]
    first_mm, last_mm = float(np.ptp(left_mm[:SWAY_TICKS])), float(np.ptp(left_mm[-SWAY_TICKS:]))
    if last_mm > DECAYED_SHARE * first_mm:
        result = result._replace(verdict="sways")
    return result, (round(first_mm, 2), round(last_mm, 2))


def squat(source, *, typical, steps=SQUAT_STEPS):
    """Move the knees' reference down from 1 s and up from 7 s, in steps within `SQUAT_S`."""
    up_deg, down_deg = (-reachable_deg(source, bend) for bend in (0.0, SQUAT_DEG))
    events = [
        event(
            "reference",
            round(at_s + SQUAT_S * step / steps, 3),
            joint="knee",
            reference_deg=start + (end - start) * (step + 1) / steps,
        )
        for at_s, start, end in ((1.0, up_deg, down_deg), (7.0, down_deg, up_deg))
        for step in range(steps)
    ]
    return bent(source, 0.0, events, 14.0, typical=typical)


def faulted(source, target, seed, *, typical, follow_up_s=20.0):
    """Cut a link for good, or turn an IMU off for 1 s, within the first 2 s at `SQUAT_DEG`."""
    at_s = Random(f"{target} {seed} {typical}").randrange(2000) / 1e3
    is_imu = target.endswith(".imu")
    fault = sensor(target, "off", at_s, 1.0) if is_imu else event("cut", at_s, link=target)
    return bent(source, SQUAT_DEG, [fault], round(at_s + follow_up_s, 3), typical=typical)
