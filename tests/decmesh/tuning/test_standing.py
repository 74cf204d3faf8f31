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
    ],
)
def test_only_a_robot_that_passes_stands(settings, min_s, status, code):
    verdict = Verification(min_s=min_s).standing(load("paper", [SHORT, *settings]))
    assert (verdict.status, Verdicts(verdict, {}).exit_code) == (status, code)
    assert verdict.stands == (status == "pass") == (not verdict.problems)
