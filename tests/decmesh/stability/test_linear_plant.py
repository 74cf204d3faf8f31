"""The linear robot against the plant itself, which it never asks for a derivative of motion."""

from math import radians
from pathlib import Path

import numpy as np
import pytest

from decmesh.scenario.load import load
from decmesh.stability.linear_plant import linear_plant, standing_posture_rad
from decmesh.tabular.columns import Floats
from module_agent.firmware.kinematics import NOTHING, CarriedMass, add_link
from plant_server.body.articulated import chain_of
from plant_server.body.body import Body, Spring
from protocol.robot.scenario import BoardSettings, Scenario
from tests.decmesh.stability.bodies import four_joints

SMALL_RAD = 1e-5


def body(scenario: Scenario, links_rad: Floats) -> Body:
    """The plant's own body in a posture."""
    springs = [
        Spring(own.rest_rad, own.stiffness_nm_rad, own.damping_nm_s_rad)
        for own in (board.passive for board in scenario.boards)
    ]
    return Body(
        chain_of([board.link for board in scenario.boards]),
        initial_angles_rad=np.diff(links_rad, prepend=0.0).tolist(),
        tick_s=scenario.run.tick_s,
        substeps=10,
        passive=springs,
    )


@pytest.mark.parametrize("name", ["paper", "human-delay", "four"])
def test_a_tick_is_that_of_the_body(name: str, tmp_path: Path) -> None:
    """Each small deviation, of angle, rate or torque, moves both alike."""
    scenario = load(four_joints(tmp_path) if name == "four" else name)
    plant, n = linear_plant(scenario), len(scenario.boards)
    for column in range(3 * n):
        state, torques = np.zeros(2 * n), np.zeros(n)
        (state if column < 2 * n else torques)[column % (2 * n)] = SMALL_RAD
        moved = body(scenario, np.zeros(n))
        moved.angles_rad, moved.rates_rad_s = state[:n].tolist(), state[n:].tolist()
        moved.step(torques.tolist())
        linear = plant.step @ state + plant.torques @ torques
        found = np.array([*moved.angles_rad, *moved.rates_rad_s])
        np.testing.assert_allclose(linear, found, atol=1e-9 * SMALL_RAD**0.5)


def sways_rad(boards: tuple[BoardSettings, ...], links_rad: Floats) -> list[float]:
    """The sway that each board works out from what it hears from above."""
    above: CarriedMass = NOTHING
    found = []
    for board, link_rad in zip(reversed(boards), links_rad[::-1], strict=True):
        above = add_link(board.link, float(link_rad), 0.0, above)
        found.append(above.sway_rad())
    return found[::-1]


def test_the_sway_is_the_one_that_boards_reckon(tmp_path: Path) -> None:
    scenario = load(four_joints(tmp_path))
    plant, n = linear_plant(scenario), len(scenario.boards)
    for joint in range(n):
        angles_rad = np.zeros(n)
        angles_rad[joint] = SMALL_RAD
        expected = sways_rad(scenario.boards, np.cumsum(angles_rad))
        np.testing.assert_allclose(plant.sways[:, joint] * SMALL_RAD, expected, rtol=1e-6)


def test_the_posture_has_every_variable_at_its_reference() -> None:
    """Also where the mass of the thigh is in front of it."""
    references = [f"board.{i}.reference_deg={deg}" for i, deg in enumerate((2, 39, 5))]
    scenario = load("paper", [*references, "board.1.link.com_forward_m=0.05"])
    links_rad = standing_posture_rad(scenario.boards)
    sway_rad = sways_rad(scenario.boards, links_rad)[0]
    assert sway_rad == pytest.approx(radians(2.0))
    assert links_rad[1] - links_rad[0] == pytest.approx(radians(39.0))
    assert links_rad[2] == pytest.approx(radians(5.0))


def test_a_body_that_leans_is_linear_about_that_posture() -> None:
    scenario = load("paper", ["board.2.reference_deg=30"])
    plant, links_rad = linear_plant(scenario), standing_posture_rad(scenario.boards)
    still = body(scenario, links_rad)
    hold = still.chain.bias_nm(still.angles_rad, [0.0] * 3)
    for joint in range(3):
        moved = body(scenario, links_rad)
        moved.angles_rad[joint] += SMALL_RAD
        moved.step(hold)
        found = np.array(moved.rates_rad_s)
        np.testing.assert_allclose(plant.step[3:6, joint] * SMALL_RAD, found, rtol=1e-4)
