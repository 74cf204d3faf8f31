"""A joint that never gets its turn has a warning; one that waits for it does not."""

from math import radians
from pathlib import Path
from random import Random
from types import SimpleNamespace

import numpy as np
import pytest

import decmesh
from decmesh.metrics.posture.lost_posture import Activity, JointSamples
from decmesh.metrics.posture.starved_joints import starved_joints
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.states import State
from tests.decmesh import recordings

QUORUM = "run.duration_s=4", "failsafe.mode=fail-operational", "election.protocol=quorum"


def starved(run):
    return {each.joint for each in RunAnalysis(run).verdicts if each.kind == "starved-joint"}


def model(errors_deg, choose, *, epoch, rate, samples, states=State.RUNNING):
    """Return the starved joints of a robot whose enabled joint decays by `rate` per sample."""
    errors_rad, rows, winners = np.radians(errors_deg), [], []
    for sample in range(samples):
        if sample % epoch == 0:
            winner = choose(sample // epoch, errors_rad)
        if winner is not None:
            errors_rad[winner] *= 1.0 - rate
        rows.append(errors_rad.copy())
        winners.append(winner)
    columns = np.array(rows).T

    def blocks(board):
        activity = np.where(np.array(winners) == board, Activity.TRACKING, Activity.WAITING)
        for part in np.array_split(np.arange(samples), 3):
            unused = JointSamples._make([np.zeros(len(part))] * len(JointSamples._fields))
            yield unused._replace(
                times_s=part / 100,
                rows=part,
                activity=activity[part],
                error_rad=columns[board][part],
            )

    run = SimpleNamespace(
        joints=range(len(errors_deg)),
        tick_s=0.01,
        scenario=SimpleNamespace(election=SimpleNamespace(period_ticks=epoch)),
        state=np.broadcast_to(states, (samples, len(errors_deg))),
    )
    return {each.joint for each in starved_joints(SimpleNamespace(run=run, blocks=blocks))}


@pytest.mark.parametrize("seed", range(12))
def test_only_an_unfair_election_starves_a_joint(seed):
    rng = Random(seed)
    errors_deg = [rng.uniform(0.0, 90.0) for _ in range(rng.randint(2, 12))]
    far = {joint for joint, error in enumerate(errors_deg) if radians(error) > radians(15.0)}
    timing = {"epoch": rng.choice((2, 10, 50, 150)), "rate": rng.uniform(0.01, 0.05)}
    any_length = timing | {"samples": rng.randint(10, 1500)}
    assert model(errors_deg, lambda _, errors: errors.argmax(), **any_length) == set()
    assert model(errors_deg, lambda epoch, errors: epoch % len(errors), **any_length) == set()
    long = timing | {"samples": 600 + 4 * timing["epoch"]}
    assert model(errors_deg, lambda *_: 0, **long) == far - {0}
    assert model(errors_deg, lambda *_: None, **long) == far
    assert model(errors_deg, lambda *_: None, **timing, samples=200) == set()
    assert model(errors_deg, lambda *_: None, **long, states=State.ISOLATED) == set()


def test_rare_turns_without_progress_do_not_hide_starvation():
    timing = {"epoch": 5, "rate": 0.005, "samples": 400}
    assert model([0.0, 40.0], lambda epoch, _: int(epoch % 10 == 0), **timing) == {1}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ((*QUORUM, "link.loss=0.9"), {"hip"}),
        ((*QUORUM, "link.loss=0.5"), set()),
        ((*QUORUM, "link.loss=0.9", "run.duration_s=2"), set()),
        ((*QUORUM, 'event=[{at_s=0.0, do="cut", link="knee-hip"}]'), set()),
        ((*QUORUM, 'event=[{at_s=0.0, do="unplug", joint="hip"}]', "unattended.how=braked"), set()),
    ],
)
def test_simulated_faults(settings, expected):
    run = recordings.run("paper", *settings)
    assert (run.ending, starved(run)) == ("complete", expected)


