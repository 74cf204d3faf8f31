"""pytest's explanation of a failed assertion on a result names the problem."""

from pathlib import Path

import pytest
from _pytest._io.saferepr import saferepr

import decmesh
from decmesh.acceptance.results import Check, TestResult
from decmesh.metrics.judging.judgement import Status
from decmesh.tabular.brief_repr import LENGTH_MAX, brief_repr

IMPOSSIBLE = "energy_j <= 0.001"
SHORT = {"run.duration_s": 0.2, "require": ["fell == 0", IMPOSSIBLE]}


@pytest.mark.parametrize("length", [1, 30, 100, 215, 216, 1000])
@pytest.mark.parametrize("count", [0, 1, 2, 3, 2000])
def test_pytest_does_not_shorten_a_brief_repr_and_every_problem_is_counted(length, count):
    text = brief_repr("FAIL", [f"#{'x' * length}\n"] * count)
    assert len(text) <= LENGTH_MAX
    assert "\n" not in text
    shown = text.count("#")
    assert shown >= min(count, 1)
    assert shown == count or text.endswith(f"; and {count - shown:,} more>")


def test_a_failed_check_is_shown_before_inconclusive_and_passed_ones():
    file, filler = f"/{'folder/' * 40}robot.toml", "evidence " * 30
    checks = [
        *[Check(file, "run", "run", Status.PASS, filler)] * 5,
        Check(file, "claim", "loss=5%", Status.INCONCLUSIVE, filler),
        Check(file, "claim", "cut=1s", Status.FAIL, filler, reproduce=f"decmesh run {file}"),
        Check(file, "run", "run", Status.PASS, filler),
    ]
    result = TestResult(checks, complete=True, folder=Path(), notes=[filler])
    with pytest.raises(AssertionError, match=r"FAIL: 1 failed.*robot.toml: cut=1s: evidence"):
        assert result
    assert saferepr(result) == repr(result)
    assert str(result).count(filler) == len(checks) + 1


@pytest.mark.slow
def test_an_unstable_loop_shows_its_verdicts_and_the_advice():
    stability = decmesh.Scenario("paper", {"board.knee.servo.kd_nm_s_rad": 200}).check()
    assert "stable=False" in saferepr(stability)
    assert stability.advice[0] in saferepr(stability)
    assert f"joints={stability.joints!r}" in str(stability)


@pytest.mark.slow
def test_a_requirement_shows_its_text_and_its_value():
    _, violated = decmesh.run("paper", set=SHORT).requirements
    assert violated.message in saferepr(violated)
