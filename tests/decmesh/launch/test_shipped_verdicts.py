"""The verdict of each built-in scenario, run in full and followed up as a test would be.

Failed elections are allowed, because many scenarios inject link faults.
"""

import json
import re

import numpy as np
import pytest
from msgspec.structs import replace

from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.metrics.judging.gates import STRICT
from decmesh.metrics.judging.kinds import Category
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import EMULATED
from decmesh.scenario.summaries import SUMMARIES
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.emulation import shipped

pytestmark = pytest.mark.slow

FAILURES = {
    "backpack": "late-fault",
    "bad-sensors": "fall",
    "blackout": "sole-exceeded",
    "hotplug-limp": "fall",
    "human-delay": "sole-exceeded",
    "one-way": "sole-exceeded",
    "short-foot": "sole-exceeded",
    "tilt-and-push": "sole-exceeded",
}
"""The kind of the main reason of each scenario that fails. All others pass."""
ALLOWED = {"testbed": ("early-frames",)}
"""Its faults take the chips just beyond `bus.ready_ms`, depending on the compiler."""


def verdict(name, folder, *options):
    gate = "--strict", "--allow", "failed-elections"
    command = "run", name, "--twin", "--no-mcap", "--json", "--out", folder, *gate, *options
    done = decmesh(*command)
    summary = json.loads(done.stdout)
    assert (done.returncode == ExitCode.OK) == (summary["status"] == "pass")
    return summary["status"], next((reason["kind"] for reason in summary["reasons"]), None)


@pytest.mark.parametrize("name", [each for each in shipped() if each.values[0] not in EMULATED])
def test_built_in_scenario_has_its_verdict(name, tmp_path):
    expected = ("fail", FAILURES[name]) if name in FAILURES else ("pass", None)
    assert verdict(name, tmp_path) == expected


@pytest.mark.parametrize("name", [each for each in shipped() if each.values[0] in EMULATED])
def test_scenario_with_chips_passes(name):
    """Host boards with the same motion provide the follow-up, which takes minutes on chips."""
    scenario, allow = load(name), ("failed-elections", *ALLOWED.get(name, ()))
    on_host = replace(scenario, boards=tuple(replace(board, mcu=None) for board in scenario.boards))
    chips = RunAnalysis(simulated(scenario), follow_up=FollowUpPolicy.NEVER)
    host = RunAnalysis(simulated(on_host), follow_up=FollowUpPolicy.TEST)
    assert np.abs(chips.trajectory.angles_rad - host.trajectory.angles_rad).max() < 1e-6
    reasons = chips.judgement.counted(STRICT.allowing(allow))
    assert [reason for reason in reasons if reason.category is not Category.UNDECIDED] == []
    assert host.judgement.counted(STRICT.allowing(allow)) == []


def test_the_setting_in_the_summary_of_backpack_cures_it(tmp_path):
    (setting,) = re.findall(r"--set (\S+)", SUMMARIES["backpack"])
    assert verdict("backpack", tmp_path, "--set", setting) == ("pass", None)
