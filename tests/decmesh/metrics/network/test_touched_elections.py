"""Injected faults never blame a built-in protocol, and do not hide settings that fail alone."""

import os
from dataclasses import replace
from random import Random

import pytest

import decmesh
from decmesh.metrics.network.election_suspects import Suspects
from decmesh.metrics.network.fault_attribution import FailedElections
from decmesh.metrics.network.touched_elections import Reach, attribute_touched
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.scenario.load import load
from decmesh.verdict.records.kinds import Category
from protocol.robot.election_protocols import BUILT_IN_PROTOCOLS, find_protocol
from tests.decmesh.metrics.network.failure_text import described

pytestmark = pytest.mark.slow
PLANS = int(os.environ.get("DECMESH_ELECTION_PLANS", "36"))
BRAKED = {"unattended.how": "braked", "run.duration_s": 1.5}
LATE_HIP = "board.hip.clock.offset_ms"
HEAD = {"at_s": 0.05, "do": "plug", "joint": "neck", "module": "head"}
JOINTS = ("ankle", "knee", "hip")


def slow_bus(protocol, timer):
    """Return a robot whose rounds would just suffice without its bus."""
    rounds = find_protocol(protocol, timer=timer, period_ticks=100).rounds_needed(2)
    election = {"election.protocol": protocol, "election.timer": timer, "election.rounds": rounds}
    return "can-fd", election | {"bus.every_ticks": 8, "bus.kind": "can", "bus.bit_rate": 500_000}


BROKEN = [
    *(
        slow_bus(name, timer)
        for name in BUILT_IN_PROTOCOLS
        for timer in ("plant", "free", "gossip")
    ),
    *(
        ("paper", {"election.protocol": name, "election.timer": "free", LATE_HIP: 9})
        for name in BUILT_IN_PROTOCOLS
    ),
    *(("wireless", {"election.rounds": 2, "election.range": reach}) for reach in (1, 2)),
]


def event(at_s, do, duration_s, **keys):
    return {"at_s": at_s, "do": do, "duration_s": duration_s, **keys}


def failures(name, settings):
    result = decmesh.run(name, set=BRAKED | settings, follow_up=False)
    return result._motion.election_failures


def random_fault(rng, links, unused_joints):
    """Return the keys of a fault. No board is unplugged twice, since it may still be away."""
    link = {"link": rng.choice(links), "one_way": rng.random() < 0.3}
    if unused_joints and rng.random() < 0.35:
        return {"do": "unplug", "joint": unused_joints.pop(rng.randrange(len(unused_joints)))}
    return rng.choice(
        [
            link | {"do": "cut"},
            link | {"do": "loss", "loss": rng.choice([0.02, 0.3, 0.9, 1.0])},
            link | {"do": "delay", "delay_ms": rng.choice([1, 2, 5, 25])},
            link | {"do": "faults", "jitter_ms": rng.choice([1, 4])},
            link | {"do": "faults", rng.choice(["reorder", "corrupt", "duplicate"]): 0.4},
            link | {"do": "faults", "burst_start": 0.05, "burst_end": 0.1},
            {"do": "sensor", "joint": rng.choice(JOINTS), "sensor": "all", "fault": "off"},
        ]
    )


