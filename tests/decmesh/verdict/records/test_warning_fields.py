"""A warning has a finding, causes and advice, and one that was stored without them still opens."""

import pytest
from msgspec import to_builtins

import decmesh
from decmesh.verdict.records.follow_up import FACT, FollowUp, StoredJudging, stored_judging
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import RunWarning
from decmesh.verdict.rules.verdict_text import verdict_text
from decmesh.verdict.summary import reasons_in, warnings_in
from tests.decmesh.metrics.network import stateful_rules

MESSAGE = "the body fell; hip was limp; add a brake"


def test_a_verdict_keeps_a_semicolon_of_its_finding():
    warning = RunWarning("controller-fault", "hip failed: a; b", causes=("c",), advice="d")
    assert warning.message == "hip failed: a; b; c; d"
    assert verdict_text([Reason.of(warning)]) == "FAIL: hip failed: a; b [controller-fault]"


def test_a_stored_follow_up_keeps_the_fields():
    stored = StoredJudging(FollowUp(1.0, (RunWarning("fall", "a; b", "hip", ("c",), "d"),)))
    assert stored_judging({FACT: to_builtins(stored)}) == stored


def test_a_fact_with_only_messages_opens():
    rows, reasons = [["fall", MESSAGE, None]], [["fatal", MESSAGE, "fall", None]]
    follow_up = {"simulated_s": 1.0, "problems": rows, "without_faults": rows}
    kept = {"reasons": reasons, "warnings": rows, "comparisons": []}
    stored = stored_judging({FACT: {"follow_up": follow_up, "kept": kept}})
    found = stored.follow_up.problems, stored.follow_up.without_faults
    for (each,) in (*found, stored.kept.reasons, stored.kept.warnings):
        assert (each.finding, each.message) == ("the body fell", MESSAGE)


def test_a_summary_with_only_messages_opens():
    entry = {"kind": "fall", "message": MESSAGE}
    reason = entry | {"category": "fatal", "subject": None}
    summary = {"verdicts": [entry | {"joint": None}], "reasons": [reason]}
    for (each,) in (warnings_in(summary), reasons_in(summary)):
        assert (each.finding, each.message) == ("the body fell", MESSAGE)


@pytest.mark.slow
def test_a_small_offset_is_no_cause_of_failed_elections():
    events = [{"at_s": 0.2, "do": "sensor", "joint": "hip", "fault": "offset", "offset_deg": 1}]
    off = {"at_s": 1, "do": "sensor", "fault": "off", "duration_s": 0.25}
    for joint, sensor in ("hip", "imu"), ("knee", "encoder"), ("ankle", "encoder"):
        events.append(off | {"joint": joint, "sensor": sensor})
    result = decmesh.run("paper", set={"run.duration_s": 1.5, "event": events}, follow_up=False)
    (entry,) = (each for each in result.summary["verdicts"] if each["kind"] == "failed-elections")
    assert "elections failed" in entry["finding"]
    assert any("hip" in cause for cause in entry["causes"])
    assert "offset" not in entry["message"]
    assert warnings_in(result.summary) == result.verdicts


@pytest.mark.slow
def test_an_offset_explains_only_the_elections_at_its_jumps():
    offset = {"do": "sensor", "joint": "hip", "fault": "offset", "offset_deg": 6}
    keys = {"election.protocol": f"{stateful_rules.__name__}:AllMove", "run.duration_s": 1.6}
    keys |= {"event": [offset | {"at_s": 0.25, "duration_s": 1}]}
    failures = decmesh.run("paper", set=keys, follow_up=False)._motion.election_failures
    assert 1 <= sum(len(each.rows) for each in failures.explained) <= 3
