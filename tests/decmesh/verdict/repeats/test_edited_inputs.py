"""A follow-up that has read another writer's edit is no evidence, for a pass or against it."""

import subprocess

import pytest

from decmesh.acceptance.runs import OwnRun
from decmesh.scenario.load import load
from decmesh.sweep.user_inputs import changed, edited_inputs, observed
from decmesh.verdict.records.gates import verdict_gate
from decmesh.verdict.records.judgement import Status, status_for

LAW = """
import os
from pathlib import Path

class Law:
    def __init__(self, config):
        self.kp = float(Path("gain.txt").read_text())

    def torque_nm(self, seen):
        if seen.tick == 100:
            {action}
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + self.kp * seen.error_rad + 16 * seen.rate_rad_s)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "status"),
    [
        ("os.system('echo 300 > gain.txt')", Status.INCONCLUSIVE),
        ("os.system('echo 220.01 > gain.txt')", Status.INCONCLUSIVE),
        ("os.system('echo -10 > gain.txt')", Status.INCONCLUSIVE),
        ("os.system('echo 220.00 > gain.txt')", Status.PASS),
        ("Path('gain.txt').write_text('300')", Status.PASS),
    ],
)
def test_only_the_edit_of_another_writer_withdraws_a_result(tmp_path, monkeypatch, action, status):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "law.py").write_text(LAW.format(action=action))
    (tmp_path / "gain.txt").write_text("220")
    scenario = load(
        "paper", ["run.duration_s=0.5", "run.tick_ms=2", "board.knee.controller=law:Law"]
    )
    with observed(tmp_path):
        run = OwnRun(scenario, frozenset(), 0).evaluate()
    reasons = run.counted(verdict_gate())
    assert status_for(reasons) is status
    assert ("gain.txt" in str(reasons)) == (status is Status.INCONCLUSIVE)


def test_edits_are_told_from_saved_files_and_are_never_reused(tmp_path):
    files = [tmp_path / name for name in ("edited", "link", "removed", "renamed", "target")]
    edited, link, removed, renamed, target = files
    link.symlink_to(target)
    for file in files:
        file.write_text("1")
    with observed(tmp_path) as inputs:
        for file in files:
            file.read_text()
        removed.unlink()
        (tmp_path / "new").write_text("2")
        (tmp_path / "new").replace(renamed)
        subprocess.run(["sh", "-c", "echo > edited; ln -sf edited link"], cwd=tmp_path, check=True)
        assert edited_inputs() == [edited, link]
    assert edited_inputs() == []
    edited.write_text("1")
    assert "edited" in changed(inputs, tmp_path)
