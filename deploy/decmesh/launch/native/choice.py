"""Choose between the native tick loop and the Python plant. Both give bit-identical results."""

import os

from module_agent.backend import BackendChoice, choice_of_c, choose_backend
from module_agent.firmware.config import board_config
from plant_server.body.native import native_obstacle
from protocol.edits import LOOP_VARIABLE as LOOP_VARIABLE  # noqa: PLC0414 - part of the interface
from protocol.edits import active_edits, edits_text
from protocol.robot.scenario import Scenario

try:
    import decmesh.launch.native.loop_core  # noqa: F401 - only to see whether it loads
except ImportError:
    LOOP_AVAILABLE = False
else:
    LOOP_AVAILABLE = True
"""Whether the C extension was built."""


def loop_obstacle(scenario: Scenario) -> str | None:
    """Return why the native loop cannot run a scenario, whatever its boards' backends."""
    if os.environ.get(LOOP_VARIABLE) == "python":
        return f"{LOOP_VARIABLE}=python is set"
    if not LOOP_AVAILABLE:
        return "the C extension is not built"
    if edits := active_edits():  # Also those of the firmware: step boards use its link model.
        return f"the C code lacks {edits_text(edits)}"
    return _feature_obstacle(scenario) or native_obstacle()


def _feature_obstacle(scenario: Scenario) -> str | None:
    if scenario.realtime is not None:
        return "realtime mode needs processes"
    if emulated := [board.joint for board in scenario.boards if board.mcu is not None]:
        return f"emulated boards at {', '.join(emulated)}"
    if scenario.rig.serial:
        return f"real chips at {', '.join(scenario.rig.serial)}"
    return None


def choose_loop(scenario: Scenario) -> BackendChoice:
    """Return the tick loop of an in-process run with the initial boards, and the reason."""
    if obstacle := loop_obstacle(scenario):
        return BackendChoice("Python", obstacle)
    joints = [scenario.joints[i] for i in scenario.built_in if scenario.boards[i].step is None]
    in_python = [
        joint for joint in joints if choose_backend(board_config(scenario, joint)).backend != "C"
    ]
    if in_python:
        return BackendChoice("Python", f"Python boards at {', '.join(in_python)}")
    return choice_of_c(LOOP_VARIABLE)
