"""A saved scenario runs the files of its original, wherever it lies and is run from."""

import json
import os
import random
import shutil
import tomllib
from contextlib import chdir
from pathlib import Path

import pytest

import decmesh
from decmesh.cli.explain import explain
from decmesh.launch.processes import SCENARIO
from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import INSPECT
from decmesh.scenario.writing import inline
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.plans.subject import Subject
from protocol.robot.scenario import ScenarioError, canonical
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

PYTHON = """class Servo:
    def __init__(self, config): pass
    def torque_nm(self, seen): return {}
"""
LAW = """#include "decmesh_servo.h"
#include "gain.h"
float offset(void);
float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {{
  return GAIN + offset() + {};
}}
"""
STEP = """#include "decmesh.h"
#include "gain.h"
float offset(void);
void decmesh_step(const decmesh_config *c, const decmesh_inputs *in, decmesh_outputs *out) {{
  out->torque_nm = GAIN + offset() + {};
}}
"""
HEAD = """controls = "link-orientation"
link = {{ name = "head", mass_kg = {}, length_m = 0.2, com_m = 0.1 }}
"""
START = 'extends = "paper"\nrun.duration_s = 0.03\nrequire = ["energy_j < 0"]\n'
JOINTS = ("ankle", "knee", "hip")
FOLDERS = (".", "code", "two words/deep", "../shared")


def write(file: Path, text: str) -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    return file


def c_board(home: Path, kind: str, value: int, libraries: str = "lib") -> dict:
    """Write sources whose names all joints share, and return the board's keys."""
    write(home / "servo.c", (LAW if kind == "law" else STEP).format(value))
    write(home / libraries / "gain.h", f"#define GAIN {value}")
    write(home / libraries / "offset.c", f"float offset(void) {{ return {value}; }}")
    further = [f"{home}/{libraries}/offset.c"]
    keys = {"include_dirs": [f"{home}/{libraries}"]}
    if kind == "law":
        return keys | {"controller": f"{home}/servo.c:torque_nm", "source": further}
    return keys | {"source": [f"{home}/servo.c", *further]}


def write_robot(boards: dict[str, dict], rest: str = "") -> None:
    tables = "".join(f"board.{joint} = {inline(keys)}\n" for joint, keys in boards.items())
    write(Path("robot.toml"), START + tables + rest)


def write_project(rng: random.Random, kinds: tuple[str, ...], work: Path) -> None:
    """Write `robot.toml` in the current folder. Searched files are beside it or in `work`."""
    boards = {}
    for value, (joint, kind) in enumerate(zip(JOINTS, kinds, strict=True), 1):
        if kind == "python":
            module = rng.choice([f"{joint}_law", f"laws_{joint}.servo"])
            file = rng.choice([Path(), work]) / f"{module.replace('.', '/')}.py"
            write(file, PYTHON.format(value))
            boards[joint] = {"controller": f"{module}:Servo"}
        else:
            home = Path(rng.choice(FOLDERS), joint)
            boards[joint] = c_board(home, kind, value, rng.choice(["lib", f"../{joint}-lib"]))
    write(rng.choice([Path(), work]) / "push.csv", "time_s,force\n0,0\n0.01,40\n0.02,0\n")
    stimulus = {"kind": "file", "file": "push.csv"}
    events = [
        {"at_s": 0.0, "do": "wrench", "segment": "trunk", "forward_n": 1, "stimulus": stimulus}
    ]
    rest = ""
    if "step" not in kinds:
        write(rng.choice([Path(), work]) / "head.toml", HEAD.format(4))
        events.append({"at_s": 0.01, "do": "plug", "joint": "neck", "module": "head.toml"})
        write(Path("logs/wifi.csv"), "time_s,delay_ms\n0,1\n0.01,2\n0.02,1\n")
        rest = 'election.rounds = 3\nsocket = [{name = "neck", segment = "trunk"}]\n'
        rest += 'link = [{link = "all", trace = "logs/wifi.csv"}]\n'
    write_robot(boards, f"{rest}event = {inline(events)}\n")


def write_decoys(folder: Path) -> None:
    """Write other files under the names that a project searches for."""
    for joint in JOINTS:
        write(folder / f"{joint}_law.py", PYTHON.format(9))
        write(folder / f"laws_{joint}/servo.py", PYTHON.format(9))
    write(folder / "servo.c", LAW.format(9))
    write(folder / "head.toml", HEAD.format(9))
    write(folder / "push.csv", "time_s,force\n0,0\n0.01,-90\n0.02,0\n")


def record(robot: str | Path, run: Path) -> None:
    """Write a run folder as `decmesh run` does, with the launched scenario."""
    decmesh.run(robot).save(run)
    (run / SCENARIO).write_bytes(canonical(load(str(robot))))


def state(file: str | Path) -> str:
    return simulated(load(str(file), [], lambda _source: False)).state_sha256


