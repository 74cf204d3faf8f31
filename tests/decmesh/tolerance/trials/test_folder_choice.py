"""Trials use a scratch copy only if their code finds its data there."""

from pathlib import Path

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.tolerance.trials.folder_choice import choose_folder
from decmesh.verdict.repeats.custom_repeat import Folder
from tests.decmesh.emulation import needs_linux

LAW = """
from pathlib import Path

class Law:
    def __init__(self, config):
        self.kp = 60 if {finds_gains} else 70

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + self.kp * seen.error_rad + 20 * seen.rate_rad_s)
"""


@needs_linux("forks")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("finds_gains", "folder"),
    [
        ('Path(".data/gains").exists()', Folder.COPY),
        ('any(Path().rglob("gains"))', Folder.REAL),  # A search does not enter a linked folder.
    ],
)
def test_the_copy_must_reproduce_the_fault_free_run(finds_gains, folder, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path(".data/hip").mkdir(parents=True)
    Path(".data/gains" if folder is Folder.COPY else ".data/hip/gains").touch()
    Path("law.py").write_text(LAW.format(finds_gains=finds_gains))
    Path("robot.toml").write_text(
        'extends = "paper"\nrun = { duration_s = 0.5, tick_ms = 5 }\n'
        'board.hip.controller = "law:Law"'
    )
    assert choose_folder(simulated(load("robot.toml"))) == (folder, None)


def test_built_in_boards_need_no_copy():
    run = simulated(load("paper", ["run.duration_s=0.01"]))
    assert choose_folder(run).folder is Folder.REAL_WITHOUT_BACKUP
