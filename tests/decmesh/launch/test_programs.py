"""How boards are started: ours, and other people's programs."""

import json
import os
import signal
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.launch import exit_with_parent
from decmesh.launch.programs import NoProgramError, board_command
from decmesh.scenario.load import load
from module_agent.firmware.config import board_file
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.board_file import encode_board_file
from tests.system.rig import alive, eventually


def named(*command: str) -> Scenario:
    return load("paper", [f"board.1.command={json.dumps(command)}"])


def test_a_program_is_given_what_its_places_stand_for(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    scenario = named("{python}", "--joint={joint}", "{endpoint}", "{listen}", "{board}", "{}")
    command = board_command(scenario, "knee", file=tmp_path / "scenario.json")
    told, session = tmp_path / "knee.board.json", tmp_path / "knee.session.json"
    assert command[-6:] == [
        sys.executable, "--joint=knee", "tcp/127.0.0.1:17700", "tcp/127.0.0.1:17702", str(told),
        "{}",
    ]  # fmt: skip
    assert told.read_bytes() == encode_board_file(
        board_file(scenario, "knee", session=str(session))
    )
    assert stat.S_IMODE(session.stat().st_mode) == 0o600, "it has the run's secret"
    assert json.loads(session.read_text())["listen"]["endpoints"] == ["tcp/127.0.0.1:17702"]


def test_who_drives_a_joint_is_not_what_the_robot_is() -> None:
    """Digest and name of the run are the same, so boards and plant need not agree on it."""
    assert named("./knee").digest == load("paper").digest


def test_a_board_file_reads_back_to_the_bit() -> None:
    scenario = load("storm")
    for joint in scenario.joints:
        told = board_file(scenario, joint)
        read = json.loads(encode_board_file(told))
        gains = scenario.boards[told.board].servo
        assert (read["kp_nm_rad"], read["kd_nm_s_rad"]) == (gains.kp_nm_rad, gains.kd_nm_s_rad)
        assert len(read["link_faults"]) == 10 * len(read["neighbours"])
        assert tuple(read["link_faults"]) == told.link_faults


def test_a_program_that_is_not_there_is_named(tmp_path: Path) -> None:
    with pytest.raises(NoProgramError, match=r"knee.*'./nothing'.*command"):
        board_command(named("./nothing"), "knee", file=tmp_path / "scenario.json")


def test_a_place_that_stands_for_nothing_is_a_mistake() -> None:
    with pytest.raises(ScenarioError, match=r"board.1.command: .*\{bord\}"):
        named("./knee", "{bord}")


def test_a_scenario_names_programs_beside_itself(tmp_path: Path) -> None:
    file = tmp_path / "mine.toml"
    text = Path("deploy/decmesh/scenarios/paper.toml").read_text(encoding="utf-8")
    first = text.index("[[board]]") + len("[[board]]\n")
    file.write_text(f'{text[:first]}command = ["{{here}}/ankle"]\n{text[first:]}')
    assert load(str(file)).rig.commands == {"ankle": (f"{tmp_path.resolve()}/ankle",)}


@pytest.mark.skipif(sys.platform != "linux", reason="the system has no such signal")
def test_another_program_ends_with_who_started_it() -> None:
    """However that ends; the program need not know of it."""
    code = f"""import subprocess, sys, time
child = subprocess.Popen([sys.executable, {exit_with_parent.__file__!r}, "/bin/sleep", "600"])
print(child.pid, flush=True)
time.sleep(600)"""
    with subprocess.Popen(
        [sys.executable, "-c", code], stdout=subprocess.PIPE, text=True
    ) as parent:
        assert parent.stdout is not None
        child = int(parent.stdout.readline())
        eventually(lambda: Path(f"/proc/{child}/comm").read_text() == "sleep\n")
        os.kill(parent.pid, signal.SIGKILL)
    eventually(lambda: not alive(child))
