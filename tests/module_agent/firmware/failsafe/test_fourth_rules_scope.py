"""Versions 3 and 4 of the rules give the same motion under random faults, except on chains."""

import os
from random import Random

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.tolerance.plans.fault_tables import event_tables
from decmesh.tolerance.plans.faults import Fault, outage_targets
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.firmware.failsafe.runs import BRAKES, event, scenario

PLANS = int(os.environ.get("DECMESH_RULES_PLANS", "2"))
DURATION_S = 0.4
OUTAGES = "cut", "one-way", "sensor", "unplug"
HEAD = event("plug", 0.01, joint="neck", module="head")
CHAINED_HIP = "board.hip.controls=body-sway"


def random_faults(robot, rng):
    """Yield late or lost frames on all links, and up to three outages."""
    late = {"delay_ms": rng.choice((0, 8, 14, 22)), "jitter_ms": rng.choice((0, 6))}
    yield event("faults", rng.randrange(100) / 1000, 0.2, link="all", loss=rng.random() / 2, **late)
    targets = [target for target in outage_targets(robot) if target.kind in OUTAGES]
    for target in rng.sample(targets, rng.randint(1, 3)):
        kind = rng.choice(target.sensor_faults or [None])
        fault = Fault(target, rng.randrange(20, 200), rng.randint(5, 150), kind)
        yield from event_tables(fault, robot.run.tick_s)


def differs(source, seed, *settings, events=()):
    rng = Random(f"{source} {seed}")
    settings = *settings, f"run.seed={seed}", rng.choice((BRAKES, "unattended.how=limp"))
    events = [*events, *random_faults(scenario([], DURATION_S, *settings, source=source), rng)]
    third, fourth = (
        simulated(scenario(events, DURATION_S, *settings, f"failsafe.rules={n}", source=source))
        for n in (3, 4)
    )
    return third.state_sha256 != fourth.state_sha256


@pytest.mark.sampling
@pytest.mark.parametrize(
    ("source", "settings", "events"),
    [
        ("hardware", ["board.*.imu=true", "board.knee.controls=body-sway"], []),
        ("ring", [], []),
        ("can-fd", [], []),
        ("add-module", [], [HEAD]),
        ("add-module", [CHAINED_HIP], []),
        pytest.param("biped", [], [], marks=needs_mujoco),
    ],
)
def test_other_bodies_keep_their_hashes(source, settings, events):
    assert [seed for seed in range(PLANS) if differs(source, seed, *settings, events=events)] == []


@pytest.mark.sampling
def test_a_chained_board_differs_once_it_carries_a_board_or_a_module():
    assert any(differs("chain", seed, "body.modules=2") for seed in range(5))
    assert any(differs("add-module", seed, CHAINED_HIP, events=[HEAD]) for seed in range(5))
