"""The verdict and the headline figures at the top of a report."""

from dataclasses import astuple, replace

import pytest

from decmesh.plots.drawing import segment_labels
from decmesh.recording.time_range import EXCERPT
from decmesh.report.compose import compose
from decmesh.report.opening import opening
from decmesh.report.page import PageTable
from decmesh.report.runs import analyse_recording
from decmesh.report.sections.run_table import NONE
from decmesh.text.abbreviations import explained
from protocol.robot.events import Departure
from tests.decmesh.recordings import recording, run, unfinished

SHORT = "run.duration_s=1"
LATE_LOSS = 'event=[{at_s=0.01, do="loss", loss=0.01}]'
FALLS = ("hotplug-limp", 'event=[{at_s=0.0, do="unplug", joint="knee"}]')


def reported(trajectory):
    return analyse_recording(recording(trajectory), "folder")


def values(trajectory):
    return [headline.value for headline in opening(reported(trajectory), several=False).headlines]


@pytest.mark.parametrize(
    ("scenario", "changes", "severity"),
    [
        (("paper", SHORT), {}, "good"),
        (("paper", SHORT), {"ending": "stopped"}, "caution"),
        (("paper", SHORT), {"events": [(5, Departure(1, "died"))]}, "failure"),
        (("paper", SHORT, LATE_LOSS), {}, "caution"),
        (FALLS, {}, "failure"),
    ],
)
def test_the_colour_shows_the_status(scenario, changes, severity):
    result = opening(reported(replace(run(*scenario), **changes)), several=False)
    assert result.severity == severity
    assert scenario[0] in result.origin


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scenario", "value", "detail"),
    [
        (("tour",), "2 ms", "median\n5 of 40 never agreed"),
        (("lossy", "run.duration_s=2", "link.0.loss=0.4"), NONE, "no median\n"),
    ],
)
def test_an_infinite_latency_is_described_in_words(scenario, value, detail):
    latency = opening(reported(run(*scenario)), several=False).headlines[1]
    assert latency.value == value
    assert latency.detail.startswith(detail)


@pytest.mark.slow
def test_the_headline_figures_agree_with_the_summary():
    lossy = run("lossy", "run.duration_s=2", "link.0.loss=0.4")
    summary = reported(lossy).analysis.summary
    _, latency, failed, leader, overshoot = values(lossy)
    (warning,) = (
        verdict for verdict in summary["verdicts"] if verdict["kind"] == "failed-elections"
    )
    assert warning["message"].startswith(f"{failed} of 20 ")
    assert int(failed) > 10
    assert (latency, summary["consensus"]["latency_ms"]["p50"]) == (NONE, None)
    healthy = run("paper", SHORT)
    median_ms = reported(healthy).analysis.summary["consensus"]["latency_ms"]["p50"]
    assert values(healthy)[1] == f"{median_ms:g} ms"
    share = 100 * (lossy.enabled[2:].sum(axis=1) == 1).mean()
    assert share - 0.1 < float(leader.removesuffix(" %")) <= share
    largest = max(indices["overshoot_deg"] or 0.0 for indices in summary["indices"].values())
    assert overshoot == f"{largest:.2f}°"


def test_a_median_does_not_hide_a_far_larger_maximum():
    cut = 'event=[{at_s=0.29, do="cut", link="all", duration_s=0.04}]'
    _, latency, *_ = values(run("paper", SHORT, cut, "election.rounds=50"))
    assert latency == "2 to 31 ms"


def test_a_lost_leader_adds_the_time_to_fail_over():
    unplug = 'event=[{at_s=1.01, do="unplug", joint="hip"}]'
    headlines = opening(
        reported(run("paper", "run.duration_s=1.2", unplug)), several=False
    ).headlines
    assert {each.name: each.value for each in headlines}["Fail-over"] == "92 ms"


@pytest.mark.slow
def test_the_loss_of_one_of_two_leaders_has_no_time_to_fail_over():
    lossy = reported(run("hotplug", "link.loss=0.2", "run.duration_s=5.1"))
    headlines = {one.name: one for one in opening(lossy, several=False).headlines}
    assert astuple(headlines["Fail-over"])[1:3] == (NONE, "another board was already enabled")


