"""The roster entries and commands that the boards of a lockstep run received, from its records.

A board gets one command per tick, so a command can arrive later than its event. The plant's own
`Roster` and bus follow the records here, which gives the exact tick without simulating the body.
"""

from collections.abc import Sequence
from typing import NamedTuple, assert_never

from plant_server.bus.links import bus_layout
from plant_server.bus.user_bus import bus_of
from plant_server.session.record import TickRecord
from plant_server.session.roster import Roster
from protocol.robot.body_changes import BodyCommand, Refit, segment_values
from protocol.robot.bus import BusOrder
from protocol.robot.events import (
    Admission,
    BoardCommand,
    Command,
    Departure,
    Event,
    FrameWaived,
    HotPlug,
    LinkCommand,
    MidwayDeparture,
    PartCommand,
    Perturbation,
    ReferenceChange,
    decode_board_command,
    encode_board_command,
)
from protocol.robot.hardware import Segment
from protocol.robot.modules import Attach, decode_module
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import READING_NAMES, ROLL, ROLL_START
from protocol.wire.frames import (
    FRAME_BYTES_MAX,
    NO_FRAME,
    NO_TICK,
    Neighbour,
    Observation,
    TorqueFrame,
    encode_fields,
)


class BoardInput(NamedTuple):
    """The parts of an observation that decide which link frames a board consumes."""

    is_new: bool
    """Whether this is the first tick of its incarnation."""
    command: BoardCommand | None
    neighbours: list[Neighbour]
    delivered: Sequence[int]
    """For each neighbour, the frames that the bus has delivered, as in `BusOrder`."""


class RecordedRoster:
    """Follows a run from its first warm-up tick, for some boards. None may be a step board."""

    def __init__(self, scenario: Scenario, boards: Sequence[int]) -> None:
        self._scenario, self._boards = scenario, boards
        self._roster = Roster(
            scenario.adjacency,
            scenario.initial_link_faults,
            [board.reference_rad for board in scenario.boards],
            # A `Refit` has only these values, and the roster compares it with the first segment.
            [Segment(*segment_values(board.link)) for board in scenario.boards],
        )
        layout = bus_layout(scenario)
        self._bus = None if layout is None else bus_of(layout)
        self._module_references_rad: dict[int, float] = {}
        """The reference of the latest module in each socket."""

    def step(self, record: TickRecord, frames: Sequence[TorqueFrame]) -> dict[int, BoardInput]:
        """Follow a tick, given its torque frames. Return the input of the boards that replied."""
        roster, events = self._roster, record.events
        for previous, event in zip((None, *events), events, strict=False):
            self._apply(event, previous)
        inputs = {
            board: self._input(board, frames[board], events)
            for board in self._boards
            if frames[board] is not NO_FRAME
        }
        for event in events:
            if isinstance(event, MidwayDeparture):  # The observations still listed that board.
                roster.remove(event.board)
        roster.complete(record.tick, record.answers)
        if self._bus is not None and record.tick >= 0:
            self._bus.step(record.tick, [None if each is NO_FRAME else each for each in frames])
        return inputs

    def _apply(self, event: Event, previous: Event | None) -> None:
        roster = self._roster
        if isinstance(event, Command):
            self._apply_command(event)
        elif isinstance(event, Admission):
            roster.admit(event.board, event.incarnation)
        elif isinstance(event, Departure):
            roster.remove(event.board)
        elif isinstance(event, Refit) and isinstance(previous, BodyCommand):
            roster.refit(event.link, event.spec)
        elif isinstance(event, Refit):  # A module was attached or detached.
            references_rad = self._module_references_rad
            if isinstance(previous, Attach):
                references_rad[event.link] = decode_module(previous.module).reference_rad
            roster.install(event.link, event.spec, references_rad.get(event.link, 0.0))

    def _apply_command(self, command: Command) -> None:
        """Repeat the orders that the plant sent to the boards for a command."""
        if isinstance(command, LinkCommand):
            self._roster.change(command)
        elif isinstance(command, ReferenceChange):
            self._roster.set_reference(command)
        elif isinstance(command, Perturbation | PartCommand):
            pass  # A board notices these only in its readings.
        elif isinstance(command, BodyCommand | HotPlug):
            pass  # The refit, admission or departure that follows changes the roster.
        else:
            assert_never(command)

    def _input(self, board: int, frame: TorqueFrame, events: Sequence[Event]) -> BoardInput:
        roster, senders = self._roster, self._roster.adjacency[board]
        neighbours = [*map(Neighbour._make, roster.neighbours_of(board))]
        delivered = (1,) * len(senders) if self._bus is None else self._bus.delivered_to(board)
        command = b""
        if not roster.is_quiet:
            command = roster.command_for(board, self._room_bytes(board, frame, delivered))
        for event in events:
            if isinstance(event, FrameWaived) and event.receiver == board:
                link = senders.index(event.sender)
                neighbours[link] = neighbours[link]._replace(completed_tick=NO_TICK, waits=0)
        order = decode_board_command(command) if command else None
        return BoardInput(board in roster.just_admitted, order, neighbours, delivered)

    def _room_bytes(self, board: int, frame: TorqueFrame, delivered: tuple[int, ...]) -> int:
        """Return the size of the largest command that `Plant.observation` does not defer."""
        if set(delivered) <= {1}:
            return FRAME_BYTES_MAX
        readings = [0.0] * len(READING_NAMES)  # All floats have the same size.
        roll = [readings[ROLL_START:]] if ROLL in self._scenario.sensor_names(board) else []
        head = frame.run_id, frame.incarnation, frame.tick, readings[:ROLL_START]
        order = encode_board_command(BusOrder(delivered, b""))
        fields = *head, order, self._roster.neighbours_of(board), *roll
        return FRAME_BYTES_MAX - len(encode_fields(Observation, fields))
