"""Chatter is found where torques chatter, and nowhere else."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from decmesh.metrics.chatter import chatter, chatter_line, turning_points
from decmesh.recording.trajectory import Trajectory
from decmesh.stability.gains import load_stiffness_nm_rad
from decmesh.tabular.columns import Floats
from tests.decmesh.recordings import run
from tests.decmesh.spools import SHORT
from tests.decmesh.stability.bodies import four_joints

TICK_S = 1e-3


@pytest.fixture(scope="module")
def quiet() -> Trajectory:
    return run("paper", "run.duration_s=3")


def with_hip(found: Trajectory, torque_nm: Floats) -> Trajectory:
    """The same run, had the hip's torque been another."""
    torques_nm = found.torques_nm.copy()
    torques_nm[:, 2] = torque_nm
    return replace(found, torques_nm=torques_nm)


@pytest.fixture(scope="module")
def times_s(quiet: Trajectory) -> Floats:
    return quiet.times_s[:-1]


@pytest.mark.slow
@pytest.mark.parametrize("frequency_hz", [8.0, 23.5, 120.0])
def test_an_oscillation_has_its_own_numbers(
    quiet: Trajectory, times_s: Floats, frequency_hz: float
) -> None:
    wave_nm = 10.0 * np.sin(2.0 * np.pi * frequency_hz * times_s)
    (found,) = chatter(with_hip(quiet, 5.0 + np.where(times_s < 0.5, 0.0, wave_nm)))
    assert found.joint == "hip"
    assert found.from_s == pytest.approx(0.5, abs=1.0 / frequency_hz)
    assert found.until_s == pytest.approx(3.0, abs=2.0 / frequency_hz)
    assert found.frequency_hz == pytest.approx(frequency_hz, rel=0.02)
    assert found.amplitude_nm == pytest.approx(10.0, rel=0.05)


@pytest.mark.slow
def test_at_its_limits_a_torque_may_swing_from_tick_to_tick(
    quiet: Trajectory, times_s: Floats
) -> None:
    (found,) = chatter(with_hip(quiet, np.resize([80.0, -80.0], len(times_s))))
    assert found.frequency_hz == pytest.approx(500.0)
    assert found.amplitude_nm == 80.0


@pytest.mark.slow
def test_what_rings_and_dies_out_is_no_chatter(quiet: Trajectory, times_s: Floats) -> None:
    ringing_nm = 50.0 * np.exp(-2.0 * times_s) * np.sin(2.0 * np.pi * 23.5 * times_s)
    assert chatter(with_hip(quiet, ringing_nm)) == []


def test_what_is_smaller_than_half_a_degree_of_lean_is_no_chatter(
    quiet: Trajectory, times_s: Floats
) -> None:
    small_nm = 0.0049 * load_stiffness_nm_rad(quiet.scenario.boards)[2]
    assert chatter(with_hip(quiet, small_nm * np.sin(2.0 * np.pi * 23.5 * times_s))) == []


@pytest.mark.parametrize("seed", range(5))
def test_noise_is_no_chatter(quiet: Trajectory, times_s: Floats, seed: int) -> None:
    chance = np.random.default_rng(seed)
    for noise_nm in (
        chance.normal(0.0, 10.0, len(times_s)),
        chance.uniform(-80.0, 80.0, len(times_s)),
        np.convolve(chance.normal(0.0, 30.0, len(times_s)), np.ones(20) / 20.0, "same"),
    ):
        assert chatter(with_hip(quiet, noise_nm)) == []


def test_steps_of_elections_are_no_chatter(quiet: Trajectory, times_s: Floats) -> None:
    """Ten times a second another torque, whoever was elected."""
    steps_nm = np.random.default_rng(1).normal(0.0, 20.0, 31)
    assert chatter(with_hip(quiet, steps_nm[(times_s * 10.0).astype(int)])) == []


def test_few_torques_are_no_chatter(quiet: Trajectory) -> None:
    for ticks in (0, 1, 2, 40):
        assert chatter(replace(quiet, torques_nm=quiet.torques_nm[:ticks])) == []


@pytest.mark.parametrize(("amplitude_nm", "shown"), [(6.054, "±6.05 "), (999.8, "±1,000 ")])
def test_the_warning_gives_the_amplitude_without_an_exponent(amplitude_nm, shown):
    found = {"joint": "knee", "from_s": 1.0, "until_s": 2.0, "frequency_hz": 22.61}
    assert shown in chatter_line([{**found, "amplitude_nm": amplitude_nm}], end_s=3.0)


def test_turning_points_are_a_swing_apart() -> None:
    values = np.array([0.0, 5.0, 4.5, 6.0, 6.0, 1.0, 1.5, 0.5, 7.0, 6.8])
    assert turning_points(values, 2.0)[0].tolist() == [0, 3, 7]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings"), [("paper", ()), ("hardware", ()), ("storm", SHORT["storm"])]
)
def test_with_the_original_controller_none_chatters_either(
    name: str, settings: tuple[str, ...]
) -> None:
    """With their elections `tests/decmesh/launch/test_shipped.py` looks at all."""
    assert chatter(run(name, *settings, "election.enabled=false", "run.duration_s=4")) == []


@pytest.mark.slow
def test_one_gain_eight_times_as_high_chatters() -> None:
    found = {
        joint.joint: joint
        for joint in chatter(run("paper", "board.2.servo.kd_nm_s_rad=150", "run.duration_s=3"))
    }
    hip = found["hip"]
    assert (hip.from_s < 0.6, hip.until_s > 2.9) == (True, True)
    assert hip.frequency_hz == pytest.approx(23.5, rel=0.02)
    assert hip.amplitude_nm == pytest.approx(950.0, rel=0.02)


WEIGHTS = (763.7, 449.5, 182.1, 9.56)
GUESSES = {
    "as guessed": (),
    "with gravity": tuple(f"board.{i}.servo.gravity_weight=0.8" for i in range(4)),
    "m g h": tuple(
        f"board.{i}.servo.{key}={value}"
        for i, weight in enumerate(WEIGHTS)
        for key, value in (("kp_nm_rad", weight), ("kd_nm_s_rad", weight / 4.0))
    ),
}
GUESSES["m g h with gravity"] = (*GUESSES["m g h"], *GUESSES["with gravity"])


@pytest.mark.slow
@pytest.mark.parametrize("elects", ["true", "false"])
@pytest.mark.parametrize("guess", GUESSES)
def test_guessed_gains_of_four_joints_chatter(guess: str, elects: str, tmp_path: Path) -> None:
    bow = [f"board.{i}.initial_deg={deg}" for i, deg in enumerate((3, -2, 10, 20))]
    settings = [*GUESSES[guess], *bow, f"election.enabled={elects}", "run.duration_s=2"]
    assert "knee" in {joint.joint for joint in chatter(run(four_joints(tmp_path), *settings))}
