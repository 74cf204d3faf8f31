"""A seed gives the plans of release 0.6.0, so that findings and journals stay valid."""

from hashlib import sha256
from random import Random

import pytest

from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.fault_tables import describe_plan, event_tables, link_tables
from decmesh.tolerance.plans.faults import further_targets, outage_targets, push_target
from decmesh.tolerance.plans.plan_space import PlanSpace, Push
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from tests.decmesh.emulation import needs_mujoco

ONE_LEG = (
    "cut=40ms cut-all=40ms flap=60ms unplug=20ms delay=5ms motor=20ms motor-jammed=20ms"
    " motor-weak=50% imu=10ms sensor-slow=10ms sensor-offset=2deg torque-drift=1Nm/s push=30N"
    " loss=20% bursts=10% jitter=2ms duplicate=5% reorder=5% corrupt=1%"
)
TWO_LEGS = "unplug=20ms roll=10ms roll-drift=0.1deg/s push=30N"


def digest(legs, claims):
    settings = "run.duration_s=0.1", "board.*.servo.torque_limit_nm=200", f"body.legs={legs}"
    subject = Subject(read_scenario("paper")._replace(tree=tree_of("paper", settings)), 0.1)
    scenario, tick_s, random = subject.scenario, subject.tick_s, Random(1)
    rows, push = outage_targets(scenario), Push(push_target(scenario), 30.0, 20)
    space = PlanSpace(rows, subject.start_times(()), faults=2, longest_ticks=30, push=push)
    plans = [space.draw(random) for _ in range(50)]
    plans += [space.vary(space.draw(random, extreme=True), random) for _ in range(50)]
    for claim in claims.split():
        plans += claim_space(parse_claim(claim), subject).required()
    lines = [target.label for target in rows + further_targets(scenario, 100)]
    for plan in plans:
        events = [event for fault in plan.faults for event in event_tables(fault, tick_s)]
        tables = events + link_tables(plan, tick_s)
        lines.append(f"{plan!r} {describe_plan(plan, tick_s)} {tables}")
    return sha256("\n".join(lines).encode()).hexdigest()[:16]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("legs", "claims", "expected"),
    [
        pytest.param(1, ONE_LEG, "4afb05e1b9da8582", id="one leg"),
        pytest.param(2, TWO_LEGS, "5df55e6e552282ee", id="two legs", marks=needs_mujoco),
    ],
)
def test_rows_combinations_and_claims_keep_their_plans(legs, claims, expected):
    assert digest(legs, claims) == expected
