"""A human body that stands with bent knees."""

import numpy as np
import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.bodies.anthropometry.bodies import BodyError, body_segments, scenario
from decmesh.cli.application import app
from protocol.process.exit_codes import ExitCode


@pytest.mark.slow
def test_the_body_starts_in_its_pose_and_keeps_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert "The robot stands" in CliRunner().invoke(app, "new --knee-bend 60").output
    angles_deg = np.degrees(decmesh.run("body.toml").ticks.angles_rad)
    assert (angles_deg[0, 1], angles_deg[0].sum()) == pytest.approx((-60.0, 0.0), abs=0.02)
    assert np.ptp(angles_deg, axis=0).max() < 0.5


@pytest.mark.parametrize("arguments", ["nan", "-5", "200"])
def test_an_invalid_bend_is_rejected(tmp_path, monkeypatch, arguments):
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(app, f"new --knee-bend {arguments}")
    assert result.exit_code == ExitCode.BAD_INPUT
    assert arguments.split()[0] in result.output
    assert not list(tmp_path.iterdir())


def test_a_bend_needs_a_knee():
    segments = body_segments(80.0, 1.8, ["ankle", "hip"], "winter")
    with pytest.raises(BodyError, match=r"40.*--joints"):
        scenario(segments, mass_kg=80.0, stature_m=1.8, source="winter", knee_bend_deg=40.0)
