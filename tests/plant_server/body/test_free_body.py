"""The MuJoCo engine against the built-in engine and against statics."""

from math import atan, pi

import numpy as np
import pytest

from plant_server.body.articulated import chain_of
from plant_server.body.body import Body, Spring
from plant_server.body.disturbances import Contact, ExternalLoads
from plant_server.body.free_body import FreeBody
from plant_server.body.mujoco_model import LIFT, SLIP, TIP
from plant_server.body.stops import Stops
from plant_server.body.support import Support
from protocol.robot.hardware import GRAVITY_M_S2, FootSpec, Segment
from protocol.robot.structure import Structure

SOLE = FootSpec(0.2, 0.06)
TICK_S = 1e-3
SEGMENTS = [
    Segment(10.0, 0.5, 0.25, 0.2),
    Segment(10.0, 0.5, 0.25, 0.0, 0.02),
    Segment(4.0, 0.4, 0.2, 0.1),
    Segment(30.0, 0.5, 0.25, 0.6, -0.03),
]
BRANCHED = Structure((-1, 0, 0, 1))
"""Not in depth-first order, so MuJoCo numbers the joints differently."""
POST = Segment(50.0, 1.0, 0.8, 4.0)
WEIGHT_N = POST.mass_kg * GRAVITY_M_S2


def free_body(segments, angles_rad, structure=None, friction=1.0, **options):
    chain = chain_of(segments, structure=structure)
    start = {"initial_angles_rad": angles_rad, "tick_s": TICK_S, "substeps": 1}
    return FreeBody(chain, sole=SOLE, friction=friction, **start, **options)


def weld(body):
    for coordinate in (SLIP, LIFT, TIP):
        body.model.hold(coordinate)


def run_ticks(body, ticks):
    for _ in range(ticks):
        body.step([0.0] * body.chain.size)


def braked_post(angle_rad=0.0, friction=1.0):
    body = free_body([POST], [angle_rad], friction=friction)
    body.brake(0)
    return body


def push(body, tick):
    body.loads = ExternalLoads([0.0, 5.0, -20.0, 30.0] if 50 <= tick < 150 else [0.0] * 4)


def wrench(body, tick):
    body.loads = ExternalLoads([0.0] * 4, [Contact(3, 0.4, 20.0, -30.0, 2.0)] * (tick < 150))


def move_support(body, tick):
    wave, slope = 1 - np.cos(10 * (tick + 1) * TICK_S), 10 * np.sin(10 * (tick + 1) * TICK_S)
    goal = Support(0.02 * wave, 0.02 * slope, 0.0, 0.0, 0.01 * wave, 0.01 * slope)
    body.support = body.support.towards(goal, TICK_S)


def hot_plug(body, tick):
    actions = {
        50: lambda: body.brake(1),
        80: lambda: body.brake(0),
        100: lambda: body.make_passive(3, 50.0, 0.05),
        200: lambda: body.release(1),
    }
    return actions.get(tick, lambda: None)()


def refit(body, tick):
    if tick != 100:
        return None
    return body.refit(chain_of([*SEGMENTS[:3], Segment(35.0, 0.5, 0.3, 0.7)], structure=BRANCHED))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("act", "tolerance"),
    [
        (lambda _body, _tick: None, 1e-9),
        (push, 1e-9),
        (hot_plug, 1e-9),
        (refit, 1e-9),
        # These two are approximated within a tick; the accelerometer differs most.
        (wrench, 1e-3),
        (move_support, 1e-4),
    ],
)
def test_with_the_foot_welded_both_engines_agree(act, tolerance):
    angles_rad, passive = [0.05, -0.1, 0.3, 0.2], [None, Spring(0.1, 20.0, 0.05), None, None]
    mujoco = free_body(SEGMENTS, angles_rad, BRANCHED, passive=passive)
    built_in = Body(
        mujoco.chain, initial_angles_rad=angles_rad, tick_s=TICK_S, substeps=1, passive=passive
    )
    for tick in range(300):
        results = []
        for body in (built_in, mujoco):
            energy_j = act(body, tick) or 0.0
            weld(mujoco)
            body.step([-k * q for k, q in zip((900, 400, 30, 150), body.angles_rad, strict=True)])
            state = *body.angles_rad, *body.rates_rad_s, *body.orientations_rad()
            results.append([*state, *body.torques_nm, *body.specific_force_m_s2(3, 0.3), energy_j])
        assert results[1] == pytest.approx(results[0], rel=tolerance, abs=tolerance), tick


