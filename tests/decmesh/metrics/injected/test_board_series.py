"""A fault of a board's cables is lost only if it acts on none of them."""

import random

import pytest

import decmesh
from decmesh.metrics.injected.fault_log import FaultLog
from decmesh.recording.trajectory import simulated
from tests.decmesh.emulation import needs_mujoco

RING = {"network.spare_links": ["ankle-hip"]}
CHAIN = {"body.modules": 4, "network.spare_links": ["j1-j4"]}


def unplug(joint, at_s=0.1, duration_s=0.15):
    return {"at_s": at_s, "do": "unplug", "joint": joint, "duration_s": duration_s}


def cut(link, **keys):
    return {"at_s": 0.13, "do": "cut", "link": link, "duration_s": 0.05} | keys


def run_of(events, source="paper", **keys):
    keys |= {"run.duration_s": 0.4, "unattended.how": "braked", "event": events}
    return simulated(decmesh.Robot(decmesh.Scenario(source, keys)).scenario)


def is_lost(*arguments, **keys):
    return bool(FaultLog(run_of(*arguments, **keys)).lost)


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        ([cut("knee")], False),
        ([cut("knee", one_way=True)], False),
        ([{"at_s": 0.13, "do": "loss", "link": "knee", "loss": 0.5, "duration_s": 0.05}], False),
        ([cut("ankle-knee")], True),
        ([cut("knee"), unplug("hip", at_s=0.11)], True),
        ([cut("ankle-knee"), cut("knee-hip", duration_s=0.15)], True),
        ([cut("ankle-knee"), cut("knee-hip", at_s=0.14, duration_s=0.04)], True),
        ([cut("ankle-knee", one_way=True), cut("knee-hip", one_way=True)], True),
    ],
)
def test_a_fault_beside_an_absent_ankle(faults, expected):
    assert is_lost([unplug("ankle"), *faults]) == expected


def test_a_cut_of_the_leader_isolates_it_beside_an_absent_neighbour():
    quorum = {"election.protocol": "quorum"}
    assert not is_lost([unplug("ankle"), cut("leader")], **RING, **quorum)


@pytest.mark.slow
@pytest.mark.parametrize("start_up_ms", range(27, 34))
def test_another_command_can_come_between_the_cables(start_up_ms):
    """The ankle becomes ready in one of the ticks of the cut of the hip."""
    events = [unplug("knee"), unplug("ankle", 0.05, 0.05), cut("hip")]
    assert not is_lost(events, **RING, **{"board.ankle.clock.start_up_ms": start_up_ms})


@pytest.mark.slow
@needs_mujoco
@pytest.mark.parametrize(
    ("link", "absent", "expected"),
    [
        ("left_knee", ["left_ankle"], False),
        ("knee", ["left_ankle", "right_ankle"], False),
        ("ankle-knee", ["left_ankle", "right_ankle"], True),
    ],
)
def test_two_legs(link, absent, expected):
    events = [*(unplug(joint, at_s=0.12) for joint in absent), cut(link)]
    assert is_lost(events, "biped") == expected


@pytest.mark.slow
@needs_mujoco
def test_a_cut_of_the_leaders_of_two_legs_beside_absent_ankles():
    pose = {"board.ankle.initial_deg": 3, "board.knee.initial_deg": -6, "board.hip.initial_deg": 3}
    absent = [unplug(ankle, at_s=0.026) for ankle in ("left_ankle", "right_ankle")]
    run = run_of([*absent, cut("leader", at_s=0.029)], "biped", **pose)
    leaders = [run.joints[board] for board in run.enabled[28, :6].nonzero()[0]]
    assert (leaders, FaultLog(run).lost) == (["left_knee", "right_knee"], [])


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("seed", range(12))
def test_a_cut_of_a_board_is_lost_exactly_if_it_has_no_present_cable(seed):
    draw, joints = random.Random(seed), ["j1", "j2", "j3", "j4"]
    absent, board = draw.sample(range(4), draw.randint(1, 2)), draw.randrange(4)
    run = run_of([*(unplug(joints[i]) for i in absent), cut(joints[board])], "chain", **CHAIN)
    is_present = run.state[150] > 0
    has_cable = is_present[board] and is_present[[(board - 1) % 4, (board + 1) % 4]].any()
    assert bool(FaultLog(run).lost) == (not has_cable)
