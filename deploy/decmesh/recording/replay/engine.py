"""Replay: plays a recording again in the twin, from what came from outside.

Rule 1: commands, boards that came and went, and frames that were not waited for are taken from the
        recording, tick by tick and in their order. All the rest is computed again: observations,
        link frames, torques, motion. Only what foreign boards have said is recorded (`foreign`).
Rule 2: whatever a run went through, typed by hand or struck by the death of a process, all that
        reached it is in its events. So a replay is the same to the bit, or something is wrong.
"""

from collections.abc import Callable
from contextlib import redirect_stdout
from io import TextIOBase
from typing import Any, NamedTuple, assert_never

from msgspec import Struct

from decmesh.launch.twin import Twin
from decmesh.recording.replay.external_boards import ExternalBoards
from decmesh.upgrade.origin import Origin
from module_agent.assembly import CustomParts, assemble, native
from module_agent.firmware.board import Board
from module_agent.firmware.board_in_c import BoardInC
from module_agent.firmware.firmware import Firmware
from module_agent.firmware.link_model import FrameDelivery, LinkModel
from module_agent.firmware.overrun import OverrunRule
from plant_server.bus.robot_bus import BusTick
from plant_server.session.record import TickRecord
from protocol.robot.events import (
    Admission,
    BetweenTicks,
    BoardFault,
    Departure,
    Event,
    EventError,
    FrameWaived,
    Midway,
    MidwayDeparture,
    Scheduled,
    Why,
    check_event,
)
from protocol.robot.scenario import Scenario
from protocol.wire.frames import ProtocolError, TorqueFrame, decode

Link = tuple[int, int]
"""A directed link: sender and receiver."""


class DiscardedOutput(TextIOBase):
    """Where a controller from outside prints to in a replay: it has said so already."""

    def write(self, text: str) -> int:
        """Write nothing."""
        return len(text)


NOWHERE = DiscardedOutput()


class ImpossibleRunError(ValueError):
    """The recording describes an impossible run."""


class LinkDraw(NamedTuple):
    """What the link model made of one frame."""

    late_ticks: tuple[int, ...]
    """One entry for each copy that arrives; empty: lost."""
    corrupt: bool
    """Whether a bit was flipped, so that the receiver refused it."""
    cut: bool
    """Whether the link was cut, so that no chance was in it."""


class RecordingLinkModel(LinkModel):
    """A link model that remembers what it drew last."""

    drawn: LinkDraw | None = None

    def fate(self, said_tick: int) -> FrameDelivery:
        """Draw, and remember it."""
        fate = super().fate(said_tick)
        cut = bool(self.parameters.cut)
        self.drawn = LinkDraw(fate.late_ticks, fate.flipped_bit is not None, cut)
        return fate


class ReplayedTick(Struct, gc=False):
    """One tick as the replay lived through it."""

    record: TickRecord
    """What a recording of the replay would say."""
    incarnations: tuple[int, ...]
    """Who drove each joint when the tick was opened; 0: nobody."""
    newcomers: frozenset[int]
    """Boards that had just been let in: what was said before was not said to them."""
    observations: dict[int, bytes]
    """What each board received that answered."""
    said: dict[int, tuple[bytes, ...]]
    """Link frames of those, one for each neighbour; empty where it is not known."""
    drawn: Callable[[Link], LinkDraw | None]
    """As `Replay.drawn`: to be asked before the next tick is played."""
    bus: BusTick | None = None
    """The bus in the previous tick, whose deliveries are consumed in this one."""


