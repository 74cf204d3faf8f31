"""A requirement on any measure gets one verdict from run, test, study, trial and `Result.require`.

The measures come from the table, so a new one is compared without an edit of this file.
"""

import json
import tomllib
import warnings
from contextlib import suppress
from math import isfinite
from random import Random

import pytest

import decmesh
from decmesh.acceptance.runs import OwnRun
from decmesh.evaluation.policy import Reference
from decmesh.metrics.measures.names import names_needing
from decmesh.metrics.measures.record import Needs
from decmesh.metrics.network import leaderless
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.requirements import required_measures, with_requirements
from decmesh.studies.study.requirements import row_results
from decmesh.studies.study.run import SCENARIO_RUNS
from decmesh.studies.study.task import FURTHER, StudyGate, StudyTask, run_task
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.faults import Fault, Plan
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.trials.trial import Trial
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.rules import durations
from decmesh.verdict.rules.requirements import check_in_process, check_requirements
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_emulator, needs_mujoco
from tests.decmesh.evaluation.test_agreement import GENTLE, PLANS, running
from tests.decmesh.metrics.network import stateful_rules

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
SHORT = "run.duration_s=0.2", "election.period_s=0.02", "unattended.how=braked"
ROBOTS = {
    Needs.NOTHING: ("paper", *GENTLE),
    Needs.SECOND_RUN: ("paper", *GENTLE, "election.protocol=quorum", "election.rounds=4"),
    Needs.BUS: ("can-fd", *GENTLE),
    Needs.MCU: ("paper", *GENTLE, "board.hip.mcu.clock_mhz=170"),
    Needs.TWO_LEGS: ("biped",),
}
"""A scenario and its settings for each condition of a measure that in-process runs can meet."""
MARKS = {Needs.MCU: needs_emulator, Needs.TWO_LEGS: needs_mujoco}
FAULTS = {
    "cut": ['do="cut", link="{0}knee-{0}hip"'],
    "loss": ['do="loss", loss=0.5'],
    "leader": ['do="unplug", joint="{0}leader"'],
    "blackout": [f'do="unplug", joint="{{0}}{joint}"' for joint in ("ankle", "knee", "hip")],
}
CASES = [(Needs.NOTHING, fault) for fault in FAULTS]
CASES += [(needs, "cut") for needs in ROBOTS if needs is not Needs.NOTHING]
OPERATORS = "<", "<=", "==", "!=", ">=", ">"
BATCH = 64
"""The most requirements that a scenario can have."""
LATE_CUT = 'event=[{at_s=0.199, do="cut", link="knee-hip"}]'


@pytest.fixture(autouse=True)
def _short_follow_ups(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)  # The follow-up of custom code copies the working folder.
    for name, value in (
        ("TAIL_S", 0.2),
        ("FOLLOW_UP_S", 0.4),
        ("TWO_LEGS_S", 0.4),
        ("DOUBLINGS", 0),
    ):
        monkeypatch.setattr(durations, name, value)
    monkeypatch.setattr(leaderless, "LEADERLESS_S", 0.2)


def requiring(texts):
    return f"require={json.dumps(texts)}"


def api_result(name, settings):
    changes = dict(setting.split("=", 1) for setting in settings)
    for key, text in changes.items():
        with suppress(tomllib.TOMLDecodeError):
            changes[key] = tomllib.loads(f"value = {text}")["value"]
    return decmesh.run(name, set=changes, follow_up=True)


def is_accepted(result, text):
    with warnings.catch_warnings(action="ignore"):
        try:
            result.require(text)
        except AssertionError:
            return False
    return True


def outcomes(results):
    return [(each.status, each.value, each.message) for each in results]


def agreed_results(name, settings, texts):
    """Judge requirements that the scenario states, and the same ones added after the run."""
    plain = load(name, settings)
    stated = with_requirements(plain, texts)
    run = simulated(stated)
    results = RunAnalysis(run, follow_up=FollowUpPolicy.TEST).requirements
    repeated = tuple(name for name in required_measures(stated) if name in FURTHER)
    task = StudyTask(0, stated, measured=repeated, options=StudyGate(strict=True))
    entry = json.loads(json.dumps(SCENARIO_RUNS.encode(run_task(task._replace(scenario=plain)))))
    for command, found in {
        "study": row_results(texts, run_task(task)),
        "resumed study": row_results(texts, SCENARIO_RUNS.decode(task, entry)),
        "test": OwnRun(stated, frozenset(), 0).evaluate().requirements.values(),
    }.items():
        assert outcomes(found) == outcomes(results), command
    unstated = api_result(name, settings)
    for result in results:
        assert is_accepted(unstated, result.requirement) != result.fails_gate, result.message
    return results


