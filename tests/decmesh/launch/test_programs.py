"""Tests of starting built-in boards and external board programs."""

import json
import os
import signal
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.isolation import exit_with_parent
from decmesh.launch.programs import NoProgramError, board_command
from decmesh.scenario.load import load
from module_agent.firmware.config import board_file
from protocol.process.rig_folder import session_file
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.board_file import encode_board_file
from tests.system.rig import alive, eventually


def with_knee_command(*command: str) -> Scenario:
    return load("paper", [f"board.1.command={json.dumps(command)}"])


def test_placeholders_in_a_command_are_substituted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    scenario = with_knee_command(
        "{python}", "--joint={joint}", "{endpoint}", "{listen}", "{board}", "{}"
    )
    command = board_command(scenario, "knee", file=tmp_path / "scenario.json")
    config, session = tmp_path / "knee.board.json", session_file(17700, "knee")
    assert command[-6:] == [
        sys.executable, "--joint=knee", "tcp/127.0.0.1:17700", "tcp/127.0.0.1:17702", str(config),
        "{}",
    ]  # fmt: skip
    assert config.read_bytes() == encode_board_file(
        board_file(scenario, "knee", session=str(session))
    )
    assert stat.S_IMODE(session.stat().st_mode) == 0o600, "it has the run's secret"
    assert json.loads(session.read_text())["listen"]["endpoints"] == ["tcp/127.0.0.1:17702"]


def test_board_command_does_not_affect_the_digest() -> None:
    """The digest and run ID are unchanged, so boards and plant need not agree on the command."""
    assert with_knee_command("./knee").digest == load("paper").digest


def test_board_file_round_trips_bit_identically() -> None:
    scenario = load("storm")
    for joint in scenario.joints:
        config = board_file(scenario, joint)
        decoded = json.loads(encode_board_file(config))
        gains = scenario.boards[config.board].servo
        assert (decoded["kp_nm_rad"], decoded["kd_nm_s_rad"]) == (
            gains.kp_nm_rad,
            gains.kd_nm_s_rad,
        )
        assert len(decoded["link_faults"]) == 10 * len(decoded["neighbours"])
        assert tuple(decoded["link_faults"]) == config.link_faults


def test_missing_program_is_named_in_the_error(tmp_path: Path) -> None:
    with pytest.raises(NoProgramError, match=r"knee.*'./nothing'.*command"):
        board_command(with_knee_command("./nothing"), "knee", file=tmp_path / "scenario.json")


def test_unknown_placeholder_is_an_error() -> None:
    with pytest.raises(ScenarioError, match=r"board.1.command: .*\{bord\}"):
        with_knee_command("./knee", "{bord}")


def test_here_placeholder_is_the_scenario_folder(tmp_path: Path) -> None:
    file = tmp_path / "mine.toml"
    text = Path("deploy/decmesh/scenarios/paper.toml").read_text(encoding="utf-8")
    first = text.index("[[board]]") + len("[[board]]\n")
    file.write_text(f'{text[:first]}command = ["{{here}}/ankle"]\n{text[first:]}')
    assert load(str(file)).rig.commands == {"ankle": (f"{tmp_path.resolve()}/ankle",)}


@pytest.mark.skipif(sys.platform != "linux", reason="the system has no such signal")
def test_external_program_exits_with_its_parent() -> None:
    """This holds even if the parent is killed, and needs no cooperation from the program."""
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
