"""A planted bug: one part of an assembled board, or of the plant, that does one thing wrong.

Each is a function with a name that says what is wrong. It is given what it spoils, and puts a
wrapper around one method of one part, or another part in its place; the product's code stays as it
is. `python -m tests.sim --planted` shows that the laws find every one of them.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from decmesh.launch.twin import Twin
from module_agent.firmware.board import Board
from module_agent.firmware.frame_writer import Statement
from plant_server.session.lockstep import Lockstep
from protocol.robot.scenario import Scenario

Method = Callable[..., Any]


class Bug(NamedTuple):
    """What is wrong, and where."""

    name: str
    spoil_board: Callable[[Board], None] | None = None
    """Of one joint, with each of its incarnations; None: boards are as they should be."""
    spoil_plant: Callable[[Lockstep], None] | None = None
    quorum: bool = False
    """Whether it is planted in seeds with a quorum election, or in the others."""
    bus: bool = False
    """Whether it is planted only in seeds with a bus."""


class SpoiledTwin(Twin):
    """A twin in which the board of one joint, or the plant, has a bug."""

    def __init__(self, scenario: Scenario, bug: Bug, *, joint: int) -> None:
        super().__init__(scenario, empty=True)
        self._bug, self._joint = bug, joint
        if bug.spoil_plant is not None:
            bug.spoil_plant(self.lockstep)
        for board in range(len(scenario.joints)):
            self.plug(board)

    def boot(self, board: int) -> Board:
        """Switch on a board, and spoil it if it is the one."""
        firmware = super().boot(board)
        if self._bug.spoil_board is not None and board == self._joint:
            self._bug.spoil_board(firmware)
        return firmware


def around(part: object, name: str, spoiled: Callable[[Method], Method]) -> None:
    """Put a wrapper around a method of a part."""
    setattr(part, name, spoiled(getattr(part, name)))


def say(board: Board, spoiled: Callable[[Statement], Statement]) -> None:
    """Have a board tell the plant something else."""

    def spoil(to_plant: Method) -> Method:
        return lambda tick, now, **rest: to_plant(tick, spoiled(now), **rest)

    around(board.writer, "to_plant", spoil)
