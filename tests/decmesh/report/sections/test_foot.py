"""The report's centre-of-pressure figure and tipping margin table."""

import numpy as np
import pytest

from decmesh.plots.figures import stacked_figure
from decmesh.report.page import Figure, PageTable
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, analyse_recording
from decmesh.report.sections.foot import draw_foot, foot
from tests.decmesh.recordings import recording, run

HEEL = "board.0.foot={ahead_m=0.2, behind_m=0.005}"
"""A heel so short that the paper's movement tips the foot."""


@pytest.fixture(scope="module")
def tipping() -> ReportedRun:
    return analyse_recording(recording(run("paper", "run.duration_s=1", HEEL)), "tipping")


@pytest.mark.slow
def test_the_pressure_is_drawn_within_the_sole(tipping: ReportedRun) -> None:
    (axes,) = draw_foot(tipping).axes
    pressure, marks = axes.lines
    drawn_mm = np.asarray(pressure.get_ydata(), dtype=np.float64)
    assert np.nanmin(drawn_mm) == pytest.approx(-5.0)
    assert np.nanmax(drawn_mm) < 200.0
    assert len(np.asarray(marks.get_xdata())) > 0


def test_margin_matches_the_summary(tipping: ReportedRun) -> None:
    figure, table = foot([tipping], Pictures(several=False))
    margin = tipping.analysis.foot
    assert isinstance(figure, Figure)
    assert isinstance(table, PageTable)
    assert margin is not None
    assert margin.tipping_ticks > 0
    assert margin.margin_min_m is not None
    assert margin.margin_min_m < 0.0
    assert table.rows == [["sole", f"{1e3 * margin.margin_min_m:.1f}", str(margin.tipping_ticks)]]


def test_run_without_a_foot_is_omitted(tipping: ReportedRun) -> None:
    footless = analyse_recording(recording(run("paper", "run.duration_s=0.3")), "bare", 2)
    assert foot([footless], Pictures(several=False)) == []
    _, table = foot([tipping, footless], Pictures(several=True))
    assert isinstance(table, PageTable)
    assert [row[0] for row in table.rows] == ["tipping"]


@pytest.mark.slow
def test_the_poses_stand_on_the_robots_own_sole(tipping: ReportedRun) -> None:
    figure = stacked_figure([("", tipping.recording.trajectory)], strip=False)
    (poses,) = (axes for axes in figure.axes if axes.get_xlabel() == "Forward (m)")
    _ground, sole, *_ = poses.lines
    assert list(np.asarray(sole.get_xdata())) == [-0.005, 0.2]
