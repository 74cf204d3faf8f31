"""File name extensions are recognised in upper case too."""

from decmesh.scenario.load import load
from protocol.robot.scenario import canonical


def test_upper_case_extensions(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "A.TOML").write_text("extends = 'paper'\nrun.seed = 7")
    scenario = load("A.TOML")
    (tmp_path / "A.JSON").write_bytes(canonical(scenario))
    assert load("A.JSON").run.seed == 7
