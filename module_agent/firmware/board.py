"""One joint board: what its firmware does in one tick.

    actuation = board.tick(observation)      after board.hear(...) of what the network brought

One tick (S10): obey the command that came; read the own sensors; hear what the neighbours said a
tick ago; play a consensus round and, if it was the last one, latch y; servo with that y on the
sample of one lumped delay ago; say a link frame to each neighbour, and the torque to the plant.

Everything a board does follows from the bytes it was given and their ticks. Its parts are given to
it (`module_agent.assembly`); the clock of its ticks may be the plant's or its own (`own_time`).
"""

from collections import Counter
from collections.abc import Callable, Mapping
from functools import partial
from math import fabs
from typing import NamedTuple, assert_never

from module_agent.firmware.body_view import AngleAndRate, BodySample, BodyView
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import Candidate, Controller, FaultError, ServoInput
from module_agent.firmware.election import Election, Gossip, ReceivedGossip
from module_agent.firmware.estimators import TiltEstimate
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.firmware.frame_writer import FrameWriter, Statement
from module_agent.firmware.link_receiver import LinkEnd
from module_agent.firmware.missed_deadline import MissedDeadline
from module_agent.firmware.sensing import Sensing
from protocol.robot.body_changes import SegmentOrder, heard_of
from protocol.robot.bus import BusOrder
from protocol.robot.events import ANY, LinkOrder, ReferenceOrder, decode_board_command
from protocol.robot.scenario import Controls
from protocol.robot.states import COUNTERS, Counters, State, entered
from protocol.wire.compact import compact_urgency
from protocol.wire.frames import (
    NO_EPOCH,
    LinkFrame,
    Observation,
    Reason,
)
from protocol.wire.trace import HeardFrame

SYNCING, SAFE, FAULT = State.SYNCING, State.SAFE, State.FAULT


class Parts(NamedTuple):
    """What a board is assembled from."""

    hearings: list[LinkEnd]
    """Its ends of the links from its neighbours, in the order of `BoardConfig.neighbours`."""
    sensing: Sensing
    view: BodyView
    writer: FrameWriter
    servo: Controller
    election: Election | None
    """None: it stays enabled (the original DEC)."""
    lateness: MissedDeadline | None
    """None: its loop always ends in time."""
    support: TiltEstimate | None = None
    """How the foot lies, for what is reckoned from it up; None: level."""


