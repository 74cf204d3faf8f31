"""Segment tables: they are of whole bodies, and what is lumped has the moments of its parts."""

import pytest

from decmesh.bodies.anthropometry.segments import TABLES, BodyTable, SegmentProportions, lumped

ALL = pytest.mark.parametrize("table", TABLES.values(), ids=TABLES)


@ALL
def test_the_segments_of_a_table_are_the_whole_body(table: BodyTable) -> None:
    """The printed total of both: 100 % of the mass."""
    parts = [table.shank, table.thigh, table.trunk, *([table.head] if table.head else [])]
    assert table.foot + sum(part.mass for part in parts) == pytest.approx(1.0, abs=1e-12)


def test_winters_legs_are_as_heavy_as_the_table_prints_them() -> None:
    """Foot and leg 0.061, total leg 0.161, of each side."""
    table = TABLES["winter"]
    assert (table.foot + table.shank.mass) / 2 == pytest.approx(0.061)
    assert (table.foot + table.shank.mass + table.thigh.mass) / 2 == pytest.approx(0.161)


def test_de_levas_lengths_are_shares_of_the_stature() -> None:
    """With 1.741 m: thigh 422.2, shank 434.0, neck to hips 603.3, head 242.9 mm."""
    table = TABLES["de-leva"]
    assert table.head is not None
    parts = (table.thigh, table.shank, table.trunk, table.head)
    assert [1741.0 * part.length for part in parts] == pytest.approx([422.2, 434.0, 603.3, 242.9])


@ALL
def test_centres_of_mass_lie_on_their_segments(table: BodyTable) -> None:
    for part in (table.shank, table.thigh, table.trunk, table.head):
        if part is not None:
            assert 0.0 < part.com < part.length
            assert 0.0 < part.inertia < part.mass * part.length**2


def test_lumped_segments_have_the_moments_of_their_parts() -> None:
    """Two halves of a slender rod are the rod."""
    half = SegmentProportions(1.5, 0.4, 0.2, 1.5 * 0.4**2 / 12.0)
    rod = lumped([(half, 0.0), (half, 0.4)], 0.8)
    assert rod == pytest.approx((3.0, 0.8, 0.4, 3.0 * 0.8**2 / 12.0))
