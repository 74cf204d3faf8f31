"""Predictions of the linear model, compared with in-process runs."""

from math import log, pi
from pathlib import Path

import numpy as np
import pytest

from decmesh.prediction.loop.closed_loop import ClosedLoop, Dominant
from decmesh.prediction.stability import stability
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.scenario import Scenario
from tests.decmesh.prediction.bodies import four_joints, nearly_upright

ENCODERS = [
    f"board.{i}.sensors.{key}"
    for i in range(3)
    for key in ("joint_rate=encoder", "joint_rate_filter_ms=5")
]
MOTORS = [f"board.{i}.actuator.lag_ms=2" for i in range(3)]
SLOW_HZ = 10.0


def least_stable_oscillation(scenario: Scenario) -> Dominant:
    """Return the least stable oscillation above `SLOW_HZ`."""
    loop = ClosedLoop(scenario)
    roots = np.linalg.eigvals(loop.step(loop.modes[0], loop.tuning))
    exponents = np.log(roots[np.abs(roots) > 0.5] + 0j) / scenario.run.tick_s
    oscillating = exponents[exponents.imag > 2.0 * pi * SLOW_HZ]
    largest = oscillating[oscillating.real.argmax()]
    return Dominant(float(largest.real), float(largest.imag) / (2.0 * pi))


def growth_per_s(scenario: Scenario, board: int, frequency_hz: float) -> float:
    """Measure the growth rate of a torque oscillation in the second half of a run."""
    run = simulated(scenario)
    period = round(1.0 / (frequency_hz * scenario.run.tick_s))
    torques_nm = run.torques_nm[:, board]
    swing_nm = torques_nm[period // 2 :] - torques_nm[: -(period // 2)]
    swing_nm = swing_nm - np.convolve(swing_nm, np.ones(period) / period, "same")
    swing_nm = swing_nm[2 * period : -period]
    half, window = len(swing_nm) // 2, 4 * period
    before = np.square(swing_nm[half - window : half]).mean()
    after = np.square(swing_nm[-window:]).mean()
    return 0.5 * log(after / before) / ((len(swing_nm) - half) * scenario.run.tick_s)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "board", "settings"),
    [
        ("paper", 0, []),
        ("paper", 1, []),
        ("paper", 2, []),
        ("paper", 1, ENCODERS),
        ("paper", 2, [*ENCODERS, *MOTORS]),
        ("four", 1, ["board.1.servo.kd_nm_s_rad=20"]),
    ],
)
def test_run_chatters_beyond_the_predicted_kd_bound(
    name: str, board: int, settings: list[str], tmp_path: Path
) -> None:
    """An oscillation decays at 5 % below the upper bound on K_d and grows at 5 % above it.

    Its measured growth rate matches that of the model's root within 0.08/s.
    """
    source = four_joints(tmp_path) if name == "four" else name
    start = nearly_upright() if name == "paper" else []
    settings = ["run.duration_s=1.5", "election.enabled=false", *start, *settings]
    bounds = stability(load(source, settings)).joints[board].kd_nm_s_rad
    assert bounds is not None
    for share in (0.95, 1.05):
        kd = share * bounds.high
        scenario = load(source, [*settings, f"board.{board}.servo.kd_nm_s_rad={kd!r}"])
        assert stability(scenario).stable is (share < 1.0)
        root = least_stable_oscillation(scenario)
        measured_per_s = growth_per_s(scenario, board, root.frequency_hz)
        assert (measured_per_s < 0.0) is (share < 1.0)
        assert measured_per_s == pytest.approx(root.growth_per_s, abs=0.08)


def test_fall_grows_at_the_predicted_rate() -> None:
    """With too weak an ankle, the body falls at the predicted rate, without oscillation."""
    weak = [f"board.0.servo.{gain}" for gain in ("kp_nm_rad=10", "load_stiffness_nm_rad=10")]
    settings = [*weak, "run.duration_s=3", "election.enabled=false"]
    upright = [f"board.{i}.initial_deg={deg}" for i, deg in enumerate((1e-3, 1e-3, 1e-3))]
    scenario = load("paper", [*upright, *settings])
    run = simulated(scenario)
    sway = np.abs(run.angles_rad.sum(axis=1))
    loop = ClosedLoop(scenario)
    predicted = loop.worst(loop.tuning)
    assert predicted.frequency_hz == 0.0
    measured_per_s = log(sway[3000] / sway[2500]) / 0.5
    assert measured_per_s == pytest.approx(predicted.growth_per_s, rel=0.05)


def test_elections_add_modes_only_if_orientations_are_held() -> None:
    held, orientation = (
        ClosedLoop(load("paper", [f"election.disabled_holds={held_variable}"]))
        for held_variable in ("controlled-variable", "link-orientation")
    )
    assert [mode.enabled for mode in held.modes] == [(0, 1, 2)]
    assert [mode.enabled for mode in orientation.modes] == [(0, 1, 2), (0,), (1,), (2,)]
    by_mode = [orientation.dominant(mode, orientation.tuning) for mode in orientation.modes]
    assert by_mode[0] == held.worst(held.tuning)
    assert orientation.worst(orientation.tuning) == max(by_mode)


@pytest.mark.parametrize("delay_ms", [9.0, 10.0, 11.0])
def test_each_tick_of_delay_adds_one_state(delay_ms: float) -> None:
    scenario = load("paper", [f"board.1.lumped_delay_ms={delay_ms}"])
    loop = ClosedLoop(scenario)
    assert loop.states == len(loop.step(loop.modes[0], loop.tuning)) == 29 + delay_ms
