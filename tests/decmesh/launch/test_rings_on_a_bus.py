"""Random rings on a bus with own timers, against other implementations and against a chain."""

from itertools import pairwise
from random import Random

import numpy as np
import pytest

import decmesh
from decmesh.prediction.redundancy import redundancy
from decmesh.scenario.bus_forecast import bus_forecast
from protocol.robot.states import State
from tests.decmesh.emulation import needs_emulator, needs_extensions, needs_mujoco

pytestmark = [pytest.mark.slow, needs_extensions, pytest.mark.filterwarnings("ignore::UserWarning")]

DURATION_S = 0.3
COLUMNS = "state", "enabled", "epoch", "round", "urgency", "candidate", "torques_nm", "angles_rad"
BUSES = (
    {"kind": "can-fd", "per": "cable", "ready_ms": 0.7},
    {"kind": "can-fd", "per": "cable", "arbitration": "slots"},
    {"kind": "can-fd", "per": "cable", "background_load": 0.15},
    {"kind": "can-fd", "per": "cable", "ready_ms": 0.1},
    {"kind": "uart", "bit_rate": 3_000_000},
)
SEEDS = range(len(BUSES))


def random_ring(seed):
    """Return a ring of three to six boards on stiff joints, and the names of its cables."""
    rng, joints = Random(seed), [f"j{i}" for i in range(3 + seed % 4)]
    boards = [
        {
            "joint": joint,
            "controls": "joint-angle",
            "initial_deg": rng.uniform(-1, 1),
            "lumped_delay_ms": 20,
            "imu": joint == joints[-1],
            "servo": {"kp_nm_rad": 5.0, "kd_s": 0.03},
            "passive": {"stiffness_nm_rad": 25.0 * len(joints) ** 2, "damping_nm_s_rad": 2.0},
            "link": {"name": f"s{joint}", "mass_kg": 5.0, "length_m": 0.5, "com_m": 0.25},
        }
        for joint in joints
    ]
    links = [*map("-".join, pairwise(joints)), f"j0-{joints[-1]}"]
    run = {"duration_s": DURATION_S, "seed": seed, "substeps": "auto"}
    tables = {
        "run": run | {"link_frame": "compact", "arithmetic": "portable"},
        "election": {"period_s": 0.05, "timer": "gossip"},
        "failsafe": {"mode": "fail-operational"},
        "network": {"spare_links": links[-1:], "neighbour_timeout_ms": 20},
        "unattended": {"how": "braked"},
        "bus": BUSES[seed],
        "board": boards,
    }
    return decmesh.Scenario(tables), links


def random_faults(seed, links):
    rng, joints = Random(seed), [f"j{i}" for i in range(len(links))]
    faults = [
        {"do": "cut", "link": rng.choice(links), "one_way": rng.random() < 0.3},
        {"do": "loss", "link": "all", "loss": 0.3},
        {"do": "delay", "link": rng.choice(links), "delay_ms": rng.choice([2, 30]), "jitter_ms": 3},
        {"do": "unplug", "joint": rng.choice(joints)},
    ]
    for fault in faults:
        fault.update(at_s=rng.randrange(1, 150) / 1e3, duration_s=rng.randrange(5, 100) / 1e3)
    settings = {"event": faults}
    for joint in joints:
        settings[f"board.{joint}.clock.skew_ppm"] = rng.randint(-10_000, 10_000)
        settings[f"board.{joint}.clock.offset_ms"] = rng.randrange(45)
    return settings


def assert_equal_ticks(actual, expected):
    for column in COLUMNS:
        assert np.array_equal(getattr(actual, column), getattr(expected, column)), column
    assert actual.bus.tallies == expected.bus.tallies


@pytest.mark.parametrize("seed", SEEDS)
def test_python_and_c_agree_and_stay_within_the_forecast(seed, monkeypatch):
    robot, links = random_ring(seed)
    in_c = decmesh.run(robot, set=random_faults(seed, links)).ticks
    monkeypatch.setenv("DECMESH_BOARDS", "python")
    monkeypatch.setenv("DECMESH_LOOP", "python")
    assert_equal_ticks(decmesh.run(robot, set=random_faults(seed, links)).ticks, in_c)
    bound = bus_forecast(robot.resolved())
    assert in_c.bus.busy_s / DURATION_S <= bound.load
    assert max(each.delay_ns_max for each in in_c.bus.tallies.values()) / 1e6 <= bound.delay_max_ms


@needs_emulator
def test_chips_agree_with_host_boards(monkeypatch):
    # Built-in firmware needs no follow-up until its verdict is read, and one would take minutes.
    monkeypatch.delattr("decmesh.verdict.repeats.follow_up_run._Repeats")
    robot, links = random_ring(0)
    faults = random_faults(0, links)
    chips = decmesh.run(robot, set=faults | {"board.*.mcu.clock_mhz": 480}).ticks
    assert len(chips.mcu) == 3
    assert_equal_ticks(chips, decmesh.run(robot, set=faults).ticks)


@needs_emulator
@needs_mujoco
def test_chips_on_two_legs_agree_with_host_boards():
    push = {"at_s": 0.02, "do": "push", "segment": "trunk", "force_n": 80, "direction_deg": 90}
    cut = {"at_s": 0.05, "do": "cut", "link": "left_ankle-left_knee"}
    settings = {
        "run.duration_s": 0.2,
        "run.arithmetic": "portable",
        "run.link_frame": "compact",
        "bus": BUSES[0],
        "network.spare_links": ["ankle-hip"],
        "election.timer": "gossip",
        "election.rounds": "auto",
        "event": [event | {"duration_s": 0.1} for event in (push, cut)],
    }
    chips = {f"board.left_{joint}.mcu.clock_mhz": 170 for joint in ("ankle", "knee", "hip_roll")}
    on_chips, on_host = (decmesh.run("biped", set=settings | each).ticks for each in (chips, {}))
    assert len(on_chips.mcu) == 3
    assert_equal_ticks(on_chips, on_host)


@pytest.mark.parametrize("seed", SEEDS)
def test_no_single_cut_fails_an_election_or_changes_the_motion(seed):
    robot, links = random_ring(seed)
    check = redundancy(robot.resolved())
    assert (check.bridges, check.late_detours, check.fix) == ((), (), ())
    is_on_time = not any(link.late_ticks for link in bus_forecast(robot.resolved()).links)
    shared = {"election.timer": "plant", "election.rounds": robot.resolved().election.rounds}
    chain = decmesh.run(robot, set=shared | {"network.spare_links": []}).ticks
    for link in links:
        cut = {"event": [{"at_s": 0.03, "do": "cut", "link": link, "duration_s": 0.2}]}
        result = decmesh.run(robot, set=cut | {"board.j1.clock.offset_ms": 17})
        assert not result.epochs.failed(result.scenario.election).any(), link
        assert State.ISOLATED not in result.ticks.state, link
        if is_on_time:
            ring = decmesh.run(robot, set=cut | shared).ticks
            assert np.array_equal(ring.angles_rad, chain.angles_rad), link
