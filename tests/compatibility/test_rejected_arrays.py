"""Up to release 0.8.0, an array with one element put a board into the fault state."""

import pytest

import decmesh
from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.rule_versions import RULES, StoredRun, with_version
from decmesh.scenario.load import load
from decmesh.studies.run_status import FAILED, stored_status
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.trial import Trial
from module_agent.custom import validation
from module_agent.firmware import signal_buffer
from plant_server.spool import facts
from tests import commands

pytestmark = pytest.mark.slow
SCENARIO = 'extends = "paper"\nrun.duration_s = 0.05\nboard.hip.controller = "array_law:Law"'
LAW = """
from array import array
import decmesh
class Law:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        one = array("d", [1])
        return {}
"""


@pytest.fixture(params=["one", "decmesh.record('x', one) or 0.0"], ids=["torque", "signal"])
def file(request, tmp_path):
    (tmp_path / "array_law.py").write_text(LAW.format(request.param))
    (tmp_path / "robot.toml").write_text(SCENARIO)
    return tmp_path / "robot.toml"


def imitate_earlier_release(patch):
    patch.setattr(facts, "ACCEPTS_ARRAYS", "unrelated")
    for module in (validation, signal_buffer):
        patch.setattr(module, "unwrapped", lambda value: value)


@pytest.mark.parametrize("is_earlier", [False, True])
def test_a_replay_treats_arrays_as_the_recording_did(file, is_earlier, monkeypatch):
    with monkeypatch.context() as patch:
        if is_earlier:
            imitate_earlier_release(patch)
        result = decmesh.run(file)
        result.save(folder := file.parent / "run")
    assert ("controller-fault" in (folder / "summary.json").read_text()) == is_earlier
    replay = commands.decmesh("replay", str(folder), "--controllers", str(file.parent))
    assert "identical" in replay.stdout


def test_a_stored_fault_is_repeated(file, monkeypatch):
    imitate_earlier_release(monkeypatch)
    trial = Trial(load(str(file)), Plan())
    entry = EVALUATIONS.encode(EVALUATIONS.task(trial))
    del entry[RULES]
    with pytest.raises(ValueError, match="arrays"):
        EVALUATIONS.decode(trial, entry)


def test_a_study_repeats_only_the_faults_of_earlier_releases():
    run, entry = StoredRun(load("paper")), {"ending": FAILED, "verdicts": "controller-fault"}
    assert stored_status(run, with_version(entry)).ending == FAILED
    with pytest.raises(ValueError, match="arrays"):
        stored_status(run, entry)
