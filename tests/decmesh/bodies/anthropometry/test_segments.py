"""Anthropometric tables cover the whole body, and lumping segments preserves their moments."""

import pytest

from decmesh.bodies.anthropometry.segments import TABLES, BodyTable, SegmentProportions, lumped

ALL_TABLES = pytest.mark.parametrize("table", TABLES.values(), ids=TABLES)


@ALL_TABLES
def test_segment_masses_add_up_to_the_body_mass(table: BodyTable) -> None:
    parts = [table.shank, table.thigh, table.trunk, *([table.head] if table.head else [])]
    assert table.foot + sum(part.mass for part in parts) == pytest.approx(1.0, abs=1e-12)


def test_winter_leg_masses_match_the_published_totals() -> None:
    """Winter gives 0.061 for foot and shank, and 0.161 for the whole leg, per side."""
    table = TABLES["winter"]
    assert (table.foot + table.shank.mass) / 2 == pytest.approx(0.061)
    assert (table.foot + table.shank.mass + table.thigh.mass) / 2 == pytest.approx(0.161)


def test_de_leva_lengths_are_fractions_of_the_stature() -> None:
    """At 1.741 m: thigh 422.2 mm, shank 434.0 mm, neck to hips 603.3 mm, head 242.9 mm."""
    table = TABLES["de-leva"]
    assert table.head is not None
    parts = (table.thigh, table.shank, table.trunk, table.head)
    assert [1741.0 * part.length for part in parts] == pytest.approx([422.2, 434.0, 603.3, 242.9])


@ALL_TABLES
def test_centres_of_mass_lie_on_their_segments(table: BodyTable) -> None:
    for part in (table.shank, table.thigh, table.trunk, table.head):
        if part is not None:
            assert 0.0 < part.com < part.length
            assert 0.0 < part.inertia < part.mass * part.length**2


def test_lumped_segments_have_the_moments_of_their_parts() -> None:
    """Two halves of a slender rod combine to the whole rod."""
    half = SegmentProportions(1.5, 0.4, 0.2, 1.5 * 0.4**2 / 12.0)
    rod = lumped([(half, 0.0), (half, 0.4)], 0.8)
    assert rod == pytest.approx((3.0, 0.8, 0.4, 3.0 * 0.8**2 / 12.0))