class Replay:
    """The twin of a robot whose run was recorded."""

    def __init__(
        self,
        scenario: Scenario,
        custom: CustomParts,
        foreign: ExternalBoards | None = None,
        *,
        quick: bool = False,
        origin: Origin | None = None,
    ) -> None:
        """Put an empty one together; `quick`: with boards in C, where nothing is to be proved."""
        self.origin = origin or Origin({})
        self.foreign = foreign
        """None: all boards are ours."""
        # Who came, and when, is in the recording.
        factory = native if quick else assemble
        self.twin: Twin[Any] = Twin(scenario, factory, empty=True, custom=custom)
        self.witnesses: list[list[RecordingLinkModel]] = [[] for _ in self.twin.boards]
        self._overruns: dict[int, OverrunRule] = {}
        """Of each emulated board. It runs natively here; the recording shows its late ticks."""
        self._hushed = redirect_stdout(NOWHERE)
        self.everybody: list[Firmware] = []
        """All boards there have been, also those that are gone."""

    def play(self, recorded: TickRecord) -> ReplayedTick:
        """Play the next tick. Raises `ImpossibleRunError`."""
        lockstep = self.twin.lockstep
        roster = lockstep.plant.roster
        if not self.everybody:
            self._name(recorded)
        for event in recorded.events:
            self._check(event)
            if isinstance(event, BetweenTicks):
                self._before(event)
        newcomers = frozenset(roster.newcomers)
        observations = dict(lockstep.open())
        incarnations = tuple(roster.incarnations)
        for event in recorded.events:
            if isinstance(event, Midway):
                self._midway(event, observations)
        said = {}
        with self._hushed:
            for board, payload in observations.items():
                said[board] = self._live(board, payload, recorded)
        bus = None if lockstep.plant.bus is None else lockstep.plant.bus.last
        record = lockstep.close()
        return ReplayedTick(record, incarnations, newcomers, observations, said, self.drawn, bus)

    def drawn(self, link: Link) -> LinkDraw | None:
        """What a link model made of the frame due in the last tick; None: there was none to use."""
        sender, receiver = link
        firmware = self.twin.boards[receiver]
        if firmware is None:
            return None
        place: int = firmware.config.neighbours.index(sender)
        if isinstance(firmware, BoardInC):
            draw = firmware.drawn()[place]
            return None if draw is None else LinkDraw(*draw)
        return self.witnesses[receiver][place].drawn

    def _live(self, board: int, payload: bytes, recorded: TickRecord) -> tuple[bytes, ...]:
        """Let a board live through the tick; the link frames that it says."""
        twin = self.twin
        firmware: Firmware | None = twin.boards[board]
        assert firmware is not None
        for witness in self.witnesses[board]:
            witness.drawn = None
        try:
            firmware.observe(payload)
        except ProtocolError as error:
            raise ImpossibleRunError(f"board {board} rejects its observation: {error}") from error
        actuation = self.origin.actuation(firmware.play())
        if board in self._overruns:
            actuation = self._overruns[board].as_recorded(actuation, recorded.answers[board])
        if self.foreign is not None and board in self.foreign.boards:
            actuation = self.foreign.said(firmware, recorded, actuation)
            faults = (event for event in recorded.events if isinstance(event, BoardFault))
            twin.lockstep.plant.events += [one for one in faults if one.board == board]
        twin.take(board, actuation)
        twin.pass_on(board, actuation.links)
        return actuation.links

    def _name(self, recorded: TickRecord) -> None:
        """Call the run what it was called: a plant that is started again chooses another name."""
        for answer in filter(None, recorded.answers):
            self.twin.lockstep.plant.run_id = decode(TorqueFrame, answer).run_id

    def _check(self, event: Event) -> None:
        try:
            check_event(event, self.twin.scenario.joints, self.twin.scenario.near)
        except EventError as error:
            raise ImpossibleRunError(f"invalid event {event!r}: {error}") from error

    def _before(self, event: BetweenTicks) -> None:
        """Carry out what happened between two ticks."""
        if isinstance(event, Scheduled):
            self.twin.lockstep.plant.obey(event)  # Who is put in or taken away is recorded too.
            return
        match event:
            case Admission(board, incarnation):
                self._admit(board, incarnation)
            case Departure(board, why):
                self._lose(board, why)
            case _:
                assert_never(event)

    def _midway(self, event: Midway, observations: dict[int, bytes]) -> None:
        """Carry out what happened while the tick was open."""
        match event:
            case MidwayDeparture(board, why):
                if observations.pop(board, None) is None:
                    raise ImpossibleRunError(f"invalid event {event!r}")
                self._lose(board, why)
            case FrameWaived(sender, receiver):
                if receiver not in observations:
                    raise ImpossibleRunError(f"invalid event {event!r}")
                observations[receiver] = self.twin.lockstep.excuse(sender, receiver)
            case _:
                assert_never(event)

    def _admit(self, board: int, incarnation: int) -> None:
        if self.twin.lockstep.plant.sockets.is_empty(board):
            raise ImpossibleRunError(f"board {board} is admitted to an empty socket")
        firmware = self.twin.assembled(board, incarnation)
        if isinstance(firmware, Board):
            self._watch_links(board, firmware)
        if firmware.config.mcu is not None:
            self._overruns[board] = OverrunRule(firmware.config.election)
        self.everybody.append(firmware)
        self.twin.admit(firmware)

    def _watch_links(self, board: int, firmware: Board) -> None:
        config = firmware.config
        self.witnesses[board] = [
            RecordingLinkModel(
                seed=config.seed, sender=sender, receiver=board, standing=hearing.link.parameters
            )
            for sender, hearing in zip(config.neighbours, firmware.hearings, strict=True)
        ]
        for hearing, witness in zip(firmware.hearings, self.witnesses[board], strict=True):
            hearing.link = witness

    def _lose(self, board: int, why: Why) -> None:
        self.witnesses[board] = []
        self.twin.remove(board, why)
