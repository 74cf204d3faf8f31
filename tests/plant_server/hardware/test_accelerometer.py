"""The accelerometer says what MuJoCo's does, and boards reckon from it what acts on the body."""

import random
from collections.abc import Sequence

import numpy as np
import pytest

from module_agent.firmware.dynamics import (
    UNLOADED,
    JointDynamics,
    MeasuredAccelerations,
    add_forces,
    felt_at_upper_end,
)
from plant_server.body.body import Body, Spring
from plant_server.body.chain import Chain
from plant_server.body.disturbances import Contact, ExternalLoads
from plant_server.body.support import Support
from plant_server.hardware.accelerometer import specific_force_m_s2
from protocol.robot.hardware import GRAVITY_M_S2
from tests.plant_server.body.bodies import numbers
from tests.plant_server.body.oracle import MovingOracle, random_links

TOLERANCE = 1e-9
"""Of the largest force: rounding, times the condition number of the mass matrix."""


def moving(dice: random.Random) -> Body:
    """A body that has moved for a tick: shaken, pushed, with a spring and perhaps a brake."""
    size = dice.choice((1, 2, 3, 5))
    body = Body(
        Chain(random_links(size, seed=dice.randrange(1000), beside=dice.choice((0.0, 0.3)))),
        initial_angles_rad=numbers(dice, size, 1.0),
        initial_rates_rad_s=numbers(dice, size, 3.0),
        tick_s=1e-4,
        substeps=1,
        fallen_below=-2.0,
        passive=[Spring(0.1, 60.0, 2.0)],
        support=Support(*(dice.uniform(-x, x) for x in (0.5, 3.0, 20.0, 0, 1, 2, 10.0, 0))),
    )
    link = dice.randrange(size)
    contact = Contact(link, 0.7 * body.chain.links[link].length_m, *numbers(dice, 3, 100.0))
    body.loads = ExternalLoads(numbers(dice, size, 50.0), [contact])
    if size > 2 and dice.random() < 0.5:
        body.brake(1)
    body.step(numbers(dice, size, 50.0))
    return body


def mujocos_m_s2(body: Body, link: int, at_m: float) -> Sequence[float]:
    """Its accelerometer, forward and up in the frame of the link, in the very same motion."""
    oracle = MovingOracle(body.chain)
    oracle.carry_accelerometer(link, at_m)
    accelerations = body.accelerations_rad_s2(body.torques_nm)
    oracle.forces(body.support, body.angles_rad, body.rates_rad_s, accelerations)
    forward, _, up = oracle.data.sensordata
    return [forward, up]


@pytest.mark.parametrize("seed", range(12))
def test_it_says_what_mujocos_does(seed: int) -> None:
    """On a moving support, under pushes, springs and brakes, at any place of any link."""
    dice = random.Random(seed)
    body = moving(dice)
    for link, of in enumerate(body.chain.links):
        at_m = dice.uniform(0.0, of.length_m)
        found, theirs = specific_force_m_s2(body, link, at_m), mujocos_m_s2(body, link, at_m)
        assert found == pytest.approx(theirs, rel=TOLERANCE, abs=TOLERANCE * max(map(abs, theirs)))


@pytest.mark.parametrize("seed", range(12))
def test_from_it_boards_reckon_what_comes_from_outside(seed: int) -> None:
    """What a joint has to give for the motion, less what it gives, is all that pushes above it.

    Each board with its own link, and what the one above says.
    """
    dice = random.Random(seed)
    body = moving(dice)
    links, joints = body.chain.links, body.accelerations_rad_s2(body.torques_nm)
    angles, rates = zip(*map(body.orientation, range(body.chain.size)), strict=True)
    turning, top = list(body.chain.in_space(body.motion_in_space()[2])), len(links) - 1
    height_m = 0.3 * links[top].length_m
    own = MeasuredAccelerations(0.0, turning[top], *specific_force_m_s2(body, top, height_m))
    end = felt_at_upper_end(own, links[top].length_m - height_m, angles[top], rates[top])
    heard: JointDynamics | None = UNLOADED._replace(
        lower_link_rad_s2=turning[top], x_m_s2=end[0], y_m_s2=end[1]
    )
    outside = body.loads.torques_nm(body.chain, body.support.angles_rad(body.angles_rad))
    for i in range(top, -1, -1):
        assert heard is not None
        heard = add_forces(links[i], angles[i], rates[i], joints[i], heard)
        assert heard is not None
        given_nm = body.torques_nm[i] + body.passive_nm(i)
        if not body._braked[i]:
            scale = abs(heard.moment_nm) + abs(given_nm) + 1.0
            assert heard.moment_nm - given_nm == pytest.approx(outside[i], abs=1e-8 * scale)
    assert heard is not None
    assert heard.x_m_s2 == pytest.approx(body.support.translation_m_s2, abs=1e-7)
    assert heard.y_m_s2 == pytest.approx(0.0, abs=1e-7)
    assert heard.lower_link_rad_s2 == pytest.approx(body.support.tilt_rad_s2, abs=1e-7)


def test_at_rest_it_shows_the_weight_also_before_the_release() -> None:
    chain = Chain(random_links(2, seed=1))
    body = Body(chain, initial_angles_rad=[0.2, 0.3], tick_s=1e-3, substeps=1)
    weight = GRAVITY_M_S2 * np.array([-np.sin(0.5), np.cos(0.5)])
    assert specific_force_m_s2(body, 1, 0.2) == pytest.approx(weight)
    body.locked = True
    body.step([5.0, 5.0])
    assert specific_force_m_s2(body, 1, 0.2) == pytest.approx(weight)
