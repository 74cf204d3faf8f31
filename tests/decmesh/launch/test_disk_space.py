"""The expected size of a recording, and the warning about disk space."""

import json
import shutil
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.launch.disk_space import expected_size, size_notes, space_warnings
from decmesh.scenario.load import load
from tests.commands import decmesh


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "two-arms"])
def test_estimate_matches_a_real_recording(name, tmp_path):
    decmesh("run", name, "--twin", "--set", "run.duration_s=1", "--out", str(tmp_path))
    expected = expected_size(load(name, ["run.duration_s=1"]), twin=True)
    assert (tmp_path / "run.mcap").stat().st_size == pytest.approx(expected.mcap_bytes, rel=0.3)


def test_only_large_recordings_are_announced():
    assert size_notes(expected_size(load("paper"))) == []
    assert " GB" in size_notes(expected_size(load("paper", ["run.duration_s=3600"])))[0]


@pytest.mark.slow
def test_the_spool_counts_towards_the_required_space(tmp_path, monkeypatch):
    size = expected_size(load("paper"))
    disk = SimpleNamespace(free=sum(size))
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: disk)
    assert space_warnings(size, tmp_path) == []
    disk.free = size.mcap_bytes
    (warning,) = json.loads(CliRunner().invoke(app, ["check", "paper", "--json"]).stdout)[
        "warnings"
    ]
    assert "disk space" in warning


def test_without_mcap_only_the_spool_needs_space(tmp_path, monkeypatch):
    scenario = load("paper")
    size = expected_size(scenario, mcap=False)
    disk = SimpleNamespace(free=expected_size(scenario).spool_bytes)
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: disk)
    assert space_warnings(size, tmp_path) == []
    disk.free -= 1
    assert "disk space" in space_warnings(size, tmp_path)[0]
