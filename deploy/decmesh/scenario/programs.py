"""Boards that are other people's programs: how a scenario names them, and what it may ask for.

`{board}` and the like in an argument stand for what is known only when the program is started; they
are filled in by `decmesh.launch.programs`.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

HERE = "{here}"
PLACES = {
    "board": "path of the board configuration (chapter 17 of the wire specification)",
    "scenario": "path of the resolved scenario, a JSON file",
    "joint": "the joint that the board drives",
    "rig": "the rig name used in Zenoh keys",
    "endpoint": "the plant's endpoint, e.g. tcp/127.0.0.1:17700",
    "listen": "the endpoint on which the board should listen",
    "python": "the Python interpreter that runs decmesh, with eclipse-zenoh installed",
    "here": "folder of the scenario file that names the command",
}
"""What can stand in braces, and what for."""
_PLACE = re.compile(r"\{([a-z]+)\}")


def filled(words: Iterable[str], values: dict[str, str]) -> list[str]:
    """Give a command with what its places stand for."""
    return [_PLACE.sub(lambda place: values[place[1]], word) for word in words]


def settle(tree: dict[str, Any], folder: Path) -> None:
    """Fill in where a scenario file is, while that is known: another one may extend it."""
    boards = tree.get("board")
    for board in boards if isinstance(boards, list) else []:
        command = board.get("command") if isinstance(board, dict) else None
        if isinstance(command, list):
            here = str(folder.resolve())
            board["command"] = [
                word.replace(HERE, here) if isinstance(word, str) else word for word in command
            ]


def checked(words: list[str]) -> list[str]:
    """Give a command back if all that stands in its braces is known. Raises ValueError."""
    for word in words:
        for name in _PLACE.findall(word):
            if name not in PLACES:
                known = ", ".join(f"{{{place}}}" for place in PLACES)
                raise ValueError(f"unknown placeholder {{{name}}}; choose from {known}")
    return words
