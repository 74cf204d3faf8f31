"""A board works in the plant's folder, unless only its own has a data file of its controller."""

from pathlib import Path

import pytest

from decmesh.cli.board_folder import enter_board_folder
from decmesh.scenario.load import load
from protocol.robot.scenario import canonical

CONTROLLER = """
class Gain:
    def __init__(self, config):
        self.gain = float(open("gain.txt").read())

    def torque_nm(self, seen):
        return -self.gain * seen.error_rad
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("holders", "expected", "prints"),
    [(["own"], "own", True), (["plant"], "plant", False), (["own", "plant"], "plant", True)],
)
def test_the_data_files_select_the_folder(tmp_path, monkeypatch, capsys, holders, expected, prints):
    own, plant = tmp_path / "own", tmp_path / "plant"
    own.mkdir()
    plant.mkdir()
    for holder in holders:
        (tmp_path / holder / "gain.txt").write_text("600")
    (plant / "folder_gain.py").write_text(CONTROLLER)
    monkeypatch.chdir(plant)
    scenario = load("paper", ["board.knee.controller=folder_gain:Gain"], lambda _source: False)
    (plant / "scenario.json").write_bytes(canonical(scenario))
    monkeypatch.chdir(own)
    enter_board_folder("knee", str(plant / "scenario.json"), plant)
    assert Path.cwd() == tmp_path / expected
    assert ("gain.txt" in capsys.readouterr().err) == prints
