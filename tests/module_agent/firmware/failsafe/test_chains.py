"""Fail-operational mode keeps a chain calm with a braked joint or late frames."""

from random import Random

import pytest

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.recording.trajectory import simulated
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.gates import verdict_gate
from module_agent.firmware.config import board_config
from protocol.robot.states import State
from tests.decmesh.emulation import needs_emulator, needs_extensions, needs_mujoco
from tests.module_agent.firmware.failsafe.chains import (
    CALM_DEG,
    chain,
    pushed,
    roughness_nm,
    swing_deg,
)
from tests.module_agent.firmware.failsafe.runs import event, scenario, sensor
from tests.module_agent.firmware.failsafe.test_backends import compare
from tests.module_agent.firmware.realtime.test_cycle_in_c import PairedRobot
from tests.realtime.robot import MS, Host

LATE_AND_UNPLUGGED = [
    event("delay", 0.01, link="j1-j2", delay_ms=20),
    event("unplug", 0.05, 0.08, joint="j3"),
]
FEATURES = (
    [],
    ["run.link_frame=compact", "bus.kind=can-fd", "bus.per=cable", "bus.every_ticks=6"],
    ["network.spare_links=['j1-j4']"],
    ["unattended.how=limp", "run.arithmetic=portable"],
    ["network.neighbour_timeout_ms=10", "board.j2.clock.overrun_at_s=[0.1, 0.101]"],
    ["board.j2.controls=joint-angle"],
    ["body.modules=13"],
)


def test_a_brake_locks_the_moment_of_one_segment_and_the_mass_on_it():
    """Of k equal segments, the upper k - 1 have the share ((k - 1) / k)^2 of the moment."""
    robot = chain(6, [], 1)
    shares = [board_config(robot, f"j{i}").failsafe.braked_share for i in range(1, 6)]
    assert shares == pytest.approx([0.5, 7 / 16, 5 / 9, 3 / 4, 1], abs=1e-6)


@pytest.mark.parametrize("change", ["imu=false", "controls=joint-angle"])
def test_no_board_below_another_kind_is_chained(change):
    robot = chain(4, [], 1, f"board.j2.{change}")
    assert [board_config(robot, f"j{i}").failsafe.chained for i in range(1, 5)] == [0, 0, 1, 1]


@pytest.mark.parametrize(
    "source", ["paper", "ring", "two-arms", "can-fd", pytest.param("biped", marks=needs_mujoco)]
)
def test_no_board_of_another_body_is_chained(source):
    robot = scenario([], 1, source=source)
    configs = [board_config(robot, joint) for joint in robot.joints]
    assert not any(config.failsafe.chained for config in configs if not config.holder)


def random_lasting_fault(rng, modules):
    place, at_s = rng.randint(1, modules - 1), rng.randint(2000, 3000) / 1000
    return rng.choice(
        [
            event("unplug", at_s, joint=f"j{place}"),
            event("delay", at_s, link=f"j{place}-j{place + 1}", delay_ms=rng.choice((14, 20, 25))),
            event("delay", at_s, link="all", delay_ms=rng.choice((2, 3, 5))),
            event("faults", at_s, link="all", jitter_ms=rng.choice((6, 10))),
        ]
    )


@pytest.mark.sampling
def test_random_chains_are_calm():
    rng = Random(2)
    for modules in range(5, 17):
        fault = random_lasting_fault(rng, modules)
        assert swing_deg(modules, fault) < CALM_DEG, (modules, fault)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("modules", "joint", "outage_s"), [(5, "j1", None), (12, "j5", 3), (16, "j4", None)]
)
def test_an_unplugged_board_passes_a_test(modules, joint, outage_s):
    robot = chain(modules, [event("unplug", 3, outage_s, joint=joint)], 12)
    run = evaluate(robot, Policy(FollowUpPolicy.TEST, frozenset()))
    assert run.counted(verdict_gate()) == []


@pytest.mark.slow
def test_moderate_loss_leaves_the_torque_smooth():
    assert roughness_nm(12, 0.1) < 1.1 * roughness_nm(12, 0.0)


@pytest.mark.slow
def test_a_braked_chain_resists_the_documented_push():
    assert pushed(8, event("unplug", 3, joint="j4"), 8, 170).ending == "complete"


def random_faults(seed):
    rng = Random(seed)
    late = {"delay_ms": rng.choice((8, 14, 22)), "jitter_ms": rng.choice((0, 6))}
    part = f"j{rng.randint(1, 4)}.{rng.choice(('imu', 'encoder'))}"
    return [
        event("faults", 0.01, 0.2, link=rng.choice(("all", "j2-j3")), loss=0.3, **late),
        sensor(part, rng.choice(("off", "garbage")), rng.randint(20, 80) / 1000, 0.02),
        event("unplug", 0.15, 0.08, joint=rng.choice(("j2", "j3"))),
    ]


@needs_extensions
@pytest.mark.sampling
@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(seed, marks=[pytest.mark.core] if seed in (0, 3) else [])
        for seed in range(2 * len(FEATURES))
    ],
)
def test_python_and_c_give_the_same_bits(seed):
    """Seed 3 is quick too, because it gives a chained board a suspect sample."""
    states = compare(chain(4, random_faults(seed), 0.3, *FEATURES[seed % len(FEATURES)]))
    assert {State.EXTRAPOLATING, State.ISOLATED} <= states


@needs_extensions
@pytest.mark.sampling
@pytest.mark.parametrize("seed", range(4))
def test_python_and_c_give_the_same_frames_in_realtime(seed):
    rates = "realtime.rate_hz=1000", f"board.j2.rate_hz={(1000, 250)[seed % 2]}"
    robot = chain(4, random_faults(seed), 0.3, "run.mode=realtime", *rates)
    records, _ = PairedRobot(robot, Host(seed=seed, busy=0.03, busy_ns=8 * MS)).run()
    assert records[-1].tick == robot.run.ticks - 1


@needs_emulator
@pytest.mark.slow
def test_chips_give_the_bits_of_the_host():
    def digest(*settings):
        robot = chain(4, LATE_AND_UNPLUGGED, 0.15, "run.arithmetic=portable", *settings)
        return simulated(robot).state_sha256

    chips = (f"board.{joint}.mcu.core=cortex-m7" for joint in ("j1", "j2"))
    assert digest(*chips) == digest()


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting",
    ["run.link_frame=compact", "board.j4.controller=module_agent.firmware.control.servo:Servo"],
)
def test_compact_frames_and_custom_controllers_are_calm_too(setting):
    late = event("delay", 3, link="j4-j5", delay_ms=20)
    assert swing_deg(8, late, setting) < CALM_DEG
