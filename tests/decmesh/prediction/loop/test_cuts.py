"""The verdicts on single cuts, against runs of the nonlinear plant and the firmware."""

import json
from math import log

import numpy as np
import pytest
from typer.testing import CliRunner

from decmesh.api.scenario import EditableScenario
from decmesh.check.cut_advice import with_cut_fixes
from decmesh.check.text.stability_text import cut_lines, module_lines
from decmesh.cli.application import app
from decmesh.prediction.loop import cuts
from decmesh.prediction.loop.cuts import cut_loops, cut_stability
from decmesh.prediction.stability import Stability, stability
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from tests.decmesh.check.headline import expected_code
from tests.decmesh.prediction.bodies import chain

OPERATIONAL = "failsafe.mode=fail-operational"
ANKLE_KD, KNEE_KD = "board.0.servo.kd_nm_s_rad", "board.knee.servo.kd_nm_s_rad"
HIP_KD = "board.2.servo.kd_nm_s_rad"
SLOW_HARDWARE = (
    "board.*.actuator.lag_ms=3",
    "board.0.passive.stiffness_nm_rad=100",
    "board.0.passive.damping_nm_s_rad=3",
)
ARMS_DOWN = tuple(
    f"board.{side}_{key}=180"
    for side in ("left", "right")
    for key in ("shoulder.reference_deg", "shoulder.initial_deg", "elbow.initial_deg")
)
LINEAR_RAD_S = 0.01


def verdicts(scenario):
    return {cut.link: cut for cut in cut_stability(cut_loops(scenario, scenario))}


def check(*arguments):
    result = CliRunner().invoke(app, ["check", *arguments])
    assert result.exit_code == expected_code(result.stdout), result.output
    return result.stdout


def upright(name, overrides):
    """Load a scenario that starts so close to upright that a growing mode stays linear."""
    start = ["board.*.reference_deg=0", "board.*.initial_deg=1e-8", "board.1.initial_deg=-3e-8"]
    return load(name, [*start, "election.enabled=false", *overrides])


def run_growth_per_s(name, overrides, link, duration_s):
    """Return the growth rate of the accelerations between the last two quarters of a run.

    Only the part before the run leaves the linear range counts.
    """
    event = f'event=[{{at_s=0.05, do="cut", link="{link}"}}]'
    scenario = upright(name, [*overrides, event, f"run.duration_s={duration_s}"])
    rates_rad_s = simulated(scenario).rates_rad_s
    linear = np.maximum.accumulate(np.abs(rates_rad_s).max(axis=1)) < LINEAR_RAD_S
    changes = np.abs(np.diff(rates_rad_s[linear], axis=0))
    ticks = len(changes) // 4
    ratio = changes[-ticks:].max() / changes[-2 * ticks : -ticks].max()
    return log(ratio) / (ticks * scenario.run.tick_s)


def boundary(name, overrides, link, key, values):
    """Bisect between a stable and an unstable value of `key`."""

    def is_stable(value):
        return verdicts(upright(name, [*overrides, f"{key}={value}"]))[link].stable

    stable, unstable = values
    assert (is_stable(stable), is_stable(unstable)) == (True, False)
    for _ in range(8):
        middle = (stable + unstable) / 2
        stable, unstable = (middle, unstable) if is_stable(middle) else (stable, middle)
    return stable


@pytest.mark.quick_cases(0, 1)
@pytest.mark.parametrize(
    ("name", "overrides", "link", "key", "values"),
    [
        ("paper", (), "ankle-knee", ANKLE_KD, (116, 200)),
        ("paper", (), "knee-hip", ANKLE_KD, (116, 900)),
        ("paper", (OPERATIONAL,), "ankle-knee", KNEE_KD, (16, 39)),
        ("paper", (OPERATIONAL, *SLOW_HARDWARE), "ankle-knee", KNEE_KD, (16, 39)),
        ("paper", (OPERATIONAL,), "knee-hip", ANKLE_KD, (116, 2000)),
        ("two-arms", ARMS_DOWN, "hip-left_shoulder", HIP_KD, (18, 200)),
        ("two-arms", (OPERATIONAL, *ARMS_DOWN), "hip-left_shoulder", HIP_KD, (18, 200)),
    ],
)
def test_runs_chatter_only_beyond_the_boundary(name, overrides, link, key, values):
    critical = boundary(name, overrides, link, key, values)
    below, above = ([*overrides, f"{key}={factor * critical}"] for factor in (0.96, 1.04))
    predicted = verdicts(upright(name, above))[link]
    assert predicted.oscillates
    measured_per_s = run_growth_per_s(name, above, link, 3.0)
    assert measured_per_s == pytest.approx(predicted.growth_per_s, rel=0.15)
    assert run_growth_per_s(name, below, link, 3.0) < 0.0


