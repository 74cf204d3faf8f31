"""The module files in the folder of a socket's host."""

from decmesh.scenario.inverse_tables import module_table
from decmesh.scenario.schema.units import in_ms
from decmesh.scenario.writing import toml
from protocol.robot.modules import Attach, decode_module
from protocol.robot.scenario import Scenario

USER_MODULE = "module.toml"
"""The file that a socket's host attaches if the scenario schedules no module for it."""


def module_files(scenario: Scenario, socket: int) -> dict[str, bytes]:
    """Return a file for each module that events attach to a socket, in the order of first use."""
    commands = (event.command for event in scenario.events)
    lines = (
        command.module
        for command in commands
        if isinstance(command, Attach) and command.board == socket
    )
    files: dict[str, bytes] = {}
    for number, module in enumerate(map(decode_module, dict.fromkeys(lines)), start=1):
        path = f"modules/{module.name}.toml"
        if path in files:
            path = f"modules/{module.name}-{number}.toml"
        files[path] = toml(module_table(module, in_ms(scenario.run.tick_s))).encode()
    return files