def random_plan(seed):
    """Return a chain, a ring or a robot with a module, with enough rounds and 2 to 4 faults."""
    rng, protocols = Random(seed), list(BUILT_IN_PROTOCOLS.values())
    shape, protocol = ("chain", "ring", "module")[seed % 3], protocols[seed // 3 % len(protocols)]
    has_module, spare_links = shape == "module", ["ankle-hip"] if shape == "ring" else []
    rounds = protocol.rounds_needed(3 if has_module else 2) + rng.choice([0, 0, 3])
    events, joints = ([HEAD], [*JOINTS, "neck"]) if has_module else ([], [*JOINTS])
    for index in range(rng.randint(2, 4)):
        at_ms = 100 * rng.randint(2, 9) + rng.randrange(100 if index % 2 else rounds + 1)
        duration_ms = rng.choice([1, 3, 100, 300, rng.randint(2, 400)])
        keys = random_fault(rng, ["ankle-knee", "knee-hip", *spare_links], joints)
        events.append(event(at_ms / 1000, duration_s=duration_ms / 1000, **keys))
    return "add-module" if has_module else "paper", {
        "run.seed": seed,
        "election.protocol": protocol.name,
        "election.rounds": rounds,
        "network.spare_links": spare_links,
        "event": events,
    }


def test_random_faults_never_blame_a_built_in_protocol():
    found = {seed: each for seed in range(PLANS) if (each := failures(*random_plan(seed)))}
    assert len(found) > PLANS / 3
    assert {seed: each.text for seed, each in found.items() if each.is_unprovoked} == {}


def test_a_delay_elsewhere_does_not_take_the_excuse_from_a_replug():
    events = [
        event(2, "unplug", 0.5, joint="knee"),
        event(4, "delay", 0.5, link="ankle-knee", delay_ms=2),
    ]
    assert not failures("paper", {"event": events, "run.duration_s": 5}).is_unprovoked


def test_a_delay_elsewhere_does_not_take_the_excuse_from_a_light_loss():
    keys = {"link": [{"link": "knee-hip", "loss": 0.01}], "run.duration_s": 20}
    delay = event(0, "delay", 8, link="ankle-knee", delay_ms=2)
    found = failures("paper", keys | {"event": [delay]})
    assert "loss 1 %" in described(found)
    assert not found.is_unprovoked


def test_a_replugged_board_may_fill_its_delay_line_for_several_epochs():
    keys = {"election.period_s": 0.01, "board.*.lumped_delay_ms": 40}
    found = failures("paper", keys | {"event": [event(0.2, "unplug", 0.05, joint="knee")]})
    assert "start-up of knee" in described(found)
    assert not found.is_unprovoked


def test_a_module_may_leave_during_the_rounds():
    events = [HEAD | {"at_s": 1.05}, {"at_s": 2.001, "do": "unplug", "joint": "neck"}]
    found = failures("add-module", {"event": events, "run.duration_s": 2.5})
    assert "neck" in described(found)
    assert not found.is_unprovoked


@pytest.mark.parametrize("fault", [{}, {"link.delay_ms": 1}, {"link.loss": 0.5}])
def test_settings_that_fail_without_faults_fail_with_them(fault):
    assert failures("can-fd", {"bus.every_ticks": 4, **fault}).is_unprovoked


@pytest.mark.parametrize(("name", "settings"), BROKEN)
def test_no_fault_passes_a_broken_protocol_medium_or_timer(name, settings):
    rng = Random(repr(settings))
    settings = settings | {"run.duration_s": 1, "run.seed": rng.randrange(1000)}
    for fault in ({}, {"link.loss": rng.choice([0.01, 0.1, 0.3])}, {"link.delay_ms": 1}):
        reasons = decmesh.run(name, set=settings | fault).summary["reasons"]
        assert "faulty-elections" in {each["category"] for each in reasons}, fault


@pytest.mark.parametrize(("cut", "slow"), [("left", "right"), ("right", "left")])
def test_each_leg_has_its_own_verdict(cut, slow):
    pytest.importorskip("mujoco")
    settings = {
        "run.duration_s": 1,
        "election.period_s": 0.01,
        "election.rounds": 2,
        "event": [event(0.2, "cut", 0.02, link=f"{cut}_knee-{cut}_hip")],
        f"body.board.{slow}_knee.clock.skew_ppm": -9100,
    }
    reasons = decmesh.run("biped", set=settings, follow_up=False)._motion.judgement.reasons
    is_faulty = {
        each.message.split()[0]: each.category is Category.FAULTY_ELECTIONS
        for each in reasons
        if each.kind == "failed-elections"
    }
    assert is_faulty == {cut: False, slow: True}


def test_a_burst_setting_that_loses_no_frame_excuses_no_election():
    cut = event(0.25, "cut", 0.1, link="knee-hip")
    run = decmesh.run("paper", set=BRAKED | {"event": [cut]}, follow_up=False).ticks
    harmless = replace(run, scenario=load("paper", ["link.burst_end=0.5"]), events=[])
    assert Suspects.of(harmless, None, None).losses == []
    assert RunMetrics(harmless).has_unprovoked_election_failures


def test_a_light_loss_excuses_the_elections_that_a_delay_leaves():
    keys = {"link": [{"link": "knee-hip", "loss": 0.01}], "run.duration_s": 20}
    keys["event"] = [event(0, "delay", 8, link="ankle-knee", delay_ms=2)]
    run = decmesh.run("paper", set=keys, follow_up=False)
    failed = FailedElections(run.ticks, run.epochs)
    attribute_touched(failed, Suspects.of(run.ticks, None, None), Reach(losses=None), None)
    assert failed.rows.max() > 80
    assert not failed.unexplained.any()
