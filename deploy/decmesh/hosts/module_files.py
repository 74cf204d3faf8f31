"""The module files in the folder of a socket's host."""

from decmesh.scenario.inverse_tables import module_table
from decmesh.scenario.schema.units import in_ms
from decmesh.scenario.writing import toml
from protocol.robot.occupancy import deployed_module_paths
from protocol.robot.scenario import Scenario

USER_MODULE = "module.toml"
"""The file that a socket's host attaches if the scenario schedules no module for it."""


def module_files(scenario: Scenario, socket: int) -> dict[str, bytes]:
    """Return a file for each module that events attach to a socket, in the order of first use."""
    return {
        path: toml(module_table(module, in_ms(scenario.run.tick_s))).encode()
        for module, path in deployed_module_paths(scenario, socket).items()
    }
