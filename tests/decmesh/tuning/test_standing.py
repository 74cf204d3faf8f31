"""The verification renders the judgement of its runs."""

import pytest

from decmesh.cli.tuning import Verdicts
from decmesh.scenario.load import load
from decmesh.tuning.standing import Verification
from decmesh.verdict.repeats.custom_repeat import call_again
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


GROWING_SWAY = "board.*.servo.gravity_weight=0.22", "election.timer=gossip"
"""The linear model does not decide this robot, and its first seconds look harmless."""
LOGGING_LAW = """
class Law:
    def __init__(self, config):
        with open("log.txt", "w") as log:
            log.write("started")

    def torque_nm(self, seen):
        load = seen.body.supported
        gravity_nm = 0.22 * 9.81 * load.mass_kg * load.x_m
        return -(gravity_nm + 220.7 * seen.error_rad + 16.55 * seen.rate_rad_s)
"""


@pytest.mark.slow
@pytest.mark.parametrize("duration_s", [6, 100], ids=["whole", "shortened"])
def test_a_sway_that_grows_after_the_run_does_not_stand(duration_s):
    scenario = load("paper", [*GROWING_SWAY, f"run.duration_s={duration_s}"])
    verification = Verification(max_s=6)
    assert verification.run_problems([scenario]) == [()]
    verdict = verification.standing(scenario)
    assert verdict.stable_with_elections is not False
    assert (verdict.stands, Verdicts(verdict, {}).exit_code) == (False, 3)


@pytest.mark.slow
def test_custom_code_is_followed_up_within_the_repeat_of_tune(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "logging_law.py").write_text(LOGGING_LAW)
    (tmp_path / "log.txt").write_text("mine")
    law = "board.knee.controller=logging_law:Law"
    scenario = load("paper", [*GROWING_SWAY, "run.duration_s=2", law])

    def verify():
        return Verification().run_problems([scenario]), Verification().standing(scenario).stands

    assert call_again(verify, scenario)[0] == ([()], False)
    assert (tmp_path / "log.txt").read_text() == "mine"
