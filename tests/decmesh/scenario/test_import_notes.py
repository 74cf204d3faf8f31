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


@pytest.mark.parametrize(
    ("imports", "is_on_python_path"),
    [
        ("if __name__ == '__main__':\n    import my_gains", False),
        ("def plot():\n    import my_gains", False),
        ("import sys\nsys.path.append({root!r})\nimport my_gains", False),
        ("try:\n    import my_logs\nexcept ImportError:\n    pass", False),
        ("import my_gains", True),
    ],
    ids=["script", "function", "sys.path", "data folder", "PYTHONPATH"],
)
def test_a_class_that_runs_from_any_folder_gets_no_note(
    tmp_path, monkeypatch, imports, is_on_python_path
):
    (laws := tmp_path / "laws").mkdir()
    source = LAW.replace("from my_gains import KP", imports.format(root=str(tmp_path)))
    (laws / "my_law.py").write_text(source)
    (laws / "robot.toml").write_text('extends = "paper"\nboard.knee.controller = "my_law:Law"\n')
    (tmp_path / "my_gains.py").write_text("KP = 60")
    (tmp_path / "my_logs").mkdir()
    monkeypatch.chdir(tmp_path)
    if is_on_python_path:
        monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    assert not prepare(str(laws / "robot.toml"), [], TEST).notes
