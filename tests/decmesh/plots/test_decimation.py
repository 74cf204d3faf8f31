"""Decimated plots are small and keep one-tick spikes."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.live.animation import FRAMES_MAX, Film, frames
from decmesh.live.recorded_run import RecordedRun
from decmesh.plots.decimation import BINS, MARKER_BINS, distinct_markers, min_max, worst_cells
from decmesh.plots.figures import stacked_figure
from decmesh.recording.trajectory import PER_TICK, spans
from decmesh.tabular import columns
from decmesh.tabular.column_statistics import matching_spans
from tests.decmesh.recordings import recording, run

HOUR, SPIKE = 3_600_000, 2_000_003


@pytest.fixture(scope="module")
def hour():
    """An hour at rest, with one tick in which the hip is enabled, at 1 rad and -1 N m."""
    short = recording(run("paper", "run.duration_s=0.01"))
    start = short.trajectory
    constant = {name: np.broadcast_to(getattr(start, name)[0], (HOUR, 3)) for name in PER_TICK}
    spike = np.zeros((HOUR + 1, 3))
    spike[SPIKE, 2] = 1.0
    spiked = {"angles_rad": spike, "torques_nm": -spike[:-1], "enabled": spike[:-1]}
    links = {
        pair: replace(
            link, sent=np.ones(HOUR, bool), delivery=np.broadcast_to(link.delivery[0], HOUR)
        )
        for pair, link in short.links.items()
    }
    return replace(short, trajectory=replace(start, **constant | spiked), links=links)


@pytest.mark.slow
def test_a_spike_in_an_hour_is_in_the_motion_figure(hour):
    angles, enabled, path, *_ = stacked_figure([("", hour.trajectory)], strip=True).axes
    times_s, trunk_deg = angles.lines[-1].get_data()
    assert len(times_s) <= 2 * BINS
    assert (times_s[trunk_deg.argmax()], trunk_deg.max()) == pytest.approx(
        (2000.003, np.degrees(1))
    )
    (bar,) = (bar.get_extents() for bars in enabled.collections for bar in bars.get_paths())
    assert bar.containsx(2000.003)
    assert bar.width == pytest.approx(3600 / BINS)
    assert path.collections[0].get_offsets()[:, 0].max() > 10.0


@pytest.mark.slow
def test_a_spike_in_an_hour_is_in_playback_and_animation(hour):
    points = np.array(RecordedRun("", hour).points())
    assert len(points) <= 2 * BINS
    assert points[:, 3].max() == pytest.approx(np.degrees(1))
    assert points[points[:, 9] == -1.0, 0] == pytest.approx([2000.0], abs=3600 / BINS)
    assert Film(hour).figure.axes[-1].lines[2].get_ydata().min() == -1.0
    assert len(frames(hour.trajectory)) == FRAMES_MAX


@pytest.mark.parametrize("length", [0, 1, 999, 70_001])
def test_extremes_are_in_order_and_ignore_gaps(length):
    values = np.random.default_rng(length).normal(size=(length, 2))
    values[1::3] = np.nan
    rows, kept = min_max(length, lambda block: values[block])
    assert (np.diff(rows, axis=0) >= 0).all()
    assert np.array_equal(kept, np.take_along_axis(values, rows, axis=0), equal_nan=True)
    for extreme in (np.fmin, np.fmax):
        assert np.array_equal(extreme.reduce(kept, initial=0), extreme.reduce(values, initial=0))


def test_one_bad_epoch_keeps_its_marker_and_its_shade():
    levels = np.zeros(36_000)
    levels[20_003] = 1.0
    assert 20_003 in distinct_markers(levels)
    assert len(distinct_markers(levels)) == MARKER_BINS + 1
    shares, cells = worst_cells(levels[None])
    assert shares[0, 20_003 // cells] == shares.sum() == 1.0


@pytest.mark.parametrize("value", [0, 1])
def test_spans_continue_across_blocks(value, monkeypatch):
    monkeypatch.setattr(columns, "BLOCK_ROWS", 3)
    column = np.random.default_rng(1).integers(0, 2, 100)
    assert matching_spans(column, value) == list(spans(column == value))
