"""One board of a quorum election as a state machine whose transitions run the real firmware.

A state is represented by the first input sequence that reached it. A transition replays that
sequence and one more input on three implementations, which must send identical bytes: the Python
board, the C board, and a C board whose overruns the host applies, as for an emulated chip.
Two sequences reach the same state if the Python board's election variables and output are equal.
"""

from collections.abc import Callable, Iterator
from functools import cache
from typing import Any, NamedTuple

from msgspec.structs import replace

from module_agent.assembly import assemble
from module_agent.firmware.board import Board
from module_agent.firmware.board_in_c import C_AVAILABLE, BoardInC
from module_agent.firmware.config import BoardConfig, board_config
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.firmware.overrun import OverrunRule
from protocol.robot.events import ReferenceOrder, encode_board_command
from protocol.robot.hardware import ClockSpec
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import Readings
from protocol.wire.frames import (
    NO_TICK,
    LinkFrame,
    Neighbour,
    Observation,
    TorqueFrame,
    decode,
    encode,
)

RUN_ID = 2**31
AT_REST = Readings(*[0.0] * len(Readings._fields))
URGENCY_STEP_RAD = 2.0**-6


class Content(NamedTuple):
    """The election fields of a link frame."""

    epoch: int
    round: int
    urgency: float
    candidate: int
    payload: tuple[float, ...]


class Input(NamedTuple):
    """The events of one tick at one board."""

    tick: int
    rank: int | None
    """The board's urgency in the tick that opens an epoch; otherwise None."""
    received: tuple[Content | None, ...]
    """By link; None if the frame is lost."""
    late: bool = False


class LocalState(NamedTuple):
    """A state of one board, with the output of its last tick."""

    inputs: tuple[Input, ...]
    sent: Content | None
    enabled: int


class Result(NamedTuple):
    """The size of a search, and its outcome."""

    states: int
    transitions: int
    """Transitions of single boards, each of which ran on the firmware."""
    winners: set[int]
    """The boards that were enabled in some state."""
    violation: str = ""


class BoardModel:
    """The states of one board that have been reached so far. State 0 is a new board."""

    def __init__(
        self, scenario: Scenario, index: int, mutate: Callable[[Board], None] | None = None
    ) -> None:
        """With `mutate`, only the mutated Python board runs."""
        self.states = [LocalState((), None, 0)]
        self.transitions: dict[tuple[int, Input], int] = {}
        self._scenario, self._index, self._mutate = scenario, index, mutate
        self._numbers: dict[tuple[Any, ...], int] = {}
        self._config = cache(self._config_with_overruns)

    def after(self, state: int, event: Input) -> int:
        """Return the state that follows."""
        if (state, event) not in self.transitions:
            self.transitions[state, event] = self._run((*self.states[state].inputs, event))
        return self.transitions[state, event]

    def _run(self, inputs: tuple[Input, ...]) -> int:
        config = self._config(tuple(event.tick for event in inputs if event.late))
        board = assemble(config, RUN_ID, 1)
        if self._mutate is not None:
            self._mutate(board)
        outputs = list(_outputs(board, inputs))
        if C_AVAILABLE and self._mutate is None:
            assert list(_outputs(BoardInC(config, RUN_ID, 1), inputs)) == outputs, inputs
            assert list(self._with_host_overruns(inputs)) == outputs, inputs
        frame = decode(LinkFrame, outputs[-1].links[0])
        sent = Content(*(getattr(frame, name) for name in Content._fields))
        state = LocalState(inputs, sent, decode(TorqueFrame, outputs[-1].torque).enabled)
        key = inputs[-1].tick, *state[1:], *_variables(board)
        if key not in self._numbers:
            self._numbers[key] = len(self.states)
            self.states.append(state)
        return self._numbers[key]

    def _with_host_overruns(self, inputs: tuple[Input, ...]) -> Iterator[Actuation]:
        config = self._config(())
        rule, outputs = OverrunRule(config.election), _outputs(BoardInC(config, RUN_ID, 1), inputs)
        for event, computed in zip(inputs, outputs, strict=True):
            yield rule.late(computed) if event.late else rule.on_time(computed)

    def _config_with_overruns(self, ticks: tuple[int, ...]) -> BoardConfig:
        boards = list(self._scenario.boards)
        boards[self._index] = replace(boards[self._index], clock=ClockSpec(overrun_ticks=ticks))
        scenario = replace(self._scenario, boards=tuple(boards))
        return board_config(scenario, scenario.joints[self._index])


def _variables(board: Board) -> tuple[Any, ...]:
    """Return all variables that can affect the board's later votes and y."""
    election: Any = board.election
    rule = election.rule
    return (
        election.gossip,
        election.enabled,
        election.lease_end,
        election._epoch_open,
        rule.best,
        rule.votes,
    )


def _outputs(board: Firmware, inputs: tuple[Input, ...]) -> Iterator[Actuation]:
    for event in inputs:
        observation, frames = _encoded(event)
        for link, frame in enumerate(frames):
            if frame:
                board.receive(link, frame)
        board.observe(observation)
        yield board.run_tick()


@cache
def _encoded(event: Input) -> tuple[bytes, list[bytes]]:
    """Encode a tick's inputs, with the tick and incarnation that the board accepts."""
    tick, command = event.tick, b""
    if event.rank is not None:
        command = encode_board_command(ReferenceOrder(URGENCY_STEP_RAD * event.rank))
    roster = (Neighbour(incarnation=1, completed_tick=tick - 1, waits=0),) * len(event.received)
    observation = Observation(
        run_id=RUN_ID,
        incarnation=1,
        tick=tick,
        readings=AT_REST,
        neighbours=roster,
        command=command,
    )
    empty = LinkFrame(RUN_ID, 1, tick - 1, NO_TICK, 0, 0, 0.0, 0, NO_TICK, 0, *[0.0] * 13)
    frames = [
        encode(empty._replace(**content._asdict())) if content else b""
        for content in event.received
    ]
    return encode(observation), frames
