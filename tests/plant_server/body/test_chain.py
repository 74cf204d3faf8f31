"""The equations of motion, compared with MuJoCo and with the laws of mechanics."""

import sys

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from plant_server.body.chain import Chain
from protocol.robot.hardware import Segment
from tests.plant_server.body.bodies import mass_matrix
from tests.plant_server.body.oracle import (
    Oracle,
    State,
    random_segments,
    random_states,
    relative_error,
)

SHANK = Segment(10.0, 0.5, 0.25, 10.0 * 0.5**2 / 12.0)
TRUNK = Segment(30.0, 0.5, 0.25, 30.0 * 0.5**2 / 12.0)
PAPER = (SHANK, SHANK, TRUNK)


CHAINS = [
    PAPER,
    *(random_segments(size, seed=size) for size in (1, 2, 7)),
    *(random_segments(size, seed=size, beside=0.5) for size in (1, 3, 6)),
]
each_chain = pytest.mark.parametrize("segments", CHAINS, ids=lambda chain: f"{len(chain)}-segments")


@each_chain
def test_dynamics_agree_with_mujoco(segments: tuple[Segment, ...]) -> None:
    """Both engines are exact up to rounding, so any larger difference is a wrong term.

    Mass matrix and bias are short, well-conditioned sums with errors of a few 1e-15. In the
    accelerations the condition number of M, up to 3e4 here, amplifies this to 1e-11. The bound of
    1e-9 allows for another C library and is far below any real error.
    """
    chain, oracle = Chain(segments), Oracle(segments)
    for state in random_states(chain.size, count=100):
        angles, rates, torques = state
        expected = oracle.at(state)
        assert np.linalg.cond(expected.mass_matrix) < 1e5
        assert relative_error(mass_matrix(chain, angles), expected.mass_matrix) < 1e-9
        assert relative_error(chain.bias_nm(angles, rates), expected.bias_nm) < 1e-9
        actual = chain.accelerations_rad_s2(angles, rates, torques)
        assert relative_error(actual, expected.accelerations_rad_s2) < 1e-9


@each_chain
def test_centre_of_mass_agrees_with_mujoco(segments: tuple[Segment, ...]) -> None:
    """For a body a few metres tall, 1e-12 m or m/s is a few hundred rounding errors."""
    chain, oracle = Chain(segments), Oracle(segments)
    for state in random_states(chain.size, count=20):
        angles, rates, _ = state
        expected = oracle.at(state)
        assert np.abs(np.asarray(chain.com_m(angles)) - expected.com_m).max() < 1e-12
        assert abs(chain.com_rise_m_s(angles, rates) - expected.com_rise_m_s) < 1e-12


segment_strategy = st.builds(
    lambda mass, length, com, inertia, forward: Segment(
        mass, length, com * length, inertia * mass * length**2, forward * length
    ),
    st.floats(0.1, 50.0),
    st.floats(0.05, 1.0),
    st.floats(0.05, 1.0),
    st.floats(0.01, 0.3),
    st.just(0.0) | st.floats(-0.5, 0.5),
)


@st.composite
def moving_chains(draw: st.DrawFn) -> tuple[Chain, State]:
    """Draw a chain of one to seven segments, with angles, rates and torques."""
    chain = Chain(draw(st.lists(segment_strategy, min_size=1, max_size=7)))

    def vector(bound: float) -> list[float]:
        numbers = st.floats(-bound, bound)
        return draw(st.lists(numbers, min_size=chain.size, max_size=chain.size))

    return chain, (vector(10.0), vector(5.0), vector(100.0))


many_examples = settings(max_examples=60, deadline=None)


@many_examples
@given(moving_chains())
def test_mass_matrix_is_symmetric_and_positive(moving: tuple[Chain, State]) -> None:
    """Every motion has kinetic energy.

    Symmetry holds up to the order of summation. Each segment's inertia is at least 1 % of m L^2
    here, so the smallest eigenvalue is 1e5 rounding errors above zero and needs no tolerance.
    """
    chain, (angles, _, _) = moving
    matrix = np.asarray(mass_matrix(chain, angles))
    assert np.abs(matrix - matrix.T).max() <= 1e-14 * np.abs(matrix).max()
    assert np.linalg.eigvalsh(matrix).min() > 0.0


