"""Chatter is detected in oscillating torques, without false positives."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from decmesh.metrics.posture.chatter import Chatter, chatter, chatter_clauses, turning_points
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats
from protocol.robot.gains import load_stiffness_nm_rad
from tests.decmesh.prediction.bodies import four_joints
from tests.decmesh.recordings import run
from tests.decmesh.spools import SHORT

TICK_S = 1e-3


@pytest.fixture(scope="module")
def quiet() -> Trajectory:
    return run("paper", "run.duration_s=3")


def with_hip(original: Trajectory, torque_nm: Floats) -> Trajectory:
    """Return a copy of a run with a different hip torque."""
    torques_nm = original.torques_nm.copy()
    torques_nm[:, 2] = torque_nm
    return replace(original, torques_nm=torques_nm)


@pytest.fixture(scope="module")
def times_s(quiet: Trajectory) -> Floats:
    return quiet.times_s[:-1]


@pytest.mark.slow
@pytest.mark.parametrize("frequency_hz", [8.0, 23.5, 120.0])
def test_oscillation_is_reported_with_interval_frequency_and_amplitude(
    quiet: Trajectory, times_s: Floats, frequency_hz: float
) -> None:
    wave_nm = 10.0 * np.sin(2.0 * np.pi * frequency_hz * times_s)
    (detected,) = chatter(with_hip(quiet, 5.0 + np.where(times_s < 0.5, 0.0, wave_nm)))
    assert detected.joint == "hip"
    assert detected.from_s == pytest.approx(0.5, abs=1.0 / frequency_hz)
    assert detected.until_s == pytest.approx(3.0, abs=2.0 / frequency_hz)
    assert detected.frequency_hz == pytest.approx(frequency_hz, rel=0.02)
    assert detected.amplitude_nm == pytest.approx(10.0, rel=0.05)


@pytest.mark.slow
def test_torque_that_reverses_every_tick_is_detected(quiet: Trajectory, times_s: Floats) -> None:
    (detected,) = chatter(with_hip(quiet, np.resize([80.0, -80.0], len(times_s))))
    assert detected.frequency_hz == pytest.approx(500.0)
    assert detected.amplitude_nm == 80.0


@pytest.mark.slow
def test_decaying_oscillation_is_not_chatter(quiet: Trajectory, times_s: Floats) -> None:
    ringing_nm = 50.0 * np.exp(-2.0 * times_s) * np.sin(2.0 * np.pi * 23.5 * times_s)
    assert chatter(with_hip(quiet, ringing_nm)) == []


@pytest.mark.slow
def test_swing_below_half_a_degree_of_lean_is_not_chatter(
    quiet: Trajectory, times_s: Floats
) -> None:
    small_nm = 0.0049 * load_stiffness_nm_rad(quiet.scenario.boards)[2]
    assert chatter(with_hip(quiet, small_nm * np.sin(2.0 * np.pi * 23.5 * times_s))) == []


@pytest.mark.parametrize("seed", range(5))
def test_noise_is_not_chatter(quiet: Trajectory, times_s: Floats, seed: int) -> None:
    rng = np.random.default_rng(seed)
    for noise_nm in (
        rng.normal(0.0, 10.0, len(times_s)),
        rng.uniform(-80.0, 80.0, len(times_s)),
        np.convolve(rng.normal(0.0, 30.0, len(times_s)), np.ones(20) / 20.0, "same"),
    ):
        assert chatter(with_hip(quiet, noise_nm)) == []


def test_torque_steps_from_elections_are_not_chatter(quiet: Trajectory, times_s: Floats) -> None:
    """The torque jumps ten times a second, as if a different board were elected each time."""
    steps_nm = np.random.default_rng(1).normal(0.0, 20.0, 31)
    assert chatter(with_hip(quiet, steps_nm[(times_s * 10.0).astype(int)])) == []


def test_very_short_run_has_no_chatter(quiet: Trajectory) -> None:
    for ticks in (0, 1, 2, 40):
        assert chatter(replace(quiet, torques_nm=quiet.torques_nm[:ticks])) == []


@pytest.mark.parametrize(("amplitude_nm", "shown"), [(6.054, "±6.05 "), (999.8, "±1,000 ")])
def test_the_warning_gives_the_amplitude_without_an_exponent(amplitude_nm, shown):
    entry = {"joint": "knee", "from_s": 1.0, "until_s": 2.0, "frequency_hz": 22.61}
    assert shown in chatter_clauses([Chatter(**entry, amplitude_nm=amplitude_nm)], end_s=3.0)[0]


def test_turning_points_ignore_small_reversals() -> None:
    values = np.array([0.0, 5.0, 4.5, 6.0, 6.0, 1.0, 1.5, 0.5, 7.0, 6.8])
    assert turning_points(values, 2.0)[0].tolist() == [0, 3, 7]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings"), [("paper", ()), ("hardware", ()), ("storm", SHORT["storm"])]
)
def test_original_controller_does_not_chatter(name: str, settings: tuple[str, ...]) -> None:
    """`tests/decmesh/launch/test_shipped.py` checks all scenarios with elections."""
    assert chatter(run(name, *settings, "election.enabled=false", "run.duration_s=4")) == []


@pytest.mark.slow
def test_eightfold_hip_damping_chatters() -> None:
    by_joint = {
        joint.joint: joint
        for joint in chatter(run("paper", "board.2.servo.kd_nm_s_rad=150", "run.duration_s=3"))
    }
    hip = by_joint["hip"]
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
@pytest.mark.parametrize("elections", ["true", "false"])
@pytest.mark.parametrize("guess", GUESSES)
def test_guessed_gains_of_four_joints_chatter(guess: str, elections: str, tmp_path: Path) -> None:
    initial_pose = [f"board.{i}.initial_deg={deg}" for i, deg in enumerate((3, -2, 10, 20))]
    settings = [*GUESSES[guess], *initial_pose, f"election.enabled={elections}", "run.duration_s=2"]
    assert "knee" in {joint.joint for joint in chatter(run(four_joints(tmp_path), *settings))}
