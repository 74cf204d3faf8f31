"""A class that imports from the working folder gets a note, since no saved file restores it."""

import pytest

from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import TEST

LAW = """
import math, numpy
from my_gains import KP

class Law:
    def __init__(self, config): ...
    def torque_nm(self, seen): return 0.0
"""


@pytest.mark.parametrize(
    ("gains_in", "working", "has_note"),
    [((".",), ".", True), (("laws",), ".", False), ((".", "laws"), ".", False),
     (("laws",), "laws", False)],
)  # fmt: skip
def test_only_an_import_from_the_working_folder_gets_a_note(
    tmp_path, monkeypatch, gains_in, working, has_note
):
    (laws := tmp_path / "laws").mkdir()
    (laws / "my_law.py").write_text(LAW)
    (laws / "robot.toml").write_text('extends = "paper"\nboard.knee.controller = "my_law:Law"\n')
    for folder in gains_in:
        (tmp_path / folder / "my_gains.py").write_text("KP = 60")
    monkeypatch.chdir(tmp_path / working)
    notes = prepare(str(laws / "robot.toml"), [], TEST).notes
    start = "my_law.py imports my_gains from the working folder"
    assert [note.startswith(start) for note in notes] == [True] * has_note
