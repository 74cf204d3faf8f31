"""The commands that a new user types for a first fault."""

import re

import pytest

from decmesh.cli.application import OVERVIEW
from decmesh.cli.options.quantities import parse_time
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from tests.commands import decmesh
from tests.docs.documents import CHAPTERS

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "command", ["cut", "cut --for 1s", "heal", "loss 5%", "delay 5ms", "cable-loss 5%"]
)
def test_two_joints_get_the_name_of_their_link(command: str) -> None:
    result = decmesh(*command.split(), "knee", "hip")
    assert result.returncode == 2
    assert "knee-hip" in result.stderr


@pytest.mark.parametrize(
    "command", ["unplug knee hip", "cut knee 2s", "cut all hip", "cut ankle-knee hip"]
)
def test_other_extra_arguments_get_no_link(command: str) -> None:
    result = decmesh(*command.split())
    assert result.returncode == 2
    assert "-".join(command.split()[1:]) not in result.stderr


def test_the_robot_of_the_main_help_outlasts_a_slow_user() -> None:
    name, *words = re.findall(r"decmesh run (.*)", OVERVIEW)[0].split()
    options = dict(zip(words[::2], words[1::2], strict=True))
    assert parse_time(options["--duration"]) / float(options["--pace"]) >= 300.0
    (joint,) = re.findall(r"decmesh unplug (\w+)", OVERVIEW)
    event = f'event=[{{at_s=3, do="unplug", joint="{joint}", duration_s=20}}]'
    scenario = load(name, [options["--set"], "run.duration_s=30", event])
    assert not RunMetrics(simulated(scenario)).fell


def test_the_boot_time_of_the_guide_can_be_set() -> None:
    guide = (CHAPTERS / "faults.md").read_text("utf-8")
    (setting,) = re.findall(r"--set '(\S*start_up_ms\S*)'", guide)
    assert load("paper", [setting]).boards != load("paper").boards
