"""Each result of a run is computed at most once, and only if it is needed."""

import sys
from collections import Counter
from inspect import isfunction

import pytest

from decmesh.launch.twin import Twin
from decmesh.metrics import run_metrics
from decmesh.metrics.measures.names import measure_names, measure_of, names_needing
from decmesh.metrics.measures.record import Needs
from decmesh.metrics.measures.table import MEASURES
from decmesh.report.compose import compose
from decmesh.report.runs import analyse_recording
from decmesh.scenario.load import load
from decmesh.studies.study.task import StudyTask, run_task
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats.repeated_measures import REPEATED_FORMULAS
from tests.decmesh import recordings

SHORT = "run.duration_s=0.3"
LATE_CUT = 'event=[{at_s=0.19, do="cut", link="knee-hip", duration_s=0.15}]'
"""It fails the last election of a short run, so that the next leader comes after the end."""
HELPERS = {"spread", "matching_rows", "parts", "blocks", "NamedTuple", "sole_of"}
"""These compute no result of a run. `sole_of` only reads its scenario."""
COMPUTATIONS = {
    function.__code__: name
    for name, function in vars(run_metrics).items()
    if isfunction(function) and name not in HELPERS
}


def computations(action) -> Counter[str]:
    """Count the calls of the functions behind the metrics, whichever module makes them."""
    calls: Counter[str] = Counter()

    def count(frame, event, _argument):
        if event == "call" and frame.f_code in COMPUTATIONS:
            calls[COMPUTATIONS[frame.f_code]] += 1

    sys.setprofile(count)
    try:
        action()
    finally:
        sys.setprofile(None)
    return calls


def test_study_row_computes_each_result_once():
    task = StudyTask(0, load("lossy", [SHORT]), follows=False)
    calls = computations(lambda: run_task(task))
    assert calls.keys() >= {"epochs", "samples", "oscillations", "election_latency", "all_indices"}
    assert set(calls.values()) == {1}, calls


def test_report_computes_each_result_once():
    recording = recordings.recording(recordings.run("lossy", SHORT))
    calls = computations(lambda: compose([analyse_recording(recording, "run")]))
    assert calls.keys() >= {"count_elections", "oscillations", "counts", "timeline", "decisions_ns"}
    assert set(calls.values()) == {1}, calls


@pytest.mark.parametrize(
    ("name", "needed"),
    [
        ("fell", {"samples", "controlled_variables", "first_collapse"}),
        ("energy_j", {"energy"}),
        ("agreed", {"time_loss", "epochs", "count_elections"}),
        ("leader_p99_ms", {"time_loss", "epochs", "time_to_leader", "leader_summary"}),
        (
            "TS_rise_s",
            {
                "samples",
                "controlled_variables",
                "first_collapse",
                "reference_changes",
                "all_indices",
            },
        ),
    ],
)
def test_measure_computes_only_its_inputs(name, needed):
    run = recordings.run("lossy", SHORT)
    assert computations(lambda: RunAnalysis(run).measure(name)).keys() == needed


@pytest.fixture
def simulations(monkeypatch):
    """The scenario of each in-process run that starts."""
    scenarios, start = [], Twin.__init__

    def counted(self, scenario, *arguments, **options):
        scenarios.append(scenario)
        start(self, scenario, *arguments, **options)

    monkeypatch.setattr(Twin, "__init__", counted)
    return scenarios


@pytest.mark.parametrize("settings", [(), (LATE_CUT,)])
def test_an_ordinary_measure_starts_no_simulation(settings, simulations):
    run = recordings.run("paper", SHORT, *settings)
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.TEST)
    simulations.clear()
    for name in {*measure_names(run.scenario)} - {*names_needing(Needs.SECOND_RUN)}:
        analysis.measure(name)
        if not (settings and measure_of(name).awaits_leader):
            analysis.required_value(name)
    assert simulations == []


@pytest.mark.slow
@pytest.mark.parametrize("name", ["leader_max_ms", "calm_s"])
def test_a_value_that_needs_a_longer_run_starts_one(name, simulations):
    run = recordings.run("paper", SHORT, LATE_CUT)
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.TEST)
    simulations.clear()
    assert analysis.required_value(name) == analysis.required_value(name) > 0
    analysis.measure(name)
    assert len(simulations) == 1


def test_each_measure_of_a_second_run_has_a_formula_that_repeats():
    assert {*names_needing(Needs.SECOND_RUN)} <= REPEATED_FORMULAS.keys() <= MEASURES.keys()


def test_verdicts_do_not_compute_the_summary():
    run = recordings.run("lossy", SHORT)
    calls = computations(lambda: RunAnalysis(run).verdicts)
    assert calls.keys().isdisjoint({"all_indices", "energy", "com_path", "election_latency"})


def test_recording_and_trajectory_have_the_same_measures():
    run = recordings.run("lossy", SHORT)
    skipped = {*names_needing(Needs.SECOND_RUN), *names_needing(Needs.PROCESSES)}
    names = {*measure_names(run.scenario), *MEASURES} - skipped
    direct, recorded = RunAnalysis(run), RunAnalysis(recordings.recording(run))
    assert [direct.measure(name) for name in names] == [recorded.measure(name) for name in names]


def test_unknown_measure_is_rejected():
    with pytest.raises(KeyError, match="TS_height_m"):
        RunAnalysis(recordings.run("lossy", SHORT)).measure("TS_height_m")