@many_examples
@given(moving_chains())
def test_accelerations_satisfy_the_equation_of_motion(moving: tuple[Chain, State]) -> None:
    """M a + b = tau, with every term computed by the chain itself.

    A Cholesky solve has a small residual for any condition number of M. The bound, 1e-12 of the
    largest term, is a few thousand rounding errors.
    """
    chain, (angles, rates, torques) = moving
    accelerations = np.asarray(chain.accelerations_rad_s2(angles, rates, torques))
    terms = np.asarray(mass_matrix(chain, angles)) * accelerations
    bias = np.asarray(chain.bias_nm(angles, rates))
    scale = max(np.abs(terms).max(), np.abs(bias).max(), np.abs(torques).max())
    residual = np.abs(terms.sum(axis=1) + bias - torques).max()
    assert residual <= 1e-12 * scale + sys.float_info.min  # Subnormal numbers have fewer digits.


@many_examples
@given(moving_chains())
def test_energy_rate_is_joint_power(moving: tuple[Chain, State]) -> None:
    """dE/dt = tau . q' along the motion that the equations give.

    The motion is approximated by a parabola over a step h of 1e-4 of its time scale. The central
    difference then has a truncation error of (1e-4)^2 and a rounding error of 1e-12. The bound,
    1e-6 of the kinetic energy per time scale, covers both.
    """
    chain, (angles, rates, torques) = moving
    accelerations = chain.accelerations_rad_s2(angles, rates, torques)
    step_s = 1e-4 / (1.0 + max(map(abs, [*rates, *accelerations])))

    def energy_j(time_s: float) -> float:
        moved = [
            q + v * time_s + 0.5 * a * time_s**2
            for q, v, a in zip(angles, rates, accelerations, strict=True)
        ]
        moved_rates = [v + a * time_s for v, a in zip(rates, accelerations, strict=True)]
        return chain.energy_j(moved, moved_rates)

    slope_w = (energy_j(step_s) - energy_j(-step_s)) / (2.0 * step_s)
    power_w = sum(tau * rate for tau, rate in zip(torques, rates, strict=True))
    kinetic_j = chain.energy_j(angles, rates) - chain.energy_j(angles, [0.0] * chain.size)
    scale_w = (kinetic_j + 1.0) * (1.0 + max(map(abs, [*rates, *accelerations])))
    assert abs(slope_w - power_w) <= 1e-6 * scale_w


@many_examples
@given(moving_chains())
def test_a_mirrored_body_moves_as_the_mirror_image(moving: tuple[Chain, State]) -> None:
    """The symmetry is bit-exact: sine is odd, cosine is even and rounding is symmetric."""
    chain, (angles, rates, torques) = moving
    original = chain.accelerations_rad_s2(angles, rates, torques)
    mirrored = Chain(
        [replace(segment, com_forward_m=-segment.com_forward_m) for segment in chain.segments]
    )
    reflected = mirrored.accelerations_rad_s2(
        *([-x for x in xs] for xs in (angles, rates, torques))
    )
    assert reflected == [-acceleration for acceleration in original]


@many_examples
@given(moving_chains())
def test_dynamics_are_time_reversible(moving: tuple[Chain, State]) -> None:
    """There is no friction, so reversed rates give bit-identical accelerations."""
    chain, (angles, rates, torques) = moving
    forward = chain.accelerations_rad_s2(angles, rates, torques)
    assert chain.accelerations_rad_s2(angles, [-rate for rate in rates], torques) == forward


