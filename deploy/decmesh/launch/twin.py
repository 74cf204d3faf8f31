"""The twin: the same boards and the same plant in one process, exchanging the same bytes.

A board cannot tell whether its frames came over Zenoh or from here, so the trajectory is the same
to the bit, and a run can be studied in a debugger.
"""

import gc
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Generic, Protocol, TypeVar

from decmesh.launch.twin_reports import TwinReports
from module_agent.assembly import EXECUTED, CustomParts, assemble, build_board
from module_agent.custom import sandbox
from module_agent.firmware.board import Board
from module_agent.firmware.config import BoardConfig, board_config
from module_agent.firmware.firmware import Actuation, Firmware
from plant_server.session.config import plant_config
from plant_server.session.lockstep import Lockstep
from plant_server.session.plant import Plant
from plant_server.session.record import Outcome, TickRecord
from protocol.robot.events import Plug, Unplug, Why
from protocol.robot.scenario import Scenario, run_id
from protocol.wire.frames import Observation, Report, decode_report

F = TypeVar("F", bound=Firmware)
F_co = TypeVar("F_co", bound=Firmware, covariant=True)


class BoardFactory(Protocol[F_co]):
    """Builds a board: `assemble` for inspectable Python boards, `build_board` to prefer C."""

    def __call__(
        self, config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts
    ) -> F_co:
        """Build one incarnation of a board."""
        ...


class Twin(Generic[F]):
    """One robot in one process.

    `tick` and `run` play it as it is. A replay, or whoever disturbs it, plays the same steps with
    others in between: `boundary`, `lockstep.open`, `take`, `pass_on`, `lockstep.close`.
    """

    def __init__(
        self,
        scenario: Scenario,
        factory: BoardFactory[F] = assemble,  # type: ignore[assignment]  # F is then Board.
        *,
        empty: bool = False,
        custom: CustomParts = EXECUTED,
    ) -> None:
        """Plug in a board for every joint; for none if it is to be `empty`.

        Raises `ScenarioError` when a controller's file is not the one that the scenario means.
        """
        self.scenario = scenario
        self._factory = partial(factory, custom=custom)
        self._configs = [board_config(scenario, joint) for joint in scenario.joints]
        for config in self._configs if custom is EXECUTED else ():
            sandbox.check(config)
        self.lockstep = Lockstep(Plant(plant_config(scenario), run_id=run_id(scenario.digest)))
        self.boards: list[F | None] = [None] * len(scenario.joints)
        self._incarnations = [0] * len(scenario.joints)
        near = scenario.near
        self._cables = [
            [(place, other, near[other].index(board)) for place, other in enumerate(others)]
            for board, others in enumerate(near)
        ]
        """Of each board and each of its links: its number here, the neighbour, its number there."""
        self.thinking = 0
        """The board that was asked last, for whoever wonders who does not come back."""
        if not empty:
            for board in scenario.built_in:
                self.plug(board)

    def run(self) -> Iterator[TickRecord]:
        """Play ticks, warm-up included, until the run is over."""
        with no_collector():
            while not self.lockstep.plant.over:
                yield self.tick()

    def tick(self) -> TickRecord:
        """Play one tick of all processes, in an order that no board can notice."""
        self.think()
        return self.lockstep.close()

    def think(self) -> None:
        """Open a tick, and have every board think. What they do not come back from can be stopped.

        The body has not moved yet: `lockstep.close` does that.
        """
        self.boundary(self.plug)
        for board, payload in self.lockstep.open():
            firmware = self.boards[board]
            assert firmware is not None
            self.thinking = board
            firmware.observe(payload)
            actuation = firmware.play()
            self.take(board, actuation)
            self.pass_on(board, actuation.links)

    def boundary(self, plug: Callable[[int], None]) -> None:
        """Between two ticks: take away or `plug` in the board that the plant asks for."""
        match self.lockstep.plant.begin():
            case None:
                pass
            case Unplug(board):
                self.remove(board, "unplugged")
            case Plug(board):
                plug(board)

    def answer(self, firmware: Board, observation: Observation) -> Actuation:
        """Step a Python board and pass its output to the plant."""
        actuation = firmware.tick(observation)
        self.take(firmware.config.index, actuation)
        return actuation

    def take(self, board: int, actuation: Actuation) -> None:
        """Give the plant a board's answer to the open tick."""
        for fault in actuation.faults:
            self.lockstep.report(board, fault)
        self.lockstep.answer(board, actuation.torque)

    def pass_on(self, sender: int, frames: Sequence[bytes]) -> None:
        """Bring each neighbour of a board its link frame; an empty one is not known."""
        for place, receiver, link in self._cables[sender]:
            firmware = self.boards[receiver]
            if firmware is not None and frames[place]:
                firmware.hear(link, frames[place])

    def deliver(self, sender: int, receiver: int, frame: bytes) -> None:
        """Bring a link frame to the board of the joint that it is for, if there is one."""
        firmware = self.boards[receiver]
        if firmware is not None:
            firmware.hear(firmware.config.neighbours.index(sender), frame)

    def plug(self, board: int) -> None:
        """Put in a board that has just been switched on, if the joint has none."""
        if self.boards[board] is None:
            self.admit(self.boot(board))

    def boot(self, board: int) -> F:
        """Switch on the next board of a joint, without letting it in."""
        self._incarnations[board] += 1
        self.thinking = board
        return self.assembled(board, self._incarnations[board])

    def assembled(self, board: int, incarnation: int) -> F:
        """A board of a joint, as if it were its `incarnation`-th."""
        config, plant = self._configs[board], self.lockstep.plant
        if module := plant.sockets.modules.get(board):
            config = board_config(self.scenario, config.joint, module)
        return self._factory(config, plant.run_id, incarnation)

    def admit(self, firmware: F) -> None:
        """Give a joint to a board."""
        board = firmware.config.index
        self.boards[board] = firmware
        self.lockstep.plant.admit(board, firmware.incarnation)

    def remove(self, board: int, why: Why) -> None:
        """Take a board away."""
        self.boards[board] = None
        self.lockstep.remove(board, why)


@contextmanager
def no_collector() -> Iterator[None]:
    """Leave all memory to reference counts meanwhile.

    No tick makes a cycle (a test counts), and the collector would look again and again at every
    sample that every board keeps: with hundreds of boards, a fifth of the time.
    """
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


def run_twin(
    scenario: Scenario, reports: list[tuple[int, Report]] | None = None
) -> tuple[list[TickRecord], Outcome]:
    """Play a whole run and return what a spool would hold; append board reports to `reports`."""
    twin = Twin(scenario, build_board)
    records, sent = [], TwinReports(scenario, twin.boards)
    payloads: list[tuple[int, bytes]] = []
    started = time.perf_counter()
    for record in twin.run():
        if record.tick == 0:
            started = time.perf_counter()
        records.append(record)
        if scenario.emulated:
            payloads += sent.loads(final=twin.lockstep.plant.over)
    if reports is not None:
        reports += ((board, decode_report(payload)) for board, payload in payloads)
    return records, twin.lockstep.plant.outcome(time.perf_counter() - started)
