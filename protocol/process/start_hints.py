"""Hints on how to start a board."""

import os

BOARD_COMMAND = "DECMESH_BOARD_COMMAND"
"""Environment variable of a deployed plant; `{joint}` in its value stands for the joint."""
AWAITS_PLANT, AWAITS_BOARDS = "waiting for the plant of rig", "enrolled; waiting for"
"""The beginnings of a board's reports of a wait, by which a launcher recognises them."""
JSON_PROGRAM_HINT = (
    "a board's command must speak the wire protocol, and a JSON program needs"
    ' controller = "program:Program" with params.command instead'
)


def deployed_board_command(joint: str) -> str | None:
    """Return the command that starts a joint's board; None if this plant was not deployed."""
    return os.environ.get(BOARD_COMMAND, "").replace("{joint}", joint) or None
