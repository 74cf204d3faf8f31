"""A fault gets the same verdict as a claim's trial and as an event of a tested scenario."""

import os
from contextlib import contextmanager
from random import Random

import pytest

from decmesh.acceptance.runs import OwnRun
from decmesh.evaluation.cases import EVALUATIONS
from decmesh.metrics.network import election_causes
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.claims import KINDS, SCALES, parse_claim
from decmesh.tolerance.plans.faults import Fault, Plan, Target
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.verdict.records.gates import verdict_gate
from decmesh.verdict.records.judgement import Status, status_for
from decmesh.verdict.records.kinds import Category
from decmesh.verdict.rules import durations
from tests.decmesh.metrics.network import stateful_rules
from tests.decmesh.tolerance.models import Pool

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
PLANS = int(os.environ.get("DECMESH_AGREEMENT_PLANS", "1"))
"""The faults per kind of claim. With more than one, the follow-ups have their full lengths."""
ROBUST = "failsafe.mode=fail-operational", "board.*.servo.torque_limit_nm=300"
TWO_LEGS_KINDS = ("cut", "unplug", "loss", "motor-weak", "push")
ONLY_TWO_LEGS = tuple(kind for kind in KINDS if kind.startswith("roll"))
OUTAGES = tuple(kind for kind, traits in KINDS.items() if traits.can_be_permanent)
RING = 'network.spare_links=["ankle-hip"]'
GENTLE = "board.ankle.initial_deg=-0.5", "board.knee.initial_deg=-1", "board.hip.initial_deg=4"
IMU_OFF = Fault(Target("sensor", "ankle.imu", (0,)), 20, 2, "off")
DRIFT = Fault(Target("drift", "ankle.imu", (0,)), 20, 1, 0.4, lasting=True)
LATENT = '''
class Latent:
    """Works as before after an invalid IMU reading, but crashes much later."""

    def __init__(self, config):
        self.was_invalid = False

    def torque_nm(self, seen):
        imu_rad = seen.observation.readings.imu_rad
        self.was_invalid |= imu_rad != imu_rad
        assert not (self.was_invalid and seen.tick == 2000)
        return -1500.0 * seen.error_rad - 300.0 * seen.rate_rad_s
'''
POLE = """
controller = "latent:Latent"
run = {duration_s = 0.5, tick_ms = 5}
election.enabled = false
[[board]]
joint = "ankle"
controls = "body-sway"
initial_deg = 0.1
lumped_delay_ms = 5
imu = true
link = {name = "pole", mass_kg = 60, length_m = 1.6, com_m = 0.9}
"""


@contextmanager
def running(folder, name, settings, claims, allow=()):
    source = read_scenario(name)._replace(tree=tree_of(name, settings))
    subject = Subject(source, 0.1, claims)
    with Journal(study_folder(folder / "out", "agreement")) as journal:
        runner = PlanRunner(subject, Sweep(EVALUATIONS, journal, Pool()), allow, lambda: None)
        assert not runner.run_fault_free().failed
        assert runner.late_failure() is None
        yield subject, runner


def event_run(subject, plan, allow=()):
    return OwnRun(subject.scenario_of(plan), frozenset(allow), 0).evaluate()


def event_status(subject, plan):
    run = event_run(subject, plan)
    return status_for(run.counted(verdict_gate()))


def assert_agreement(subject, plan, outcome):
    own = subject.scenario_of(plan)
    longer = plan._replace(length="follow-up")
    assert subject.longer_scenario(longer, own) == subject.scenario_of(longer)
    event = event_run(subject, plan)
    reasons = event.counted(verdict_gate())
    if plan.loss or plan.impairment:  # Only a run fails because its links fail most elections.
        reasons = [each for each in reasons if each.category is not Category.FAULTY_ELECTIONS]
    assert outcome.failed == (status_for(reasons) is Status.FAIL), plan
    if not outcome.failed and any(reason.kind == "lost-event" for reason in reasons):
        assert outcome.rested, plan
    if event.follow_up and not event.follow_up.is_fatal:
        followed_ticks = round(event.follow_up.simulated_s / subject.tick_s)
        assert subject.ticks_of(longer) == subject.ticks + followed_ticks, plan