@pytest.mark.parametrize("seed", range(PLANS))
@pytest.mark.parametrize(
    ("needs", "fault"), [pytest.param(*case, marks=MARKS.get(case[0], ())) for case in CASES]
)
def test_all_commands_agree_on_every_measure(needs, fault, seed):
    random, (name, *settings) = Random(f"{needs} {fault} {seed}"), ROBOTS[needs]
    timing = f"at_s={random.randrange(15, 40) / 500}, duration_s={random.randrange(15, 30) / 500}"
    side = "left_" if needs is Needs.TWO_LEGS else ""
    events = ", ".join(f"{{{timing}, {each.format(side)}}}" for each in FAULTS[fault])
    settings += [*SHORT, f"run.seed={seed}", f"event=[{events}]"]
    measures = api_result(name, settings).measures
    values = {measure: measures[measure] for measure in (*measures, *names_needing(needs))}
    texts = [
        f"{measure} {random.choice(OPERATORS)} {float(value) if value and isfinite(value) else 0}"
        for measure, value in values.items()
    ]
    for first in range(0, len(texts), BATCH):
        batch = texts[first : first + BATCH]
        scenario = with_requirements(load(name, settings), batch)
        trial = Trial(scenario, Plan(), reference=Reference(has_faults=True)).evaluate()
        results = agreed_results(name, settings, batch)
        assert outcomes(trial.requirements.values()) == outcomes(results)


@pytest.mark.parametrize("needs", [needs for needs in Needs if needs not in ROBOTS])
def test_the_other_measures_are_rejected_in_process(needs):
    check = {Needs.REALTIME: check_requirements, Needs.PROCESSES: check_in_process}[needs]
    for name in names_needing(needs):
        with pytest.raises(ScenarioError, match=name):
            check(load("paper", [requiring([f"{name} <= 1"])]))


@pytest.mark.parametrize(
    ("protocol", "text", "value"),
    [
        # After the cut, the next epoch starts at 200 ms and decides at 204 ms. The end is 600 ms.
        pytest.param("max-consensus", "overlap_ms == 0", 396, marks=pytest.mark.core),
        pytest.param("max-consensus", "leader_max_ms <= 150", 400, marks=pytest.mark.core),
        ("quorum", "overlap_ms == 0", None),
        ("quorum", "leader_max_ms <= 150", None),
        (f"{stateful_rules.__name__}:Plain", "several_enabled == 0", 20 / 30),
    ],
)
def test_all_commands_count_a_violation_in_the_follow_up(protocol, text, value, tmp_path):
    settings = [*SHORT, *GENTLE, f"election.protocol={protocol}", "election.rounds=4"]
    (result,) = agreed_results("paper", [*settings, LATE_CUT], [text])
    assert (None if result.met else result.value) == value
    claim = parse_claim("cut=permanent")
    with running(tmp_path, "paper", [*settings, requiring([text])], [claim]) as (subject, runner):
        cuts = (plan.faults[0] for plan in claim_space(claim, subject).required() if not plan.ends)
        cut = next(each for each in cuts if each.target[:2] == ("cut", "knee-hip"))
        (outcome,) = runner.run([Plan((Fault(cut.target, 199, 1, lasting=True),))])
    assert outcome.violated == ([] if result.met else [text]), (cut, outcome.problems)


def test_a_long_wait_for_a_leader_counts_although_it_ends_in_the_follow_up():
    cut = 'event=[{at_s=0.198, do="cut", link="knee-hip", duration_s=0.3}]'
    settings = [*SHORT, *GENTLE, "election.rounds=4", cut]
    (result,) = agreed_results("paper", settings, ["leader_max_ms <= 150"])
    assert (result.met, result.value) == (False, 304)


@needs_mujoco
def test_the_follow_up_counts_only_against_the_leg_that_it_concerns():
    cut = 'event=[{at_s=0.198, do="cut", link="left_knee-left_hip"}]'
    limits = "overlap_ms == 0", "leader_max_ms <= 150"
    texts = [side + limit for limit in limits for side in ("", "left_", "right_")]
    results = agreed_results("biped", [*SHORT, cut], texts)
    assert [result.met for result in results] == [False, False, True] * 2


def test_a_study_that_allowed_a_late_fault_follows_it_for_a_later_requirement():
    settings = [*SHORT, 'event=[{at_s=0.199, do="loss", loss=0.5}]']
    options = StudyGate(allow=("late-fault",))
    task = StudyTask(0, load("paper", settings), options=options)
    gated = task._replace(scenario=load("paper", [*settings, requiring(["overlap_ms == 0"])]))
    rows = SCENARIO_RUNS.decode(gated, SCENARIO_RUNS.encode(run_task(task))), run_task(gated)
    (stored,), (new,) = (row_results(gated.scenario.requirements, row) for row in rows)
    assert stored == new
    assert not stored.met
