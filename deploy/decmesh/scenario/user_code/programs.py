"""The `command` key of an external board, and its placeholders.

Placeholders such as `{board}` stand for values that are known only when the program starts.
`decmesh.launch.programs` substitutes them.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

HERE = "{here}"
PLACEHOLDERS = {
    "board": "path of the board configuration (chapter 17 of the wire specification)",
    "scenario": "path of the resolved scenario, a JSON file",
    "joint": "the joint that the board drives",
    "rig": "the rig name used in Zenoh keys",
    "endpoint": "the plant's endpoint, e.g. tcp/127.0.0.1:17700",
    "listen": "the endpoint on which the board should listen",
    "python": "the Python interpreter that runs decmesh, with eclipse-zenoh installed",
    "here": "folder of the scenario file that names the command",
}
"""The description of each placeholder, by name."""
_PLACEHOLDER = re.compile(r"\{([a-z]+)\}")


def fill_placeholders(argv: Iterable[str], values: dict[str, str]) -> list[str]:
    """Return the command with its placeholders replaced by `values`."""
    return [_PLACEHOLDER.sub(lambda match: values[match[1]], argument) for argument in argv]


def resolve_here(tree: dict[str, Any], folder: Path) -> None:
    """Replace `{here}` in place, before the file is merged into one that extends it."""
    boards = tree.get("board")
    for board in boards if isinstance(boards, list) else []:
        command = board.get("command") if isinstance(board, dict) else None
        if isinstance(command, list):
            here = str(folder.resolve())
            board["command"] = [
                argument.replace(HERE, here) if isinstance(argument, str) else argument
                for argument in command
            ]


def validate_command(argv: list[str]) -> list[str]:
    """Return the command unchanged. Raises ValueError if it has an unknown placeholder."""
    for argument in argv:
        for name in _PLACEHOLDER.findall(argument):
            if name not in PLACEHOLDERS:
                choices = ", ".join(f"{{{placeholder}}}" for placeholder in PLACEHOLDERS)
                raise ValueError(f"unknown placeholder {{{name}}}; choose from {choices}")
    return argv
