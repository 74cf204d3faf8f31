"""The comparison of source and result, and its picture."""

import json

import pytest
from typer.testing import CliRunner

from decmesh.bodies.robot_import.comparison import compare_totals, stance_of
from decmesh.bodies.robot_import.conversion import convert
from decmesh.bodies.robot_import.model import read
from decmesh.cli.application import app
from tests.decmesh.bodies.robot_import.bipeds import urdf

HEIGHT_M = (5 * 0.21 + 8 * 0.6 + 1 * 0.78 + 20 * 1.03 + 4 * 1.13 + 2 * 0.83) / 40


@pytest.mark.slow
def test_a_crouch_and_a_lost_mass_are_warnings():
    model = read(urdf().replace('lower="-0.1"', 'lower="0.7"'))
    result = convert(model, "biped.urdf", delay_ms=5.0)
    (warning,) = result.warnings
    assert "CoM height" in warning
    assert result.comparison.result.com_height_m < 0.97 * HEIGHT_M
    lighter = stance_of(result.text.replace("mass_kg = 26.0", "mass_kg = 25.0"))
    assert "40 kg in the source, 39 kg" in " ".join(
        compare_totals(model, result.robot.chain, lighter).warnings()
    )


@pytest.mark.slow
def test_the_command_compares_and_draws(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "biped.urdf").write_text(urdf().replace("knee_b", "$x^$[/b]"))
    argv = ["import", "biped.urdf", "--overlay", "both.svg", "--delay", "5ms", "--json"]
    facts = json.loads(CliRunner().invoke(app, argv).stdout)
    expected = {"mass_kg": 42.0, "moving_mass_kg": 40.0, "com_height_m": HEIGHT_M}
    assert facts["comparison"]["source"] == pytest.approx(expected)
    assert facts["comparison"]["result"] == pytest.approx(expected, rel=1e-3)
    assert facts["warnings"] == []
    assert "$x^$[/b]" in (tmp_path / "both.svg").read_text()
    assert "lumped_delay_ms = 5.0" in (tmp_path / "robot.toml").read_text()
    assert {path.name for path in tmp_path.iterdir()} == {"biped.urdf", "both.svg", "robot.toml"}
