"""Adding and removing loads, and swapping segments."""

import random
from math import isclose

import pytest

from protocol.robot.body_changes import (
    Load,
    LoadError,
    Swap,
    apply_body_command,
    apply_load,
    restore_com_forward,
    segment_values,
)
from protocol.robot.hardware import Segment

TRUNK = Segment(30.0, 0.5, 0.25, 30.0 * 0.5**2 / 12.0)


def second_moment_kg_m2(segment: Segment) -> float:
    """Return the moment of inertia about the joint."""
    return segment.inertia_kg_m2 + segment.mass_kg * (segment.com_m**2 + segment.com_forward_m**2)


@pytest.mark.parametrize("seed", range(50))
def test_load_adds_its_moments_and_removal_restores_the_segment(seed: int) -> None:
    rng = random.Random(seed)
    segment = Segment(
        rng.uniform(0.5, 40.0),
        0.5,
        rng.uniform(0.05, 0.5),
        rng.uniform(0.0, 2.0),
        rng.choice((0.0, rng.uniform(-0.2, 0.2))),
    )
    added = Load(0, rng.uniform(0.1, 60.0), rng.uniform(0.0, 0.8), rng.uniform(0.0, 2.0))
    combined = apply_load(segment, added)
    load_kg_m2 = added.inertia_kg_m2 + added.mass_kg * added.at_m**2
    assert combined.length_m == segment.length_m
    assert isclose(combined.mass_kg, segment.mass_kg + added.mass_kg)
    moment_kg_m = segment.mass_kg * segment.com_m + added.mass_kg * added.at_m
    assert isclose(combined.mass_kg * combined.com_m, moment_kg_m)
    assert isclose(second_moment_kg_m2(combined), second_moment_kg_m2(segment) + load_kg_m2)
    received = restore_com_forward(Segment(*segment_values(combined)), segment)
    assert isclose(received.com_forward_m, combined.com_forward_m), (
        "the receiver restores the offset"
    )
    assert isclose(
        combined.mass_kg * combined.com_forward_m, segment.mass_kg * segment.com_forward_m
    )
    removed = Load(0, -added.mass_kg, added.at_m, added.inertia_kg_m2)
    restored = apply_load(combined, removed)
    assert isclose(restored.mass_kg, segment.mass_kg, rel_tol=1e-12)
    assert isclose(restored.com_m, segment.com_m, rel_tol=1e-9)
    assert isclose(restored.inertia_kg_m2, segment.inertia_kg_m2, rel_tol=1e-9, abs_tol=1e-9)


def test_load_can_be_removed_from_a_point_mass() -> None:
    """A slightly negative inertia from rounding becomes 0."""
    point = Segment(3.1, 0.5, 0.3, 0.0)
    for mass_kg in (0.7, 1.1, 12.3):
        combined = apply_load(point, Load(0, mass_kg, 0.17, 0.0))
        assert apply_load(combined, Load(0, -mass_kg, 0.17, 0.0)).inertia_kg_m2 < 1e-12


@pytest.mark.parametrize(
    ("load", "message"),
    [
        (Load(0, -40.0, 0.25, 0.0), "40 kg .* 30 kg"),
        (Load(0, -30.0, 0.25, 0.0), "30 kg .* 30 kg"),
        (Load(0, -20.0, 0.5, 0.0), "-20 kg at 0.5 m .* invalid"),
        (Load(0, -20.0, 0.25, 5.0), "-20 kg at 0.25 m .* invalid"),
    ],
)
def test_removing_absent_mass_is_rejected(load: Load, message: str) -> None:
    with pytest.raises(LoadError, match=message):
        apply_load(TRUNK, load)


def test_segment_with_off_axis_mass_cannot_be_swapped() -> None:
    """The swap command cannot describe an off-axis centre of mass."""
    with pytest.raises(LoadError, match="off its axis"):
        apply_body_command([Segment(30.0, 0.5, 0.25, 0.6, 0.02)], Swap(0, 40.0, 0.6, 0.3, 1.2))


def test_command_changes_only_its_segment() -> None:
    segments = (TRUNK, TRUNK, TRUNK)
    other = Segment(40.0, 0.6, 0.3, 1.2)
    assert apply_body_command(segments, Swap(1, 40.0, 0.6, 0.3, 1.2)) == (TRUNK, other, TRUNK)
    lower, middle, upper = apply_body_command(segments, Load(2, 15.0, 0.25, 0.0))
    assert (lower, middle, upper.mass_kg) == (TRUNK, TRUNK, 45.0)