@pytest.mark.filterwarnings("ignore:(trace wifi.csv|wrench at 0 s)")
@pytest.mark.parametrize("seed", range(3))
def test_each_saved_scenario_repeats_its_original_and_runs_a_repair(seed, tmp_path):
    rng = random.Random(seed)
    project, work = tmp_path / "all/project", tmp_path / rng.choice(["all/project", "work"])
    kinds = [("python",) * 3, ("law", "law", "python"), ("step",) * 3]
    for folder in (project, work, tmp_path / "real/deeper"):
        folder.mkdir(parents=True, exist_ok=True)
    (tmp_path / "link").symlink_to("real/deeper")
    with chdir(project):
        write_project(rng, kinds[seed % len(kinds)], work)
    out = tmp_path / rng.choice(["all/project/runs/out", "out", "link/out"])
    write_decoys(out)
    write_decoys(tmp_path / "elsewhere")
    with chdir(work):
        robot, folder = os.path.relpath(project / "robot.toml"), Path(os.path.relpath(out))
        record(robot, tmp_path / "run")
        write(out / "saved.toml", saved_scenario(tmp_path / "run", folder).text)
        subject = Subject(prepare(robot, [], INSPECT).written, 0.01)
        write(out / "finding.toml", subject.file_text(Plan(), folder))
        decmesh.Scenario(robot).save(folder / "script.toml")
        whole = decmesh.Scenario(robot)
        del whole.tables["description"]  # Its file cannot extend the original.
        whole.save(folder / "whole.toml")
    assert str(tmp_path).encode() not in (tmp_path / "run/run.mcap").read_bytes()
    states = set()
    for _ in ("original", "repaired"):
        with chdir(work):
            states.add(expected := state(robot))
        with chdir(tmp_path / "elsewhere"):
            for name in ("saved", "finding", "script", "whole"):
                assert state(out / f"{name}.toml") == expected, name
        for file in (*(tmp_path / "all").rglob("*"), *(tmp_path / "work").rglob("*")):
            if file.suffix in (".py", ".h") and not file.is_relative_to(out):
                file.write_text(file.read_text().replace(" 2", " 2.5"))
    assert len(states) == 2


@pytest.fixture
def project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")


@pytest.mark.usefixtures("project")
def test_explain_names_the_files_of_the_run_and_not_their_copies(tmp_path, capsys):
    write(Path("laws/ankle_law.py"), PYTHON.format(1))
    boards = {joint: c_board(Path(joint), "law", 2) for joint in ("knee", "hip")}
    write_robot(boards | {"ankle": {"controller": "laws/ankle_law:Servo"}})
    record("robot.toml", tmp_path / "run")
    shutil.copytree("knee", "backup")
    explain(tmp_path / "run", Path(), as_json=True)
    file = json.loads(capsys.readouterr().out)["file"]
    ankle, knee, hip = tomllib.loads(Path(file).read_text())["board"]
    assert ankle["controller"] == "../project/laws/ankle_law:Servo"
    assert knee["controller"] == "../project/knee/servo.c:torque_nm"
    assert hip["include_dirs"] == ["../project/hip/lib"]
    expected = state("robot.toml")
    with chdir(tmp_path):
        assert state(file) == expected


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("kind", "values"), [("law", (1, 2)), ("law", (2, 2)), ("step", (1, 2, 3))]
)
def test_a_recording_alone_reports_a_clash_and_keeps_the_files_apart(kind, values, tmp_path):
    pairs = zip(JOINTS, values, strict=False)
    write_robot({joint: c_board(Path(joint), kind, value) for joint, value in pairs})
    record("robot.toml", tmp_path / "run")
    (tmp_path / "run" / SCENARIO).unlink()
    saved = saved_scenario(tmp_path / "run", Path())
    assert "different files with the same name, servo.c" in saved.needs[0]
    assert any(line.endswith("as ankle/servo.c") for line in saved.needs)
    assert state(write(Path("saved.toml"), saved.text)) == saved.state_sha256


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("defines", [{}, {"UNUSED": 1}], ids=["one-build", "two-builds"])
def test_one_file_on_two_joints_keeps_its_name(defines, tmp_path):
    keys = c_board(Path(), "law", 1)
    write_robot({"knee": keys, "hip": keys | {"defines": defines}})
    record("robot.toml", tmp_path / "run")
    (tmp_path / "run" / SCENARIO).unlink()
    saved = saved_scenario(tmp_path / "run", Path())
    assert ("if these were different files" in saved.needs[0]) == bool(defines)
    assert state(write(Path("saved.toml"), saved.text)) == saved.state_sha256


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("hip", "error"),
    [
        ("b/law:Servo", "would be both"),
        ("law:Servo", "would be both"),
        ("c/law:Servo", "law.py not found in .*c; correct the folder"),
        ("a/law.py:Servo", "invalid class reference"),
    ],
)
def test_the_folder_of_a_class_is_never_ignored(hip, error):
    for folder in (".", "a", "b"):
        write(Path(folder, "law.py"), PYTHON.format(1))
    write_robot({"knee": {"controller": "a/law:Servo"}, "hip": {"controller": hip}})
    with pytest.raises(ScenarioError, match=error):
        load("robot.toml")


@pytest.mark.usefixtures("project")
def test_a_saved_class_object_keeps_its_file(monkeypatch):
    file = write(Path("laws/saved_object.py"), PYTHON.format(1)).resolve()
    write(Path("saved_object.py"), PYTHON.format(9))
    monkeypatch.syspath_prepend(file.parent)
    decmesh.Scenario("paper", {"controller": __import__("saved_object").Servo}).save("saved.toml")
    assert load("saved.toml").rig.sources == {"saved_object": str(file)}
