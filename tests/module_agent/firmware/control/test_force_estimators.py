"""Translation and contact estimators: low-pass filter, dead band and equivalent angle."""

from math import cos, exp

import pytest

from module_agent.firmware.control.estimators import ZERO_ESTIMATE
from module_agent.firmware.control.force_estimators import (
    ContactEstimate,
    LowPass,
    TranslationEstimate,
)
from protocol.robot.hardware import GRAVITY_M_S2

TICK_S = 1e-3


def translation(threshold_m_s2: float = 0.0, filter_s: float = 0.0) -> TranslationEstimate:
    return TranslationEstimate(
        threshold_m_s2=threshold_m_s2, smoothness=0.0, filter_s=filter_s, tick_s=TICK_S
    )


def contact(threshold_nm: float = 0.0, filter_s: float = 0.0) -> ContactEstimate:
    return ContactEstimate(
        threshold_nm=threshold_nm, smoothness=0.0, filter_s=filter_s, tick_s=TICK_S
    )


def test_a_low_pass_follows_a_step_as_an_exponential() -> None:
    filtered = LowPass(time_constant_s=0.05, tick_s=TICK_S)
    for tick in range(1, 200):
        before = filtered.value
        filtered.update(3.0)
        assert filtered.value == pytest.approx(3.0 * (1.0 - exp(-tick / 50.0)))
        assert filtered.rate_per_s == pytest.approx((filtered.value - before) / TICK_S)


def test_translation_angle_gives_the_torque_to_follow_the_support() -> None:
    """K_p = m g h times the angle is m h cos(alpha) a, opposite to the support's acceleration."""
    translation_estimate = translation()
    translation_estimate.update(2.0)
    mass_kg, height_m, sway_rad = 50.0, 0.9, 0.2
    torque_nm = -mass_kg * GRAVITY_M_S2 * height_m * translation_estimate.lean(sway_rad).rad
    assert torque_nm == pytest.approx(mass_kg * height_m * cos(sway_rad) * 2.0)


def test_forward_push_gives_a_positive_contact_estimate() -> None:
    contact_estimate = contact()
    contact_estimate.update(-30.0, -50.0)  # The motion requires less torque than the joint applies.
    assert contact_estimate.nm == 20.0
    assert contact_estimate.lean(400.0).rad == pytest.approx(0.05)
    assert contact_estimate.lean(0.0) == ZERO_ESTIMATE


def test_both_estimates_have_a_dead_band() -> None:
    translation_estimate, contact_estimate = (
        translation(threshold_m_s2=0.1),
        contact(threshold_nm=2.0),
    )
    for size, expected in ((0.09, 0.0), (0.3, 0.2), (-0.3, -0.2)):
        translation_estimate.update(size)
        contact_estimate.update(20.0 * size, 0.0)
        assert translation_estimate.m_s2 == pytest.approx(expected)
        assert contact_estimate.nm == pytest.approx(20.0 * expected)


def test_held_estimate_keeps_its_value_with_zero_rate() -> None:
    translation_estimate, contact_estimate = translation(filter_s=0.05), contact(filter_s=0.05)
    for _ in range(10):
        translation_estimate.update(1.0)
        contact_estimate.update(10.0, 0.0)
    m_s2, nm = translation_estimate.m_s2, contact_estimate.nm
    assert translation_estimate.lean(0.0).rad_s != 0.0
    translation_estimate.hold()
    contact_estimate.hold()
    assert (translation_estimate.m_s2, contact_estimate.nm) == (m_s2, nm)
    assert translation_estimate.lean(0.0).rad_s == contact_estimate.lean(100.0).rad_s == 0.0
