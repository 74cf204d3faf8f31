"""What is said of a loop before a run against what the twin then does."""

from math import log, pi
from pathlib import Path

import numpy as np
import pytest

from decmesh.launch.twin import run_twin
from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from decmesh.stability.closed_loop import ClosedLoop, Dominant
from decmesh.stability.stability import stability
from protocol.robot.scenario import Scenario
from tests.decmesh.stability.bodies import four_joints, nearly_upright

ENCODERS = [
    f"board.{i}.sensors.{key}"
    for i in range(3)
    for key in ("joint_rate=encoder", "joint_rate_filter_ms=5")
]
MOTORS = [f"board.{i}.actuator.lag_ms=2" for i in range(3)]
SLOW_HZ = 10.0


def fastest_oscillation(scenario: Scenario) -> Dominant:
    """Of those above `SLOW_HZ` the one that grows most, or dies out last."""
    loop = ClosedLoop(scenario)
    roots = np.linalg.eigvals(loop.step(loop.modes[0], loop.tuning))
    exponents = np.log(roots[np.abs(roots) > 0.5] + 0j) / scenario.run.tick_s
    oscillating = exponents[exponents.imag > 2.0 * pi * SLOW_HZ]
    largest = oscillating[oscillating.real.argmax()]
    return Dominant(float(largest.real), float(largest.imag) / (2.0 * pi))


def growth_per_s(scenario: Scenario, board: int, frequency_hz: float) -> float:
    """How fast the torque's oscillation at a frequency grows in the second half of a run."""
    found = trajectory(scenario, *run_twin(scenario))
    period = round(1.0 / (frequency_hz * scenario.run.tick_s))
    torques_nm = found.torques_nm[:, board]
    swing_nm = torques_nm[period // 2 :] - torques_nm[: -(period // 2)]
    swing_nm = swing_nm - np.convolve(swing_nm, np.ones(period) / period, "same")
    swing_nm = swing_nm[2 * period : -period]
    half, window = len(swing_nm) // 2, 4 * period
    before = np.square(swing_nm[half - window : half]).mean()
    after = np.square(swing_nm[-window:]).mean()
    return 0.5 * log(after / before) / ((len(swing_nm) - half) * scenario.run.tick_s)


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.95, 1.05])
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
def test_the_twin_chatters_where_the_loop_is_said_to(
    name: str, board: int, settings: list[str], share: float, tmp_path: Path
) -> None:
    """Bisected to 5 %: below the bound on K_d an oscillation dies out in the twin, above it grows.

    It does so as fast as the loop's root says, within 3 % of the change of growth with the gain.
    """
    source = four_joints(tmp_path) if name == "four" else name
    start = nearly_upright() if name == "paper" else []
    settings = ["run.duration_s=1.5", "election.enabled=false", *start, *settings]
    bounds = stability(load(source, settings)).joints[board].kd_nm_s_rad
    assert bounds is not None
    kd = share * bounds.high
    scenario = load(source, [*settings, f"board.{board}.servo.kd_nm_s_rad={kd!r}"])
    assert stability(scenario).stable is (share < 1.0)
    root = fastest_oscillation(scenario)
    grows = growth_per_s(scenario, board, root.frequency_hz)
    assert (grows < 0.0) is (share < 1.0)
    assert grows == pytest.approx(root.growth_per_s, abs=0.08)


@pytest.mark.slow
def test_a_fall_grows_as_the_loop_says() -> None:
    """Too weak an ankle: the body falls as fast in the twin, without any oscillation."""
    weak = [f"board.0.servo.{gain}" for gain in ("kp_nm_rad=10", "load_stiffness_nm_rad=10")]
    settings = [*weak, "run.duration_s=3", "election.enabled=false"]
    upright = [f"board.{i}.initial_deg={deg}" for i, deg in enumerate((1e-3, 1e-3, 1e-3))]
    scenario = load("paper", [*upright, *settings])
    found = trajectory(scenario, *run_twin(scenario))
    sway = np.abs(found.angles_rad.sum(axis=1))
    loop = ClosedLoop(scenario)
    said = loop.worst(loop.tuning)
    assert said.frequency_hz == 0.0
    grows = log(sway[3000] / sway[2500]) / 0.5
    assert grows == pytest.approx(said.growth_per_s, rel=0.05)


def test_with_an_election_the_loop_is_the_same_unless_orientations_are_held() -> None:
    held, orientation = (
        ClosedLoop(load("paper", [f"election.disabled_holds={what}"]))
        for what in ("controlled-variable", "link-orientation")
    )
    assert [mode.enabled for mode in held.modes] == [(0, 1, 2)]
    assert [mode.enabled for mode in orientation.modes] == [(0, 1, 2), (0,), (1,), (2,)]
    alone = [orientation.dominant(mode, orientation.tuning) for mode in orientation.modes]
    assert alone[0] == held.worst(held.tuning)
    assert orientation.worst(orientation.tuning) == max(alone)


@pytest.mark.parametrize("delay_ms", [9.0, 10.0, 11.0])
def test_a_delay_of_so_many_ticks_is_so_many_numbers(delay_ms: float) -> None:
    scenario = load("paper", [f"board.1.lumped_delay_ms={delay_ms}"])
    loop = ClosedLoop(scenario)
    assert loop.states == len(loop.step(loop.modes[0], loop.tuning)) == 29 + delay_ms