@pytest.mark.parametrize("edge_m", [SOLE.ahead_m, -SOLE.behind_m])
@pytest.mark.parametrize("share", [0.99, 1.01])
def test_the_foot_tips_when_the_moment_of_a_push_exceeds_that_of_the_weight(edge_m, share):
    body, force_n = braked_post(), share * WEIGHT_N * edge_m / POST.com_m
    body.loads = ExternalLoads([force_n])
    run_ticks(body, 600)
    assert body.tipping == (share > 1)
    # The nearly unloaded contact opens and closes, which moves the pressure by up to 1 mm.
    assert body.foot.cop_m == pytest.approx(min(share, 1.0) * edge_m, abs=1.5e-3)
    assert body.foot.force_n == pytest.approx(WEIGHT_N, rel=1e-2)
    assert body.angles_rad == [0.0]


@pytest.mark.parametrize("share", [0.95, 1.2])
def test_the_foot_slips_when_a_force_exceeds_friction(share):
    body, limit_n = braked_post(friction=0.1), 0.1 * WEIGHT_N
    body.loads = ExternalLoads([0.0], [Contact(0, 0.0, share * limit_n, 0.0, 0.0)])
    run_ticks(body, 500)
    acceleration = max(share - 1, 0) * limit_n / (1.029 * POST.mass_kg)
    assert body.foot.slip_m == pytest.approx(0.5 * acceleration * 0.5**2, rel=0.05, abs=1e-5)


def test_the_foot_lifts_and_the_sensors_show_it():
    body = braked_post()
    body.loads = ExternalLoads([0.0], [Contact(0, 0.8, 0.0, 2 * WEIGHT_N, 0.0)])
    run_ticks(body, 100)
    acceleration = GRAVITY_M_S2 / 1.029
    assert body.foot.up_m == pytest.approx(0.5 * acceleration * 0.1**2, rel=1e-2)
    assert (body.foot_force_n, body.foot_cop_m, body.tipping) == (0.0, 0.0, True)
    along_m_s2 = body.specific_force_m_s2(0, 0.8)[1]
    assert along_m_s2 == pytest.approx(GRAVITY_M_S2 + acceleration, rel=1e-2)


def test_a_rigid_body_that_leans_beyond_the_toes_falls():
    body = braked_post(atan(0.3 / POST.com_m))
    while not body.ended:
        run_ticks(body, 1)
    assert body.fallen
    assert body.foot.tilt_rad > 0.5


def test_a_foot_that_the_motor_overturns_is_a_fall():
    body = free_body([POST], [0.0])
    while not body.ended:
        body.step([1000.0])
    assert body.fallen
    assert abs(body.foot.tilt_rad) > pi / 2


def test_a_stiff_damper_on_an_airborne_foot_is_stable():
    body = free_body([POST], [0.1], passive=[Spring(0.0, 100.0, 200.0)])
    body.loads = ExternalLoads([0.0], [Contact(0, 0.8, 0.0, 2 * WEIGHT_N, 0.0)])
    run_ticks(body, 50)
    assert body.tipping
    assert abs(body.rates_rad_s[0]) < 0.1


def test_a_joint_rests_at_its_stop():
    body = free_body([POST], [0.04999], stops=[Stops(high_rad=0.05)])
    run_ticks(body, 1000)
    assert body.angles_rad[0] == pytest.approx(0.05, abs=1e-5)
    assert body.foot.cop_m == pytest.approx(POST.com_m * np.sin(0.05), rel=1e-3)
