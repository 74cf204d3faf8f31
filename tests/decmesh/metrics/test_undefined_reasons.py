"""An undefined value has a reason, which is the same in a run and in a study."""

from functools import cache
from math import degrees

import pytest

from decmesh.metrics.measures.names import measure_names
from decmesh.metrics.measures.record import Undefined
from decmesh.metrics.measures.table import MEASURES
from decmesh.metrics.measures.values import outcome, worse_outcome
from decmesh.scenario.load import load
from decmesh.studies.study.requirements import REQUIREMENTS, row_results, undefined_notes
from decmesh.studies.study.task import FURTHER, StudyTask, failure_row, run_task
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.repeats.repeated_measures import REPEATED_FORMULAS
from tests.decmesh import recordings

PUSH = 'event=[{at_s=0.01, do="push", segment="trunk", force_n=3000, duration_s=0.3}]'
LACKING = {
    "one tick": ("run.duration_s=0.001",),
    "no elections": ("run.duration_s=0.2", "election.enabled=false"),
    "no step": ("run.duration_s=0.2", *(f"board.{i}.initial_deg=0" for i in range(3))),
    "fall": ("run.duration_s=2", PUSH),
    "lasting cut": ("run.duration_s=0.3", 'event=[{at_s=0.05, do="cut", link="knee-hip"}]'),
}
"""The settings of runs in which some measures are undefined."""


@cache
def analysis(*settings):
    return RunAnalysis(recordings.run("paper", *settings))


def message(run, name):
    (result,) = run.requirement_results([f"{name} <= 1"])
    return result.message


@pytest.mark.parametrize("case", LACKING)
def test_every_formula_returns_a_number_or_a_reason(case):
    for name, entry in MEASURES.items():
        found = REPEATED_FORMULAS.get(name, entry.formula)(analysis(*LACKING[case]))
        assert found.reason if isinstance(found, Undefined) else float(found) == found, name


@pytest.mark.slow
@pytest.mark.parametrize("case", LACKING)
def test_a_run_and_a_study_give_the_same_reason_for_every_measure(case):
    run, scenario = analysis(*LACKING[case]), load("paper", list(LACKING[case]))
    texts = [f"{name} <= 1" for name in measure_names(scenario)]
    row = run_task(StudyTask(0, scenario, measured=FURTHER, follows=False))
    pairs = zip(run.requirement_results(texts), row_results(texts, row), strict=True)
    undefined = [(own, stored) for own, stored in pairs if None in (own.value, stored.value)]
    assert undefined
    for own, stored in undefined:
        assert own.message.partition("the value is undefined, because ")[2]
        assert stored.message == own.message


@pytest.mark.slow
def test_a_knee_that_stays_short_reports_the_distance():
    run = analysis("run.duration_s=4")
    short_deg = abs(degrees(run.trajectory.angles_rad[3990, 1]))  # The last sample, at 3.99 s.
    assert f"KNEE ended {short_deg:.3g}° short" in message(run, "KNEE_overshoot_deg")


@pytest.mark.slow
def test_a_knee_that_ends_near_its_reference_has_no_overshoot():
    assert message(analysis(), "KNEE_overshoot_deg").endswith("is met: the value is 0")


def test_the_reason_names_the_step_that_stays_short():
    event = 'event=[{at_s=0.48, do="reference", joint="knee", reference_deg=30}]'
    run = analysis("run.duration_s=0.5", event)
    assert message(run, "KNEE_rise_s").endswith("at 0.48 s")


@pytest.mark.parametrize(
    ("case", "name", "reason"),
    [
        ("fall", "overshoot_deg", "the body fell"),
        ("fall", "TS_settling_band_s", "the body fell"),
        ("no step", "overshoot_deg", "none makes a step"),
        ("no step", "KNEE_overshoot_deg", "KNEE starts at its reference"),
        ("one tick", "overshoot_deg", "100.0 % of its step of 33°"),
        ("one tick", "agreed", "needs a completed election"),
        ("no elections", "recovery_ms", "elections are disabled"),
        ("no elections", "standing_deg", "counts from 2 s"),
    ],
)
def test_the_reason_is_the_cause(case, name, reason):
    assert reason in outcome(analysis(*LACKING[case]), name).reason


def test_a_reason_that_concerns_one_leg_names_it():
    short = Undefined("short")
    assert worse_outcome("agreed", [1.0, short]).reason == "in the right leg, short"
    assert worse_outcome("agreed", [short, short]) == short


def test_a_study_notes_only_the_measures_that_it_shows_or_requires():
    scenario = load("paper", list(LACKING["no elections"]))
    row = run_task(StudyTask(0, scenario, follows=False))
    row[REQUIREMENTS] = row_results(["agreed >= 1"], row)
    notes = undefined_notes([row], ["standing_deg", "energy_j"])
    assert [note.split()[0] for note in notes] == ["standing_deg", "agreed"]


def test_a_failed_run_of_a_study_gives_that_as_the_reason():
    (result,) = row_results(["energy_j <= 1"], failure_row("a board crashed"))
    assert result.message.endswith("because the run failed")
