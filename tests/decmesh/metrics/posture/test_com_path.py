"""Measures of the centre-of-mass path: straight lines, circles and invariants."""

from itertools import pairwise
from math import cos, pi, sin

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays

from decmesh.metrics.posture.com_path import (
    enclosed_area,
    largest_backtrack,
    measure_path,
    path_over_chord,
)
from decmesh.metrics.posture.indices import samples
from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from decmesh.tabular.columns import Floats
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.reference_runs import run_twin

PROPERTY_SETTINGS = settings(max_examples=200, deadline=None, derandomize=True)
POINTS = arrays(np.float64, st.tuples(st.integers(3, 12), st.just(2)), elements=st.integers(-9, 9))
"""Whole centimetres, so that rounding never decides whether a path has a chord."""
SHIFT = st.tuples(st.integers(-9, 9), st.integers(-9, 9))


def arc(*, turn_rad: float, radius: float = 2.0, samples: int = 2001) -> Floats:
    angles = np.linspace(0.0, turn_rad, samples)
    return radius * np.stack([np.cos(angles), np.sin(angles)], axis=1)


def turned(points: Floats, angle_rad: float) -> Floats:
    c, s = cos(angle_rad), sin(angle_rad)
    rotated: Floats = points @ np.array([[c, s], [-s, c]])
    return rotated


@PROPERTY_SETTINGS
@given(st.lists(st.floats(0.0, 9.0), min_size=2, max_size=9), st.floats(-pi, pi))
def test_a_straight_line_encloses_nothing_and_is_as_long_as_its_chord(
    steps: list[float], angle_rad: float
) -> None:
    along = np.concatenate([[0.0], np.cumsum(np.array(steps) + 0.1)])
    line = turned(np.stack([along, 0.0 * along], axis=1), angle_rad)
    assert enclosed_area(line) == pytest.approx(0.0, abs=1e-10)
    assert path_over_chord(line) == pytest.approx(1.0)
    assert largest_backtrack(line) == pytest.approx(0.0, abs=1e-12)


def test_a_circle_has_its_area_and_no_chord() -> None:
    circle = arc(turn_rad=2.0 * pi)
    assert enclosed_area(circle) == pytest.approx(pi * 4.0, rel=1e-5)
    assert path_over_chord(circle) is None
    assert largest_backtrack(circle) is None


def test_semicircle_is_half_pi_times_its_chord() -> None:
    half = arc(turn_rad=pi)
    assert enclosed_area(half) == pytest.approx(pi * 2.0, rel=1e-5)
    assert path_over_chord(half) == pytest.approx(pi / 2.0, rel=1e-5)
    assert largest_backtrack(half) == 0.0


def test_three_quarter_circle_backtracks() -> None:
    """The arc runs anticlockwise from (2, 0) to (0, -2), 2 - sqrt(2) past each end of the chord."""
    assert largest_backtrack(arc(turn_rad=1.5 * pi)) == pytest.approx(2.0 - 2.0**0.5, rel=1e-4)


def test_stationary_body_has_no_area_or_chord() -> None:
    assert measure_path(np.full((5, 2), 3.0)) == (3.0, 0.0, None, None)


@PROPERTY_SETTINGS
@given(POINTS, SHIFT, st.floats(-pi, pi))
def test_shape_is_invariant_under_translation_and_rotation(
    points: Floats, shift: tuple[int, int], angle_rad: float
) -> None:
    original, moved = (
        measure_path(points),
        measure_path(turned(points, angle_rad) + np.array(shift)),
    )
    for value, other in zip(original[1:], moved[1:], strict=True):
        assert value == (None if other is None else pytest.approx(other, abs=1e-9))


@PROPERTY_SETTINGS
@given(POINTS, st.integers(2, 5))
def test_shape_is_invariant_under_denser_sampling(points: Floats, times: int) -> None:
    shares = np.linspace(0.0, 1.0, times + 1)[1:, None]
    more = [a + shares * (b - a) for a, b in pairwise(points)]
    denser = measure_path(np.concatenate([points[:1], *more]))
    for value, other in zip(measure_path(points), denser, strict=True):
        assert value == (None if other is None else pytest.approx(other, abs=1e-9))


@PROPERTY_SETTINGS
@given(POINTS)
def test_forward_excursion_is_the_largest_x(points: Floats) -> None:
    assert measure_path(points).forward_cm == points[:, 0].max()
    assert measure_path(points + np.array([1.0, -7.0])).forward_cm == points[:, 0].max() + 1.0


def test_path_of_a_run_follows_its_centre_of_mass() -> None:
    """A limp body that leans forward keeps falling, so its last sample is the farthest."""
    limp = [
        f"board.{i}.{key}"
        for i in range(3)
        for key in ("initial_deg=30", "servo.g_servo=0", "servo.gravity_weight=0")
    ]
    scenario = load("paper", ["run.duration_s=0.4", "election.enabled=false", *limp])
    run = trajectory(scenario, *run_twin(scenario))
    path = RunAnalysis(run).com_path
    shank, thigh, trunk = samples(run).orientations_rad[-1]
    # Segments of 10, 10 and 30 kg and 0.5 m, each with its centre of mass in the middle.
    assert path.forward_cm == pytest.approx(
        100.0 * (0.45 * sin(shank) + 0.35 * sin(thigh) + 0.15 * sin(trunk))
    )
    assert path.backtrack_cm == 0.0
    assert RunAnalysis(run).summary["com_path"] == path._asdict()