class Board(Firmware):
    """A board that is put together from its parts, ours or somebody else's."""

    _observed: Observation

    def __init__(self, config: BoardConfig, parts: Parts, *, run_id: int, incarnation: int) -> None:
        super().__init__(config, run_id=run_id, incarnation=incarnation)
        self.hearings = parts.hearings
        self.sensing = parts.sensing
        self.view = parts.view
        self.writer = parts.writer
        self.servo = parts.servo
        self.election = parts.election
        self.lateness = parts.lateness
        self.support = parts.support
        self._hear_body = [self._ear(other) for other in config.neighbours]
        self._sockets = [
            (config.neighbours.index(socket), config.standing.index(socket))
            for socket in config.sockets
        ]
        """The link and the branch of each socket on this board's segment."""
        self.view.empty_branches.update(branch for _, branch in self._sockets)
        self.reference_rad = config.reference_rad
        self.held_rad: float | None = None
        self.refused: Counter[Reason] = Counter()
        self.state_ticks: list[int] = [0] * (max(State) + 1)
        self._synced_tick = 0
        self._fault_frames: tuple[bytes, ...] = ()

    def _ear(self, other: int) -> Callable[[LinkFrame], None]:
        """Where the view takes what a neighbour says of the body."""
        standing = self.config.standing
        if other in self.config.no_cable_to:
            return _ignore
        if other not in standing:
            return self.view.hear_from_below
        if len(standing) == 1:
            return self.view.hear_from_above
        return partial(self.view.hear_from_above, branch=standing.index(other))

    @property
    def enabled(self) -> bool:
        """The enabling variable y: whether this board moves to its reference, or holds."""
        if self.election is not None:
            return self.election.enabled
        return self.state is not SAFE and self.state is not FAULT

    @property
    def counters(self) -> Counters:
        """All that this board counts."""
        return Counters(*[count(self) for count in COUNTS])

    def hear(self, link: int, payload: bytes) -> int:
        """Take a frame of a link, whenever it came; the tick said, `NO_TICK` if it is of no use."""
        return self.hearings[link].put(payload)

    def heard_frames(self, link: int) -> list[HeardFrame]:
        """What this board has taken of a link lately, each frame once.

        To be told when its sender cannot tell of it: it is gone, or it is another's program.
        """
        kept, sender = self.hearings[link].kept, self.config.neighbours[link]
        told = [HeardFrame(self.run_id, self.incarnation, sender, frame) for frame in kept]
        kept.clear()
        return told

    def refuse(self, reason: Reason, *, link: int | None = None, frames: int = 1) -> None:
        """Count frames that were of no use."""
        (self.refused if link is None else self.hearings[link].refused)[reason] += frames

    def refusals(self, link: int | None = None) -> Mapping[Reason, int]:
        """How many frames of a link were refused, or observations, by the reason."""
        return self.refused if link is None else self.hearings[link].refused

    def observe(self, payload: bytes) -> int:
        """Take the observation of the next tick, as `Firmware.observe`."""
        self._observed = self.read(payload)
        return self._observed.tick

    def awaited_link(self) -> int | None:
        """As `missing`, of what was observed last."""
        return self.missing(self._observed)

    def play(self) -> Actuation:
        """As `tick`, with what was observed last."""
        return self.tick(self._observed)

    def missing(self, observation: Observation) -> int | None:
        """The first link whose frame of the tick before has yet to arrive, if any."""
        said_tick = observation.tick - 1
        for link, neighbour in enumerate(observation.neighbours):
            there = neighbour.incarnation != 0 and neighbour.waits
            due = there and neighbour.completed_tick == said_tick
            if due and not self.hearings[link].has(said_tick, neighbour):
                return link
        return None

    def tick(self, observation: Observation) -> Actuation:
        """Go through one tick of the plant's. They come one after the other, without gaps."""
        return self.step(observation.tick, observation.tick, observation)

    def step(self, tick: int, round_: int, observation: Observation) -> Actuation:
        """Go through one tick, which is in round `round_` of the elections.

        `observation` is the latest; its tick says when it was taken, also in own ticks.
        """
        if self.next_tick is None:
            self._admitted(tick)
        self.next_tick = tick + 1
        if observation.command:
            self.obey(observation.command)

        self.view.advance(tick)
        if self._sockets:
            self._note_empty_sockets(observation)
        own = self.sensing.read(observation)
        if self.support is not None:
            own = own._replace(support=AngleAndRate(*self.support.now))
        if self.sensing.safe:
            self.view.sense(observation.tick, own)
        gossip = self._hear(tick, round_, observation)

        body, state = self._body(tick)
        if state is not self.state:
            self.state = entered(self.state, state)
        torque_nm, controlled_rad = 0.0, 0.0
        if body is not None:
            controlled = self._controlled(body)
            controlled_rad = controlled.rad
            urgency = fabs(controlled_rad - self.reference_rad)
            self._elect(tick, round_, urgency, gossip, observation)
            if self.fault is None:
                torque_nm = self._drive(tick, controlled, body, observation)
        elif state is not SYNCING:
            self._elect(tick, round_, 0.0, gossip, observation)
        self.state_ticks[self.state] += 1
        return self._say(tick, torque_nm, controlled_rad)

    def _note_empty_sockets(self, observation: Observation) -> None:
        """Stop waiting for sockets without a board. A module's first sample ends that."""
        for link, branch in self._sockets:
            if not observation.neighbours[link].incarnation:
                self.view.empty_branches.add(branch)

    def _body(self, tick: int) -> tuple[BodySample | None, State]:
        """The sample to drive on in this tick, if there is one, and the state that this makes."""
        wanted_tick = tick - self.config.lumped_delay_ticks
        if self.fault is not None:
            return None, FAULT
        if tick < self._synced_tick:
            return None, SYNCING
        if not self.sensing.safe or not self.view.sampled(wanted_tick):
            return None, SAFE
        return self.view.at(wanted_tick)

    def _admitted(self, tick: int) -> None:
        self.state = entered(self.state, State.SYNCING)
        self._synced_tick = max(0, tick + self.config.lumped_delay_ticks)
        if self._synced_tick > 0 and self.election is not None:
            self.election.enabled = False  # Until an election says otherwise (S11).

    def obey(self, payload: bytes) -> None:
        """Do what the plant asks of this board, by a command in its observation."""
        command = decode_board_command(payload)
        match command:
            case None:
                self.refused[Reason.MALFORMED] += 1
            case LinkOrder():
                for sender, end in zip(self.config.neighbours, self.hearings, strict=True):
                    if command.sender in (sender, ANY):
                        end.link.change(command.parameters)
            case ReferenceOrder():
                self.reference_rad = command.reference_rad
            case SegmentOrder():
                self.view.link = heard_of(command.sheet, self.config.link)
            case BusOrder():
                self._obey_bus(command)
            case _:
                assert_never(command)

    def _obey_bus(self, order: BusOrder) -> None:
        if len(order.delivered) != len(self.hearings):
            self.refused[Reason.MALFORMED] += 1
            return
        for end, mask in zip(self.hearings, order.delivered, strict=True):
            end.delivered_mask = mask
        if order.command and isinstance(decode_board_command(order.command), BusOrder):
            self.refused[Reason.MALFORMED] += 1
        elif order.command:
            self.obey(order.command)

    def _hear(self, tick: int, round_: int, observation: Observation) -> list[ReceivedGossip]:
        """Use what arrives in this tick: bodies for the view, gossip for the election."""
        heard = []
        elects = self.election is not None and self.election.due(round_)
        for link, neighbour in enumerate(observation.neighbours):
            for frame in self.hearings[link].take(tick, neighbour):
                self._hear_body[link](frame)
                if elects:
                    best = Candidate(frame.urgency, frame.candidate)
                    vote = frame.epoch, frame.round, best, frame.payload, bool(frame.silent)
                    heard.append(ReceivedGossip(link, Gossip(*vote)))
        return heard

    def _controlled(self, body: BodySample) -> AngleAndRate:
        match self.config.controls:
            case Controls.BODY_SWAY:
                return body.sway
            case Controls.JOINT_ANGLE:
                return body.joint
            case Controls.LINK_ORIENTATION:
                return body.link

    def _elect(
        self,
        tick: int,
        round_: int,
        urgency: float,
        heard: list[ReceivedGossip],
        observation: Observation,
    ) -> None:
        election = self.election
        if election is None:
            return
        if election.due(round_):
            if self.config.compact_frames:
                urgency = compact_urgency(urgency)
            roster = enumerate(observation.neighbours)
            rostered = [link for link, other in roster if other.incarnation]
            try:
                election.tick(round_, urgency, heard, rostered)
            except FaultError as fault:
                self._fail(tick, fault)
                election.tick(round_, 0.0, heard, rostered)
        if self.state is SAFE or self.state is FAULT:
            election.enabled = False

    def _drive(
        self, tick: int, controlled: AngleAndRate, body: BodySample, observation: Observation
    ) -> float:
        enabled = self.enabled
        if enabled:
            target, goal_rad = controlled, self.reference_rad
            self.held_rad = None
        else:
            target = body.link if self.config.holds_orientation else controlled
            if self.held_rad is None:  # Disabled just now: stay where this sample is.
                self.held_rad = target.rad
            goal_rad = self.held_rad
        error_rad, rate_rad_s = target.rad - goal_rad, target.rad_s
        about = tick, enabled, self.reference_rad, error_rad, rate_rad_s
        seen = ServoInput(*about, controlled, body, self.state, observation)
        try:
            return self.servo.torque_nm(seen)
        except FaultError as fault:
            self._fail(tick, fault)
            return 0.0

    def _fail(self, tick: int, fault: FaultError) -> None:
        """Put this board out of action; what others say in an election it still passes on."""
        self.fault = fault
        self.state = entered(self.state, State.FAULT)
        self._fault_frames = self.writer.of_fault(tick, fault.code, fault.summary)
        if self.election is not None:
            self.election.relay(self.config)

    def _say(self, tick: int, torque_nm: float, controlled_rad: float) -> Actuation:
        bodies, enabled = self.writer.bodies(self.state), self.enabled
        gossip, said = self._gossip()
        now = Statement(gossip, said, bodies, torque_nm, self.state, enabled, controlled_rad)
        if self.lateness is not None:
            now = self.lateness.statement(tick, now)
        links = self.writer.to_neighbours(tick, now)
        counter = tick % len(COUNTS)
        counted = COUNTS[counter](self)
        torque = self.writer.to_plant(tick, now, counter=counter, counted=counted, payloads=links)
        faults, self._fault_frames = self._fault_frames, ()
        return Actuation(torque, links, faults)

    def _gossip(self) -> tuple[Gossip, Gossip]:
        """What there is to tell of the election: to the plant, and to the neighbours."""
        if self.election is None:
            none = Gossip(NO_EPOCH, 0, Candidate(0.0, self.config.index))
            return none, none
        return self.election.gossip, self.election.said


def _ignore(_frame: LinkFrame) -> None:
    """Learn nothing of the body from a board that is only heard over the air."""


def _refused(reason: Reason) -> Callable[[Board], int]:
    return lambda board: board.refused[reason] + sum(end.refused[reason] for end in board.hearings)


COUNTS: tuple[Callable[[Board], int], ...] = (
    lambda board: board.state_ticks[State.HOLDING],
    lambda board: board.state_ticks[State.EXTRAPOLATING],
    lambda board: board.state_ticks[State.RECKONING],
    lambda board: board.sensing.implausible_samples,
    lambda board: 0 if board.election is None else board.election.incomplete_epochs,
    *map(_refused, Reason),
    lambda board: board.sensing.inconsistent_samples,
    lambda board: board.sensing.stuck_samples,
)
"""Where a board keeps each number that it tells of itself, in the order of `COUNTERS`."""
assert len(COUNTS) == len(COUNTERS)
