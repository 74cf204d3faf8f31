"""Epochs in which an outage left no board count against requirements, but not in stored values."""

from dataclasses import replace
from random import Random

import numpy as np
import pytest

import decmesh
from decmesh.metrics.measures.values import measure
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.trial import Trial
from decmesh.verdict.analysis import RunAnalysis
from protocol.wire.frames import NO_EPOCH
from tests.commands import decmesh as command
from tests.decmesh.tolerance.models import problems_of

pytestmark = pytest.mark.slow

FRACTIONS = "agreed", "none_enabled", "several_enabled"
BROWN_OUT = """
extends = "paper"
require = ["none_enabled == 0", "agreed == 1"]
event = [{ at_s = 1.01, do = "unplug", joint = "all", duration_s = 0.55 }]
run.duration_s = 2
unattended.how = "braked"
"""


def outage(at_s, duration_s, joint="all"):
    return f"{{at_s={at_s}, do='unplug', joint='{joint}', duration_s={duration_s}}}"


def trajectory(events, *settings, robot="paper"):
    common = "run.duration_s=1", "unattended.how=braked", f"event=[{', '.join(events)}]"
    return simulated(load(robot, [*common, *settings]))


@pytest.mark.parametrize("seed", range(10))
def test_fractions_are_those_of_all_scheduled_epochs(seed):
    rng = Random(seed)
    events = [
        outage(rng.randrange(ms, ms + 99) / 1e3, rng.randrange(30, 300) / 1e3) for ms in (1, 700)
    ]
    ticks = trajectory(events, "election.period_s=0.01", "link.loss=0.2", f"run.seed={seed}")
    run = RunAnalysis(ticks)
    agreed, held = run.epochs.agreed().sum(), len(run.epochs.number)
    assert held < 100
    assert run.required_value("none_enabled") == np.mean(~(ticks.enabled[2::10] > 0).any(axis=1))
    assert run.required_value("agreed") == measure(run, "agreed") == agreed / 100
    assert run.required_value("several_enabled") == measure(run, "several_enabled") > 0


@pytest.mark.parametrize("elects", ["true", "false"])
def test_fractions_without_any_election_stay_undefined(elects):
    ticks = trajectory([outage(0.5, 5)], f"election.enabled={elects}")
    run = RunAnalysis(replace(ticks, epoch=np.full_like(ticks.epoch, NO_EPOCH)))
    assert [run.required_value(name) for name in FRACTIONS] == [None] * 3


def test_epochs_before_the_first_reported_election_do_not_count():
    ticks = trajectory([outage(0.51, 0.25)])
    epoch = np.where(ticks.epoch < 3, NO_EPOCH, ticks.epoch)
    assert RunAnalysis(replace(ticks, epoch=epoch)).required_value("agreed") == 5 / 7


def test_the_outage_of_one_leg_counts_for_that_leg_and_the_robot():
    events = [outage(0.11, 0.15, f"right_{joint}") for joint in ("ankle", "knee", "hip")]
    run = RunAnalysis(trajectory(events, "run.duration_s=0.4", robot="biped"))
    values = [run.required_value(f"{side}agreed") for side in ("left_", "right_", "")]
    assert values == [1.0, 0.75, 0.75]


@pytest.fixture
def brown_out(tmp_path):
    path = tmp_path / "robot.toml"
    path.write_text(BROWN_OUT)
    return path


@pytest.mark.parametrize("words", ["run --twin", "test --workers 1", "study --seeds 1"])
def test_a_brown_out_violates_the_requirements_in_a_command(words, brown_out, tmp_path):
    process = command(*words.split(), brown_out, "--out", tmp_path / "out")
    assert process.returncode == 24
    assert all(value in process.stdout + process.stderr for value in ("0.25", "0.75"))


def test_a_brown_out_violates_the_requirements_in_python_and_in_a_trial(brown_out):
    result = decmesh.run(brown_out)
    with pytest.raises(AssertionError, match=r"0\.25"):
        result.require("none_enabled <= 0.2")
    assert [result.summary["consensus"][key] for key in ("epochs", "enabled_0")] == [15, 0]
    tipping, *problems = problems_of(Trial(load(str(brown_out)), Plan()).evaluate())
    assert tipping.kind == "sole-exceeded"  # The brakes stop the body abruptly.
    assert [each.message.split()[0] for each in problems] == ["none_enabled", "agreed"]


@pytest.mark.parametrize("duration_s", [0.28, 0.289, 0.29, 0.291, 0.3])
def test_every_epoch_counts_once_wherever_an_outage_ends(duration_s):
    run = RunAnalysis(trajectory([outage(0.21, duration_s)]))
    assert run.required_value("agreed") == pytest.approx(run.epochs.agreed().sum() / 10)
