"""Robots with spare links under faults (S36). `DECMESH_RING_SEEDS` sets the number of plans."""

import os

import numpy as np
import pytest

from protocol.robot.states import State
from tests.decmesh.tuning.random_bipeds import bent
from tests.module_agent.firmware.failsafe import runs
from tests.module_agent.firmware.failsafe.runs import BRAKES, MODE, event
from tests.module_agent.firmware.links.ring_plans import (
    DEVIATION_DEG_MAX,
    ROBOTS,
    Plan,
    cut_outcome,
    deviation_deg,
    failures,
    random_plan,
    run,
    unplug_outcome,
)
from tests.realtime.robot import RealtimeRobot
from tests.recorded import recorded_trajectory

pytestmark = pytest.mark.slow
SEEDS = range(int(os.environ.get("DECMESH_RING_SEEDS", "6")))
KEEP_LAST = "election.incomplete=keep-last"


def plans(goal, robot):
    return [random_plan(goal, robot, seed, 1200) for seed in SEEDS]


def spares(*links):
    return f"network.spare_links={list(links)}"


@pytest.mark.parametrize("robot", ROBOTS)
def test_one_cut_changes_neither_elections_nor_motion(robot):
    for plan in plans("cut", robot):
        deviation, same_elections = cut_outcome(plan)
        assert deviation <= DEVIATION_DEG_MAX, plan
        assert same_elections, plan


@pytest.mark.parametrize("robot", ROBOTS)
def test_the_others_elect_one_winner_without_a_middle_board(robot):
    for plan in plans("unplug", robot):
        elections, missed_ticks = unplug_outcome(plan)
        assert elections > 0, plan
        assert not missed_ticks, plan


@pytest.mark.parametrize("goal", ["two-cuts", "loss"])
@pytest.mark.parametrize("robot", ROBOTS)
def test_the_ring_has_no_more_falls_or_failed_elections_than_the_chain(goal, robot):
    chain, ring = sum(map(failures, plans(goal, robot)))[:, :2]
    assert chain.any()
    assert all(ring <= chain)


@pytest.mark.parametrize("link", ["ankle-knee", "knee-hip"])
def test_a_late_board_passes_on_votes_and_samples_during_a_cut(link):
    """The hip of `hardware` is late in every round of the election at 1.5 s."""
    settings = ["run.duration_s=1.6", "board.knee.clock.overrun_at_s=[0.25]"]
    assert cut_outcome(Plan("hardware", [event("cut", 0.1, link=link)], settings)) == (0.0, True)


def test_a_flapping_link_loses_no_sample():
    link = "left_shoulder-left_elbow"
    cuts = [event("cut", turn / 100, turn / 1000, link=link) for turn in range(1, 10)]
    assert cut_outcome(Plan("five", cuts, [MODE, "run.duration_s=0.2"])) == (0.0, True)


@pytest.mark.parametrize(
    ("source", "settings", "links"),
    [
        ("paper", [spares("ankle-hip"), KEEP_LAST], ["knee-hip"]),
        ("paper", [spares("ankle-hip"), KEEP_LAST], ["ankle-hip"]),
        ("paper", [spares("ankle-hip"), "election.protocol=quorum"], ["knee-hip"]),
        ("paper", [spares("ankle-hip"), "election.protocol=event-triggered"], ["knee-hip"]),
        ("hysteresis", [spares("ankle-hip")], ["ankle-knee"]),
        ("computed-torque", [spares("ankle-hip")], ["knee-hip"]),
        ("add-module", [spares("ankle-hip")], ["knee-hip"]),
        ("two-arms", [spares("left_elbow-right_elbow")], ["hip-left_shoulder"]),
        (
            "two-arms",
            [spares("ankle-hip", "left_elbow-right_elbow")],
            ["knee-hip", "hip-left_shoulder"],
        ),
        (
            "biped",
            [spares("left_ankle-left_hip", "right_ankle-right_hip"), "body.sideways_gain=0"],
            ["left_knee-left_hip", "right_ankle-right_knee"],
        ),
    ],
)
def test_one_cut_per_ring_has_no_effect_with_other_features(source, settings, links):
    cuts = [event("cut", 0.0, 0.15, link=link) for link in links]
    faulty, healthy = (
        runs.run(events, 0.25, "election.rounds=auto", *settings, source=source)
        for events in (cuts, [])
    )
    assert deviation_deg(faulty, healthy) == 0.0
    assert np.array_equal(faulty.trajectory.enabled, healthy.trajectory.enabled)


def test_the_later_roll_on_a_detour_hardly_changes_the_motion():
    """The knees use the newest roll (S37), so the lumped delay does not hide its detour."""
    cut = event("cut", 0.0, 1.0, link="left_knee-left_hip")
    pose = [setting for setting in bent(40) if not setting.startswith("event")]
    faulty, healthy = (
        runs.run(events, 1.0, spares("ankle-hip"), *pose, source="biped") for events in ([cut], [])
    )
    assert 0.0 < deviation_deg(faulty, healthy) <= DEVIATION_DEG_MAX


def test_keep_last_applies_when_two_cuts_split_the_ring():
    """The hip has won, so `each-side` enables a second board."""
    cuts = [event("cut", 0.05, link=link) for link in ("knee-hip", "ankle-hip")]
    kept, split = (
        run(Plan("paper", cuts, ["run.duration_s=0.15", *policy])) for policy in ([KEEP_LAST], [])
    )
    assert kept.epochs.enabled_boards.tolist() == [1, 1]
    assert split.epochs.enabled_boards.tolist() == [1, 2]


def test_a_replaced_board_joins_over_the_detour():
    events = [event("cut", 0.02, link="knee-hip"), event("unplug", 0.05, 0.05, joint="knee")]
    analysis = run(Plan("paper", events, [MODE, BRAKES, "run.duration_s=0.35"]))
    assert set(analysis.trajectory.state[-100:].flat) == {State.RUNNING}
    assert analysis.epochs.members[-1].all()


@pytest.mark.parametrize("link", ["knee-ankle", "knee-hip", "hip-knee"])
def test_in_realtime_a_one_way_cut_degrades_no_board(link):
    cut = event("cut", 0.05, 0.17, link=link, one_way=True)
    scenario = runs.scenario([cut], 0.3, spares("ankle-hip"), "run.mode=realtime")
    trajectory = recorded_trajectory(RealtimeRobot(scenario).spool())
    assert set(trajectory.state[20:].flat) == {State.RUNNING}
    assert trajectory.enabled[50::100].sum(axis=1).tolist() == [1, 1, 1]
