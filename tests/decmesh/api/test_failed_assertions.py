"""pytest's explanation of a failed assertion on a result names the problem."""

from pathlib import Path

import pytest
from _pytest._io.saferepr import saferepr

import decmesh
from decmesh.acceptance.results import Check, TestResult
from decmesh.tabular.brief_repr import LENGTH_MAX, brief_repr
from decmesh.tolerance.searches.results import (
    ClaimResult,
    Finding,
    LossResult,
    SearchResult,
    StressResult,
    ToleranceRow,
)
from decmesh.verdict.records.judgement import Status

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


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_run_and_a_study_show_the_violated_requirement():
    assert f"{IMPOSSIBLE} is violated" in saferepr(decmesh.run("paper", set=SHORT))
    table = decmesh.study("paper", {"run.seed": [1, 2]}, set=SHORT, workers=1)
    assert f"2 of 2 violate a requirement; first: {IMPOSSIBLE} is violated" in saferepr(table)
    selected = table.select("requirements_met", "requirements")
    assert f"first: {IMPOSSIBLE} is violated" in repr(selected)


def test_a_stress_result_shows_each_kind_of_problem():
    finding = Finding(Path("failure.toml"), ["a push"], ["requirement"], [], None, [IMPOSSIBLE])
    passed = ToleranceRow("cut", "ankle-knee", None, None, None, None, [], [], 9, 1.0, [])
    failed = passed._replace(fails_at_s=0.1, scenario=finding.scenario, kinds=["collapse"])
    claims = [ClaimResult(f"cut={n}s", "cut", n, "holds") for n in range(20)]
    loss = LossResult(None, 0, [], finding)
    good = StressResult("robot", Path(), 1, 1, 9, None, [passed] * 9, None, None, ["note " * 99])
    problems = {
        "no failure": {},
        "no run counts": {"tolerance": []},
        "unfinished": {"complete": False},
        f"fails with no added fault ({IMPOSSIBLE})": {"baseline": finding._replace(faults=[])},
        "cut ankle-knee fails at 0.1 s (collapse)": {"tolerance": [passed, failed, passed]},
        "loss=5% is unconfirmed": {
            "claims": [*claims, ClaimResult("loss=5%", "loss", 0.05, "unconfirmed"), *claims]
        },
        "cut=0s fails": {"claims": [claims[0]._replace(status="fails", finding=finding)]},
        "fails with a push": {"loss": loss},
        "with a push": {"bursts": loss},
        "a push": {"search": SearchResult(1, 0, 1, 1, None, None, [finding])},
    }
    for text, fields in problems.items():
        assert text in saferepr(good._replace(**fields))
    assert f"tolerance={good.tolerance!r}" in str(good)
