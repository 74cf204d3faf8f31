"""Lumping a chain segment by segment equals summing all its masses at once."""

from math import cos, pi, sin

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from module_agent.firmware.sensing.kinematics import (
    NO_MASS,
    CarriedMass,
    add_segment,
    carried_rigidly,
    shape_of,
)
from protocol.robot.hardware import Segment

PROPERTY = settings(max_examples=200, deadline=None, derandomize=True)
DIFFERENCE_S = 1e-5
"""Central differences: truncation below 1e-7 for rates up to 3 rad/s, rounding below 1e-10."""


@st.composite
def segments(draw: st.DrawFn) -> Segment:
    length = draw(st.floats(0.1, 1.0))
    mass, com = draw(st.floats(0.5, 60.0)), draw(st.floats(0.05, 1.0)) * length
    return Segment(mass, length, com, 0.1, draw(st.just(0.0) | st.floats(-0.3, 0.3)))


ANGLES = st.floats(-pi, pi)
RATES = st.floats(-3.0, 3.0)
Limb = tuple[Segment, float, float]
LIMBS = st.lists(st.tuples(segments(), ANGLES, RATES), min_size=1, max_size=5)
"""A chain from the ground up, as (segment, orientation in space, rate)."""


def lumped(limbs: list[Limb]) -> CarriedMass:
    """Lump a chain from the top down, as the boards do."""
    above = NO_MASS
    for link, angle_rad, rate_rad_s in reversed(limbs):
        above = add_segment(link, angle_rad, rate_rad_s, above)
    return above


def summed(limbs: list[Limb], time_s: float = 0.0) -> tuple[float, float, float]:
    """Return mass and centre of mass directly, after each segment has turned for `time_s`."""
    base_x = base_y = mass = moment_x = moment_y = 0.0
    for link, angle_rad, rate_rad_s in limbs:
        angle = angle_rad + rate_rad_s * time_s
        mass += link.mass_kg
        along_m, forward_m = link.com_m, link.com_forward_m
        moment_x += link.mass_kg * (base_x + along_m * sin(angle) + forward_m * cos(angle))
        moment_y += link.mass_kg * (base_y + along_m * cos(angle) - forward_m * sin(angle))
        base_x += link.length_m * sin(angle)
        base_y += link.length_m * cos(angle)
    return mass, moment_x / mass, moment_y / mass


@pytest.mark.sampling
@PROPERTY
@given(LIMBS)
def test_lumping_is_summing(limbs: list[Limb]) -> None:
    total = lumped(limbs)
    assert (total.mass_kg, total.x_m, total.y_m) == pytest.approx(summed(limbs), abs=1e-12)


@pytest.mark.sampling
@PROPERTY
@given(LIMBS)
def test_velocity_is_the_derivative_of_position(limbs: list[Limb]) -> None:
    total = lumped(limbs)
    _, x_before, y_before = summed(limbs, -DIFFERENCE_S)
    _, x_after, y_after = summed(limbs, DIFFERENCE_S)
    assert total.x_m_s == pytest.approx((x_after - x_before) / (2 * DIFFERENCE_S), abs=1e-6)
    assert total.y_m_s == pytest.approx((y_after - y_before) / (2 * DIFFERENCE_S), abs=1e-6)


@pytest.mark.sampling
@PROPERTY
@given(
    st.lists(st.tuples(segments(), st.floats(-0.7, 0.7), RATES), min_size=1, max_size=5),
)
def test_sway_rate_is_the_derivative_of_sway(limbs: list[Limb]) -> None:
    """The lean is at most 40 degrees, so that the angle does not wrap."""

    def sway(time_s: float) -> float:
        mass, x_m, y_m = summed(limbs, time_s)
        return CarriedMass(mass, x_m, y_m, 0.0, 0.0).sway_rad()

    numeric = (sway(DIFFERENCE_S) - sway(-DIFFERENCE_S)) / (2 * DIFFERENCE_S)
    assert lumped(limbs).sway_rad() == pytest.approx(sway(0.0), abs=1e-12)
    assert lumped(limbs).sway_rad_s() == pytest.approx(numeric, abs=1e-5)


