"""Boards of 0.5.0 and 0.9.0 join a robot that states rules which they cannot read."""

import json
import sys
from pathlib import Path

import pytest

from decmesh.cli.programs import board
from decmesh.conformance.declaration import for_program
from decmesh.conformance.harness import run_script
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.launch import waiting
from decmesh.launch.programs import earlier_scenario
from decmesh.scenario.load import load
from protocol.process.rig_folder import shared_scenario
from protocol.robot.scenario import canonical

MODE = "failsafe.mode=fail-operational"
SECOND, THIRD = [MODE, "failsafe.rules=2"], [MODE, "failsafe.rules=3"]
EARLIER_BOARD = """
import json, os, sys
joint, scenario = sys.argv[1:]
with open(scenario) as file:
    if json.load(file)["failsafe"].get("rules", 2) >= 3:
        sys.exit("failsafe.rules: 3 is not a valid choice")
os.execv(sys.executable, [sys.executable, "-m", "module_agent", joint, "--scenario", scenario])
"""
FOURTH = [MODE, "failsafe.rules=4"]
BOARDS = {2: EARLIER_BOARD, 3: EARLIER_BOARD.replace("3", "4")}
"""By the newest version that they read."""


def program(folder, source=EARLIER_BOARD):
    (folder / "board.py").write_text(source, encoding="utf-8")
    return [sys.executable, str(folder / "board.py"), "{joint}", "{scenario}"]


@pytest.mark.parametrize("name", ["paper", "biped"])
def test_only_the_key_that_earlier_releases_read_names_version_2(name, monkeypatch, tmp_path):
    started = []
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    monkeypatch.setattr("decmesh.cli.programs.become", lambda _, words: started.extend(words))
    with shared_scenario(load(name, THIRD), by_hand=True) as entry:
        _, file = entry["board_options"]
        assert Path(file).read_bytes() == canonical(load(name, SECOND))
        entry.update(host="127.0.0.1", base_port=1, scenario=name)
        monkeypatch.setattr(waiting, "wait_for_plant", lambda *_: entry)
        board("hip")
        assert Path(started[-1]).read_bytes() == canonical(load(name, THIRD))


def test_each_key_of_a_rig_file_names_its_version(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    keys = {"board_options": SECOND, "third_rules_options": THIRD, "fourth_rules_options": FOURTH}
    with shared_scenario(load("chain", FOURTH), by_hand=True) as entry:
        for key, settings in keys.items():
            assert Path(entry[key][1]).read_bytes() == canonical(load("chain", settings))


def test_only_a_program_that_reads_version_3_has_an_earlier_scenario():
    def earlier(name, settings, key, *words):
        scenario = load(name, [*settings, f"{key}.command={json.dumps(['board', *words])}"])
        return earlier_scenario(scenario, key.split(".")[-1], 2)

    assert earlier("paper", SECOND, "board.hip", "{scenario}") is None
    assert earlier("paper", THIRD, "board.hip", "{board}") is None
    planar = earlier("paper", THIRD, "board.hip", "--scenario={scenario}")
    assert planar.digest == load("paper", SECOND).digest
    legs = earlier("biped", THIRD, "body.board.left_hip", "{scenario}")
    assert canonical(legs) == canonical(load("biped", SECOND))


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize(("stated", "rules"), [(THIRD, 2), (FOURTH, 2), (FOURTH, 3)])
def test_conform_tests_it_with_its_newest_version(tmp_path, stated, rules):
    words = program(tmp_path, BOARDS[rules])
    robot = ScriptedRobot("paper", stated, "hip")
    chosen = for_program(robot, lambda script: run_script(script, words, tmp_path))
    assert chosen.full_scenario.failsafe.rules == rules
