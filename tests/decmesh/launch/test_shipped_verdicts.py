"""The verdict of each built-in scenario, run in full and followed up as a test would be.

Failed elections are allowed, because many scenarios inject link faults.
"""

import json
import re

import pytest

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
ALLOWED = {"testbed": ("--allow", "early-frames")}
"""Its faults take the chips just beyond `bus.ready_ms`, depending on the compiler."""


def verdict(name, folder, *options):
    gate = "--strict", "--allow", "failed-elections"
    command = "run", name, "--twin", "--json", "--out", folder, *gate, *options
    done = decmesh(*command, timeout_s=1800)
    summary = json.loads(done.stdout)
    assert (done.returncode == ExitCode.OK) == (summary["status"] == "pass")
    return summary["status"], next((reason["kind"] for reason in summary["reasons"]), None)


@pytest.mark.parametrize("name", shipped())
def test_built_in_scenario_has_its_verdict(name, tmp_path):
    expected = ("fail", FAILURES[name]) if name in FAILURES else ("pass", None)
    assert verdict(name, tmp_path, *ALLOWED.get(name, ())) == expected


def test_the_setting_in_the_summary_of_backpack_cures_it(tmp_path):
    (setting,) = re.findall(r"--set (\S+)", SUMMARIES["backpack"])
    assert verdict("backpack", tmp_path, "--set", setting) == ("pass", None)
