"""How to start the board of a joint: our firmware, or the program that a scenario names.

Rule 1: a board is a process, whoever wrote it. It is started, watched, killed and plugged alike.
Rule 2: another's program is given files and arguments, and nothing else is asked of it. That it
        ends with its launcher is seen to by the system, where it can (`leash`).
"""

import json
import shutil
import sys
from pathlib import Path

from decmesh.launch import exit_with_parent
from decmesh.scenario.programs import filled
from module_agent.firmware.config import board_file
from protocol.process.credentials import with_credentials
from protocol.process.interpreter import module_command
from protocol.robot.scenario import Scenario
from protocol.wire.access import board_access
from protocol.wire.board_file import encode_board_file
from protocol.wire.wiring import board_session, rig_of

BOARD_FILE, SESSION_FILE = "{}.board.json", "{}.session.json"


class NoProgramError(Exception):
    """A program that a scenario names cannot be started; says which, and why."""


def our_command(module: str, *arguments: str, scenario: Path) -> list[str]:
    """Start a module of ours that takes a scenario and ends when its input ends."""
    return module_command(module, *arguments, "--scenario", str(scenario), "--lifeline")


def board_command(scenario: Scenario, joint: str, *, file: Path) -> list[str]:
    """Give the command that starts the board of a joint; `file` has the resolved scenario.

    For another's program, the board's files are written beside that. Raises OSError, or
    `NoProgramError`.
    """
    named = scenario.rig.commands.get(joint)
    if named is None:
        return our_command("module_agent", joint, scenario=file)
    session = file.with_name(SESSION_FILE.format(joint))
    _write_session(scenario, joint, session)
    told = board_file(scenario, joint, session=str(session))
    place = file.with_name(BOARD_FILE.format(joint))
    place.write_bytes(encode_board_file(told))
    values = {
        "board": str(place),
        "scenario": str(file),
        "joint": joint,
        "rig": told.rig,
        "endpoint": rig_of(scenario).endpoint(0),
        "listen": told.listen,
        "python": sys.executable,
    }
    program, *arguments = filled(named, values)
    found = shutil.which(program)
    if found is None:
        line = f"cannot start the board of {joint}: program {program!r} not found or not executable"
        raise NoProgramError(f"{line}; check board.{joint}.command")
    return [sys.executable, "-I", "-S", exit_with_parent.__file__, found, *arguments]


def _write_session(scenario: Scenario, joint: str, place: Path) -> None:
    """Write how the board of a joint opens its Zenoh session, for its user's eyes alone."""
    rig, number = rig_of(scenario), scenario.joints.index(joint)
    near = scenario.near[number]
    access = board_access(rig.name, joint, [scenario.joints[other] for other in near])
    session = with_credentials(board_session(rig, number, near), rig, access)
    place.touch(mode=0o600)
    place.write_text(json.dumps(session))
