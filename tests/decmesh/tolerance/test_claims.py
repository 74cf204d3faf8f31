"""Claims: their notation, their faults, and their verdicts on formulas in place of robots."""

from random import Random

import pytest

from decmesh.failure import FailedError
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.plans.claims import KINDS, SCALES, parse_claim
from decmesh.tolerance.plans.fault_tables import describe_plan
from decmesh.tolerance.plans.faults import Fault, Impairment, Plan, Target
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_search import (
    ClaimTest,
    confirm_claims,
    refute_claims,
    runs_to_confirm,
    sample_claims,
)
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.searches.untested import untested_faults
from decmesh.tolerance.trials.budget import Budget
from module_agent.firmware.links.link_model import LOST, LinkModel
from protocol.robot.events import LinkParameters
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.tolerance.models import run_on

REAL_LIMITS = "board.*.servo.torque_limit_nm=200"


def subject_of(*settings, name="paper"):
    return Subject(read_scenario(name)._replace(tree=tree_of(name, settings)), 1.0)


def judged(subject, model, *texts, runs=None):
    tests = [ClaimTest(c, claim_space(c, subject)) for c in map(parse_claim, texts)]
    budget, times = Budget(runs or runs_to_confirm(tests), subject.permits), subject.start_times(())
    requested = run_on(refute_claims(tests, budget, times), model)
    requested += run_on(confirm_claims(tests, budget), model)
    requested += run_on(sample_claims(tests, budget, times, 0), model)
    return [test.status for test in tests], requested


@pytest.mark.parametrize(
    ("text", "kind", "limit"),
    [
        ("loss=20%", "loss", 0.2),
        ("burst = 0.3", "bursts", 0.3),
        ("cut=100ms", "cut", 0.1),
        ("weak=0%", "motor-weak", 0.0),
        ("offset=2deg", "sensor-offset", 2.0),
        ("push=0.5kN", "push", 500.0),
    ],
)
def test_a_limit_has_the_unit_of_its_kind(text, kind, limit):
    assert parse_claim(text)[:2] == (kind, limit)


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("cut", "KIND=LIMIT"),
        ("stuck=1s", "motor-stuck or sensor-stuck"),
        ("cut=20%", "cut=100ms"),
        ("cut=0ms", "out of range"),
        ("cut=1e99s", "out of range"),
        ("cut=1e999s", "cut=100ms"),
        ("loss=20", "100%"),
        ("loss=nan", "loss=20%"),
        ("motor-weak=100%", "less than 100%"),
        ("motor-weak=50%", "board.ankle.servo.torque_limit_nm"),
        ("cut=0.5ms", "at least 1ms"),
        ("flap=20ms", "at least 21ms"),
        ("delay=40ms", "at most 31ms"),
    ],
)
def test_an_invalid_claim_is_named_with_its_fix(text, named):
    with pytest.raises(FailedError, match=named):
        claim_space(parse_claim(text), subject_of())


@pytest.mark.parametrize(
    ("name", "settings", "named"),
    [
        pytest.param(
            "paper",
            ["body.legs=2"],
            "left_ankle has the default .* board.left_ankle.servo.torque_limit_nm",
            marks=needs_mujoco,
        ),
        (
            "add-module",
            [REAL_LIMITS],
            "neck has the default .* servo.torque_limit_nm in its module",
        ),
    ],
)
def test_a_weak_motor_needs_a_real_limit_in_a_leg_and_in_a_module(name, settings, named):
    with pytest.raises(FailedError, match=named):
        claim_space(parse_claim("motor-weak=50%"), subject_of(*settings, name=name))


@pytest.mark.parametrize(
    ("name", "setting"),
    [pytest.param("paper", "body.legs=2", marks=needs_mujoco), ("add-module", "event=[]")],
)
def test_a_weak_motor_is_accepted_for_real_limits_and_an_empty_socket(name, setting):
    subject = subject_of(setting, REAL_LIMITS, name=name)
    assert claim_space(parse_claim("motor-weak=50%"), subject).required()


