"""The inverse dynamics agree with the plant's force plate, however the ankle is held."""

import re

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.metrics.posture.ground_reaction import ground_reaction
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from tests import commands
from tests.decmesh import recordings
from tests.decmesh.emulation import needs_mujoco

SHORT = "run.duration_s=0.4"
MOVE = 'stimulus={kind="raised-cosine", out_s=0.2}'
UNPLUG = 'event=[{at_s=0.1, do="unplug", joint="ankle"}]'
PUSH = 'event=[{at_s=0.1, do="push", segment="trunk", force_n=-80, duration_s=0.1}]'
WRENCH = 'segment="thigh", point_m=0.4, forward_n=30, up_n=90, moment_nm=5'
CASES = {
    "tree": ("two-arms",),
    "push": ("paper", PUSH),
    "braked": ("knee-out", UNPLUG),
    "passive": ("hotplug-limp", UNPLUG),
    "tilt": ("paper", f'event=[{{at_s=0.1, do="tilt", peak_to_peak_deg=4, {MOVE}}}]'),
    "translation": (
        "paper",
        f'event=[{{at_s=0.1, do="translation", peak_to_peak_m=0.05, {MOVE}}}]',
    ),
    "wrench": ("paper", f'event=[{{at_s=0.1, do="wrench", {WRENCH}, {MOVE}}}]'),
    "load": ("paper", 'event=[{at_s=0.1, do="load", segment="trunk", mass_kg=15, point_m=0.3}]'),
}


def sole_needed(run):
    return RunAnalysis(run).sole_needed


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_the_needed_sole_is_the_range_of_the_force_plate(case):
    name, *settings = *CASES[case], SHORT
    twin = Twin(load(name, settings))
    body = twin.lockstep.plant.body
    plate = [(body.foot_force_n, body.foot_cop_m) for record in twin.run() if record.tick >= 0]
    force_n, cop_m = np.array(plate).T
    run = recordings.run(name, *settings)
    ankle_nm, normal_n, _ = ground_reaction(run)
    smooth = np.ones(run.ticks, bool)
    smooth[99:101] = case not in ("braked", "load")
    assert normal_n[smooth] == pytest.approx(force_n[smooth], abs=0.5)
    assert (-ankle_nm / normal_n)[smooth] == pytest.approx(cop_m[smooth], abs=1e-3)
    if smooth.all():
        means_m = np.convolve(cop_m * force_n, np.ones(20), "valid")
        means_m /= np.convolve(force_n, np.ones(20), "valid")
        expected_m = max(0.0, means_m.max()), max(0.0, -means_m.min())
        assert sole_needed(run) == pytest.approx((*expected_m, 0), abs=1e-3)


@pytest.mark.parametrize(("factor", "same_motion"), [(1.2, True), (0.9, False)])
def test_a_sole_with_room_for_brief_peaks_leaves_the_motion_unchanged(factor, same_motion):
    bolted = recordings.run("paper", SHORT, PUSH)
    ahead_m, behind_m, _ = (factor * length for length in sole_needed(bolted))
    sole = f"board.ankle.foot={{ahead_m={ahead_m}, behind_m={behind_m}}}"
    with_sole = recordings.run("paper", SHORT, PUSH, sole)
    assert (with_sole.state_sha256 == bolted.state_sha256) == same_motion
    assert (sole_needed(with_sole).behind_m <= behind_m) == same_motion


def test_the_shear_force_balances_a_steady_push():
    push = 'event=[{at_s=0.1, do="push", segment="shank", force_n=20, duration_s=5}]'
    run = recordings.run("paper", "run.duration_s=4", "board.*.initial_deg=0", push)
    assert ground_reaction(run).shear_n[2000:].mean() == pytest.approx(-20.0, abs=0.5)


def test_a_time_range_includes_a_push_that_began_before_it():
    run = recordings.run("paper", PUSH, SHORT)
    part = ground_reaction(run.rows(slice(150, 250)))
    assert part.ankle_nm == pytest.approx(ground_reaction(run).ankle_nm[150:250])


KNEE_STOP = "board.knee.stops.high_deg=0"
HIP_BRAKE = "unattended.how=braked", UNPLUG.replace('"ankle"', '"hip", duration_s=0.2')
ENGINES = ["built-in", pytest.param("mujoco", marks=needs_mujoco)]


@pytest.fixture(scope="module")
def human(tmp_path_factory):
    file = tmp_path_factory.mktemp("body") / "robot.toml"
    assert commands.decmesh("new", "--out", file).returncode == 0
    return str(file)


def sole_warnings(name, *settings):
    run = recordings.run(name, "run.duration_s=0.8", *settings)
    verdicts = RunAnalysis(run, follow_up=FollowUpPolicy.NEVER).verdicts
    return [each.message for each in verdicts if each.kind == "sole-exceeded"]


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("impact", [(KNEE_STOP,), HIP_BRAKE], ids=["stop", "brake"])
def test_an_impact_does_not_exceed_the_sole(impact, engine, human):
    assert sole_warnings(human, *impact, f"run.engine={engine}") == []


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    "settings",
    [
        (KNEE_STOP, "failsafe.mode=basic", "board.ankle.foot.ahead_m=0.06"),
        ("unattended.how=braked", UNPLUG.replace('"ankle"', '"ankle", duration_s=0.2')),
    ],
    ids=["short foot", "rigid ankle"],
)
def test_a_foot_that_tips_beyond_an_impact_exceeds_it(settings, engine, human):
    assert sole_warnings(human, *settings, f"run.engine={engine}")


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("excess_m", [2e-5, 3e-4, 2e-3])
def test_the_warning_shows_even_a_small_excess(excess_m):
    needed_m = sole_needed(recordings.run("paper", "run.duration_s=0.8", PUSH)).behind_m
    sole = f"board.ankle.foot={{ahead_m=0.5, behind_m={needed_m - excess_m}}}"
    (message,) = sole_warnings("paper", PUSH, sole)
    _, behind_cm, _, heel_cm = map(float, re.findall(r"([\d.]+) cm", message))
    assert behind_cm > heel_cm
    assert re.search(r"the worst moment was at 0\.\d{3} s", message)
