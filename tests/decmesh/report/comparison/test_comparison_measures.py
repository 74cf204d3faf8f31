"""The measures of a comparison hide no failure, and the command prints them with the settings."""

import json
from dataclasses import replace

import pytest

import decmesh
from decmesh.recording.time_range import TimeRange
from decmesh.report.comparison.measures import measure_rows, notes_on
from decmesh.report.comparison.tables import comparison
from decmesh.report.pictures import Pictures
from decmesh.report.runs import read_runs
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.cli.recordings import invoke
from tests.decmesh.recordings import run

pytestmark = pytest.mark.slow
SHORT = "run.duration_s=0.5"


def table(*trajectories):
    runs = [RunAnalysis(trajectory) for trajectory in trajectories]
    rows = measure_rows(runs)
    return dict(rows), dict(notes_on(rows, runs))


def test_values_have_their_units_and_equal_the_measures():
    healthy = run("paper", SHORT)
    rows, notes = table(healthy, run("paper", SHORT, "election.enabled=false"))
    assert rows["verdict"] == ("PASS", "PASS")
    assert rows["energy_j"][0] == f"{RunAnalysis(healthy).measure('energy_j'):.4g} J"
    assert rows["failed elections"] == ("0 of 5", "-")
    assert rows["latency_max_ms"] == ("2 ms", "undefined")
    assert list(notes) == ["undefined"]
    assert "leader_max_ms: elections are disabled" in notes["undefined"]
    assert not {"warnings", "bus_load", "failover_ms"} & rows.keys()


def test_failed_elections_make_the_latency_infinite():
    cut = run("paper", SHORT, 'event=[{at_s=0.25, do="cut", link="knee-hip"}]')
    rows, notes = table(cut, cut)
    assert rows["failed elections"][0] == "2 of 5"
    assert rows["latency_max_ms"][0] == "infinite (3 of 5 agreed)"
    assert rows["agreed"][0] == "0.6"
    assert rows["leader_max_ms"][0] == "≥200 ms"
    assert "≥" in notes


def test_a_fall_is_marked_and_a_diverged_run_has_no_values():
    push = 'event=[{at_s=0.01, do="push", segment="trunk", force_n=3000, duration_s=0.3}]'
    fallen = run("paper", "run.duration_s=2", push, 'require=["fell == 0"]')
    rows, notes = table(fallen, replace(run("paper", SHORT), ending="diverged"))
    assert rows["verdict"] == ("FAIL", "FAIL")
    assert rows["fell == 0"] == ("violated", "-")
    assert rows["energy_j"][0].endswith(" J †")
    assert rows["energy_j"][1] == "undefined"
    assert "†" in notes


def test_a_run_without_a_fail_over_has_no_time_for_it():
    settings = ("hotplug", "run.duration_s=5.1")
    healthy, two_leaders = run("paper", SHORT), run(*settings, "link.loss=0.2")
    replaced = run("paper", "run.duration_s=1.2", 'event=[{at_s=1.01, do="unplug", joint="hip"}]')
    assert RunAnalysis(two_leaders).measure("failover_ms") == 0
    assert table(healthy, replaced)[0]["failover_ms"] == ("no leader lost", "92 ms")
    assert table(healthy, two_leaders)[0]["failover_ms"][1] == "another board was enabled"


@pytest.mark.parametrize(
    ("time_range", "ending", "covered", "omitted"),
    [
        (TimeRange(0.2, None), "complete at 0.5 s", "0.2 s to 0.5 s", "start"),
        (TimeRange(None, 0.4), "continues after 0.4 s", "0 s to 0.4 s", "end"),
        (TimeRange(0.1, 0.4), "continues after 0.4 s", "0.1 s to 0.4 s", "start"),
    ],
)
def test_a_time_range_has_the_true_end_and_explains_the_verdict(
    tmp_path, time_range, ending, covered, omitted
):
    decmesh.run("paper", set={"run.duration_s": 0.5}).save(tmp_path / "a")
    compared = comparison(read_runs([tmp_path / "a"] * 2, time_range))
    rows = {name: first for name, first, _ in compared.measures.rows}
    assert (rows["ending"], rows["time range"]) == (ending, covered)
    verdict, reason = compared.measures.notes[0]
    assert verdict == "INCONCLUSIVE (a, a (2))"
    assert reason.startswith(f"the time range omits the {omitted}")
    assert compared.remark.endswith("bit-identical in the time range.")


def test_the_command_prints_the_table_on_standard_error_and_keeps_text_literal(
    tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Pictures, "draw", lambda _pictures, _advance: None)
    for folder, text in (("a", "plain"), ("[red]<b>", "[bold]<i>x</i>\x1b[31m")):
        decmesh.run("paper", set={"run.duration_s": 0.05, "description": text}).save(folder)
    result = invoke("report", "a", "[red]<b>", "--out", "both", "--json")
    assert list(json.loads(result.stdout)) == ["report", "figures", "animation"]
    header, _, description, _, verdict, *_, remark = result.stderr.splitlines()
    assert header.split() == ["a", "[red]<b>"]
    assert description.startswith("description")
    assert "[bold]<i>x</i>" in description
    assert "\x1b" not in result.stderr
    assert verdict.split() == ["verdict", "PASS", "PASS"]
    assert remark == "The motion is bit-identical."
    page = (tmp_path / "both" / "report.html").read_text(encoding="utf-8")
    assert "<i>" not in page
    assert page.index("&lt;i&gt;x") < page.index("energy_j") < page.index('class="openings"')