@many_examples
@given(moving_chains(), st.floats(-3.0, 3.0))
def test_dynamics_without_gravity_are_rotation_invariant(
    moving: tuple[Chain, State], turn_rad: float
) -> None:
    """A weightless body has the same accelerations when it is rotated about the ground joint.

    The rotation adds a rounding error to each angle, amplified by the condition number of M (at
    most 1e6 here) to 1e-8 of the largest acceleration.
    """
    chain, (angles, rates, torques) = moving
    chain = Chain(chain.segments, gravity_m_s2=0.0)
    before = np.asarray(chain.accelerations_rad_s2(angles, rates, torques))
    turned = [angles[0] + turn_rad, *angles[1:]]
    after = np.asarray(chain.accelerations_rad_s2(turned, rates, torques))
    assert np.abs(after - before).max() <= 1e-8 * (1.0 + np.abs(before).max())


@many_examples
@given(moving_chains())
def test_bias_torques_hold_the_body_at_rest(moving: tuple[Chain, State]) -> None:
    """The residual acceleration is rounding error, amplified by M."""
    chain, (angles, _, _) = moving
    still = [0.0] * chain.size
    accelerations = chain.accelerations_rad_s2(angles, still, chain.bias_nm(angles, still))
    fastest = max(abs(a) for a in chain.accelerations_rad_s2(angles, still, still))
    assert max(map(abs, accelerations)) <= 1e-8 * (1.0 + fastest)


@many_examples
@given(moving_chains())
def test_com_velocity_is_the_derivative_of_its_height(moving: tuple[Chain, State]) -> None:
    """`com_rise_m_s` is the time derivative of the height in `com_m`.

    The central difference over 2e-5 s has a truncation error of h^2/6 times |rate|^3, at most 1e-6
    m/s for the top segment's 35 rad/s, and a rounding error of 1e-11.
    """
    chain, (angles, rates, _) = moving
    step_s = 1e-5

    def height_m(time_s: float) -> float:
        return chain.com_m([q + v * time_s for q, v in zip(angles, rates, strict=True)])[1]

    slope_m_s = (height_m(step_s) - height_m(-step_s)) / (2.0 * step_s)
    assert abs(slope_m_s - chain.com_rise_m_s(angles, rates)) < 1e-5


def test_a_single_slender_rod_is_the_textbook_pendulum() -> None:
    """q'' = (m g l/2 sin q + tau) / (m l^2 / 3), to a few rounding errors."""
    chain = Chain([TRUNK])
    mass, length = TRUNK.mass_kg, TRUNK.length_m
    expected = (mass * 9.81 * length / 2.0 * np.sin(0.3) - 7.0) / (mass * length**2 / 3.0)
    assert chain.accelerations_rad_s2([0.3], [1.7], [-7.0]) == pytest.approx([expected], rel=1e-14)


def test_two_segments_held_in_line_move_as_one() -> None:
    """Two segments that turn together behave like the single segment that they form.

    The torque that keeps the upper joint straight follows from the bias and the lower acceleration.
    The chains then agree up to the rounding of a 2 by 2 solve.
    """
    lower, upper = SHANK, TRUNK
    mass = lower.mass_kg + upper.mass_kg
    com = (lower.mass_kg * lower.com_m + upper.mass_kg * (lower.length_m + upper.com_m)) / mass
    inertia = (
        lower.inertia_kg_m2
        + lower.mass_kg * (com - lower.com_m) ** 2
        + upper.inertia_kg_m2
        + upper.mass_kg * (lower.length_m + upper.com_m - com) ** 2
    )
    merged = Chain([Segment(mass, lower.length_m + upper.length_m, com, inertia)])
    pair = Chain([lower, upper])
    (alpha,) = merged.accelerations_rad_s2([0.4], [1.3], [25.0])
    matrix, bias = mass_matrix(pair, [0.4, 0.0]), pair.bias_nm([0.4, 0.0], [1.3, 0.0])
    holding_nm = matrix[1][0] * alpha + bias[1]
    together = pair.accelerations_rad_s2([0.4, 0.0], [1.3, 0.0], [25.0, holding_nm])
    assert together == pytest.approx([alpha, 0.0], abs=1e-12 * abs(alpha))
