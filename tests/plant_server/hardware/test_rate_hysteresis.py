"""A holder's rate estimate ignores an encoder that toggles between two counts."""

import numpy as np
import pytest

from decmesh.metrics.posture.chatter import chatter
from decmesh.prediction.loop.parts import with_parts
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from plant_server.hardware.sensors import Differentiator
from plant_server.session.config import plant_config
from tests.decmesh.tuning.random_bipeds import bent


def test_only_the_first_count_after_a_reversal_is_ignored():
    estimate = Differentiator(tick_s=1.0, filter_s=0.0, hysteresis_rad=1.0)
    counts = [0, 1, 2, 3, 2, 3, 2, 1, -2]
    rates = [estimate.rate_rad_s(tick, count) for tick, count in enumerate(counts)]
    assert rates == [0, 0.5, 1, 1, 0, 0, 0, -1, -3]


def typical_run(*settings):
    return simulated(with_parts(load("biped", ["run.duration_s=4", *settings]), "typical"))


@pytest.mark.slow
def test_the_hysteresis_prevents_a_limit_cycle_of_the_holders(monkeypatch):
    push = 'event=[{at_s=0,do="push",segment="trunk",force_n=1,direction_deg=90,duration_s=4}]'
    filtered = typical_run(*bent(20), push)
    monkeypatch.setattr(
        "decmesh.launch.twin.plant_config",
        lambda scenario: plant_config(scenario)._replace(rate_hysteresis=()),
    )
    plain = typical_run(*bent(20), push)
    hip_roll = plain.joints.index("left_hip_roll")
    plain_nm, filtered_nm = (
        np.abs(np.diff(run.torques_nm[:, hip_roll])).sum() for run in (plain, filtered)
    )
    assert filtered_nm < 0.25 * plain_nm
    assert chatter(filtered) == []


@pytest.mark.slow
def test_an_unstable_holder_still_chatters():
    run = typical_run("board.hip_roll.servo.kd_nm_s_rad=400", "run.duration_s=2")
    assert "left_hip_roll" in [each.joint for each in chatter(run)]
