"""The rule that decides from three quarters of a stretch whether a motion settles."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.metrics.posture.indices import samples
from decmesh.metrics.posture.settling import Sway, final_sway, is_noisy
from decmesh.metrics.posture.steady_stretches import disturbance_times_s
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.events import Push, Tilt
from protocol.robot.stimuli import RaisedCosine, Sines


def sway(*joints_deg, duration_s=30.0, **options):
    return Sway(np.radians(np.transpose(joints_deg)), duration_s, **options)


@pytest.mark.parametrize(
    ("quarters_deg", "duration_s", "settled", "rising"),
    [
        ((1.0, 0.5, 0.1), 30, True, False),
        ((1.0, 0.5, 0.2), 30, False, False),
        ((40.0, 10.0, 3.0), 30, False, False),
        ((1.0, 0.9, 0.1), 30, True, False),
        ((1.0, 0.9, 0.1), 90, False, False),
        ((1.0, 1.2, 0.9), 90, False, False),
        ((1.0, 1.2, 0.9), 170, True, False),
        ((3.0, 3.0, 3.0), 170, False, False),
        ((1.0, 1.2, 1.5), 170, False, True),
        ((0.2, 0.1, 0.5), 170, False, True),
        ((0.1, 1.3, 1.3), 330, False, True),
        ((1e-5, 3e-5, 1.5e-5), 30, True, False),
        ((1e-6, 5e-6, 2e-5), 30, False, False),
        ((1e-12, 1e-11, 1e-10), 30, True, False),
    ],
)
def test_a_sway_settles_if_it_dies_out_or_stays_level(quarters_deg, duration_s, settled, rising):
    found = sway(quarters_deg, duration_s=duration_s)
    assert (found.has_settled, found.is_rising) == (settled, rising)


def test_a_transient_of_one_joint_does_not_hide_the_growth_of_another():
    found = sway((8.0, 2.0, 0.5), (0.01, 0.02, 0.04))
    assert (found.has_settled, found.is_rising) == (False, True)


@pytest.mark.parametrize(
    ("other_deg", "expected"), [((7e-5, 1.3e-4, 2.4e-4), False), ((1e-4, 4e-4, 1.6e-3), True)]
)
def test_in_the_end_a_small_motion_must_grow_fast_to_count(other_deg, expected):
    """After a sideways push, the creep of the feet makes the lean of `biped` wander."""
    assert sway((0.17, 0.1, 0.05), other_deg, duration_s=330).keeps_rising == expected


def test_noise_must_rise_further_to_count():
    assert sway((1.0, 1.2, 1.4), duration_s=170, is_noisy=True).has_settled


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        ("sensors.encoder_bits=12", True),
        ("sensors.imu_noise_deg_per_sqrt_hz=0.01", True),
        ("actuator.torque_step_nm=0.1", True),
        ("passive.friction_nm=0.5", True),
        ("sensors.encoder_offset_deg=1", False),
        ("actuator.lag_ms=2", False),
    ],
)
def test_only_noise_quantisation_and_friction_make_a_robot_noisy(setting, expected):
    assert is_noisy(load("paper", [f"board.hip.{setting}"])) == expected


@pytest.fixture(scope="module")
def run():
    return simulated(load("paper", ["run.duration_s=20", "run.tick_ms=2"]))


def with_events(run, *events, **options):
    return final_sway(replace(run, events=list(events)), samples(run), **options)


@pytest.mark.slow
def test_a_late_disturbance_leaves_only_an_earlier_stretch(run):
    push = 9000, Push(2, 50.0, 50)
    assert with_events(run, push) is None
    assert with_events(run, push, may_precede=True).duration_s == 18.0


@pytest.mark.slow
def test_a_stimulus_that_holds_its_value_drives_nothing(run):
    assert with_events(run, (0, Tilt(0.01, Sines((0.5,), (), 100.0, 1.0, 0)))).is_driven
    assert not with_events(run, (0, Tilt(0.01, RaisedCosine(1.0, 100.0)))).is_driven


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sample", "cuts_s"), [("2, 0.01", []), ("0, 1", [0.1, 0.2]), ("25, 0", [0.1, 0.2])]
)
def test_only_the_outages_of_a_trace_are_disturbances(sample, cuts_s):
    trace = f"link.trace=[[0, 0, 0], [0.1, {sample}], [0.2, 0, 0], [1, 0, 0]]"
    traced = simulated(load("paper", ["run.duration_s=0.3", trace]))
    assert disturbance_times_s(traced) == pytest.approx([0.0, *cuts_s, 0.3])