@pytest.mark.parametrize(("mode", "kd"), [("basic", 700), ("fail-operational", 2000)])
@pytest.mark.parametrize(("delay_ms", "late_ticks"), [(0, 0), (5, 2), (8, 8)])
def test_late_substitutes_are_held_or_extrapolated(mode, kd, delay_ms, late_ticks):
    link = f'link=[{{link="ankle-knee", delay_ms={delay_ms}}}]'
    overrides = [link, f"{ANKLE_KD}={kd}", f"failsafe.mode={mode}"]
    scenario = upright("paper", overrides)
    assert cut_loops(scenario, scenario)[1].late_ticks == {0: late_ticks, 1: 0}
    predicted = verdicts(scenario)["knee-hip"]
    measured_per_s = run_growth_per_s("paper", overrides, "knee-hip", 4.0)
    assert measured_per_s == pytest.approx(predicted.growth_per_s, rel=0.15)


@pytest.mark.parametrize("mode", ["basic", "fail-operational"])
def test_a_body_topples_if_the_joints_above_the_cut_yield(mode):
    weak = ["board.*.servo.ki_per_s=0", "board.*.servo.gravity_weight=0.3", f"failsafe.mode={mode}"]
    weak += ["board.1.controls=body-sway", "board.2.controls=joint-angle"]
    predicted = verdicts(upright("paper", weak))["knee-hip"]
    assert (predicted.stable, predicted.topples, predicted.oscillates) == (False, True, None)
    measured_per_s = run_growth_per_s("paper", weak, "knee-hip", 6.0)
    assert measured_per_s == pytest.approx(predicted.growth_per_s, rel=0.15)


@pytest.mark.parametrize(
    ("mode", "enabled"),
    [("basic", [(0,), (0, 1)]), ("fail-operational", [(0,)])],
)
def test_each_side_has_a_winner_unless_it_is_isolated(mode, enabled):
    scenario = load("paper", ["election.disabled_holds=link-orientation", f"failsafe.mode={mode}"])
    assert [mode.enabled for mode in cut_loops(scenario, scenario)[0].modes] == enabled


def test_stable_cuts_take_one_line():
    lines = [
        line
        for line in check("paper", "--verbose").splitlines()
        if "cut" in line or "-knee" in line
    ]
    assert lines == [
        "with one link cut (basic mode): stable for every link",
        "links whose loss splits the network: ankle-knee, knee-hip",
    ]


def test_an_unstable_cut_has_a_fix_that_works():
    loop = json.loads(check("blackout", "--set", f"{ANKLE_KD}=145", "--json"))["loop"]
    assert (loop["stable"], loop["stable_with_elections"], loop["advice"]) == (True, True, [])
    cut, other = loop["cuts"]
    assert (cut["link"], cut["stable"], cut["fix"]) == ("ankle-knee", False, [OPERATIONAL])
    assert (other["link"], other["stable"], other["fix"]) == ("knee-hip", True, [])
    overrides = [f"{ANKLE_KD}=145"]
    assert run_growth_per_s("paper", overrides, "ankle-knee", 2.0) > 0.0
    assert run_growth_per_s("paper", [*overrides, *cut["fix"]], "ankle-knee", 2.0) < 0.0


