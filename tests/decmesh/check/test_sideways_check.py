"""`check` and `tune` do not call a robot with two legs stable if it falls without a fault."""

import json
import os
from types import SimpleNamespace

import numpy as np
import pytest

from decmesh.check import sideways_check
from decmesh.metrics.posture.settling import is_noisy
from decmesh.prediction.agreement import Agreement
from decmesh.prediction.loop.parts import with_parts
from decmesh.prediction.network.recommended_rounds import Recommendation
from decmesh.prediction.stability import SidewaysStability, Stability, overall
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import read_scenario
from decmesh.tuning import sideways, tune
from decmesh.tuning.cost import simulate
from decmesh.tuning.sideways import SidewaysTest
from decmesh.tuning.sideways_gains import body_gains, stabilising_values
from decmesh.tuning.standing import Verification
from plant_server.session.record import COMPLETE
from tests.commands import decmesh
from tests.decmesh.emulation import needs_emulator
from tests.decmesh.tuning.random_bipeds import bent, random_settings

pytest.importorskip("mujoco")
pytestmark = pytest.mark.slow

SEEDS = int(os.environ.get("DECMESH_SIDEWAYS_SEEDS", "2"))
UNBALANCED = [*bent(40), "body.sideways_gain=0", "run.duration_s=1", "run.tick_ms=5"]
WEAK = [*bent(40), "run.tick_ms=2"]
FALLS, MARGINAL = 0.1, 0.15


def weakly_balanced(gain, *settings):
    """Return a robot whose slow sideways mode is unstable for a gain below about 0.14."""
    return load("biped", [*WEAK, f"body.sideways_gain={gain}", *settings])


def comes_to_rest(robot):
    """Judge a long run without pushes by its joint angles alone, as no rule of the product does."""
    run = simulate(robot, 150.0)
    last_rad = run.angles_rad[-round(20.0 / run.tick_s) :]
    return run.ending == COMPLETE and np.degrees(np.ptp(last_rad, axis=0).max()) < 0.1


def test_random_robots_that_pass_the_test_come_to_rest_in_a_long_run():
    robots = {seed: load("biped", random_settings(seed)) for seed in range(SEEDS)}
    passed = [seed for seed, robot in robots.items() if SidewaysTest(robot).verdict.stable]
    assert passed
    assert [seed for seed in passed if not comes_to_rest(robots[seed])] == []


def test_a_slow_mode_that_passes_the_filter_is_not_called_stable():
    robot = weakly_balanced(FALLS)
    test = SidewaysTest(robot)
    assert test.passes_filter
    assert test.verdict.stable is False
    assert not comes_to_rest(robot)


def test_a_search_passes_over_a_winner_that_is_not_confirmed():
    gains = body_gains(weakly_balanced(FALLS), ["gain"])
    assert stabilising_values(gains, lambda values: weakly_balanced(*values)) == (1.5,)


def test_a_sway_that_neither_settles_nor_grows_is_not_worded_as_stable():
    robot = weakly_balanced(MARGINAL)
    verification = Verification(max_s=1.0)
    verdict = verification.standing(robot)
    assert verdict.stable_with_elections is None
    assert verdict.stability_basis.startswith("sideways: undecided")


def test_creeping_feet_do_not_leave_a_robot_undecided():
    assert SidewaysTest(load("hysteresis", ["body.legs=2"])).verdict.stable is True


def test_a_noisy_robot_is_confirmed_without_its_noise_but_with_its_lags():
    robot = with_parts(load("biped", ["board.ankle.passive.friction_nm=0.1"]), "typical")
    quiet = sideways._quiet(robot)
    assert is_noisy(robot)
    assert not is_noisy(quiet)
    assert all(board.actuator.lag_s and board.sensors.differentiates for board in quiet.boards)
    assert SidewaysTest(robot).verdict.stable is True


def test_check_reports_the_fall_and_a_remedy():
    done = decmesh("check", "biped", "--json", *(f"--set={each}" for each in UNBALANCED))
    loop = json.loads(done.stdout)["loop"]
    assert loop["stable"] is loop["stable_with_elections"] is loop["sideways"]["stable"] is False
    assert loop["advice"] == ["body.sideways_gain=1.5"]


def test_check_advises_rotors_for_holders_that_have_none(monkeypatch):
    def needs_rotors(robot, _custom):  # Like G1; `biped` itself stands without them.
        stable = robot.boards == load("biped").boards
        return SimpleNamespace(verdict=SidewaysStability(stable, ""), is_confirmed=stable)

    def apply(overrides):
        return load("biped", [*(f"{key}=0" for key in keys), *overrides])

    monkeypatch.setattr(sideways_check, "SidewaysTest", needs_rotors)
    keys = [f"board.{joint}.actuator.armature_kg_m2" for joint in ("ankle_roll", "left_hip_yaw")]
    planar = Stability(stable=True, stable_with_elections=True)
    advice = sideways_check.with_sideways(apply(()), planar, apply).advice
    assert [each.partition("=")[0] for each in advice] == keys


@pytest.mark.parametrize("passes", [True, False])
def test_the_recommended_rounds_keep_only_advice_that_passes(passes, monkeypatch):
    test = SimpleNamespace(verdict=SidewaysStability(passes, ""), is_confirmed=passes)
    monkeypatch.setattr(sideways_check, "SidewaysTest", lambda *_: test)
    advice = "election.rounds=6", "board.knee.servo.kd_s=0.02"
    agreement = Agreement(2, recommended=Recommendation(6, advice))
    planar = Stability(stable=False, advice=advice, agreement=agreement)
    result = sideways_check.with_sideways(load("biped"), planar, lambda _: load("biped"))
    assert result.advice[:2] == advice * passes
    assert result.agreement.recommended == (Recommendation(6, result.advice) if passes else None)


def test_the_posture_after_the_last_reference_is_tested():
    squat = 'event=[{at_s=0.5, do="reference", joint="knee", reference_deg=-40}]'
    robot = load("biped", [*bent(20), "body.sideways_gain=0", squat])
    assert SidewaysTest(robot).verdict.stable is False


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


@needs_emulator
@pytest.mark.parametrize(("clock_mhz", "stays_emulated"), [(170, False), (5, True)])
def test_host_boards_replace_only_chips_with_a_reserve(clock_mhz, stays_emulated):
    chip = "board.hip.mcu.core=cortex-m4f", f"board.hip.mcu.clock_mhz={clock_mhz}"
    robot = load("paper", ["body.legs=2", "run.tick_ms=5", *chip])
    assert bool(SidewaysTest(robot)._pushed.emulated) == stays_emulated


def test_a_slow_link_delays_the_roll_in_the_test():
    slow = 'link=[{link="knee-hip", delay_ms=30}]', "election.rounds=32", "failsafe.mode=basic"
    assert SidewaysTest(load("biped", [*bent(40), *slow])).verdict.stable is False
