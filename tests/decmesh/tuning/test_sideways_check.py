"""`check` and `tune` do not call a robot with two legs stable if it falls without a fault."""

import json
import os

import pytest

from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import read_scenario
from decmesh.stability.stability import SidewaysStability, Stability, overall
from decmesh.tuning import sideways_check, tune
from decmesh.tuning.cost import simulate
from decmesh.tuning.problems import run_problems
from decmesh.tuning.sideways import sideways_stability
from tests.commands import decmesh
from tests.decmesh.tuning.random_bipeds import bent, random_settings

pytest.importorskip("mujoco")
pytestmark = pytest.mark.slow

SEEDS = int(os.environ.get("DECMESH_SIDEWAYS_SEEDS", "2"))
UNBALANCED = [*bent(40), "body.sideways_gain=0", "run.duration_s=1"]


def test_random_robots_that_pass_the_test_stand_in_a_long_run():
    robots = {seed: load("biped", random_settings(seed)) for seed in range(SEEDS)}
    passed = [seed for seed, robot in robots.items() if sideways_stability(robot).stable]
    assert passed
    assert [seed for seed in passed if run_problems(simulate(robots[seed], 30.0))] == []


def test_check_reports_the_fall_and_a_remedy():
    done = decmesh("check", "biped", "--json", *(f"--set={each}" for each in UNBALANCED))
    loop = json.loads(done.stdout)["loop"]
    assert loop["stable"] is loop["stable_with_elections"] is loop["sideways"]["stable"] is False
    assert loop["advice"] == ["body.sideways_gain=1.5"]


def test_check_advises_rotors_for_holders_that_have_none(monkeypatch):
    def needs_rotors(robot, _custom):  # Like G1; `biped` itself stands without them.
        return SidewaysStability(robot.boards == load("biped").boards, "")

    def apply(overrides):
        return load("biped", [*(f"{key}=0" for key in keys), *overrides])

    monkeypatch.setattr(sideways_check, "sideways_stability", needs_rotors)
    keys = [f"board.{joint}.actuator.armature_kg_m2" for joint in ("ankle_roll", "left_hip_yaw")]
    planar = Stability(stable=True, stable_with_elections=True)
    advice = sideways_check.with_sideways(apply(()), planar, apply).advice
    assert [each.partition("=")[0] for each in advice] == keys


def test_the_posture_after_the_last_reference_is_tested():
    squat = 'event=[{at_s=0.5, do="reference", joint="knee", reference_deg=-40}]'
    robot = load("biped", [*bent(20), "body.sideways_gain=0", squat])
    assert sideways_stability(robot).stable is False


def test_tuning_restores_the_sideways_balance(monkeypatch):
    monkeypatch.setattr(tune, "VERIFY_MIN_S", 1.0)
    source = read_scenario("biped")
    resolved(source, UNBALANCED)
    result = tune.tune_gains(source, ["gain"], budget=1)
    assert result.standing.stands
    assert result.tree["body"]["sideways_gain"] > 0.0
    assert "body.sideways_gain" in [gain.path for gain, _ in result.changes]


@pytest.mark.parametrize("missing", ["MuJoCo", "custom code"])
def test_a_robot_that_is_not_simulated_is_not_called_stable(missing, monkeypatch):
    if missing == "MuJoCo":
        monkeypatch.setattr(sideways_check, "find_spec", lambda _name: None)
    robot = load("biped" if missing == "MuJoCo" else "computed-torque", ["body.legs=2"])
    planar = Stability(stable=True, stable_with_elections=True)
    result = overall(sideways_check.with_sideways(robot, planar, lambda _overrides: robot, None))
    assert result.stable is result.stable_with_elections is result.sideways.stable is None
    assert missing in result.hindrance


def test_a_slow_link_delays_the_roll_in_the_test():
    slow = 'link=[{link="knee-hip", delay_ms=30}]', "election.rounds=32", "failsafe.mode=basic"
    assert sideways_stability(load("biped", [*bent(40), *slow])).stable is False