@pytest.mark.slow
@pytest.mark.parametrize("winner", [0, None])
def test_a_rule_that_never_enables_the_hip(winner):
    class Unfair:
        def __init__(self, config):
            self.enabled = config.index == winner

        def vote(self, _now):
            return decmesh.Vote(decmesh.Candidate(0.0, 0), self.enabled)

    result = decmesh.run("paper", set={"election.rule": Unfair, "run.duration_s": 2.5})
    assert ("starved-joint", "hip") in {(each.kind, each.joint) for each in result.verdicts}


def branched_robot(seed):
    """Return a heavy trunk with many arms, all far from references that later change."""
    rng = Random(seed)
    segment = {"length_m": 0.4, "com_m": 0.2}
    trunk = {"name": "trunk", "mass_kg": 80.0} | segment
    boards = [{"joint": "ankle", "controls": "body-sway", "imu": True, "link": trunk}]
    boards[0]["servo"] = {"kp_nm_rad": 600.0, "kd_nm_s_rad": 80.0, "gravity_weight": 0.8}
    events = []
    for index in range(rng.randint(4, 24)):
        joint, sign = f"j{index}", (-1) ** index
        boards.append(
            {
                "joint": joint,
                "parent": "ankle" if index < 3 else f"j{index - 3}",
                "controls": "joint-angle",
                "imu": True,
                "initial_deg": sign * rng.uniform(10.0, 50.0),
                "servo": {"kp_nm_rad": 20.0, "kd_nm_s_rad": 0.5, "gravity_weight": 0.0},
                "passive": {"damping_nm_s_rad": rng.uniform(2.0, 20.0)},
                "actuator": {"armature_kg_m2": 0.1},
                "link": {"name": f"s{index}", "mass_kg": 0.05} | segment,
            }
        )
        change = {"do": "reference", "joint": joint, "reference_deg": sign * 30.0}
        events.append({"at_s": rng.randint(1, 150) / 10, **change})
    election = {"period_s": rng.choice((0.05, 0.1, 0.5, 2.0)), "rounds": 20}
    tables = {"run": {"duration_s": 20.0}, "election": election, "board": boards, "event": events}
    return resolved(WrittenScenario(Path("arms.toml"), tables, []))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_the_joints_of_a_large_robot_wait_for_their_turns(seed):
    run = simulated(branched_robot(seed))
    assert (run.ending, starved(run)) == ("complete", set())


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [
        'do="cut", link="left_ankle-left_knee"',
        'do="unplug", joint="right_knee"',
        'do="sensor", joint="left_hip", sensor="imu", fault="off"',
    ],
)
def test_a_leg_that_pauses_for_the_other_is_not_starved(fault):
    pytest.importorskip("mujoco")
    settings = "run.duration_s=3", f"event=[{{at_s=0.05, {fault}}}]"
    run = recordings.run("biped", *settings)
    assert not run.enabled[200:, run.joints.index("right_hip")].any()
    assert starved(run) == set()


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["quorum", "max-consensus"])
@pytest.mark.parametrize("offset_ms", [0, 30])
def test_a_rebooted_board_that_pauses_on_its_own_timer_is_not_starved(protocol, offset_ms):
    pytest.importorskip("mujoco")
    reboot = '{at_s=0.01, do="unplug", joint="right_hip", duration_s=0.01}'
    cut = '{at_s=0.05, do="cut", link="left_ankle-left_knee"}'
    election = f"election.protocol={protocol}", "election.timer=gossip", "election.rounds=auto"
    settings = "run.duration_s=3", f"board.*.clock.offset_ms={offset_ms}", *election
    run = recordings.run("biped", *settings, f"event=[{reboot}, {cut}]")
    assert not run.enabled[200:, run.joints.index("right_hip")].any()
    assert starved(run) == set()
