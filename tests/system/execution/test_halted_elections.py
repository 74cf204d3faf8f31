"""The wall-clock latency omits an election in which the plant waited for a process."""

import json

import pytest

from tests.commands import decmesh

pytestmark = [pytest.mark.processes, pytest.mark.slow]

ROBOT = """
extends = "paper"
require = ["wall_latency_max_ms < 1e9"]
event = [{ at_s = 0.05, do = "unplug", joint = "hip", duration_s = 0.051 }]
run.duration_s = 0.25
unattended.how = "braked"
"""


def test_a_replug_omits_only_its_election_and_violates_no_requirement(tmp_path):
    """Elections begin every 100 ticks, so the hip's process starts in the second tick of one."""
    (tmp_path / "robot.toml").write_text(ROBOT)
    process = decmesh("run", tmp_path / "robot.toml", "--out", tmp_path / "run")
    assert process.returncode == 0, process.stdout + process.stderr
    consensus = json.loads((tmp_path / "run/summary.json").read_text())["consensus"]
    assert consensus["wall_latency_halted"] == 1
    assert consensus["elections_covered"]["wall_latency_ms"] == consensus["epochs"] - 1
    assert "omits 1 election" in process.stdout
