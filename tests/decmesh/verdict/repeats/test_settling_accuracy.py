"""The verdicts on robots near their limit of stability agree with much longer runs.

`DECMESH_SETTLING_SEEDS` sets the number of robots. The long run is judged by its size alone.
"""

import os
from random import Random

import numpy as np
import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy

pytestmark = [pytest.mark.slow, pytest.mark.sampling]

ROBOTS = int(os.environ.get("DECMESH_SETTLING_SEEDS", "8"))
LONG_S, CALM_DEG, UNSTABLE_DEG = 500, 0.01, 6.0
ALLOWED = "sole-exceeded", "chatter", "failed-elections"


def marginal_robot(seed):
    random = Random(seed)
    conditions = [
        "link.loss=0",
        "link.loss=0.05",
        "link.trace=[[0, 0, 0], [1, 0, 0.001], [2, 0, 0]]",
    ]
    return [
        "run.tick_ms=2",
        f"run.seed={seed}",
        "board.*.initial_deg=0",
        f"board.ankle.initial_deg={-(10 ** random.uniform(-1.7, 0.0)):.3f}",
        f"board.ankle.servo.ki_per_s={random.uniform(1.5, 2.6):.3f}",
        conditions[seed % len(conditions)],
    ]


def outcome(settings):
    """Return `settles` or `unstable`; None for a sway that comes and goes."""
    run = simulated(load("paper", [*settings, f"run.duration_s={LONG_S}"]))
    parts = np.array_split(np.degrees(run.angles_rad[::20]), 10)[4:]
    sways_deg = [np.ptp(part, axis=0).max() for part in parts]
    if run.ending != "complete" or min(sways_deg) > UNSTABLE_DEG:
        return "unstable"
    return "settles" if max(sways_deg) < CALM_DEG else None


def test_robots_pass_if_and_only_if_a_long_run_settles():
    statuses = {"settles": set(), "unstable": set(), None: set()}
    for settings in map(marginal_robot, range(ROBOTS)):
        run = simulated(load("paper", settings))
        analysis = RunAnalysis(run, follow_up=FollowUpPolicy.TEST, allow=ALLOWED)
        statuses[outcome(settings)].add(analysis.status)
    assert statuses["settles"] == {"pass"}
    assert statuses["unstable"] - {"inconclusive"} == {"fail"}
