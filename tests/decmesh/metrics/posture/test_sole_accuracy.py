"""Near the limit of the sole, the verdict on a fixed foot agrees with the motion of a free foot.

`DECMESH_SOLE_SEEDS` sets the number of robots. Each gets one fault. Bisection finds the size at
which MuJoCo's free foot starts to move, and the runs that count are within 40 % of that size.
"""

import os
from collections import Counter
from functools import partial
from math import sqrt
from random import Random

import numpy as np
import pytest

from decmesh.bodies.anthropometry import bodies
from decmesh.bodies.anthropometry.scaling import scaled_scenario
from decmesh.metrics.posture.foot_margin import sole_of
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.rules.detection import detected_warnings

pytest.importorskip("mujoco")
pytestmark = [pytest.mark.slow, pytest.mark.sampling]

ROBOTS = int(os.environ.get("DECMESH_SOLE_SEEDS", "15"))
JOINTS = ["ankle", "knee", "hip"]
TILT_DEG, SLIP_SHARE = 0.2, 0.02
BISECTIONS, RUNS_PER_SIDE, SPREAD = 6, 2, 1.4


def outage(random, _weight_n):
    event = f'do="unplug", joint="{random.choice(JOINTS)}"'
    return (lambda time_s: f"{event}, duration_s={time_s:.3f}"), 0.005, 0.8


def cut(random, _weight_n):
    link = random.choice(["ankle-knee", "knee-ankle", "knee-hip", "hip-knee"])
    event = f'do="cut", link="{link}", one_way={random.choice(["true", "false"])}'
    return (lambda time_s: f"{event}, duration_s={time_s:.3f}"), 0.005, 0.8


def push(random, weight_n, segments=("shank", "thigh", "trunk"), times_s=(0.05, 0.3)):
    time_s, sign = random.uniform(*times_s), random.choice([-1, 1])
    event = f'do="push", segment="{random.choice(segments)}", duration_s={time_s:.3f}'
    return (lambda force_n: f"{event}, force_n={sign * force_n}"), weight_n / 100, 10 * weight_n


FAULTS = [
    outage,
    cut,
    push,
    partial(push, times_s=(0.003, 0.02)),  # An impact.
    partial(push, segments=["shank"], times_s=(0.01, 0.03)),  # A kick, which makes the foot slip.
]
"""Each returns the keys of an event as a function of its size, and the range of that size."""


def robot_file(stature_m, folder):
    """Return the file of a body with human proportions, and its weight."""
    mass_kg, source = 14.3 * stature_m**3, bodies.source_for(JOINTS)
    segments = bodies.body_segments(mass_kg, stature_m, JOINTS, source)
    file = folder / "robot.toml"
    file.write_text(
        scaled_scenario(segments, mass_kg=mass_kg, stature_m=stature_m, source=source)()
    )
    return str(file), 9.81 * mass_kg


def free_foot_moves(file, settings):
    run = simulated(load(file, [*settings, "run.engine=mujoco"]))
    sole = sole_of(run)
    return bool(
        run.ending != "complete"
        or np.degrees(np.abs(run.foot_column("tilt_rad")).max()) > TILT_DEG
        or np.abs(run.foot_column("slip_m")).max() > SLIP_SHARE * (sole.ahead_m + sole.behind_m)
    )


def fixed_foot_fails(file, settings):
    found = detected_warnings(RunMetrics(simulated(load(file, settings))))
    return any(verdict.kind in ("sole-exceeded", "fall") for verdict in found)


def runs_near_the_limit(seed, folder):
    """Yield a file and settings for each run; none if the fault has no limit in its range."""
    random = Random(seed)
    file, weight_n = robot_file(random.uniform(0.65, 1.85), folder)  # 4 to 90 kg.
    event, low, high = FAULTS[seed % len(FAULTS)](random, weight_n)
    mode, at_s = random.choice(["basic", "fail-operational"]), random.uniform(0.0, 0.4)

    def settings(size):
        events = f"event=[{{at_s={at_s:.3f}, {event(size)}}}]"
        return ["run.duration_s=2", f"failsafe.mode={mode}", events]

    if free_foot_moves(file, settings(low)) or not free_foot_moves(file, settings(high)):
        return
    for _ in range(BISECTIONS):
        middle = sqrt(low * high)
        low, high = (low, middle) if free_foot_moves(file, settings(middle)) else (middle, high)
    for _ in range(RUNS_PER_SIDE):
        yield file, settings(low / random.uniform(1.0, SPREAD))
        yield file, settings(high * random.uniform(1.0, SPREAD))


@pytest.mark.parametrize(("force_n", "slips"), [(800, False), (1500, True)])
def test_a_kick_that_would_make_the_foot_slip_fails(force_n, slips):
    kick = f'event=[{{at_s=0.1, do="push", segment="shank", force_n={force_n}, duration_s=0.02}}]'
    settings = ["run.duration_s=1.2", "board.*.initial_deg=0", kick]
    found = detected_warnings(RunMetrics(simulated(load("paper", settings))))
    assert [each.message.split(":")[0] for each in found] == ["the foot would slip"] * slips
    assert free_foot_moves("paper", settings) == slips


def test_a_small_robot_whose_torque_oscillates_beyond_its_heel_fails(tmp_path):
    """Its period is about 25 ms, so the oscillation nearly cancels out in the usual average."""
    file, _ = robot_file(0.665, tmp_path)
    event = 'event=[{at_s=0.274, do="cut", link="ankle-knee", duration_s=0.082}]'
    settings = ["run.duration_s=1", "failsafe.mode=basic", event]
    assert free_foot_moves(file, settings)
    assert fixed_foot_fails(file, settings)


def test_false_alarms_and_misses_are_rare(tmp_path):
    moved_and_failed = Counter(
        (free_foot_moves(*run), fixed_foot_fails(*run))
        for seed in range(ROBOTS)
        for run in runs_near_the_limit(seed, tmp_path)
    )
    false_alarms, misses = moved_and_failed[False, True], moved_and_failed[True, False]
    assert moved_and_failed.total() >= 2 * ROBOTS
    assert false_alarms < 0.1 * (false_alarms + moved_and_failed[False, False])
    assert misses < 0.1 * (misses + moved_and_failed[True, True])
