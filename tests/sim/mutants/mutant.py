"""Mutants: an assembled board, or the plant, with one deliberate fault in one component.

Each mutant is a function whose name describes the fault. It takes the board or the `Lockstep`, and
wraps one method or replaces one component; the product's source is unchanged. `python -m tests.sim
--planted` shows that the invariants detect every mutant.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from decmesh.launch.twin import Twin
from module_agent.firmware.board import Board
from module_agent.firmware.links.frame_writer import TickOutput
from plant_server.session.lockstep import Lockstep
from protocol.robot.scenario import Scenario

Method = Callable[..., Any]


class Mutant(NamedTuple):
    """A mutant, and the seeds that it applies to."""

    name: str
    mutate_board: Callable[[Board], None] | None = None
    """Applied to every incarnation of one joint's board. None leaves the boards unchanged."""
    mutate_plant: Callable[[Lockstep], None] | None = None
    quorum: bool = False
    """Whether it applies to the seeds with a quorum election, or to the others."""
    bus: bool = False
    """Whether it applies only to seeds with a bus."""


class MutatedTwin(Twin):
    """An in-process run in which one joint's board, or the plant, is mutated."""

    def __init__(self, scenario: Scenario, mutant: Mutant, *, joint: int) -> None:
        super().__init__(scenario, empty=True)
        self._mutant, self._joint = mutant, joint
        if mutant.mutate_plant is not None:
            mutant.mutate_plant(self.lockstep)
        for board in range(len(scenario.joints)):
            self.plug(board)

    def boot(self, board: int) -> Board:
        """Build a board, and mutate it if it belongs to the selected joint."""
        firmware = super().boot(board)
        if self._mutant.mutate_board is not None and board == self._joint:
            self._mutant.mutate_board(firmware)
        return firmware


def wrap_method(component: object, name: str, wrap: Callable[[Method], Method]) -> None:
    """Replace the method `name` of a component with `wrap(method)`."""
    setattr(component, name, wrap(getattr(component, name)))


def modify_statement(board: Board, modify: Callable[[TickOutput], TickOutput]) -> None:
    """Make a board send a modified statement to the plant."""

    def wrap(to_plant: Method) -> Method:
        return lambda tick, statement, **rest: to_plant(tick, modify(statement), **rest)

    wrap_method(board.writer, "to_plant", wrap)
