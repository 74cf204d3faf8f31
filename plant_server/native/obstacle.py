"""The conditions under which the native tick loop can replace the Python plant."""

import os

from plant_server.body.native import native_obstacle
from protocol.edits import LOOP_VARIABLE, edits_text, robot_edits
from protocol.robot.scenario import Scenario

try:
    import plant_server.native.loop_core  # noqa: F401 - only to see whether it loads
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
    if edits := robot_edits():  # Also those of the firmware: step boards use its link model.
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
