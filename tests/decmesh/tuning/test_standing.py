"""The verification renders the judgement of its runs."""

import pytest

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
    ("settings", "min_s", "status", "fails_gate"),
    [
        ((LATE_OUTAGE,), 8, "pass", False),
        ((IGNORED_PLUG,), 0, "pass", False),
        ((LATE_UNPLUG,), 8, "fail", True),
        ((LATE_UNPLUG,), 0, "fail", False),
        (DEAD_AT_REST, 0, "inconclusive", False),
    ],
)
def test_only_a_robot_that_passes_stands(settings, min_s, status, fails_gate):
    verdict = Verification(min_s=min_s).standing(load("paper", [SHORT, *settings]))
    assert (verdict.status, verdict.fails_gate) == (status, fails_gate)
    assert verdict.stands == (status == "pass") == (not verdict.problems)
