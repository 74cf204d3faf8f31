"""The public names of the `decmesh` package."""

from deploy.failure import FailedError
from deploy.scripting.result import Result
from deploy.scripting.robot import Robot
from deploy.scripting.run import load, run
from deploy.scripting.scenario import EditableScenario as Scenario
from protocol.robot.events import EventError
from protocol.robot.scenario import ScenarioError

__all__ = [
    "EventError",
    "FailedError",
    "Result",
    "Robot",
    "Scenario",
    "ScenarioError",
    "load",
    "run",
]