def shorten_follow_ups(monkeypatch):
    for name, seconds in (("TAIL_S", 0.5), ("FOLLOW_UP_S", 1.5), ("TWO_LEGS_S", 2.5)):
        monkeypatch.setattr(durations, name, seconds)


@pytest.mark.parametrize(
    ("name", "settings", "kinds"),
    [
        ("paper", ROBUST, [kind for kind in KINDS if kind not in ONLY_TWO_LEGS]),
        ("computed-torque", ROBUST[1:], ("cut", "unplug", "delay", "imu", "imu-drift", "push")),
        ("biped", (*ROBUST[1:], "event=[]"), (*TWO_LEGS_KINDS, *ONLY_TWO_LEGS)),
    ],
    ids=["one leg", "custom controller", "two legs"],
)
def test_a_trial_and_an_event_agree(name, settings, kinds, tmp_path, monkeypatch):
    if name == "biped":
        pytest.importorskip("mujoco")
    monkeypatch.setattr(durations, "DOUBLINGS", 0)  # A trial has only the first stage.
    if PLANS == 1:
        shorten_follow_ups(monkeypatch)
    claims = [parse_claim(f"{kind}={SCALES[KINDS[kind].unit].example}") for kind in kinds]
    with running(tmp_path, name, ["run.duration_s=0.6", *settings], claims) as (subject, runner):
        spaces = [claim_space(claim, subject) for claim in claims]
        plans = [plan for each in spaces for plan in Random(0).sample(each.required(), PLANS)]
        for plan, outcome in zip(plans, runner.run(plans), strict=True):
            assert_agreement(subject, plan, outcome)


@pytest.mark.parametrize(
    ("name", "settings", "kinds"),
    [
        ("paper", ROBUST, [kind for kind in OUTAGES if kind not in ONLY_TWO_LEGS]),
        ("paper", (*ROBUST, RING, 'require=["recovery_ms <= 300"]'), ("cut", "unplug")),
        ("paper", ("board.*.initial_deg=0",), ("cut", "unplug", "motor", "sensor")),
        ("biped", (*ROBUST, "event=[]"), ("cut", "unplug", "motor", "roll")),
    ],
    ids=["one leg", "recovery", "at rest", "two legs"],
)
def test_a_permanent_trial_and_an_event_agree(name, settings, kinds, tmp_path, monkeypatch):
    """Each kind has random faults, and one that starts in the last tick."""
    if name == "biped":
        pytest.importorskip("mujoco")
    monkeypatch.setattr(durations, "DOUBLINGS", 0)
    if PLANS == 1:
        shorten_follow_ups(monkeypatch)
    claims = [parse_claim(f"{kind}=permanent") for kind in kinds]
    with running(tmp_path, name, ["run.duration_s=0.6", *settings], claims) as (subject, runner):
        plans = []
        for claim in claims:
            lasting = [plan for plan in claim_space(claim, subject).required() if not plan.ends]
            plans += Random(claim.kind).sample(lasting, PLANS)
            plans.append(Plan((lasting[0].faults[0]._replace(start_tick=subject.ticks - 1),)))
        for plan, outcome in zip(plans, runner.run(plans), strict=True):
            assert_agreement(subject, plan, outcome)


