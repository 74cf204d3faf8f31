"""The report and playback of a time range agree with those of the whole run."""

import re
from pathlib import Path

import pytest

from decmesh.live.recorded_run import RecordedRun
from decmesh.plots.figures import encode_figure
from decmesh.recording.time_range import TimeRange
from decmesh.report.compose import compose
from decmesh.report.runs import read_runs
from tests.commands import decmesh

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("range") / "storm"
    assert decmesh("run", "storm", "--twin", "--out", path).returncode == 0
    return path


@pytest.fixture(scope="module")
def runs(folder):
    return [*read_runs([folder]), *read_runs([folder], TimeRange(3.05, 6.0))]


def figure(run, name):
    _page, pictures = compose([run], epoch=40)
    return pictures.factories[[image.name for image in pictures.images].index(name)]()


def test_an_epoch_is_drawn_as_in_the_whole_run(runs):
    whole, part = (encode_figure(figure(run, "epoch"), "png") for run in runs)
    assert whole == part


def test_axes_and_events_cover_the_range(runs):
    whole, part = runs
    for axes in (figure(part, "motion").axes[0], *figure(part, "elections").axes):
        assert axes.get_xlim() == pytest.approx((3.05, 6.0))
    assert min(span.first_tick for span in part.analysis.spans) == 3050
    assert max(span.end_tick for span in part.analysis.spans) == 6000
    inside = [event for event in whole.analysis.events if 3050 <= event.tick < 6000]
    assert [event for event in part.analysis.events if 0 < event.tick < 6000] == inside


def test_range_and_whole_run_have_the_same_robot_views(runs):
    whole, part = (RecordedRun("", run.recording) for run in runs)
    for tick in range(3100, 6000, 97):
        assert part.at(tick) == whole.at(tick)
    assert (part.at(0).tick, part.at(9000).tick) == (3050, 6000)
    assert (part.points()[0][0], part.points()[-1][0]) == (3.05, 5.999)


def test_the_command_reports_a_single_tick(folder):
    result = decmesh("report", folder, "--start", "3.05s", "--end", "3.051s", "--still", "3.05s")
    assert (result.returncode, result.stderr) == (0, "")
    assert "from 3.05 s to 3.051 s" in (folder / "report.html").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ("--start 3s --still 1s", "1 s is outside the time range; choose a time from 3 s to 10 s"),
        ("--still 19s", "19 s is outside the run; choose a time from 0 s to 10 s"),
        ("--end 20s --still 10.001s", "10.001 s is outside the run"),
    ],
)
def test_a_still_outside_the_report_is_rejected(folder, tmp_path, options, problem):
    result = decmesh("report", folder, *options.split(), "--out", tmp_path / "out")
    assert result.returncode == 2
    assert problem in result.stderr
    assert not (tmp_path / "out").exists()


def test_the_report_links_to_its_animation_and_stills(folder, tmp_path):
    out = tmp_path / "new"
    options = "--start", "9.9s", "--animation", "--still", "10s", "--out", out
    assert decmesh("report", folder, *options).returncode == 0
    links = re.findall(r'<a href="([^#].*?)"', (out / "report.html").read_text(encoding="utf-8"))
    assert [Path(link).stem for link in links] == ["still-10s", "motion"]
    assert all((out / link).is_file() for link in links)
