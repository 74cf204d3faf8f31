"""The scenario `survivor`, in both failsafe modes."""

import pytest

from decmesh.verdict.analysis import RunAnalysis
from protocol.process.exit_codes import ExitCode
from tests.decmesh import recordings
from tests.decmesh.emulation import needs_mujoco
from tests.system.features.test_free_foot import without_mujoco

pytestmark = [needs_mujoco, pytest.mark.slow]


def test_it_survives_each_of_its_faults_without_a_warning():
    analysis = RunAnalysis(recordings.run("survivor"))
    assert (analysis.trajectory.ending, analysis.verdicts) == ("complete", [])
    hip_s = analysis.summary["failsafe"]["state_times_s"]["hip"]
    assert hip_s["isolated"] == pytest.approx(1.0, abs=0.05)
    assert hip_s["reconstructing"] == pytest.approx(1.0, abs=0.06)
    assert sum(hip_s.values()) == pytest.approx(analysis.simulated_s - 1.0), "1 s without a board"
    assert analysis.trajectory.foot is not None


def test_it_falls_in_basic_mode():
    assert recordings.run("survivor", "failsafe.mode=basic").ending == "fell"


def test_without_mujoco_it_is_listed_and_a_run_names_the_package(tmp_path):
    listed = without_mujoco("scenarios")
    assert listed.returncode == ExitCode.OK, listed.stderr
    assert "survivor" in listed.stdout
    started = without_mujoco("run", "survivor", "--twin", "--out", tmp_path / "run")
    assert started.returncode == ExitCode.BAD_INPUT
    assert "pip install" in started.stderr
