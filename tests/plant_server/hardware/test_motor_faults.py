"""Motor faults in whole runs, compared with a simple model of the applied torque."""

import random
from math import inf

import numpy as np
import pytest

import decmesh
from decmesh.metrics.injected.motor_faults import motor_intervals
from decmesh.recording.trajectory import simulated

KNEE, TICKS, LIMIT_NM = 1, 150, 100.0
SHORT = {"run.duration_s": TICKS / 1000}
FREE_FOOT = {"run.engine": "mujoco"}


def event(do, tick, ticks=None, joint="knee", **keys):
    lasting = {} if ticks is None else {"duration_s": ticks / 1000}
    return {"do": do, "at_s": tick / 1000, "joint": joint, **lasting, **keys}


def run_of(events, name="paper", **settings):
    """Run tick by tick, and check that a run in whole blocks agrees."""
    robot = decmesh.Robot(name, set={**SHORT, **settings, "event": events})
    while not robot.over:
        robot.step()
    run = robot.result().ticks
    assert simulated(run.scenario).state_sha256 == run.state_sha256
    return run


def locked(run, joint=KNEE):
    """Return the ticks in which a joint did not move."""
    return set(np.flatnonzero(np.diff(run.angles_rad[:, joint]) == 0.0).tolist())


@pytest.mark.parametrize("seed", range(10))
def test_the_applied_torque_equals_a_simple_model(seed):
    rng = random.Random(seed)
    faults = [
        (
            start,
            rng.choice([None, rng.randint(1, 60), rng.randint(1, 20)]),
            rng.choice(["off", "weak", "stuck", "jammed", "ok"]),
            rng.uniform(0.0, 0.3),
        )
        for start in sorted(rng.sample(range(TICKS), 8))
    ]
    events = [
        event("motor", start, None if kind == "ok" else ticks, fault=kind)
        | ({"share": share} if kind == "weak" else {})
        for start, ticks, kind, share in faults
    ]
    run = run_of(events, **{"board.knee.servo.torque_limit_nm": LIMIT_NM})
    applied, jammed = [0.0], set()
    for tick in range(TICKS):
        active = [
            (start, kind, share)
            for start, ticks, kind, share in faults
            if start <= tick and (kind == "ok" or tick < start + (ticks or inf))
        ]
        start, kind, share = active[-1] if active else (0, "ok", 0.0)
        limit_nm = {"ok": LIMIT_NM, "weak": share * LIMIT_NM}.get(kind, 0.0)
        clipped_nm = float(np.clip(run.asked_nm[tick, KNEE], -limit_nm, limit_nm))
        applied.append(applied[start] if kind == "stuck" else clipped_nm)
        jammed |= {tick} if kind == "jammed" else set()
    assert run.torques_nm[:, KNEE].tolist() == applied[1:]
    assert locked(run) == jammed
    assert (run.state[:, KNEE] > 0).all()


@pytest.mark.parametrize("settings", [{}, pytest.param(FREE_FOOT, marks=pytest.mark.slow)])
def test_faults_of_a_lagging_motor_act_at_once_and_end_smoothly(settings):
    events = [
        event("motor", 20, 20, fault="weak", share=0.001),
        event("motor", 60, 20, fault="stuck"),
        event("motor", 100, 20, fault="jammed"),
    ]
    run = run_of(events, "hardware", **settings)
    applied_nm = run.torques_nm[:, KNEE]
    assert abs(applied_nm[19]) > 0.15
    assert (abs(applied_nm[20:40]) <= 0.15).all()
    assert set(applied_nm[59:80]) == {applied_nm[59]}
    assert locked(run) >= set(range(100, 120))
    assert not locked(run) & set(range(120, 130))
    assert not applied_nm[100:120].any()
    assert 0.0 < abs(applied_nm[120]) < 0.5 * abs(run.asked_nm[120, KNEE])


@pytest.mark.parametrize("mode", ["basic", "operational"])
@pytest.mark.parametrize("how", ["limp", "braked", "passive"])
def test_a_jam_is_independent_of_the_board(how, mode):
    settings = {"board.knee.unattended.how": how}
    if how == "passive":
        settings["board.knee.unattended.stiffness_nm_rad"] = 50.0
    if mode != "basic":
        settings["failsafe.mode"] = "fail-operational"
    replugged = run_of(
        [event("motor", 10, 120, fault="jammed"), event("unplug", 20, 10)], **settings
    )
    assert locked(replugged) == set(range(10, 130))
    absent = run_of([event("motor", 10, 50, fault="jammed"), event("unplug", 20)], **settings)
    assert locked(absent) == set(range(10, TICKS if how == "braked" else 60))


def test_a_stuck_motor_is_off_without_its_board_and_stuck_again_with_the_next():
    run = run_of([event("motor", 10, fault="stuck"), event("unplug", 20, 10)])
    applied_nm = run.torques_nm[:, KNEE]
    assert not applied_nm[20:30].any()
    assert applied_nm[-1] == applied_nm[19] == applied_nm[9] != 0.0


def test_a_module_takes_its_faults_away():
    events = [
        event("plug", 0, joint="neck", module="head"),
        event("motor", 5, joint="neck", fault="jammed", protected=True),
        event("unplug", 60, 10, joint="neck"),
    ]
    run = run_of(events, "add-module")
    assert locked(run, 3) >= set(range(70))
    assert TICKS - 1 not in locked(run, 3)
    assert [interval[:2] for interval in motor_intervals(run, 3)] == [(5, 60)]


@pytest.mark.parametrize(
    ("do", "keys", "message"),
    [
        ("motor", {"fault": "off", "share": 0.5}, "share: does not apply"),
        ("motor", {"fault": "weak", "share": 1.5}, "share"),
        ("motor", {"fault": "ok", "protected": True}, "protected"),
        ("sensor", {"fault": "offset", "sensor": "all"}, "name one sensor"),
        ("sensor", {"fault": "offset", "sensor": "torque", "offset_deg": 1.0}, "use offset_nm"),
        ("sensor", {"fault": "drift", "offset_deg": 1.0}, "use drift_deg_s"),
    ],
)
def test_invalid_faults_are_rejected(do, keys, message):
    with pytest.raises(decmesh.EventError, match=message):
        decmesh.Robot("paper").do(do, joint="knee", **keys)
