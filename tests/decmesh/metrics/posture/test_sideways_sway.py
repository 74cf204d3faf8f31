"""A sideways sway gives a warning if it grows, and only then."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.metrics.posture.indices import samples
from decmesh.metrics.posture.sideways_sway import growing_sideways_sway
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from plant_server.body.stance import TrunkState
from tests.decmesh.tuning.random_bipeds import bent

pytest.importorskip("mujoco")
pytestmark = pytest.mark.slow


def unbalanced(knee_deg, duration_s):
    settings = [*bent(knee_deg), "body.sideways_gain=0", f"run.duration_s={duration_s}"]
    return simulated(load("biped", settings))


@pytest.fixture(scope="module")
def run():
    return unbalanced(33, 10)


def grows(run, left_m):
    stance = run.stance.copy()
    stance[:, TrunkState._fields.index("com_y_m")] = left_m(np.arange(len(stance)) * run.tick_s)
    return growing_sideways_sway(replace(run, stance=stance), samples(run)) is not None


def test_the_warning_comes_before_the_fall(run):
    (verdict,) = RunAnalysis(run).verdicts
    assert verdict.kind == "growing-sway"
    assert verdict.message.startswith("the sideways sway grew")


def test_a_follow_up_finds_a_slow_growth():
    analysis = RunAnalysis(unbalanced(29.5, 1), follow_up=FollowUpPolicy.TEST)
    assert "the sideways sway grew" in analysis.late_reason.message


@pytest.mark.parametrize("period_s", [0.3, 1.0, 3.0, 6.0])
@pytest.mark.parametrize("rate_per_s", [-0.3, 0.0, 0.3])
def test_an_oscillation_counts_if_it_grows(run, period_s, rate_per_s):
    for phase in np.linspace(0.0, np.pi, 8):

        def left_m(t, phase=phase):
            return 0.01 * np.exp(rate_per_s * (t - 5)) * np.sin(2 * np.pi * t / period_s + phase)

        assert grows(run, left_m) == (rate_per_s > 0.0)


def test_a_lean_counts_if_it_accelerates(run):
    assert grows(run, lambda t: 0.02 * np.exp(0.5 * (t - 10)))
    assert not grows(run, lambda t: 0.04 * (1 - np.exp(-0.2 * t)))
