"""Dry joint friction, compared with closed forms, an energy balance and MuJoCo."""

import random
from math import pi

import numpy as np
import pytest

from plant_server.body.articulated import Tree, chain_of
from plant_server.body.chain import Chain
from plant_server.body.free_body import FreeBody
from plant_server.body.friction import FrictionBody
from plant_server.body.mujoco_model import LIFT, SLIP, TIP
from plant_server.body.spring import Spring
from plant_server.body.stops import StoppedBody, Stops
from plant_server.body.support import LEVEL, Support
from protocol.robot.hardware import FootSpec, Segment
from protocol.robot.structure import Structure
from tests.plant_server.body.bodies import mass_matrix, random_numbers
from tests.plant_server.body.oracle import random_segments, random_structure

TICK_S = 1e-3
HEAVY, LIGHT = Segment(10.0, 0.5, 0.25, 0.2), Segment(0.01, 0.02, 0.01, 1e-6)
SOLE = FootSpec(0.3, 0.3)


def built_in(chain, friction_nm, angles_rad, **overrides):
    options = {"stops": (), "substeps": 1, "tick_s": TICK_S, "fallen_below": -2.0} | overrides
    return FrictionBody(chain, friction_nm=friction_nm, initial_angles_rad=angles_rad, **options)


def in_mujoco(chain, friction_nm, angles_rad, **overrides):
    options = {"substeps": 1, "tick_s": TICK_S, "fallen_below": -2.0, "sole": SOLE} | overrides
    body = FreeBody(
        chain, friction=1.0, friction_nm=friction_nm, initial_angles_rad=angles_rad, **options
    )
    for coordinate in (SLIP, LIFT, TIP):
        body.model.hold(coordinate)
    return body


def run_ticks(body, torques_nm, ticks):
    angles_rad = []
    for _ in range(ticks):
        body.step(torques_nm)
        angles_rad.append(body.angles_rad)
    assert not body.ended
    return np.array(angles_rad)


def test_an_oscillator_loses_two_dead_bands_per_swing_and_stops_inside_one():
    """F / k is 0.01 rad, so the turning points are 0.075, -0.055, 0.035, -0.015, -0.005."""
    chain = chain_of([HEAVY], gravity_m_s2=0.0)
    body = built_in(chain, [2.0], [0.075], passive=[Spring(0.0, 200.0, 0.0)])
    angles_rad = run_ticks(body, [0.0], 1000)[:, 0]
    assert angles_rad.min() == pytest.approx(-0.055, abs=1e-5)
    assert angles_rad[-1] == pytest.approx(-0.005, abs=1e-7)
    assert body.rates_rad_s == [0.0]


@pytest.mark.parametrize("segment", [HEAVY, LIGHT], ids=["heavy", "light"])
@pytest.mark.parametrize("sign", [1.0, -1.0])
def test_a_joint_breaks_away_above_the_friction_torque_and_coasts_to_rest(segment, sign):
    chain = chain_of([segment], gravity_m_s2=0.0)
    body, inertia = built_in(chain, [0.5], [0.0]), mass_matrix(chain, [0.0])[0][0]
    assert not run_ticks(body, [sign * 0.4999], 50).any()
    assert body.torques_nm == [sign * 0.4999]
    run_ticks(body, [sign * 0.5001], 10)
    rate_rad_s, angle_rad = sign * 1e-4 * 10 * TICK_S / inertia, body.angles_rad[0]
    assert body.rates_rad_s == pytest.approx([rate_rad_s])
    coasted_rad = run_ticks(body, [0.0], 5) - angle_rad
    assert coasted_rad == pytest.approx(sign * inertia * rate_rad_s**2 / (2 * 0.5), rel=1e-5)


@pytest.mark.parametrize(("engine", "creep_rad"), [(built_in, 0.0), (in_mujoco, 1e-5)])
def test_a_light_segment_does_not_creep_on_a_swinging_one(engine, creep_rad):
    body = engine(chain_of([HEAVY, LIGHT]), [0.0, 0.02], [pi - 0.5, 0.3])
    angles_rad = run_ticks(body, [0.0, 0.015], 1000)
    assert np.ptp(angles_rad[:, 0]) > 0.9
    assert np.abs(angles_rad[:, 1] - 0.3).max() <= creep_rad


