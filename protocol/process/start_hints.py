"""The command that starts a deployed board, for the plant's hints to its user."""

import os

BOARD_COMMAND = "DECMESH_BOARD_COMMAND"
"""Environment variable of a deployed plant; `{joint}` in its value stands for the joint."""


def deployed_board_command(joint: str) -> str | None:
    """Return the command that starts a joint's board; None if this plant was not deployed."""
    return os.environ.get(BOARD_COMMAND, "").replace("{joint}", joint) or None
