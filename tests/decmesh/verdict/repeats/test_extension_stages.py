"""The rules of the extension, on given evidence of each stage. Real robots rarely reach these."""

from types import SimpleNamespace

import numpy as np
import pytest

from decmesh.metrics.posture.settling import Sway
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.kinds import RunWarning
from decmesh.verdict.repeats import driven_motion, extension
from plant_server.session.record import COMPLETE
from tests.decmesh import recordings

GROWTH = RunWarning("growing-sway", "the sway grew")
TIMES_S = np.arange(0, 80, 0.05)
STEADY_RAD, RUNAWAY_RAD = 0 * TIMES_S, 1e-3 * np.exp(TIMES_S / 25)


def calm_run():
    return recordings.run("paper", "run.duration_s=0.1")


def sway(*quarters_deg, creep_deg=0):
    return Sway(np.radians(quarters_deg)[:, None], 80.0, creep_rad=np.radians(creep_deg))


def test_a_small_growth_is_withdrawn_if_the_longer_run_does_not_show_it(monkeypatch):
    monkeypatch.setattr(extension, "final_sway", lambda *_, **__: sway(1, 0.1, 0.01))
    run, first = calm_run(), FollowUp(20.0, (GROWTH,))
    found = extension.extended(first, run, lambda _: RunMetrics(run), [100], is_slow=False)
    assert found.problems == ()


@pytest.mark.parametrize(
    ("then", "problems"),
    [(sway(1, 1, 1), ()), (sway(1, 1.3, 1.6), (GROWTH,)), (sway(1, 1, 1, creep_deg=1), (GROWTH,))],
)
def test_a_slow_robot_has_one_stage_to_stop_after_a_movement(then, problems, monkeypatch):
    monkeypatch.setattr(extension, "late_problems", lambda _: (GROWTH,))
    monkeypatch.setattr(extension, "sway_warnings", lambda _: [GROWTH])
    monkeypatch.setattr(extension, "final_sway", lambda *_, **__: then)
    run, ends = recordings.run("computed-torque", "run.duration_s=0.1"), [100, 200, 300]
    found = extension.extended(FollowUp(20.0), run, lambda _: RunMetrics(run), ends, is_slow=True)
    assert found.problems == problems


@pytest.mark.parametrize(
    ("own_rad", "repeated_rad", "is_driven"),
    [
        (STEADY_RAD, STEADY_RAD, True),
        (RUNAWAY_RAD, RUNAWAY_RAD, True),
        (STEADY_RAD, RUNAWAY_RAD, True),
        (RUNAWAY_RAD, STEADY_RAD, False),
    ],
)
def test_a_runaway_accelerates_and_leaves_its_repeat(own_rad, repeated_rad, is_driven, monkeypatch):
    def swaying(mean_rad):
        angles_rad = np.tile(0.1 * np.sin(np.pi * TIMES_S) + mean_rad, (3, 1)).T
        scenario = calm_run().scenario
        motion = {"angles_rad": angles_rad, "torques_nm": -100 * angles_rad, "tick_s": 0.05}
        return SimpleNamespace(**motion, scenario=scenario, ending=COMPLETE, lost=())

    monkeypatch.setattr(driven_motion, "simulated_again", lambda *_: swaying(repeated_rad))
    run, states = swaying(own_rad), np.arange(len(TIMES_S))
    samples = SimpleNamespace(times_s=TIMES_S, states=states, orientations_rad=run.angles_rad)
    longer = SimpleNamespace(trajectory=run, samples=samples)
    assert driven_motion.is_driven(longer, sway(11, 11, 11), None) == is_driven
