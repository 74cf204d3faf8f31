"""Categories, gates, and the status of a requirement."""

import copy

import pytest

from decmesh.scenario.requirements import parse_requirement
from decmesh.verdict.records.gates import exit_code_for, verdict_gate
from decmesh.verdict.records.judgement import Reason, errors_before_falls, judge
from decmesh.verdict.records.kinds import CATEGORIES, Category, RunWarning, WarningKind
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.rules.caveats import with_caveats
from decmesh.verdict.rules.requirements import judged
from decmesh.verdict.rules.verdict_text import verdict_text


def test_every_kind_has_a_category():
    assert CATEGORIES.keys() == set(WarningKind)


@pytest.mark.parametrize(
    ("kinds", "options", "text"),
    [
        (["failed-elections"], {}, "PASS: the robot stood despite failed elections"),
        (["chatter"], {"allow": ["chatter"]}, "PASS: the robot stood; see the warning [chatter]"),
        (["failed-elections"], {"strict": True}, "FAIL: problem [failed-elections]"),
        (["lost-event", "chatter"], {}, "FAIL: problem [chatter] (and 1 more reason)"),
        (["lost-event", "chatter"], {"allow": ["chatter"]}, "INCONCLUSIVE: problem [lost-event]"),
        (["fall"], {"allow": ["fall"]}, "FAIL: problem [fall]"),
    ],
)
def test_the_verdict_names_the_worst_reason_that_counts(kinds, options, text):
    warnings = [RunWarning(kind, "problem", advice="fix") for kind in kinds]
    reasons = judge("complete", map(Reason.of, warnings)).counted(verdict_gate(**options))
    assert verdict_text(reasons, warnings) == text


def test_a_verbose_pass_lists_the_warnings_that_were_not_counted():
    text = verdict_text([], [RunWarning("failed-elections", "problem")], verbose=True)
    assert text == "PASS: the robot stood (not counted: failed-elections)"


@pytest.mark.parametrize(
    ("text", "caveats", "status", "fails_gate"),
    [
        ("fell == 0", ["no-outage"], "pass", False),
        ("recovery_ms < 1", ["no-outage"], "inconclusive", True),
        ("left_recovery_ms < 1", ["no-outage", "no-left-outage"], "inconclusive", True),
        ("right_recovery_ms < 1", ["no-outage", "no-left-outage"], "pass", False),
        ("fell == 0", ["later-fall"], "inconclusive", True),
        ("fell == 0", ["allowed-later-fall"], "inconclusive", False),
        ("lean_deg < 1", ["later-fall"], "pass", False),
        ("lean_deg < 1", ["no-end", "board-death"], "inconclusive", True),
        ("lean_deg > 1", ["no-end"], "fail", True),
    ],
)
def test_a_caveat_concerns_only_its_measures(text, caveats, status, fails_gate):
    result = with_caveats(judged(parse_requirement(text), 0.0), caveats)
    assert (result.status, result.fails_gate, result.met) == (status, fails_gate, status != "fail")


def test_a_result_stays_a_tuple_of_eight_fields():
    result = with_caveats(judged(parse_requirement("fell == 0"), 0.0), ["no-end"])
    assert len(result) == 8
    assert RequirementResult(*result) == result
    for restored in (RequirementResult(**result.as_json()), copy.deepcopy(result)):
        assert (restored, restored.status) == (result, "inconclusive")


def test_a_failed_controller_is_named_before_the_fall_that_it_causes():
    reasons = [Reason.of(RunWarning(kind, "")) for kind in ("fall", "controller-fault")]
    assert errors_before_falls(reasons) == reasons[::-1]


@pytest.mark.parametrize(
    ("category", "kind", "codes"),
    [
        (Category.CONSEQUENCE, "failed-elections", (0, 23)),
        (Category.EXCEEDED_LIMIT, "chatter", (24, 23)),
        (Category.LATER_FAILURE, "late-fault", (24, 23)),
        (Category.UNTESTED, "lost-event", (25, 23)),
        (Category.UNDECIDED, None, (25, 25)),
        (Category.HOST_LIMIT, None, (25, 25)),
        (Category.VIOLATION, None, (24, 24)),
        (Category.UNCONFIRMED, None, (24, 24)),
    ],
)
def test_the_exit_code_without_and_with_strict(category, kind, codes):
    judgement = judge("complete", [Reason(category, "", kind)])
    for strict, code in zip((False, True), codes, strict=True):
        assert exit_code_for(judgement.counted(verdict_gate(strict=strict)), strict=strict) == code
