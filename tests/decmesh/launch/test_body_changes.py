"""Tests of changes to a standing body: which board is informed, and how the gains adapt."""

from itertools import pairwise

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from module_agent.firmware.control.gains import load_stiffness_nm_rad
from protocol.robot.body_changes import Refit, Swap
from protocol.robot.events import Admission, Plug, Scheduled
from protocol.robot.hardware import Segment
from protocol.robot.scenario import Scenario

ANKLE, KNEE, HIP = range(3)
LOAD_TICK = 1000
DELAY_TICKS = 10
BEFORE_NM_RAD, AFTER_NM_RAD = (465.975, 245.25, 73.575), (664.6275, 370.3275, 125.0775)
"""m g h above each joint, before and after the load is added.

The trunk has 30 kg at 0.25 m and each segment below it 10 kg. The load is 15 kg at 0.35 m.
"""


def backpack(*settings: str) -> Scenario:
    return load("backpack", [f"event.0.at_s={LOAD_TICK / 1000}", "run.duration_s=4", *settings])


def stiffness_nm_rad(twin: Twin) -> list[float]:
    """Return each board's load stiffness from its newest sample, which is its default K_p."""
    stiffnesses = []
    for board in twin.boards:
        assert board is not None
        sample, _ = board.view.sample_at(twin.lockstep.plant.tick - 1 - DELAY_TICKS)
        stiffnesses.append(load_stiffness_nm_rad(sample.supported))
    return stiffnesses


@pytest.mark.slow
def test_gains_follow_the_load_without_commands_to_the_neighbours() -> None:
    """Only the hip gets the new trunk; the knee sees the heavier body next, then the ankle."""
    twin = Twin(backpack())
    refitted: dict[int, set[int]] = {}
    gains_by_tick = {}
    for tick in range(-DELAY_TICKS, LOAD_TICK + 200):
        twin.step_boards()
        for board, firmware in enumerate(twin.boards):
            assert firmware is not None
            if firmware.view.segment != twin.scenario.boards[board].link:
                refitted.setdefault(tick, set()).add(board)
        twin.lockstep.close()
        if tick > 0:
            gains_by_tick[tick] = stiffness_nm_rad(twin)
    assert min(refitted) == LOAD_TICK
    assert set.union(*refitted.values()) == {HIP}
    # The body leans by a degree, so m g h is a little less than upright.
    np.testing.assert_allclose(gains_by_tick[LOAD_TICK - 1], BEFORE_NM_RAD, rtol=2e-3)
    np.testing.assert_allclose(gains_by_tick[LOAD_TICK + 199], AFTER_NM_RAD, rtol=2e-3)
    changed = [
        next(
            tick
            for tick, gains in gains_by_tick.items()
            if gains[board] > 1.2 * BEFORE_NM_RAD[board]
        )
        for board in (HIP, KNEE, ANKLE)
    ]
    assert all(0 <= later - sooner <= 1 for sooner, later in pairwise(changed))
    assert changed[-1] <= LOAD_TICK + DELAY_TICKS + 2


def test_adapted_gains_hold_a_load_that_fixed_gains_cannot() -> None:
    fixed = [
        f"board.{board}.servo.{key}={value}"
        for board, value in enumerate(BEFORE_NM_RAD)
        for key in ("kp_nm_rad", "load_stiffness_nm_rad")
    ]
    leans_deg = []
    for settings in ([], fixed):
        run = simulated(backpack("board.*.servo.gravity_weight=0.3", *settings))
        assert np.degrees(np.abs(run.orientations_rad[:LOAD_TICK]).max()) < 5.0
        leans_deg.append(np.degrees(np.abs(run.orientations_rad[LOAD_TICK:]).max()))
    assert leans_deg[0] < 5.0
    assert leans_deg[1] > 45.0


@pytest.mark.slow
def test_segment_plugged_in_with_a_board_remains_for_its_successor() -> None:
    """The hip is plugged in with a new trunk and then without one; the new trunk stays."""
    events = [
        "{at_s=0.1, do='unplug', joint='hip'}",
        "{at_s=0.2, do='plug', joint='hip', link={mass_kg=40.0, length_m=0.6, com_m=0.3}}",
        "{at_s=0.3, do='unplug', joint='hip'}",
        "{at_s=0.4, do='plug', joint='hip'}",
    ]
    settings = ["run.duration_s=0.5", "unattended.how=braked", f"event=[{', '.join(events)}]"]
    twin = Twin(load("paper", settings))
    records = {record.tick: record for record in twin.run()}
    new_trunk = Segment(40.0, 0.6, 0.3, 40.0 * 0.6**2 / 12.0)
    (swap, refit), (plug, admitted) = records[200].events, records[201].events[:2]
    assert swap == Swap(HIP, 40.0, 0.6, 0.3, new_trunk.inertia_kg_m2)
    assert isinstance(refit, Refit)
    assert refit.spec == new_trunk
    assert (plug, admitted) == (Plug(HIP), Admission(HIP, 2))
    hip = twin.boards[HIP]
    assert hip is not None
    assert (hip.incarnation, hip.view.segment) == (3, new_trunk)
    assert twin.lockstep.plant.body.chain.segments[HIP] == new_trunk
    changes = [event for record in records.values() for event in record.events]
    assert sum(isinstance(event, Refit) for event in changes) == 1
    assert all(isinstance(event, Scheduled) for event in (swap, plug))
