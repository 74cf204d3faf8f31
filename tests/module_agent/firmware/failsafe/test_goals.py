"""The fail-operational mode is no worse than basic mode, and survives outages that end."""

from collections import Counter

import numpy as np
import pytest

from module_agent.firmware.failsafe.ground_contact import GroundContact
from protocol.robot.states import State
from protocol.wire.frames import LinkFrame
from tests import commands
from tests.module_agent.firmware.failsafe.plans import (
    FOLLOW_UP_S,
    GOALS,
    JOINTS,
    MET,
    MISSED,
    Plan,
    random_plan,
    verdict,
)
from tests.module_agent.firmware.failsafe.runs import BRAKES, UPRIGHT, event, run, sensor, warnings

HIP = 2


@pytest.fixture(scope="module")
def tall_body(tmp_path_factory):
    """Return the body with the smallest margin behind its ankle."""
    path = tmp_path_factory.mktemp("body") / "body.toml"
    options = "--height", "2", "--mass", "100", "--parts", "typical"
    assert commands.decmesh("new", *options, "--out", path).returncode == 0
    return str(path)


def missing(name, probability):
    return sensor(name, "intermittent", 0.0) | {"probability": probability}


@pytest.mark.sampling
@pytest.mark.parametrize("goal", GOALS)
def test_seeded_plans_meet_the_goals(goal, tall_body):
    plans = [random_plan(goal, ["paper", "hardware", tall_body], seed) for seed in range(30)]
    verdicts = [*map(verdict, plans)]
    assert [plan for plan, result in zip(plans, verdicts, strict=True) if result == MISSED] == []
    assert Counter(verdicts)[MET] >= 12


OFFSET = "board.ankle.sensors.encoder_offset_deg=1.9"
HARD_PLANS = {
    "gaps on all boards": ("mild", [missing(f"{joint}.encoder", 0.01) for joint in JOINTS], []),
    "gaps and an offset": ("mild", [missing("hip.imu", 0.01)], [OFFSET]),
    "a healed cut": ("cut", [event("cut", 0.032, 1.053, link="ankle-knee")], []),
    "an upward cut": ("cut", [event("cut", 0.076, 1.557, link="ankle-knee", one_way=True)], []),
    "a replugged knee": ("unplug", [event("unplug", 0.099, 1.053, joint="knee")], [BRAKES]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HARD_PLANS)
def test_a_hard_plan_meets_its_goal(name, tall_body):
    goal, events, settings = HARD_PLANS[name]
    plan = Plan(goal, tall_body, FOLLOW_UP_S, events, settings)
    assert verdict(plan) == MET


@pytest.mark.slow
def test_a_lightly_damped_trunk_does_not_swing_the_body_over_its_heel(tmp_path):
    path = tmp_path / "body.toml"
    options = "--height", "1.55", "--mass", "60", "--joints", "ankle,knee,hip,neck"
    assert commands.decmesh("new", *options, "--parts", "typical", "--out", path).returncode == 0
    for at_s in (0.04, 0.07, 0.1):
        plan = Plan("cut", str(path), FOLLOW_UP_S, [event("cut", at_s, 2, link="ankle-knee")], [])
        assert verdict(plan) == MET


def test_occasional_gaps_give_the_motion_of_basic_mode():
    events = [missing(name, 0.05) for name in ("ankle.encoder", "hip.encoder", "hip.imu")]
    operational, basic = run(events, 1.0), run(events, 1.0, "failsafe.mode=basic")
    assert operational.trajectory.state_sha256 == basic.trajectory.state_sha256


@pytest.mark.parametrize("link", ["ankle-knee", "knee-hip"])
def test_link_gaps_below_the_timeout_give_the_motion_of_basic_mode(link):
    events = [event("cut", at_ms / 1000, 0.016, link=link) for at_ms in range(33, 900, 58)]
    operational, basic = run(events, 1.0), run(events, 1.0, "failsafe.mode=basic")
    assert operational.trajectory.state_sha256 == basic.trajectory.state_sha256


def test_frequent_gaps_beside_occasional_ones_never_stop_the_board():
    events = [missing("hip.imu", 0.6) | {"duration_s": 0.3}, missing("hip.encoder", 0.05)]
    states = set(run(events, 1.0).trajectory.state[:, HIP].tolist())
    assert State.RECONSTRUCTING in states
    assert State.SAFE not in states


@pytest.mark.parametrize("name", ["hip.imu", "knee.encoder"])
def test_a_reconstruction_does_not_inherit_the_offsets_of_other_encoders(name):
    healthy = run([], 1.5, UPRIGHT, OFFSET).trajectory
    faulty = run([sensor(name, "off", 0.5)], 1.5, UPRIGHT, OFFSET).trajectory
    assert np.degrees(np.abs(faulty.angles_rad - healthy.angles_rad).max()) < 0.05


def test_a_brief_isolation_does_not_cost_the_winner_its_epoch():
    result = run([event("cut", 0.02, 0.03, link="knee-hip")], 0.1).trajectory
    isolated = result.state[:, HIP] == State.ISOLATED
    assert isolated.any()
    assert (result.enabled[:, HIP] == ~isolated).all()


def test_a_flapping_link_isolates_its_board_once():
    """Five outages of 30 ticks follow each other closely, and a sixth comes after 2,000 ticks."""
    contact, lost = GroundContact(20), []
    down = {start + tick for start in (*range(100, 600, 100), 2600) for tick in range(30)}
    blank = LinkFrame(*[0] * len(LinkFrame._fields))
    for tick in range(3000):
        contact.advance(tick)
        if tick not in down:
            contact.receive(blank._replace(sample_tick=tick, heard_tick=tick))
        lost.append(contact.lost)
    assert np.count_nonzero(np.diff(lost) & lost[1:]) == 2


@pytest.mark.slow
def test_the_guard_leaves_a_commanded_lean_and_a_lasting_force_alone():
    """Both hold the capture point or the centre of pressure outside the guard's normal zone."""
    alert = event("cut", 0.1, 0.1, link="ankle-knee")
    ramp = {"kind": "raised-cosine", "out_s": 2.0}
    pull = event("wrench", 0.5, segment="trunk", forward_n=25.0, stimulus=ramp)
    for events, settings in (([], ["board.ankle.reference_deg=6"]), ([pull], [])):
        alerted, calm = (run(each, 20.0, UPRIGHT, *settings) for each in ([alert, *events], events))
        # Before the pull, the cut meets a robot at rest and only makes its boards alert.
        assert warnings(alerted) == ({"lost-event"} if events else set())
        difference_rad = alerted.trajectory.controlled_rad[-1] - calm.trajectory.controlled_rad[-1]
        assert abs(np.degrees(difference_rad[0])) < 0.5