@pytest.mark.parametrize(
    ("rule", "can_fail"),
    [("Majority", False), ("SlowLeader", False), ("Suspicious", True), ("GivesUp", True)],
)
def test_a_trial_and_an_event_agree_on_a_custom_election(rule, can_fail, tmp_path, monkeypatch):
    monkeypatch.setattr(durations, "DOUBLINGS", 0)
    if PLANS == 1:
        shorten_follow_ups(monkeypatch)
    claims = list(map(parse_claim, ["cut=300ms", "unplug=20ms", "loss=50%", "cut=permanent"]))
    settings = [
        *("run.duration_s=0.6", "election.rounds=4", "election.period_s=0.02", *GENTLE),
        f"election.protocol={stateful_rules.__name__}:{rule}",
    ]
    with running(tmp_path, "paper", settings, claims) as (subject, runner):
        spaces = [claim_space(claim, subject) for claim in claims]
        plans = [plan for each in spaces for plan in Random(0).sample(each.required(), PLANS)]
        outcomes = runner.run(plans)
        for plan, outcome in zip(plans, outcomes, strict=True):
            with monkeypatch.context() as patch:
                if plan.impairment:  # Only a run fails because its links fail most elections.
                    patch.setattr(election_causes, "links_fail_most", lambda *_: False)
                assert outcome.failed == (event_status(subject, plan) is Status.FAIL), plan
    assert any("failed-elections" in outcome.kinds for outcome in outcomes) == can_fail


@pytest.mark.parametrize(("drift_deg_s", "fails"), [(0.1, True), (0.001, False)])
def test_a_drift_is_followed_although_the_motion_matches(drift_deg_s, fails, tmp_path):
    plan = Plan((Fault(Target("drift", "hip.imu", (2,)), 600, 1, drift_deg_s, lasting=True),))
    claims = [parse_claim("imu-drift=0.1deg/s")]
    with running(tmp_path, "paper", ["run.duration_s=2", ROBUST[0]], claims) as (subject, runner):
        (outcome,) = runner.run([plan])
    assert (outcome.failed, outcome.length) == (fails, "follow-up" if fails else "extended")
    assert (event_status(subject, plan) is Status.FAIL) == fails


def test_custom_code_is_followed_although_the_motion_matches(tmp_path):
    (tmp_path / "latent.py").write_text(LATENT, encoding="utf-8")
    (file := tmp_path / "pole.toml").write_text(POLE, encoding="utf-8")
    plan = Plan((IMU_OFF,))
    with running(tmp_path, str(file), [], [parse_claim("imu=10ms")]) as (subject, runner):
        (outcome,) = runner.run([plan])
    assert ("controller-fault" in outcome.kinds, outcome.length) == (True, "follow-up")
    assert event_status(subject, plan) is Status.FAIL


@pytest.mark.parametrize(
    ("claim", "fault", "allowed", "fails"),
    [
        ("imu=10ms", IMU_OFF, "controller-fault", True),
        ("imu=10ms", IMU_OFF, "late-fault", True),
        ("imu-drift=1deg/s", DRIFT, "end-stop", True),
        ("imu-drift=1deg/s", DRIFT, "late-fault", False),
    ],
)
def test_an_allowed_warning_has_the_same_effect_on_both(claim, fault, allowed, fails, tmp_path):
    (tmp_path / "latent.py").write_text(LATENT, encoding="utf-8")
    (file := tmp_path / "pole.toml").write_text(POLE, encoding="utf-8")
    with running(tmp_path, str(file), [], [parse_claim(claim)], [allowed]) as (subject, runner):
        (outcome,) = runner.run([plan := Plan((fault,))])
    event = event_run(subject, plan, [allowed])
    assert outcome.failed == bool(event.counted(verdict_gate(allow=[allowed]))) == fails


@pytest.mark.parametrize(("kind", "share"), [("motor-weak", 0.5), ("unplug", None)])
def test_a_lost_drive_of_two_legs_is_followed_as_long_as_its_event(kind, share):
    subject = Subject(read_scenario("biped"), 0.1, [parse_claim("motor-weak=50%")])
    lost = Fault(Target(kind, "left_knee"), 700, 1, share, lasting=True)
    assert subject.ticks_of(Plan((lost,), length="follow-up")) == 700 + round(30.0 / subject.tick_s)
