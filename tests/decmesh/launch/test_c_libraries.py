"""A C library that a Python law loads is named in a note, and watched by journals."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from decmesh import Robot
from decmesh.launch.c_libraries import shared_state_note
from decmesh.sweep.program_files import REUSE_NOTE
from tests.commands import decmesh

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("cc"), reason="needs cc")]
NOTE = shared_state_note("libgain.so")
LAW = """
from ctypes import CDLL
from pathlib import Path

from numpy.linalg import _umath_linalg

class Law:
    def __init__(self, config):
        CDLL(None), CDLL(_umath_linalg.__file__)
        self.kp = CDLL(Path(__file__).parents[1] / "libgain.so").gain()

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + self.kp * seen.error_rad + 16 * seen.rate_rad_s)
"""


def build(folder: Path, gain: int) -> None:
    (folder / "gain.c").write_text(f"int gain(void) {{ return {gain}; }}")
    subprocess.run(["cc", "-shared", "-fPIC", "gain.c", "-o", "libgain.so"], cwd=folder, check=True)


@pytest.fixture
def robot(tmp_path: Path) -> Path:
    build(tmp_path, 220)
    file = tmp_path / "project/robot.toml"
    file.parent.mkdir()
    file.with_name("law.py").write_text(LAW)
    file.write_text('extends = "paper"\nrun.duration_s = 0.5\nboard.knee.controller = "law:Law"')
    return file


def test_a_pass_names_only_the_library_of_the_user(robot: Path, tmp_path: Path):
    done = decmesh("test", robot, "--workers", "1", "--out", "out", cwd=tmp_path)
    assert (done.returncode, (done.stdout + done.stderr).count("static")) == (0, 1)
    assert f"{robot}: {NOTE}" in json.loads((tmp_path / "out/test.json").read_text())["notes"]


def test_in_process_runs_name_the_library_once(robot: Path, tmp_path: Path, caplog):
    done = decmesh("run", robot, "--twin", "--no-mcap", cwd=tmp_path)
    assert (done.returncode, done.stderr.count(NOTE)) == (0, 1)
    Robot(robot), Robot(robot)
    assert caplog.text.count("libgain.so") == 1


def test_a_study_reuses_its_runs_until_the_library_is_rebuilt(robot: Path, tmp_path: Path):
    def notes() -> list[int]:
        options = "--vary", "run.seed=1,2", "--workers", "1", "--out", "out"
        errors = decmesh("study", robot, *options, "--measure=energy_j", cwd=tmp_path).stderr
        return list(map(errors.count, (NOTE, REUSE_NOTE, "libgain.so has changed")))

    assert [notes(), notes()] == [[1, 0, 0], [1, 1, 0]]
    build(tmp_path, 300)
    assert notes() == [1, 0, 1]