def test_a_fail_operational_robot_gets_other_gains():
    overrides = [OPERATIONAL, f"{KNEE_KD}=36", "election.enabled=false"]
    scenario = load("paper", overrides)
    result = with_cut_fixes(
        scenario, stability(scenario), lambda more: load("paper", [*overrides, *more])
    )
    cut = result.cuts[0]
    assert (result.stable, cut.stable, cut.oscillates) == (True, False, "knee")
    assert [override.partition("=")[0] for override in cut.fix] == [KNEE_KD]
    fixed = stability(load("paper", [*overrides, *cut.fix]))
    assert [fixed.stable, *(cut.stable for cut in fixed.cuts)] == [True] * 3


@pytest.mark.slow
def test_cuts_are_analysed_with_each_module():
    result = EditableScenario("add-module").check()
    assert [cut.stable for cut in result.cuts] == [True, True]
    for entry in result.with_modules:
        assert [cut.link for cut in entry.cuts] == ["ankle-knee", "knee-hip", "hip-neck"]
        assert [cut.fix for cut in entry.cuts] == [(OPERATIONAL,), (), ()]
    lines = cut_lines(load("add-module"), result)
    assert lines[0] == "with one link cut (basic mode): 6 stable, 2 unstable"
    assert lines[1].startswith("  ankle-knee with head in neck: knee oscillates at 23.4 Hz")
    assert lines[-1] == f"  expected fix (linear model only): --set {OPERATIONAL}"


@pytest.mark.slow
def test_an_unstable_module_gets_a_damping_range():
    result = stability(load("add-module", ["event.2.module.servo.kd_nm_s_rad=30"]))
    head, mast = module_lines(result)
    assert head.endswith("stable with elections.")
    assert mast.endswith("Set servo.kd_nm_s_rad of the module mast below 12.4.")


def test_an_unstable_connected_loop_has_no_verdict_on_cuts():
    scenario = load("paper", [f"{KNEE_KD}=100", "election.enabled=false"])
    result = stability(scenario)
    reasons = {(cut.stable, cut.hindrance) for cut in result.cuts}
    assert reasons == {(None, "the connected loop is not stable")}
    assert cut_lines(scenario, result) == []


def test_cuts_beyond_the_work_limit_are_named(monkeypatch):
    scenario = load("paper")
    monkeypatch.setattr(cuts, "WORK_MAX", 1.5 * cut_loops(scenario, scenario)[0].work)
    result = Stability(stable=True, cuts=tuple(verdicts(scenario).values()))
    assert cut_lines(scenario, result) == [
        "with one link cut (basic mode): 1 stable, 1 not analysed",
        "  knee-hip: not analysed: the work limit was reached",
    ]


def test_a_cut_whose_data_is_too_late_is_not_analysed(tmp_path):
    scenario = load(chain(tmp_path, 30), ["run.substeps=auto"])
    (cut,) = cut_stability(cut_loops(scenario, scenario)[-1:])
    assert cut.stable is None
    assert "25 ticks after a lumped delay" in cut.hindrance


@pytest.mark.parametrize(("mode", "chatters"), [("basic", True), ("fail-operational", False)])
def test_a_run_with_a_module_chatters_as_predicted(mode, chatters):
    plug = '{at_s=0.05, do="plug", joint="neck", module="head"}'
    cut = '{at_s=1.0, do="cut", link="ankle-knee"}'
    overrides = [f"failsafe.mode={mode}", f"event=[{plug}, {cut}]", "run.duration_s=2.5"]
    scenario = load("add-module", overrides)
    loops = cut_loops(scenario, fixed_robot(scenario, *scheduled_modules(scenario)))
    assert cut_stability(loops)[0].stable is not chatters
    torques_nm = simulated(scenario).torques_nm[:, :3]
    assert (np.ptp(torques_nm[-100:], axis=0).max() > 20.0) == chatters


def test_the_fallback_holds_a_body_whose_rotors_dominate():
    overrides = [OPERATIONAL, "board.*.actuator.armature_kg_m2=100", "board.*.servo.ki_per_s=0"]
    overrides += [f"{ANKLE_KD}=300", f"{KNEE_KD}=200", f"{HIP_KD}=100"]
    predicted = verdicts(upright("paper", overrides))["ankle-knee"]
    assert predicted.stable
    measured_per_s = run_growth_per_s("paper", overrides, "ankle-knee", 16.0)
    assert measured_per_s == pytest.approx(predicted.growth_per_s, rel=0.15)
