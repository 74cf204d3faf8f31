"""The stress test of a robot with two legs: its faults, its budget and its output."""

from math import cos, radians, sin
from random import Random

import pytest

import decmesh
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.failure import FailedError
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.fault_tables import describe, event_tables
from decmesh.tolerance.plans.faults import Fault, Plan, further_targets, outage_targets, push_target
from decmesh.tolerance.plans.options import EARLY_SHARE, StressOptions, divide_rest
from decmesh.tolerance.plans.plan_space import PlanSpace, Push
from decmesh.tolerance.plans.row_selection import selected_rows
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.stress_test import StressTest
from decmesh.tolerance.views import result_text
from decmesh.tolerance.views.page import stress_page
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import RunWarning
from protocol.robot.events import boards_of
from tests.decmesh.tolerance.examples import TABLE, failing_row, passing_row, result
from tests.decmesh.tolerance.models import problems_of
from tests.decmesh.tolerance.test_output import printed


def biped(*settings):
    return read_scenario("biped")._replace(tree=tree_of("biped", ["event=[]", *settings]))


def all_rows():
    scenario = load("biped")
    return outage_targets(scenario) + further_targets(scenario, 1000)


@pytest.mark.slow
@pytest.mark.parametrize("knee", ["knee", "left_knee"])
def test_every_row_hits_only_its_own_boards_and_its_file_is_its_run(knee, tmp_path):
    source = biped()
    source.tree["board"][1]["joint"] = knee
    subject = Subject(source, 1.0)
    for target in (row for row in all_rows() if knee == "knee" or "left_knee" in row.name):
        value = next(iter(target.sensor_faults or target.periods), None)
        plan = Plan((Fault(target, 100, 200, value),))
        scenario = subject.scenario_of(plan)
        hit = {board for event in scenario.events for board in boards_of(event.command)}
        assert hit == set(target.boards) or target.kind == "cut-all"
        if target.kind in ("unplug", "one-way"):
            (file := tmp_path / "plan.toml").write_text(subject.file_text(plan, tmp_path), "utf-8")
            assert load(str(file)).events == scenario.events


def test_the_rows_cover_both_legs_the_holders_and_the_ankle_link():
    labels = {row.label for row in all_rows()}
    for joint in load("biped").joints:
        assert {f"unplug {joint}", f"motor-off {joint}", f"sensor {joint}.encoder"} <= labels
    assert {"cut left_ankle-right_ankle", "one-way right_ankle-left_ankle"} <= labels


def test_claims_and_random_plans_push_in_eight_directions_and_name_them():
    subject, random = Subject(biped("run.duration_s=0.5"), 0.1), Random(1)
    push = Push(push_target(subject.scenario), 30.0, 100)
    space = PlanSpace([], subject.start_times(()), faults=0, longest_ticks=1, push=push)
    claimed = claim_space(parse_claim("push=30N"), subject).required()
    for plans in (claimed, [space.draw(random, extreme=True) for _ in range(100)]):
        directions = set()
        for fault in (plan.faults[0] for plan in plans if abs(plan.faults[0].amount) == 30.0):
            (table,), words = event_tables(fault, 0.001), describe(fault, 0.001).split()
            angle = radians(table["direction_deg"])
            assert table["force_n"] == 30.0
            assert ("forward" in words) - ("backward" in words) == round(cos(angle))
            assert ("left" in words) - ("right" in words) == round(sin(angle))
            directions.add(table["direction_deg"] % 360)
        assert directions == set(range(0, 360, 45))


def test_the_default_budget_covers_every_row_and_names_the_thorough_one():
    default = StressTest(biped(), StressOptions()).shares
    assert default.total < default.thorough / 2
    for runs, early in ((None, 10), (default.thorough, EARLY_SHARE), (50_000, EARLY_SHARE)):
        shares = StressTest(biped(), StressOptions(runs)).shares
        rest = divide_rest(shares, shares.total - 2 - sum(shares.targets) - shares.loss, 30, 12)
        assert len(shares.targets + rest.further) == len(all_rows())
        assert min(shares.targets + rest.further) >= 28
        assert rest.early == early


def test_rows_are_selected_by_fault_target_or_both():
    def labels(*patterns):
        return [row.label for row in selected_rows(all_rows(), patterns)]

    assert labels("unplug *_ankle") == ["unplug left_ankle", "unplug right_ankle"]
    assert labels("*.imu", "cut-all") == [
        *(f"sensor {side}_hip.imu" for side in ("left", "right")),
        "cut all links",
    ]
    with pytest.raises(FailedError, match="'unplug knee' matches no row"):
        labels("unplug", "unplug knee")
    with pytest.raises(FailedError, match="--rows selects rows"):
        StressOptions(rows=("unplug",), faults=2).validate()


def test_selected_rows_share_a_small_budget():
    shares = StressTest(biped(), StressOptions(42, rows=("left_knee", "left_hip"))).shares
    rest = divide_rest(shares, 40 - sum(shares.targets), 4, 12)
    assert sorted(shares.targets + rest.further) == [6, 6, 7, 7, 7, 7]


def test_warnings_that_only_restate_an_outage_do_not_fail_a_run():
    kinds = "ankle-link", "undriven-holder", "foot-slip"
    run = JudgedRun("complete", tuple(Reason.of(RunWarning(kind, "")) for kind in kinds))
    assert [problem.kind for problem in problems_of(run)] == ["foot-slip"]


def test_the_longest_names_fit_80_columns_and_untested_rows_stand_apart():
    name, kinds = "right_ankle_roll.gyroscope", ["sole-exceeded", "foot-slip", "off-reference"]
    rows = [
        failing_row("sensor", name, 0.123, sensor_fault="intermittent", kinds=kinds),
        passing_row("sensor", name, coverage=0.5),
        passing_row("motor-stuck", "right_knee"),
        passing_row("unplug", "right_hip_yaw", 0, 0.0),
    ]
    text = printed(result(tolerance=rows, legs=2))
    assert max(len(line) for line in text.splitlines() if line.startswith("right_")) <= 80
    assert text.index("Rows that were not tested") < text.index("right_hip_yaw")


def test_only_a_planar_result_states_that_both_legs_fail_alike():
    planar, two = TABLE._replace(tolerance=[], loss=None), result(legs=2)
    for output in (printed, lambda stress: stress_page(stress).html()):
        assert result_text.ONE_LEG in output(planar)
        assert "fail alike" not in output(two)
    assert ("legs" in planar.as_json(), two.as_json()["legs"]) == (False, 2)


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_one_sided_finding_reproduces_and_a_resumed_test_adds_no_run(tmp_path):
    def stress():
        changes = {"event": [], "run.duration_s": 1.5}
        return decmesh.stress(
            "biped", set=changes, rows="motor-off left_knee", runs=3, out=tmp_path, workers=1
        )

    first, journal = stress(), (tmp_path / "runs.jsonl").read_bytes()
    (row,) = first.tolerance
    verdicts = RunAnalysis(simulated(load(str(row.scenario)))).verdicts
    assert set(row.messages) <= {verdict.message for verdict in verdicts}
    assert "84 of 85 rows" in first.notes[-1]
    assert (stress(), (tmp_path / "runs.jsonl").read_bytes()) == (first, journal)
