"""The faults of a claim start in every round of the elections, at no cost in runs."""

from collections import Counter, defaultdict
from itertools import product

import pytest

import decmesh
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.searches.claim_spaces import claim_space
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.tolerance.test_claims import subject_of

pytestmark = pytest.mark.slow

CLAIMS = "cut=1ms", "cut=100ms", "cut=1s", "unplug=20ms", "flap=100ms", "delay=2ms", "imu=10ms"
RUNS_IN_0_5_0 = [
    ("paper", "run.seed=1", (1296, 1312, 834, 656, 438, 415, 419)),
    ("paper", "election.protocol=quorum", (1296, 1312, 834, 656, 438, 415, 419)),
    ("paper", "election.period_s=0.03", (1296, 1312, 834, 656, 438, 415, 419)),
    ("paper", "election.period_s=5", (1296, 1312, 834, 656, 438, 415, 419)),
    ("paper", "run.duration_s=0.35", (1052, 812, 813, 409, 278, 374, 347)),
    ("hotplug", "run.seed=1", (1236, 1258, 819, 639, 422, 409, 399)),
    pytest.param(
        "paper", "body.legs=2", (2599, 2624, 1667, 2620, 876, 692, 837), marks=needs_mujoco
    ),
]


def faults_at_limit(space, plans):
    by_target = defaultdict(list)
    for plan in filter(space.is_at_limit, plans):
        by_target[plan.faults[0].target].append(plan.faults[0])
    return by_target.values()


@pytest.mark.parametrize(("name", "setting", "runs"), RUNS_IN_0_5_0)
def test_each_target_has_a_start_in_each_round_and_no_run_is_added(name, setting, runs):
    subject = subject_of(setting, name=name)
    election = subject.scenario.election
    for claim, runs_max in zip(CLAIMS, runs, strict=True):
        space = claim_space(parse_claim(claim), subject)
        plans = space.required()
        assert len(plans) <= runs_max, claim
        for faults in faults_at_limit(space, plans):
            phases = {fault.start_tick % election.period_ticks for fault in faults}
            assert phases >= set(range(election.rounds + 1)), (claim, faults[0].target)


@pytest.mark.parametrize("setting", ["election.rounds=19", "election.period_s=0.03"])
@pytest.mark.parametrize("claim", ["cut=100ms", "cut=130ms"])
def test_moved_outages_leave_no_gap(setting, claim):
    subject = subject_of(setting)
    space = claim_space(parse_claim(claim), subject)
    for faults in faults_at_limit(space, space.required()):
        covered = set().union(*(range(fault.start_tick, fault.end_tick) for fault in faults))
        assert covered >= set(range(subject.ticks))


def test_no_start_moves_without_elections():
    space = claim_space(parse_claim("cut=1ms"), subject_of("election.enabled=false"))
    for faults in faults_at_limit(space, space.required()):
        assert {fault.start_tick for fault in faults} >= set(range(0, 10_000, 100))


def test_a_claim_finds_the_weak_rounds_that_brute_force_finds():
    """The robot has no noise, so a seed changes only the plans.

    Each round gets 33 of the 100 elections. If a quarter of them fail, it is missed once in 10,000.
    """
    period, rounds, links = 100, (1, 2), ("ankle-knee", "knee-hip")

    def fails(link, tick):
        robot = decmesh.Robot("paper")
        robot.step(tick)
        robot.do("cut", link=link, duration_s=0.001)
        robot.step(len(rounds) + 2)
        return robot.enabled.sum() != 1

    ticks = [tick for tick in range(10_000) if tick % period in rounds]
    failing = {cut for cut in product(links, ticks) if fails(*cut)}
    counts = Counter((link, tick % period) for link, tick in failing)
    weak = {key for key, count in counts.items() if count >= 25}
    assert {round_ for _, round_ in weak} == set(rounds)
    for seed in range(10):
        subject = subject_of(f"run.seed={seed}")
        faults = (
            plan.faults[0] for plan in claim_space(parse_claim("cut=1ms"), subject).required()
        )
        cuts = {(each.target.name, each.start_tick) for each in faults if each.target.kind == "cut"}
        assert {(link, tick % period) for link, tick in cuts & failing} >= weak, seed
