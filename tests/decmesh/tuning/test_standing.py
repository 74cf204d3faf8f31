"""The verification renders the judgement of its runs."""

import pytest

from decmesh.cli.tuning import Verdicts
from decmesh.scenario.load import load
from decmesh.tuning.standing import Verification
from tests.decmesh.studies.study.test_row_judgement import (
    DEAD_AT_REST,
    IGNORED_PLUG,
    LATE_OUTAGE,
    LATE_UNPLUG,
    SHORT,
    SMALL_SOLE,
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "min_s", "status", "code"),
    [
        ((LATE_OUTAGE,), 8, "pass", 0),
        ((IGNORED_PLUG,), 0, "pass", 0),
        ((LATE_UNPLUG,), 8, "fail", 3),
        ((LATE_UNPLUG,), 0, "fail", 3),
        (DEAD_AT_REST, 0, "inconclusive", 25),
        (SMALL_SOLE, 0, "fail", 3),
        ((*SMALL_SOLE, 'allow=["sole-exceeded"]'), 0, "pass", 0),
        ((*DEAD_AT_REST, 'allow=["lost-event"]'), 0, "pass", 0),
        ((LATE_UNPLUG, 'allow=["late-fault", "fall"]'), 0, "fail", 3),
    ],
)
def test_only_a_robot_that_passes_stands(settings, min_s, status, code):
    verdict = Verification(min_s=min_s).standing(load("paper", [SHORT, *settings]))
    assert (verdict.status, Verdicts(verdict, {}).exit_code) == (status, code)
    assert verdict.stands == (status == "pass") == (not verdict.problems)


@pytest.mark.slow
def test_an_allowed_warning_is_a_note_and_rejects_no_candidate():
    scenario = load("paper", [SHORT, *SMALL_SOLE, 'allow=["sole-exceeded"]'])
    assert Verification().run_problems([scenario]) == [()]
    assert any("sole" in note for note in Verification().standing(scenario).notes)
