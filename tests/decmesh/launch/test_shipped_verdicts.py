"""Each built-in scenario has the verdict that its summary states, under a plain `run`."""

import json

import numpy as np
import pytest
from msgspec.structs import replace

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import EMULATED
from decmesh.scenario.summaries import SUMMARIES
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.gates import DEFAULT, STRICT
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.emulation import shipped

pytestmark = pytest.mark.slow

FAILURES = {
    "the body collapses.": "fall",
    "the body falls.": "fall",
    "the foot tips.": "sole-exceeded",
    "the foot would tip.": "sole-exceeded",
}
"""The kind of the main reason, by the words with which a summary states it."""


@pytest.mark.parametrize("name", [each for each in shipped() if each.values[0] not in EMULATED])
def test_built_in_scenario_has_the_verdict_of_its_summary(name, tmp_path):
    done = decmesh("run", name, "--twin", "--no-mcap", "--json", "--out", tmp_path)
    summary = json.loads(done.stdout)
    kind = next((reason["kind"] for reason in summary["reasons"]), None)
    _, _, stated = SUMMARIES[name].partition("It fails: ")
    assert (summary["status"], kind) == (("fail", FAILURES[stated]) if stated else ("pass", None))
    assert (done.returncode == ExitCode.OK) == (not stated)
    if not stated:  # Many scenarios inject link faults.
        strict = STRICT.allowing(["failed-elections"])
        assert (
            RunAnalysis(simulated(load(name)), follow_up=FollowUpPolicy.TEST).judgement.counted(
                strict
            )
            == []
        )


@pytest.mark.parametrize("name", [each for each in shipped() if each.values[0] in EMULATED])
def test_scenario_with_chips_passes(name):
    """Host boards with the same motion provide the follow-up, which takes minutes on chips."""
    assert "It fails" not in SUMMARIES[name]
    scenario = load(name)
    on_host = replace(scenario, boards=tuple(replace(board, mcu=None) for board in scenario.boards))
    chips = RunAnalysis(simulated(scenario), follow_up=FollowUpPolicy.NEVER)
    host = RunAnalysis(simulated(on_host), follow_up=FollowUpPolicy.TEST)
    assert np.abs(chips.trajectory.angles_rad - host.trajectory.angles_rad).max() < 1e-6
    for analysis in (chips, host):
        assert analysis.judgement.counted(DEFAULT) == []
        assert analysis.judgement.counted(STRICT.allowing(["failed-elections"])) == []
