"""The linear model, compared with the plant's integrator, which it does not use."""

from math import radians
from pathlib import Path

import numpy as np
import pytest
from scipy.linalg import expm

from decmesh.prediction.loop.linear_plant import (
    linear_plant,
    matrix_exponential,
    standing_posture_rad,
)
from decmesh.scenario.load import load
from decmesh.tabular.columns import Floats
from module_agent.firmware.sensing.kinematics import NO_MASS, CarriedMass, add_segment
from plant_server.body.articulated import chain_of
from plant_server.body.body import Body, Spring
from protocol.robot.scenario import BoardSettings, Scenario
from tests.decmesh.prediction.bodies import four_joints

SMALL_RAD = 1e-5


def body(scenario: Scenario, segments_rad: Floats) -> Body:
    """Return the plant's nonlinear body in a posture."""
    springs = [
        Spring(passive.rest_rad, passive.stiffness_nm_rad, passive.damping_nm_s_rad)
        for passive in (board.passive for board in scenario.boards)
    ]
    return Body(
        chain_of([board.link for board in scenario.boards]),
        initial_angles_rad=np.diff(segments_rad, prepend=0.0).tolist(),
        tick_s=scenario.run.tick_s,
        substeps=10,
        passive=springs,
    )


@pytest.mark.parametrize("name", ["paper", "human-delay", "four"])
def test_linear_step_matches_the_nonlinear_body(name: str, tmp_path: Path) -> None:
    """A small deviation of any angle, rate or torque has the same effect on both."""
    scenario = load(four_joints(tmp_path) if name == "four" else name)
    plant, n = linear_plant(scenario), len(scenario.boards)
    for column in range(3 * n):
        state, torques = np.zeros(2 * n), np.zeros(n)
        (state if column < 2 * n else torques)[column % (2 * n)] = SMALL_RAD
        moved = body(scenario, np.zeros(n))
        moved.angles_rad, moved.rates_rad_s = state[:n].tolist(), state[n:].tolist()
        moved.step(torques.tolist())
        linear = plant.step @ state + plant.torques @ torques
        actual = np.array([*moved.angles_rad, *moved.rates_rad_s])
        np.testing.assert_allclose(linear, actual, atol=1e-9 * SMALL_RAD**0.5)


def sways_rad(boards: tuple[BoardSettings, ...], segments_rad: Floats) -> list[float]:
    """Return the body sway that each board computes from the data that it receives from above."""
    above: CarriedMass = NO_MASS
    sways = []
    for board, segment_rad in zip(reversed(boards), segments_rad[::-1], strict=True):
        above = add_segment(board.link, float(segment_rad), 0.0, above)
        sways.append(above.sway_rad())
    return sways[::-1]


def test_linear_sway_matches_the_boards_computation(tmp_path: Path) -> None:
    scenario = load(four_joints(tmp_path))
    plant, n = linear_plant(scenario), len(scenario.boards)
    for joint in range(n):
        angles_rad = np.zeros(n)
        angles_rad[joint] = SMALL_RAD
        expected = sways_rad(scenario.boards, np.cumsum(angles_rad))
        np.testing.assert_allclose(plant.sways[:, joint] * SMALL_RAD, expected, rtol=1e-6)


def test_the_posture_has_every_variable_at_its_reference() -> None:
    """The thigh's centre of mass is offset forward, to cover that case too."""
    references = [f"board.{i}.reference_deg={deg}" for i, deg in enumerate((2, 39, 5))]
    scenario = load("paper", [*references, "board.1.link.com_forward_m=0.05"])
    segments_rad = standing_posture_rad(scenario.boards)
    sway_rad = sways_rad(scenario.boards, segments_rad)[0]
    assert sway_rad == pytest.approx(radians(2.0))
    assert segments_rad[1] - segments_rad[0] == pytest.approx(radians(39.0))
    assert segments_rad[2] == pytest.approx(radians(5.0))


def test_leaning_body_is_linearised_about_its_posture() -> None:
    scenario = load("paper", ["board.2.reference_deg=30"])
    plant, segments_rad = linear_plant(scenario), standing_posture_rad(scenario.boards)
    at_rest = body(scenario, segments_rad)
    holding_nm = at_rest.chain.bias_nm(at_rest.angles_rad, [0.0] * 3)
    for joint in range(3):
        moved = body(scenario, segments_rad)
        moved.angles_rad[joint] += SMALL_RAD
        moved.step(holding_nm)
        actual = np.array(moved.rates_rad_s)
        np.testing.assert_allclose(plant.step[3:6, joint] * SMALL_RAD, actual, rtol=1e-4)


@pytest.mark.parametrize("scale", [0.0, 1e-6, 0.1, 3.0, 30.0])
def test_the_matrix_exponential_agrees_with_scipy(scale: float) -> None:
    matrix = scale * np.random.default_rng(1).normal(size=(9, 9))
    expected = expm(matrix)
    assert np.abs(matrix_exponential(matrix) - expected).max() <= 1e-12 * np.abs(expected).max()
