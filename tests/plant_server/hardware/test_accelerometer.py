"""The accelerometer agrees with MuJoCo's, and lets the boards estimate external loads."""

import random
from collections.abc import Sequence

import numpy as np
import pytest

from module_agent.firmware.sensing.dynamics import (
    UNLOADED,
    JointDynamics,
    MeasuredAccelerations,
    add_forces,
    upper_end_acceleration,
)
from plant_server.body.body import Body, Spring
from plant_server.body.chain import Chain
from plant_server.body.disturbances import Contact, ExternalLoads
from plant_server.body.support import Support
from plant_server.hardware.accelerometer import specific_force_m_s2
from protocol.robot.hardware import GRAVITY_M_S2
from tests.plant_server.body.bodies import random_numbers
from tests.plant_server.body.oracle import MovingOracle, random_segments

TOLERANCE = 1e-9
"""Relative to the largest force: rounding times the condition number of the mass matrix."""


def random_body(rng: random.Random) -> Body:
    """Return a body after one tick with a moving support, pushes, a spring and maybe a brake."""
    size = rng.choice((1, 2, 3, 5))
    body = Body(
        Chain(random_segments(size, seed=rng.randrange(1000), beside=rng.choice((0.0, 0.3)))),
        initial_angles_rad=random_numbers(rng, size, 1.0),
        initial_rates_rad_s=random_numbers(rng, size, 3.0),
        tick_s=1e-4,
        substeps=1,
        fallen_below=-2.0,
        passive=[Spring(0.1, 60.0, 2.0)],
        support=Support(*(rng.uniform(-x, x) for x in (0.5, 3.0, 20.0, 0, 1, 2, 10.0, 0))),
    )
    segment = rng.randrange(size)
    contact = Contact(
        segment, 0.7 * body.chain.segments[segment].length_m, *random_numbers(rng, 3, 100.0)
    )
    body.loads = ExternalLoads(random_numbers(rng, size, 50.0), [contact])
    if size > 2 and rng.random() < 0.5:
        body.brake(1)
    body.step(random_numbers(rng, size, 50.0))
    return body


def reference_m_s2(body: Body, segment: int, at_m: float) -> Sequence[float]:
    """Return MuJoCo's reading for the same motion: forward and up in the segment's frame."""
    oracle = MovingOracle(body.chain)
    oracle.add_accelerometer(segment, at_m)
    accelerations = body.accelerations_rad_s2(body.torques_nm)
    oracle.forces(body.support, body.angles_rad, body.rates_rad_s, accelerations)
    forward, _, up = oracle.data.sensordata
    return [forward, up]


@pytest.mark.parametrize("seed", range(12))
def test_specific_force_agrees_with_mujoco(seed: int) -> None:
    """Covers a moving support, pushes, springs and brakes, at any point of any segment."""
    rng = random.Random(seed)
    body = random_body(rng)
    for segment, spec in enumerate(body.chain.segments):
        at_m = rng.uniform(0.0, spec.length_m)
        actual, expected = (
            specific_force_m_s2(body, segment, at_m),
            reference_m_s2(body, segment, at_m),
        )
        assert actual == pytest.approx(
            expected, rel=TOLERANCE, abs=TOLERANCE * max(map(abs, expected))
        )


@pytest.mark.parametrize("seed", range(12))
def test_boards_recover_external_torques_from_the_accelerometer(seed: int) -> None:
    """The external torque on a joint is the torque needed for the motion minus the applied one.

    Each board uses only its own segment and the data from the board above.
    """
    rng = random.Random(seed)
    body = random_body(rng)
    segments, joints = body.chain.segments, body.accelerations_rad_s2(body.torques_nm)
    angles, rates = zip(*map(body.orientation, range(body.chain.size)), strict=True)
    alphas, top = list(body.chain.in_space(body.motion_in_space()[2])), len(segments) - 1
    height_m = 0.3 * segments[top].length_m
    measured = MeasuredAccelerations(0.0, alphas[top], *specific_force_m_s2(body, top, height_m))
    end = upper_end_acceleration(
        measured, segments[top].length_m - height_m, angles[top], rates[top]
    )
    dynamics: JointDynamics | None = UNLOADED._replace(
        lower_link_rad_s2=alphas[top], x_m_s2=end[0], y_m_s2=end[1]
    )
    external_nm = body.loads.torques_nm(body.chain, body.support.angles_rad(body.angles_rad))
    for i in range(top, -1, -1):
        assert dynamics is not None
        dynamics = add_forces(segments[i], angles[i], rates[i], joints[i], dynamics)
        assert dynamics is not None
        applied_nm = body.torques_nm[i] + body.passive_nm(i)
        if not body._braked[i]:
            scale = abs(dynamics.moment_nm) + abs(applied_nm) + 1.0
            assert dynamics.moment_nm - applied_nm == pytest.approx(
                external_nm[i], abs=1e-8 * scale
            )
    assert dynamics is not None
    assert dynamics.x_m_s2 == pytest.approx(body.support.translation_m_s2, abs=1e-7)
    assert dynamics.y_m_s2 == pytest.approx(0.0, abs=1e-7)
    assert dynamics.lower_link_rad_s2 == pytest.approx(body.support.tilt_rad_s2, abs=1e-7)


def test_it_reads_gravity_before_the_release() -> None:
    chain = Chain(random_segments(2, seed=1))
    body = Body(chain, initial_angles_rad=[0.2, 0.3], tick_s=1e-3, substeps=1)
    weight = GRAVITY_M_S2 * np.array([-np.sin(0.5), np.cos(0.5)])
    assert specific_force_m_s2(body, 1, 0.2) == pytest.approx(weight)
    body.locked = True
    body.step([5.0, 5.0])
    assert specific_force_m_s2(body, 1, 0.2) == pytest.approx(weight)
