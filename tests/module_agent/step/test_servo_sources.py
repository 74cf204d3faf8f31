"""A control law in C with further sources."""

from pathlib import Path

import pytest

import decmesh
from decmesh.recording.replay.custom import RecordedParts, permitted_files
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.scenario.inverse_tables import scenario_tables
from decmesh.scenario.load import load
from decmesh.scenario.writing import toml
from decmesh.sweep.runner import journal_key
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_emulator
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

HEADER = '#include "decmesh_servo.h"\n'
SIGNATURE = "float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen)"
FILES = {
    "law/servo.c": f"{HEADER}float gain(void), half(float);\n"
    f"{SIGNATURE} {{ (void)config, (void)seen; return half(gain()); }}",
    "lib/gain.c": HEADER + "float gain(void) { return 3; }",
    "half.cpp": HEADER + 'extern "C" float half(float x) { return x / 2; }',
    "robot.toml": 'extends = "paper"\nrun.duration_s = 0.03\n[board.knee]\n'
    'controller = "law/servo.c:torque_nm"\nsource = ["lib", "half.cpp"]',
}


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(f"{text}\n")


def run(**keys):
    return decmesh.run("robot.toml", set={f"board.knee.{key}": keys[key] for key in keys})


@pytest.mark.parametrize(
    "keys", [{}, pytest.param({"mcu.core": "cortex-m4f"}, marks=needs_emulator)]
)
def test_c_and_cxx_are_linked_and_replayed(keys, tmp_path):
    result = run(**keys)
    source = RecordSource(result.save(tmp_path / "run"))
    head = next(source.chunks()).records
    parts = RecordedParts(head, permitted_files(head.scenario, tmp_path))
    replayed = verify(source, parts)
    assert (replayed.mismatches, replayed.not_executed) == ([], [])


def test_an_edit_of_a_further_source_is_a_new_run():
    before = load("robot.toml")
    key = journal_key(before)
    Path("lib/gain.c").write_text("float gain(void) { return 4; }\n")
    assert journal_key(load("robot.toml")) != key


def test_the_tables_of_a_scenario_keep_the_further_sources():
    original = load("robot.toml")
    Path("saved.toml").write_text(toml(scenario_tables(original)))
    assert load("saved.toml").boards == original.boards


@pytest.mark.parametrize(
    ("source", "error"),
    [
        ("half.cpp", r"undefined reference to `gain'; list the file .* source = \["),
        ("absent.c", r"knee\.source: .*absent\.c does not exist"),
        ("chip.ld", r"knee\.source: .*chip\.ld replaces the whole firmware"),
    ],
)
def test_an_error_gives_the_fix(source, error):
    Path("chip.ld").touch()
    with pytest.raises(ScenarioError, match=error):
        run(source=source)