@pytest.mark.slow
@pytest.mark.parametrize("legs", [1, pytest.param(2, marks=needs_mujoco)])
def test_the_kinds_give_valid_scenarios_and_leave_no_fault_type_untested(legs):
    settings = "run.duration_s=0.03", "board.*.servo.torque_limit_nm=200", f"body.legs={legs}"
    subject, plans = subject_of(*settings), []
    for kind, traits in KINDS.items():
        if legs == 1 and kind.startswith("roll"):
            continue
        required = claim_space(
            parse_claim(f"{kind}={SCALES[traits.unit].example}"), subject
        ).required()
        plans += required
        for plan in required[:3]:
            assert subject.scenario_of(plan).digest != subject.scenario.digest
            assert describe_plan(plan, subject.tick_s)
    assert untested_faults(subject.scenario, (), plans) == []


@pytest.mark.slow
def test_the_whole_budget_is_spent_within_the_claims():
    statuses, plans = judged(subject_of(), lambda _plan: False, "cut=100ms", "loss=20%", runs=2000)
    assert (statuses, len(plans)) == (["holds", "holds"], 2000)
    faults = [fault for plan in plans for fault in plan.faults]
    assert len({fault.target for fault in faults}) == 6
    assert {fault.ticks for fault in faults} == set(range(1, 101))
    assert max(plan.impairment.level for plan in plans if plan.impairment) == 0.2
    for target in {fault.target for fault in faults}:
        spans = (range(f.start_tick, f.end_tick) for f in faults if f.target == target)
        assert set().union(*spans) >= set(range(10_000))


@pytest.mark.slow
@pytest.mark.parametrize("weakness", ["shorter", "early", "moment", "scattered"])
def test_a_weakness_of_one_direction_refutes_the_claim(weakness):
    def is_refuted(seed):
        random = Random(seed)
        ticks, tick = random.randint(1, 90), random.randrange(2000)
        early, scattered = set(random.sample(range(500), 50)), random.randrange(10)
        fails = {
            "shorter": lambda f: ticks <= f.ticks < ticks + 5,
            "early": lambda f: f.ticks == 100 and f.start_tick in early,
            "moment": lambda f: f.start_tick <= tick < f.end_tick,
            "scattered": lambda f: f.ticks < 100 and (f.start_tick + f.ticks) % 10 == scattered,
        }[weakness]
        subject = subject_of("run.duration_s=2", f"run.seed={seed}")
        statuses, _ = judged(
            subject,
            lambda p: p.faults[0].target.name == "hip-knee" and fails(*p.faults),
            "cut=0.1s",
        )
        return statuses == ["fails"]

    assert sum(map(is_refuted, range(20))) >= 19


@pytest.mark.slow
def test_a_small_budget_confirms_the_cheapest_claim_and_no_other():
    statuses, _ = judged(subject_of(), lambda _plan: False, "cut=100ms", "loss=20%", runs=100)
    assert statuses == ["unconfirmed", "holds"]


@pytest.mark.slow
def test_a_claim_about_a_board_that_is_always_absent_is_not_confirmed():
    subject = subject_of("run.duration_s=0.1", 'event=[{at_s=0, do="unplug", joint="hip"}]')
    assert judged(subject, lambda _plan: False, "unplug=10ms", runs=5000)[0] == ["unconfirmed"]


def test_a_flapping_link_is_cut_for_half_of_each_period_until_the_run_ends():
    subject = subject_of("run.duration_s=0.1")
    plan = Plan((Fault(Target("flap", "knee-hip", (1, 2)), 55, 500, 20),))
    events = subject.scenario_of(plan).events
    edges = [(event.tick, event.command.changes["cut"]) for event in events if event.tick < 100]
    assert edges == [(55, 1.0), (65, 0.0), (75, 1.0), (85, 0.0), (95, 1.0)]
    assert not subject.permits(Plan((plan.faults[0]._replace(ticks=20),)))


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "burst_ticks"), [(0.3, 30), (0.9, 30), (0.99, 99)])
def test_bursts_have_the_stated_rate_and_duration(rate, burst_ticks):
    scenario = subject_of().scenario_of(Plan(impairment=Impairment("bursts", rate)))
    faults = LinkParameters(**scenario.link_faults[0].changes)
    model = LinkModel(seed=1, sender=0, receiver=1, initial_faults=faults)
    frames = "".join("x" if model.delivery(tick) == LOST else " " for tick in range(60_000))
    # About 600 bursts or more give a standard error of at most 5 %.
    assert frames.count("x") / len(frames) == pytest.approx(rate, rel=0.12)
    assert frames.count("x") / len(frames.split()) == pytest.approx(burst_ticks, rel=0.12)
