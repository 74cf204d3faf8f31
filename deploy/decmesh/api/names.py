"""The public names of the `decmesh` package."""

from decmesh.acceptance.results import TestResult
from decmesh.api.measure_consensus import measure_consensus
from decmesh.api.result import Result
from decmesh.api.robot import Robot
from decmesh.api.run import load, run
from decmesh.api.scenario import EditableScenario as Scenario
from decmesh.api.stress import stress
from decmesh.api.study import study
from decmesh.api.table import Table
from decmesh.api.test import test
from decmesh.failure import FailedError
from decmesh.tolerance.searches.results import StressResult
from protocol.robot.events import EventError
from protocol.robot.scenario import ScenarioError

__all__ = [
    "EventError",
    "FailedError",
    "Result",
    "Robot",
    "Scenario",
    "ScenarioError",
    "StressResult",
    "Table",
    "TestResult",
    "load",
    "measure_consensus",
    "run",
    "stress",
    "study",
    "test",
]
