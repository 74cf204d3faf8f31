"""Journals repeat the entries that a change of the rules can affect, and reuse the others."""

import json

import pytest

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.rule_versions import RULES, current_version
from decmesh.metrics.judging import durations
from decmesh.metrics.judging.kinds import Category
from decmesh.scenario.load import load
from decmesh.studies.run_status import COLLAPSE_CHECKED
from decmesh.studies.study.run import SCENARIO_RUNS
from decmesh.studies.study.task import StudyTask
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.trial import Trial
from tests.decmesh.metrics.network import stateful_rules

pytestmark = pytest.mark.slow
CUT = 'event=[{at_s=0.02, do="cut", link="knee-hip", duration_s=0.02}]'
MOTOR_OFF = 'event=[{at_s=0.02, do="motor", joint="hip", fault="off", duration_s=0.002}]'
OUTAGES = ", ".join(
    f'{{at_s=0.02, do="unplug", joint="{joint}", duration_s=0.03}}'
    for joint in ("ankle", "knee", "hip")
)


def is_reused(experiment, case, entry):
    try:
        experiment.decode(case, entry)
    except ValueError:
        return False
    return True


def test_an_earlier_row_is_repeated_if_its_failed_elections_had_no_excuse():
    task = StudyTask(0, load("paper", ["run.duration_s=0.1", CUT]), further=False)
    entry = SCENARIO_RUNS.task(task) | {COLLAPSE_CHECKED: True}
    for category, expected in ((Category.CONSEQUENCE, True), (Category.FAULTY_ELECTIONS, False)):
        entry["evidence"]["reasons"] = [[category.value, "failed-elections"]]
        assert is_reused(SCENARIO_RUNS, task, entry) == expected


@pytest.mark.parametrize(
    ("settings", "reuses_row", "reuses_trial"),
    [
        ([], True, True),
        ([CUT], True, True),
        (['require=["overlap_ms == 0", "agreed == 1"]'], True, True),
        ([MOTOR_OFF, 'require=["fell == 0"]'], True, True),
        ([MOTOR_OFF, 'require=["overlap_ms == 0"]'], False, True),
        ([MOTOR_OFF, 'require=["leader_max_ms <= 100"]'], False, True),
        (["election.incomplete=keep-last"], False, False),
        ([f"election.protocol={stateful_rules.__name__}:Majority"], False, False),
        ([f"event=[{OUTAGES}]", 'require=["agreed == 1"]'], False, False),
        (["link.loss=1", "run.duration_s=4.1"], False, False),
    ],
)
def test_only_affected_entries_without_a_version_are_repeated(
    settings, reuses_row, reuses_trial, monkeypatch
):
    monkeypatch.setattr(durations, "TAIL_S", 0.2)
    scenario = load("paper", ["run.duration_s=0.1", "election.period_s=0.02", *settings])
    for experiment, case, expected in (
        (SCENARIO_RUNS, StudyTask(0, scenario, further=False), reuses_row),
        (EVALUATIONS, Trial(scenario, Plan()), reuses_trial),
    ):
        entry = json.loads(json.dumps(experiment.encode(experiment.task(case))))
        assert is_reused(experiment, case, entry)
        for unknown in (current_version() + 1, "13", None):
            assert not is_reused(experiment, case, entry | {RULES: unknown})
        del entry[RULES]
        entry[COLLAPSE_CHECKED] = True
        assert is_reused(experiment, case, entry) == expected


@pytest.mark.parametrize(("name", "is_kept"), [("paper", True), ("computed-torque", False)])
@pytest.mark.parametrize("version", [13, 14, 15])
def test_custom_code_that_a_version_could_not_follow_up_is_repeated(name, is_kept, version):
    task = StudyTask(0, load(name, ["run.duration_s=0.1"]), further=False)
    entry = SCENARIO_RUNS.task(task) | {RULES: version}
    entry["evidence"]["late_plugs"] = []
    assert is_reused(SCENARIO_RUNS, task, entry)
    entry["evidence"]["reasons"] = [[Category.UNTESTED.value, "late-fault"]]
    assert is_reused(SCENARIO_RUNS, task, entry) == is_kept


@pytest.mark.parametrize(("joint", "is_kept"), [("leader", False), ("j4", True)])
def test_an_earlier_failover_is_repeated_if_a_board_was_isolated(joint, is_kept):
    unplug = f'event=[{{at_s=2.695, do="unplug", joint="{joint}", duration_s=0.1}}]'
    scenario = load("chain", ["body.modules=4", "failsafe.rules=4", "run.duration_s=3", unplug])
    task = StudyTask(0, scenario, further=False)
    assert is_reused(SCENARIO_RUNS, task, SCENARIO_RUNS.task(task) | {RULES: 17}) == is_kept


@pytest.mark.parametrize(("limit", "is_kept"), [("overlap_ms == 0", False), ("fell == 0", True)])
def test_an_earlier_limit_on_overlaps_is_repeated_if_a_link_stays_cut(limit, is_kept):
    cut = 'event=[{at_s=0.05, do="cut", link="knee-hip"}]'
    scenario = load("paper", ["run.duration_s=0.1", cut, f"require=['{limit}']"])
    task = StudyTask(0, scenario, further=False)
    assert is_reused(SCENARIO_RUNS, task, SCENARIO_RUNS.task(task) | {RULES: 20}) == is_kept


def test_a_row_without_failed_elections_is_repeated_only_if_they_are_requested():
    task = StudyTask(0, load("paper", ["run.duration_s=0.1"]), further=False)
    entry = SCENARIO_RUNS.task(task) | {RULES: 17}
    del entry["failed_elections"]
    assert is_reused(SCENARIO_RUNS, task, entry)
    required = load("paper", ["run.duration_s=0.1", "require=['failed_elections == 0']"])
    for change in ({"measured": ("failed_elections",)}, {"scenario": required}):
        with pytest.raises(KeyError):
            SCENARIO_RUNS.decode(task._replace(**change), entry)


@pytest.mark.parametrize(("link", "is_kept"), [("ankle-knee", False), ("knee-hip", True)])
def test_an_earlier_run_is_repeated_if_it_lost_a_link_fault(link, is_kept):
    unplug = '{at_s=0.02, do="unplug", joint="ankle", duration_s=0.05}'
    cut = f'{{at_s=0.03, do="cut", link="{link}", duration_s=0.01}}'
    task = StudyTask(
        0, load("paper", ["run.duration_s=0.1", f"event=[{unplug}, {cut}]"]), further=False
    )
    entry = SCENARIO_RUNS.task(task) | {RULES: 21, "lower_bounds": ""}
    assert is_reused(SCENARIO_RUNS, task, entry) == is_kept