def test_the_report_marks_lower_bounds_and_states_the_elections_covered():
    partitioned = reported(run("paper", SHORT, 'event=[{at_s=0.2, do="cut", link="all"}]'))
    rounds, latency, _, leader, _ = map(astuple, opening(partitioned, several=False).headlines)
    assert all("8 of 10 never agreed" in detail for detail in (rounds[2], latency[2]))
    assert leader[:2] == ("Leaders", "20 %")
    page, _ = compose([partitioned])
    tables = [
        block
        for section in page.sections
        for block in section.blocks
        if isinstance(block, PageTable)
    ]
    rows = {row[0]: list(row[1:]) for table in tables for row in table.rows}
    assert rows["time to leader, simulated (ms)"] == ["≥300", "≥800", "≥800", "10", "8"]
    assert rows["time to agreement, simulated (ms)"] == ["never", "never", "never", "2 of 10"]
    assert "2 of 10 elections" in rows["time to agreement (simulated)"][0]
    assert "lower bound" in rows["time to leader (simulated)"][0]


@pytest.mark.slow
def test_inapplicable_figures_are_blank():
    assert values(run("paper", SHORT, "election.enabled=false"))[:4] == ["-"] * 4
    assert values(run(*FALLS))[4] == "-"


def test_captions_explain_the_abbreviations():
    page, _ = compose([reported(run("paper", SHORT))])
    first_blocks = {section.anchor: section.blocks[0] for section in page.sections}
    figure, table = first_blocks["motion"], first_blocks["performance"]
    assert page.title == "paper"
    assert "THS" not in figure.reading
    assert all(f" {name}: " in table.reading for name in ("TS", "KNEE", "BS"))
    assert explained([]) == ""


@pytest.mark.parametrize(
    ("scenario", "changes", "verdict", "reason"),
    [
        (("paper", SHORT), {}, "PASS", "stood"),
        (("paper", SHORT, 'require=["fell == 0"]'), {}, "PASS", "1 requirement"),
        (("paper", SHORT, 'require=["fell == 1"]'), {}, "FAIL", "fell == 1"),
        (("paper", SHORT, 'require=["fell == 1", "fell > 0"]'), {}, "FAIL", "1 more"),
        (("lossy", SHORT), {}, "PASS", "covers only the run"),
        (("paper", SHORT, LATE_LOSS), {}, "INCONCLUSIVE", "or use decmesh test"),
        (("paper", SHORT), {"ending": "stopped"}, "INCONCLUSIVE", "stopped"),
        (("paper", SHORT), {"ending": EXCERPT}, "INCONCLUSIVE", "time range"),
        (FALLS, {}, "FAIL", "[fall]"),
    ],
)
def test_the_verdict_has_the_status_and_the_main_reason(scenario, changes, verdict, reason):
    result = opening(reported(replace(run(*scenario), **changes)), several=False)
    assert result.verdict == verdict
    assert reason in result.reason


def test_an_incomplete_recording_is_not_good():
    incomplete = analyse_recording(unfinished(recording(run("paper", SHORT))), "folder")
    assert opening(incomplete, several=False).severity == "caution"


def test_the_motion_legend_has_the_segment_names_of_the_scenario():
    assert list(segment_labels(run("paper", SHORT)).values()) == ["shank", "thigh", "trunk"]


@pytest.mark.parametrize(
    ("follow_up", "extent", "notes"),
    [
        (None, "0 to 1 s;", []),
        ({"simulated_s": 80.0}, "0 to 1 s, followed up for 80 s;", []),
        ({"simulated_s": 320.0, "notes": ["it sways"]}, "followed up for 320 s;", ["it sways"]),
        ({"simulated_s": 20.0, "obstacle": "it hung"}, "0 to 1 s;", []),
    ],
)
def test_the_verdict_has_the_length_and_notes_of_its_follow_up(follow_up, extent, notes):
    stored = recording(run("paper", SHORT))
    stored = replace(stored, facts=stored.facts | {"judging": {"follow_up": follow_up}})
    result = opening(analyse_recording(stored, "folder"), several=False)
    assert extent in result.origin
    assert result.notes == notes
