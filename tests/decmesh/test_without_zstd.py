"""A Python that was built without libzstd gets one line, and starts no run."""

import os
import subprocess
import sys

import pytest

import decmesh
from decmesh.cli import doctor_checks
from protocol.process.exit_codes import ExitCode
from tests.docs.documents import ROOT

RECORDING = ROOT / "tests/compatibility/recordings/02fa7b8/lockstep/run.mcap"


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [("run", "paper"), ("replay", RECORDING)])
def test_a_command_prints_one_line(arguments, tmp_path):
    """No module may import `compression.zstd` before the check."""
    (tmp_path / "sitecustomize.py").write_text("import sys; sys.modules['_zstd'] = None")
    process = subprocess.run(
        [sys.executable, "-m", "decmesh", *arguments],
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": os.pathsep.join([str(tmp_path), *sys.path])},
    )
    assert process.returncode == ExitCode.UNFIT
    (line,) = process.stderr.splitlines()
    assert all(part in line for part in (sys.executable, "compression.zstd", "uv python install"))
    assert not (tmp_path / "runs").exists()


@pytest.mark.parametrize(
    ("name", "argument"),
    [("run", "paper"), ("Robot", "paper"), ("test", "paper"), ("load", RECORDING)],
)
def test_the_api_raises_the_same_line(name, argument, monkeypatch):
    monkeypatch.setitem(sys.modules, "_zstd", None)
    with pytest.raises(decmesh.FailedError, match=r"compression\.zstd") as failed:
        getattr(decmesh, name)(argument)
    assert failed.value.code == ExitCode.UNFIT


def test_doctor_reports_it(monkeypatch):
    assert doctor_checks.python().verdict == "ok"
    monkeypatch.setitem(sys.modules, "_zstd", None)
    check = doctor_checks.python()
    assert check.verdict == "wrong"
    assert "compression.zstd" in check.found
    assert "uv python install" in check.do