@pytest.mark.slow
@pytest.mark.parametrize("structure", [None, Structure((-1, 0, 0))], ids=["line", "tree"])
def test_sticking_and_sliding_agree_with_mujoco(structure):
    chain, paths = chain_of([HEAVY] * 3, structure=structure), []
    for engine in (built_in, in_mujoco):
        body = engine(chain, [8.0, 5.0, 3.0], [pi - 0.6, 0.4, -0.2], substeps=2)
        paths.append(
            np.vstack(
                [run_ticks(body, [0.0, 0.0, torque_nm], 400) for torque_nm in (0.0, 5.0, -1.0)]
            )
        )
    stuck = (np.diff(paths[0], axis=0) == 0.0).mean()
    assert 0.05 < stuck < 0.95
    assert np.abs(paths[0] - paths[1]).max() < 1e-3


def random_hanging_body(chain, seed):
    """Return a hanging body between stops, its friction, and the generator that drew them."""
    rng, size = random.Random(seed), chain.size
    friction_nm = [rng.choice((0.0, 0.3, 3.0)) for _ in range(size - 1)] + [1.0]
    body = built_in(
        chain,
        friction_nm,
        [pi, *[0.0] * (size - 1)],
        stops=[Stops(pi - 0.2, pi + 0.2), *[Stops(-0.1, 0.15)] * (size - 1)],
        initial_rates_rad_s=random_numbers(rng, size, 3.0),
        substeps=2,
        support=Support(tilt_rad_s=0.1, translation_m_s2=0.5) if seed % 4 == 0 else LEVEL,
    )
    return body, np.array(friction_nm), rng


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_friction_and_impacts_account_for_all_lost_energy(seed):
    structure = random_structure(4, seed=seed) if seed % 2 else None
    chain = chain_of(random_segments(4, seed=seed, beside=0.2), structure=structure)
    body, friction_nm, rng = random_hanging_body(chain, seed)
    start_j, lost_j = body.energy_j(), 0.0
    for tick in range(400):
        if tick % 50 == 0:
            torques_nm = random_numbers(rng, 4, 4.0)
        if tick == 100:
            lost_j += body.brake(1)
        if tick == 200:
            body.make_passive(1, 5.0, 0.0)
        before_rad = np.array(body.angles_rad)
        body.step(torques_nm)
        lost_j += friction_nm @ np.abs(body.angles_rad - before_rad)
        lost_j += sum(energy_j for _, energy_j in body.impacts)
        assert max(map(abs, body.angles_rad[1:])) <= 0.15 + 1e-8
    assert not body.ended
    # The path per tick misses reversals within a tick.
    assert start_j + body.work_j - body.energy_j() == pytest.approx(lost_j, rel=2e-3)


@pytest.mark.slow
@pytest.mark.parametrize(("solver", "structure"), [(Chain, None), (Tree, Structure((-1, 0, 0)))])
def test_the_result_is_bit_identical_without_the_c_extensions(solver, structure):
    segments, paths = random_segments(3, seed=1, beside=0.2), []
    for build in (chain_of, solver):
        body, *_ = random_hanging_body(build(segments, structure=structure), seed=1)
        paths.append(run_ticks(body, [1.0, -0.5, 0.5], 300).tobytes())
    assert paths[0] == paths[1]


def test_a_joint_leaves_its_stop_only_against_the_friction():
    chain = chain_of([HEAVY], gravity_m_s2=0.0)
    body = built_in(chain, [2.0], [0.0], stops=[Stops(high_rad=0.01)])
    assert run_ticks(body, [20.0], 100)[-1] == pytest.approx([0.01])
    assert np.ptp(run_ticks(body, [-1.9], 20)) == 0.0
    body.step([-2.1])
    assert body.rates_rad_s == pytest.approx([-0.1 * TICK_S / mass_matrix(chain, [0.0])[0][0]])


def test_a_stuck_joint_transmits_no_impact():
    chain = chain_of([HEAVY, HEAVY], gravity_m_s2=0.0)
    body = built_in(chain, [0.0, 50.0], [0.0, 0.0], initial_rates_rad_s=[1.0, 0.0])
    body.step([0.0, 0.0])
    assert body.rates_rad_s[1] == 0.0
    smooth = StoppedBody(
        chain,
        stops=(),
        initial_angles_rad=body.angles_rad,
        initial_rates_rad_s=body.rates_rad_s,
        tick_s=TICK_S,
        substeps=1,
    )
    assert body.brake(0) == smooth.brake(0)
    assert body.rates_rad_s == smooth.rates_rad_s


@pytest.mark.parametrize(("motor_nm", "moves"), [(0.0, False), (20.0, True)])
def test_the_force_plate_measures_the_friction_torque(motor_nm, moves):
    body = built_in(chain_of([HEAVY]), [5.0], [0.1])
    holding_nm = body.chain.bias_nm([0.1], [0.0])[0]
    body.step([motor_nm])
    through_nm = -body.foot_cop_m * body.foot_force_n
    assert through_nm == pytest.approx(motor_nm - 5.0 if moves else holding_nm)
