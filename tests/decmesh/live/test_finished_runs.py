"""The routes of finished runs, without a browser."""

from dataclasses import replace
from pathlib import Path

import pytest

from decmesh.live.finished_runs import HEADLINES, FinishedRuns, outcome_view
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.server import Request
from decmesh.verdict.analysis import RunAnalysis
from plant_server.session.record import CUT_OFF
from plant_server.session.termination import RUN_ENDS
from protocol.robot.events import Departure
from tests.decmesh.recordings import recording, run


@pytest.fixture(scope="module")
def short():
    return recording(run("paper", "run.duration_s=0.05"))


@pytest.mark.parametrize(
    ("ending", "severity", "status", "kinds"),
    [
        ("complete", "good", "PASS", []),
        ("stopped", "warned", "INCONCLUSIVE", []),
        (CUT_OFF, "warned", "INCONCLUSIVE", []),
        ("fell", "bad", "FAIL", ["[fall]"]),
        ("diverged", "bad", "FAIL", ["[divergence]"]),
    ],
)
def test_the_outcome_gives_the_verdict_and_the_time(short, ending, severity, status, kinds):
    view = outcome_view(
        RunAnalysis(replace(short, trajectory=replace(short.trajectory, ending=ending)))
    )
    assert "0.050 s" in view.headline
    assert (view.severity, view.verdict.partition(":")[0]) == (severity, status)
    assert [line.split()[-1] for line in view.warnings] == kinds


def test_a_dead_board_fails_the_run_and_leaves_a_met_requirement_inconclusive():
    healthy = run("paper", "run.duration_s=0.05", 'require=["fell == 0"]')
    died = replace(healthy, events=[(5, Departure(1, "died"))])
    view = outcome_view(RunAnalysis(recording(died)))
    assert view.severity == "bad"
    assert [(line.met, line.status) for line in view.requirements] == [(True, "inconclusive")]


def test_only_the_requirement_in_the_verdict_is_its_main_reason():
    require = 'require=["fell == 0", "energy_j < -1", "energy_j < -2"]'
    view = outcome_view(RunAnalysis(recording(run("paper", "run.duration_s=0.05", require))))
    shown = [line.message in view.verdict for line in view.requirements]
    assert [line.is_main_reason for line in view.requirements] == shown == [False, True, False]


def test_every_ending_has_a_headline():
    assert set(HEADLINES) == {row.ending for row in RUN_ENDS}


def test_a_run_is_repeated_once_and_only_by_its_launcher(short):
    started = []
    runs = FinishedRuns([(Path(), RunAnalysis(short))], lambda: started.append(True))
    runs.again(Request({}))
    runs.again(Request({}))
    assert started == [True]
    with pytest.raises(ValueError, match="--live"):
        FinishedRuns([(Path(), RunAnalysis(short))]).again(Request({}))


def test_an_unknown_run_is_rejected(short):
    with pytest.raises(ValueError, match="run 1"):
        FinishedRuns([(Path(), RunAnalysis(short))]).outcome(Request({"run": 1}))


def test_a_link_that_stays_cut_is_shown_as_cut_at_the_end(tmp_path):
    file = tmp_path / "cut.toml"
    file.write_text('extends = "paper"\nevent = [{ at_s = 0.01, do = "cut", link = "all" }]')
    cut = RecordedRun("cut", recording(run(str(file), "run.duration_s=0.05")))
    assert {link.look for link in cut.at(50).links} == {"cut"}
