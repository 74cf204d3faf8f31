"""Choose between the native tick loop and the Python plant. Both give bit-identical results."""

from module_agent.backend import BackendChoice, choice_of_c, choose_backend
from module_agent.firmware.config import board_config
from plant_server.native.obstacle import LOOP_AVAILABLE as LOOP_AVAILABLE  # noqa: PLC0414
from plant_server.native.obstacle import loop_obstacle
from protocol.edits import LOOP_VARIABLE as LOOP_VARIABLE  # noqa: PLC0414 - part of the interface
from protocol.robot.scenario import Scenario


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
