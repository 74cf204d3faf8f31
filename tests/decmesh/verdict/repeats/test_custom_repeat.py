"""A result from the scratch copy counts only if that copy reproduces the run."""

import json
import os
import subprocess
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest

from decmesh.isolation import folder_mirror, real_folder
from decmesh.isolation.forks import call_isolated
from decmesh.isolation.installed_projects import is_installed
from decmesh.isolation.machine_errors import MachineError
from decmesh.isolation.real_folder import in_real_folders, notes_printed_afterwards
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.repeats import repeatability
from decmesh.verdict.repeats.custom_repeat import call_again
from decmesh.verdict.repeats.repeatability import Reproduction, await_next_second
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux

pytestmark = pytest.mark.slow
LAW = """
from pathlib import Path

class Law:
    def __init__(self, config):
        self.kp, self.kd = (220, 16) if {is_stable} else (-500, 0)
        self.log = open("log", "w", buffering=1)

    def torque_nm(self, seen):
        print(seen.error_rad, file=self.log)
        load = seen.body.supported
        law_nm = self.kp * seen.error_rad + self.kd * seen.rate_rad_s
        return -load.mass_kg * 9.81 * load.x_m - law_nm
"""
IS_COPY = 'Path(".hidden").is_symlink()'


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "robot/.hidden").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "robot")
    monkeypatch.setenv("DECMESH_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(repeatability, "await_next_second", lambda _elapsed_s: None)
    return Path.cwd()


@pytest.fixture
def notes(monkeypatch):
    lines = []
    monkeypatch.setattr(real_folder, "print_note", lines.append)
    return lines


@pytest.fixture(scope="module")
def run():
    return simulated(load("paper", ["run.duration_s=0.05"]))


def shifted(run, offset_rad):
    return replace(run, angles_rad=np.asarray(run.angles_rad) + offset_rad)


def write_robot(is_stable, keys, name="robot.toml"):
    Path("law.py").write_text(LAW.format(is_stable=is_stable))
    Path(name).write_text(f'extends = "paper"\ncontroller.knee = "law:Law"\n{keys}\n')


def test_noise_reproduces_a_run_and_other_data_does_not(run):
    random = np.random.default_rng(0)

    def noisy(offset_rad=0.0):
        return shifted(run, random.normal(offset_rad, 1e-3, run.angles_rad.shape))

    assert all(Reproduction(noisy(), noisy).holds() for _ in range(50))
    assert not any(Reproduction(noisy(1e-2), noisy).holds() for _ in range(50))
    assert not Reproduction(run, lambda: shifted(run, 1e-12)).holds()


def test_an_exact_repeat_needs_no_further_one(run):
    reproduction = Reproduction(run, pytest.fail)
    reproduction.observe(run)
    assert reproduction.holds()


@needs_linux("forks")
@pytest.mark.parametrize(("offset_rad", "result"), [(0.0, None), (0.1, "real")])
def test_an_exit_counts_only_in_a_copy_that_reproduces_the_run(folder, run, offset_rad, result):
    def work():
        return "real" if Path.cwd() == folder else os._exit(1)

    reproduction = Reproduction(run, lambda: shifted(run, offset_rad))
    found = call_again(work, run.scenario, timeout_s=600, counts=reproduction.holds)
    assert found == (result, None)


def test_one_place_has_the_first_and_latest_version_of_changed_files(folder, notes):
    Path("log").write_text("0\n")
    Path("unchanged").touch()
    for number in "123":
        with in_real_folders([folder]):
            assert len(notes) == 1
            subprocess.check_call(["/bin/sh", "-c", f"echo {number} >log"])
    place = Path(notes[0].partition(" is in ")[2])
    kept = sorted(filter(Path.is_file, place.glob("*/**/*")))
    assert [(file.name, file.read_text()) for file in kept] == [("log", "0\n"), ("log", "2\n")]
    assert Path("log").read_text() == "3\n"


def test_a_silenced_fork_has_its_notes_printed(folder, notes, monkeypatch):
    monkeypatch.setattr(folder_mirror, "BYTES_MAX", 0)
    Path("log").write_text("0")
    for _ in range(2):
        with notes_printed_afterwards():
            call_isolated(in_real_folders([folder])(list), 600)
    place, bound = notes
    assert "real folder" in place
    assert "no copy of log" in bound


def test_copies_expire(folder, tmp_path):
    old, recent = (tmp_path / "cache/earlier-files" / name for name in ("old", "recent"))
    old.mkdir(parents=True)
    recent.mkdir()
    os.utime(old, (0, 0))
    with in_real_folders([folder]):
        assert (old.exists(), recent.exists()) == (False, True)


def test_no_repeat_starts_without_the_copies(folder, tmp_path):
    (tmp_path / "cache").touch()
    with pytest.raises(MachineError, match="DECMESH_CACHE"), in_real_folders([folder]):
        pytest.fail("the block ran")


@pytest.mark.parametrize("name", ["agent.pth", "agent-1.dist-info/direct_url.json"])
def test_an_editable_project_is_found(folder, name):
    file = Path(".venv/lib/python3/site-packages", name)
    file.parent.mkdir(parents=True)
    Path(".venv/pyvenv.cfg").touch()
    file.write_text("[]")
    assert not is_installed(folder)
    origin = json.dumps({"url": folder.as_uri(), "dir_info": {"editable": True}})
    file.write_text(f"{folder}/src" if file.suffix == ".pth" else origin)
    assert is_installed(folder)


def test_robots_that_stand_only_in_the_copy_fail_with_one_note(folder):
    write_robot(IS_COPY, "run.duration_s = 0.02", "a.toml")
    write_robot(IS_COPY, "run.duration_s = 0.03", "b.toml")
    done = decmesh("test", "a.toml", "b.toml", "--workers", "2", cwd=folder)
    assert (done.returncode, done.stderr.count("real folder")) == (24, 1)
    assert "2 failed" in done.stdout


@pytest.mark.parametrize("failure", ["False", "1 / 0"])
def test_a_failure_of_a_repeat_in_both_folders_is_inconclusive(folder, failure):
    write_robot(f"(RUNNER_FOLDERS.get() is None or {failure})", "run.duration_s = 0.05")
    law = Path("law.py")
    law.write_text(f"from protocol.process.runner_files import RUNNER_FOLDERS{law.read_text()}")
    done = decmesh("test", "robot.toml", cwd=folder)
    assert done.returncode == 25
    assert "only in a repeat" in " ".join(done.stdout.split())


def test_a_plain_run_whose_code_needs_its_real_folder_covers_only_the_run(folder):
    write_robot(f"(not {IS_COPY} or 1 / 0)", "run.duration_s = 0.05")
    done = decmesh("run", "robot.toml", "--twin", "--no-mcap", cwd=folder)
    assert (done.returncode, "real folder" in done.stderr) == (0, False)
    assert "covers only the run" in " ".join(done.stdout.split())


@pytest.mark.parametrize(("is_stable", "note_count"), [("False", 0), (IS_COPY, 1)])
def test_explain_repeats_the_fall_and_keeps_its_log(folder, is_stable, note_count):
    write_robot(
        is_stable, 'run.duration_s = 1\nevent = [{at_s = 0.01, do = "unplug", joint = "hip"}]'
    )
    assert decmesh("run", "robot.toml", "--twin", "--out", "fall", cwd=folder).returncode == 3
    log = Path("log").read_text()
    done = decmesh("explain", "fall", "--controllers", ".", "--runs", "2", cwd=folder)
    assert (done.returncode, done.stderr.count("real folder")) == (0, note_count)
    assert Path("log").read_text() == log


@needs_linux("forks")
@pytest.mark.parametrize("is_editable", [False, True])
def test_a_launcher_never_sees_a_copy_of_an_installed_project(folder, is_editable, monkeypatch):
    monkeypatch.setattr("decmesh.verdict.repeats.custom_repeat.programs", lambda _: [((), folder)])
    monkeypatch.setattr("decmesh.verdict.repeats.custom_repeat.may_install", lambda *_: True)
    monkeypatch.setattr("decmesh.verdict.repeats.custom_repeat.is_installed", lambda _: is_editable)
    assert (call_again(Path.cwd, load("paper"), timeout_s=600)[0] == folder) == is_editable


def test_a_repeat_waits_until_a_seed_from_the_clock_differs(monkeypatch):
    waits_s = []
    clock = SimpleNamespace(time=lambda: 100.25, sleep=waits_s.append)
    monkeypatch.setattr(repeatability, "time", clock)
    for elapsed_s in (0.1, 0.5):
        await_next_second(elapsed_s)
    assert waits_s == pytest.approx([0.75 + repeatability.COARSE_CLOCK_LAG_S, 0.0])


def test_explain_keeps_a_law_with_unseeded_noise_in_the_copy(folder):
    write_robot(False, "run.duration_s = 3\nrun.tick_ms = 5")
    law = LAW.format(is_stable=False).replace("return ", "return random.gauss(0, 1e-3) ")
    Path("law.py").write_text(f"import random{law}")
    decmesh("run", "robot.toml", "--twin", "--no-mcap", "--out", "fall", cwd=folder)
    result = decmesh("explain", "fall", "--controllers", ".", "--runs", "2", cwd=folder)
    assert "not bit-identical" in result.stderr
    assert "real folder" not in result.stderr