@pytest.mark.sampling
@PROPERTY
@given(segments(), ANGLES, RATES, LIMBS, ANGLES, RATES)
def test_rigid_carry_is_exact_for_a_rigid_body(
    carrier: Segment, angle: float, rate: float, above: list[Limb], turned: float, new_rate: float
) -> None:
    """S9: the result equals the true position of a mass that is rigidly attached."""
    received = lumped([(link, orientation, rate) for link, orientation, _ in above])
    carried = carried_rigidly(shape_of(received, angle), angle + turned, new_rate)
    real = lumped([(link, orientation + turned, new_rate) for link, orientation, _ in above])
    assert carried == pytest.approx(real, abs=1e-9)
    total = add_segment(carrier, angle + turned, new_rate, carried)
    assert total == pytest.approx(add_segment(carrier, angle + turned, new_rate, real), abs=1e-9)


@pytest.mark.sampling
@PROPERTY
@given(ANGLES, st.floats(0.1, 50.0), st.floats(-2.0, 2.0), st.floats(-2.0, 2.0))
def test_shape_round_trip_is_the_identity(
    angle: float, mass: float, x_m: float, y_m: float
) -> None:
    above = CarriedMass(mass, x_m, y_m, 0.0, 0.0)
    assert carried_rigidly(shape_of(above, angle), angle, 0.0) == pytest.approx(above, abs=1e-12)


@pytest.mark.sampling
@PROPERTY
@given(LIMBS, st.floats(0.1, 10.0))
def test_only_ratios_of_masses_matter(limbs: list[Limb], factor: float) -> None:
    scaled = [(replace(link, mass_kg=factor * link.mass_kg), a, r) for link, a, r in limbs]
    assert lumped(scaled)[1:] == pytest.approx(lumped(limbs)[1:], abs=1e-11)
    assert lumped(scaled).mass_kg == pytest.approx(factor * lumped(limbs).mass_kg)


@pytest.mark.sampling
@PROPERTY
@given(LIMBS)
def test_mirrored_chain_gives_the_mirrored_mass(limbs: list[Limb]) -> None:
    images = [replace(link, com_forward_m=-link.com_forward_m) for link, _, _ in limbs]
    turned_back = [(-a, -r) for _, a, r in limbs]
    mirrored = lumped([(link, *motion) for link, motion in zip(images, turned_back, strict=True)])
    total = lumped(limbs)
    mass, x_m, y_m, x_m_s, y_m_s = total
    assert mirrored == pytest.approx((mass, -x_m, y_m, -x_m_s, y_m_s), abs=1e-12)


@pytest.mark.sampling
@PROPERTY
@given(LIMBS, ANGLES)
def test_turning_everything_turns_the_centre_of_mass(limbs: list[Limb], turn: float) -> None:
    total, turned = lumped(limbs), lumped([(link, a + turn, r) for link, a, r in limbs])
    sine, cosine = sin(turn), cos(turn)
    assert turned.x_m == pytest.approx(total.x_m * cosine + total.y_m * sine, abs=1e-11)
    assert turned.y_m == pytest.approx(total.y_m * cosine - total.x_m * sine, abs=1e-11)


@PROPERTY
@given(segments(), ANGLES, RATES)
def test_single_segment_gives_its_own_centre_of_mass(
    link: Segment, angle: float, rate: float
) -> None:
    """The moment of inertia does not affect the centre of mass."""
    total = add_segment(link, angle, rate, NO_MASS)
    expected = summed([(link, angle, rate)])
    assert (total.mass_kg, total.x_m, total.y_m) == pytest.approx(expected, abs=1e-12)


def test_upright_is_zero_and_forward_is_positive() -> None:
    link = Segment(10.0, 0.5, 0.25, 0.2)
    assert add_segment(link, 0.0, 0.0, NO_MASS).sway_rad() == 0.0
    assert add_segment(link, 0.1, 0.0, NO_MASS).sway_rad() == pytest.approx(0.1)
    assert add_segment(link, 0.1, 0.3, NO_MASS).sway_rad_s() == pytest.approx(0.3)


def test_mass_at_the_joint_has_zero_sway_rate() -> None:
    assert CarriedMass(1.0, 0.0, 0.0, 2.0, 3.0).sway_rad_s() == 0.0
