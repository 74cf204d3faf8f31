"""The rejection of a robot with two legs by the commands that need a planar one."""

from protocol.robot.biped_conflicts import TO_ONE_LEG
from protocol.robot.scenario import Scenario, ScenarioError


def planar(scenario: Scenario, feature: str) -> Scenario:
    """Return a scenario with one leg. Raises `ScenarioError` for one with two."""
    if scenario.has_two_legs:
        raise ScenarioError(
            f"{scenario.name}: {feature} is not supported with two legs; {TO_ONE_LEG}"
        )
    return scenario
