"""A body that changes while it stands: who is told, who hears of it, and what gains make of it."""

from itertools import pairwise

import numpy as np
import pytest

from decmesh.launch.twin import Twin, run_twin
from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from module_agent.firmware.servo import load_stiffness_nm_rad
from protocol.robot.body_changes import Refit, Swap
from protocol.robot.events import Admission, Plug, Scheduled
from protocol.robot.hardware import Segment
from protocol.robot.scenario import Scenario

pytestmark = pytest.mark.slow

ANKLE, KNEE, HIP = range(3)
PUT_ON = 1000
DELAY_TICKS = 10
BEFORE_NM_RAD, AFTER_NM_RAD = (465.975, 245.25, 73.575), (664.6275, 370.3275, 125.0775)
"""M g h above each joint: 30 kg at 0.25 m and 10 kg a link below, then 15 kg at 0.35 m more."""


def backpack(*settings: str) -> Scenario:
    return load("backpack", [f"event.0.at_s={PUT_ON / 1000}", "run.duration_s=4", *settings])


def stiffness_nm_rad(twin: Twin) -> list[float]:
    """What each board makes of its newest sample: K_p, when it has no gains of its own."""
    found = []
    for board in twin.boards:
        assert board is not None
        sample, _ = board.view.at(twin.lockstep.plant.tick - 1 - DELAY_TICKS)
        found.append(load_stiffness_nm_rad(sample.supported))
    return found


def test_gains_follow_the_load_from_joint_to_joint_without_a_word_to_the_neighbours() -> None:
    """The hip is told of its trunk; the knee hears a heavier body a tick later, then the ankle."""
    twin = Twin(backpack())
    told: dict[int, set[int]] = {}
    found = {}
    for tick in range(-DELAY_TICKS, PUT_ON + 200):
        twin.think()
        for board, firmware in enumerate(twin.boards):
            assert firmware is not None
            if firmware.view.link != twin.scenario.boards[board].link:
                told.setdefault(tick, set()).add(board)
        twin.lockstep.close()
        if tick > 0:
            found[tick] = stiffness_nm_rad(twin)
    assert min(told) == PUT_ON
    assert set.union(*told.values()) == {HIP}
    # The body leans by a degree, so m g h is a little less than upright.
    np.testing.assert_allclose(found[PUT_ON - 1], BEFORE_NM_RAD, rtol=2e-3)
    np.testing.assert_allclose(found[PUT_ON + 199], AFTER_NM_RAD, rtol=2e-3)
    changed = [
        next(tick for tick, gains in found.items() if gains[board] > 1.2 * BEFORE_NM_RAD[board])
        for board in (HIP, KNEE, ANKLE)
    ]
    assert all(0 <= later - sooner <= 1 for sooner, later in pairwise(changed))
    assert changed[-1] <= PUT_ON + DELAY_TICKS + 2


def test_it_stands_where_a_body_with_the_gains_of_before_bends_double() -> None:
    fixed = [
        f"board.{board}.servo.{key}={value}"
        for board, value in enumerate(BEFORE_NM_RAD)
        for key in ("kp_nm_rad", "load_stiffness_nm_rad")
    ]
    leans_deg = []
    for settings in ([], fixed):
        scenario = backpack(*settings)
        run = trajectory(scenario, *run_twin(scenario))
        assert np.degrees(np.abs(run.orientations_rad[:PUT_ON]).max()) < 5.0
        leans_deg.append(np.degrees(np.abs(run.orientations_rad[PUT_ON:]).max()))
    assert leans_deg[0] < 5.0
    assert leans_deg[1] > 45.0


def test_a_board_brings_a_link_of_its_own_and_its_successor_finds_it_there() -> None:
    """Plugged in with another trunk, then once more without: the body keeps what it has."""
    events = [
        "{at_s=0.1, do='unplug', joint='hip'}",
        "{at_s=0.2, do='plug', joint='hip', link={mass_kg=40.0, length_m=0.6, com_m=0.3}}",
        "{at_s=0.3, do='unplug', joint='hip'}",
        "{at_s=0.4, do='plug', joint='hip'}",
    ]
    settings = ["run.duration_s=0.5", "unattended.how=braked", f"event=[{', '.join(events)}]"]
    twin = Twin(load("paper", settings))
    records = {record.tick: record for record in twin.run()}
    brought = Segment(40.0, 0.6, 0.3, 40.0 * 0.6**2 / 12.0)
    (swap, refit), (plug, admitted) = records[200].events, records[201].events[:2]
    assert swap == Swap(HIP, 40.0, 0.6, 0.3, brought.inertia_kg_m2)
    assert isinstance(refit, Refit)
    assert refit.sheet == brought
    assert (plug, admitted) == (Plug(HIP), Admission(HIP, 2))
    hip = twin.boards[HIP]
    assert hip is not None
    assert (hip.incarnation, hip.view.link) == (3, brought)
    assert twin.lockstep.plant.body.chain.links[HIP] == brought
    changes = [event for record in records.values() for event in record.events]
    assert sum(isinstance(event, Refit) for event in changes) == 1
    assert all(isinstance(event, Scheduled) for event in (swap, plug))
