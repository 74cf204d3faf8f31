"""The report and playback of a time range agree with those of the whole run."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from decmesh import load
from decmesh.live.recorded_run import RecordedRun
from decmesh.plots.figures import encode_figure
from decmesh.recording.time_range import EXCERPT, TimeRange
from decmesh.report.compose import compose
from decmesh.report.runs import analyse_recording, read_runs
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.leaderless_text import final_stretches
from protocol.robot.events import BoardFault
from protocol.robot.states import FaultCode
from tests.commands import decmesh
from tests.decmesh import recordings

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


def part_between(first_tick, end_tick, *scenario):
    part = replace(recordings.run(*scenario).rows(slice(first_tick, end_tick)), ending=EXCERPT)
    return replace(part, events=[each for each in part.events if each[0] < end_tick])


def page_between(first_tick, end_tick, *scenario):
    part = part_between(first_tick, end_tick, *scenario)
    return compose([analyse_recording(recordings.recording(part), "part")])[0]


CUT = "paper", "run.duration_s=1", 'event=[{at_s=0.2, do="cut", link="all", duration_s=0.45}]'


def test_an_overlap_that_began_before_the_range_has_a_lower_bound():
    assert "for at least 302 ms at 0.4 s" in page_between(400, 900, *CUT).openings[0].leaders[0]
    assert "for 500 ms at 0.202 s" in page_between(100, 900, *CUT).openings[0].leaders[0]


@pytest.mark.parametrize(
    ("end_tick", "scenario"), [(680, CUT), (5005, ["hotplug"]), (5050, ["hotplug"])]
)
def test_a_range_does_not_deny_a_later_recovery(end_tick, scenario):
    ((_, text),) = page_between(0, end_tick, *scenario).openings[0].faults
    assert text.endswith("the range ended before a recovery")


@pytest.mark.parametrize(("first_tick", "is_withheld"), [(0, False), (100, True)])
def test_a_rise_time_needs_the_start(first_tick, is_withheld):
    sections = page_between(first_tick, 990, *CUT).sections
    (rows,) = (each.blocks[0].rows for each in sections if each.anchor == "performance")
    cells = [row[-1] for row in rows if row[1].startswith("rise")]
    assert {cell == "not meaningful" for cell in cells} == {is_withheld}


@pytest.mark.parametrize(
    ("first_tick", "verb"), [(0, "collapsed"), (2900, "had already collapsed")]
)
def test_a_collapse_before_the_range_is_not_dated(first_tick, verb):
    limp = 'event=[{at_s=0, do="motor", joint="hip", fault="off"}]', "run.fallen_below=0.01"
    page = page_between(first_tick, 4900, "paper", "run.duration_s=5", *limp)
    assert f"the body {verb} at " in page.openings[0].reason


@pytest.mark.parametrize(
    "text", ["agreed >= 0.9", "hip.error_deg[0.9s..] <= 3", "recovery_ms < 99"]
)
def test_a_requirement_without_a_value_in_the_range_is_inconclusive(text):
    (opening,) = page_between(410, 490, *CUT, f'require=["{text}"]').openings
    assert opening.verdict == "INCONCLUSIVE"
    assert f"{text} is inconclusive: the time range" in opening.reason


@pytest.mark.parametrize(("limit_ms", "verdict"), [(600, "INCONCLUSIVE"), (100, "FAIL")])
def test_a_wait_that_outlasts_the_range_violates_only_a_lower_limit(limit_ms, verdict):
    (opening,) = page_between(0, 450, *CUT, f'require=["leader_max_ms <= {limit_ms}"]').openings
    assert opening.verdict == verdict
    assert f"leader_max_ms <= {limit_ms} is" in opening.reason
    assert "did not reach its end" not in opening.reason


def test_a_range_between_two_elections_counts_its_leaders():
    (text,) = page_between(410, 490, *CUT).openings[0].leaders
    assert "several leaders for at least 80 ms" in text


def test_a_range_that_begins_during_a_boot_has_the_outage_of_the_whole_run():
    unplug = 'event=[{at_s=0.2, do="unplug", joint="hip", duration_s=0.1}]'
    robot = "hotplug", "run.duration_s=1", "board.hip.clock.start_up_ms=400", unplug
    whole, part = (page_between(tick, 990, *robot).openings[0].faults for tick in (0, 500))
    assert part[0][0] == whole[0][0] == "0.2 to 0.3 s"
    assert part[0][1].partition("all agree")[2] == whole[0][1].partition("all agree")[2] != ""


def test_every_heading_of_a_range_names_its_scope(runs):
    whole, part = (compose([run])[0].html() for run in runs)
    headings = re.findall(r"<h2>(.*?)</h2>", part) + re.findall(r'"faults.*?"><b>(.*?)</b>', part)
    assert len(headings) > 8
    assert [text for text in headings if "in the time range" not in text] in ([], ["Note:"])
    assert "in the time range" not in whole


def test_the_warnings_of_a_range_name_their_scope(folder):
    assert not any("time range" in each.message for each in load(folder).verdicts)
    warnings = load(folder, start_s=3.05).verdicts
    assert warnings
    assert all(each.finding.startswith("in the time range, ") for each in warnings)


def test_a_failure_before_the_range_is_not_placed_in_it():
    part = part_between(500, 900, *CUT)
    crash = 100, BoardFault(2, FaultCode.CONTROLLER_NO_TORQUE, "an error")
    warnings = RunAnalysis(replace(part, events=[*part.events, crash])).verdicts
    (finding,) = (each.finding for each in warnings if each.kind == "controller-fault")
    assert finding.startswith("hip failed at 0.100 s")


def test_a_result_gives_the_end_of_the_run_and_the_start_of_the_range(folder):
    assert "complete after 10 s, 1,000 ticks from 9 s on" in repr(load(folder, start_s=9.0))


def test_a_range_does_not_deny_the_later_effect_of_a_weak_motor():
    weak = 'event=[{at_s=0, do="motor", joint="hip", fault="weak", share=0.001}]'
    robot = "paper", "run.duration_s=0.3", weak
    for run in recordings.run(*robot), part_between(0, 5, *robot):
        assert "lost-event" not in {each.kind for each in RunAnalysis(run).verdicts}


def test_a_range_does_not_date_a_lack_of_leaders_that_began_earlier():
    whole = recordings.run("paper", "run.duration_s=6", 'event=[{at_s=0.2, do="cut", link="all"}]')
    analyses = RunAnalysis(whole), RunAnalysis(whole.rows(slice(1000, 6000)))
    starts_s = [[each.from_s for each in final_stretches(run, None)] for run in analyses]
    assert starts_s == [[0.2], []]


def test_a_range_does_not_deny_a_later_leader():
    unplug = 'event=[{at_s=0.22, do="unplug", joint="hip", duration_s=0.1}]'
    (opening,) = page_between(0, 240, "hotplug", "run.duration_s=1", unplug).openings
    details = {each.name: each.detail for each in opening.headlines}
    assert details["Fail-over"] == "the range ended first"
