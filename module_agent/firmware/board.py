"""One module of the paper: the firmware of a joint board, in Python.

    board.receive(link, payload)         for each link frame that arrives
    actuation = board.tick(observation)  once per tick

`Board.step` runs a tick in five steps (S10):

1. Sense: read the board's own sensors.
2. Receive: consume the frames that the neighbours sent in the previous tick.
3. Elect: run a round of max-consensus, and latch y if it is the last (equations 2 to 7).
4. Control: compute the error (equation 9) and the torque (equation 8).
5. Send: encode a link frame for each neighbour and the torque frame for the plant.

Steps 3 and 4 use the sample of the body from one lumped delay ago. The output depends only on the
input bytes and their ticks. A tick is the plant's tick in lockstep, and the board's loop period in
realtime. `composition` builds the parts, and adds the features that the paper does not have.
"""

from collections.abc import Mapping, Sequence
from math import fabs
from typing import NamedTuple, assert_never

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.control.error import CONTROLLED_VARIABLES, ErrorSource
from module_agent.firmware.control.gains import GainSchedule
from module_agent.firmware.controller import Controller, FaultError, ServoInput
from module_agent.firmware.diagnostics import Diagnostics
from module_agent.firmware.election.epochs import Election, NoElection, ReceivedGossip
from module_agent.firmware.election.voter import Voter
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.firmware.links.frame_writer import FrameWriter, OutputFilter, TickOutput
from module_agent.firmware.links.inbox import Inbox
from module_agent.firmware.links.link_receiver import missing_link
from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample, BodyView
from module_agent.firmware.sensing.delay_line import SampleSource
from module_agent.firmware.sensing.readings import Sensing
from module_agent.firmware.sensing.sensors import Sensor
from protocol.robot.body_changes import SegmentOrder, restore_com_forward
from protocol.robot.bus import BusOrder
from protocol.robot.events import LinkOrder, ReferenceOrder, decode_board_command
from protocol.robot.states import State, entered
from protocol.wire.frames import Observation, Reason
from protocol.wire.trace import HeardFrame

STOPPED_STATES = (State.SAFE, State.FAULT)


class Parts(NamedTuple):
    """The components of a board, in the order in which a tick uses them."""

    sensing: Sensing
    view: BodyView
    sensors: Sequence[Sensor]
    inbox: Inbox
    delay_line: SampleSource
    election: Election | NoElection
    voter: Voter
    error_source: ErrorSource
    servo: Controller
    output_filters: Sequence[OutputFilter]
    writer: FrameWriter
    diagnostics: Diagnostics


class Board(Firmware):
    """A joint board assembled from built-in or custom parts."""

    _observation: Observation

    def __init__(self, config: BoardConfig, parts: Parts, *, run_id: int, incarnation: int) -> None:
        super().__init__(config, run_id=run_id, incarnation=incarnation)
        self.sensing = parts.sensing
        self.view = parts.view
        self.sensors = parts.sensors
        self.inbox = parts.inbox
        self.delay_line = parts.delay_line
        self.election = parts.election
        self.voter = parts.voter
        self.error_source = parts.error_source
        self.servo = parts.servo
        self._gain_schedule = GainSchedule(config.gains, config.arithmetic)
        self.output_filters = parts.output_filters
        self.writer = parts.writer
        self.diagnostics = parts.diagnostics
        self.parts = parts
        self.receivers, self.rejected = parts.inbox.receivers, parts.inbox.rejected
        self.reference_rad = config.reference_rad
        self._controlled_variable = CONTROLLED_VARIABLES[config.controls]
        self._quality = self.state
        """The state by the quality of the sample alone; `state` can be more specific."""
        self._fault_frames: tuple[bytes, ...] = ()

    @property
    def enabled(self) -> bool:
        """The enabling variable y: whether the board moves to its reference or holds."""
        return self.voter.enabled and self.state not in STOPPED_STATES

    def step(self, tick: int, round_: int, observation: Observation) -> Actuation:
        """Run one tick, which lies in election round `round_`.

        `observation` is the latest one. Its `tick` is the sampling time, in the same unit as the
        argument `tick`.
        """
        self._begin_tick(tick, observation)
        self._sense(tick, observation)
        votes = self._receive(tick, round_, observation)
        body = self._delayed_sample(tick)
        if body is None:
            return self._idle(tick, round_, votes, observation)
        controlled = self._controlled_variable(body)
        urgency = fabs(controlled.rad - self.reference_rad)
        self._elect(tick, round_, urgency, votes, observation)
        torque_nm = self._control(tick, controlled, body, observation)
        return self._send(tick, torque_nm, controlled.rad, votes)

    def _begin_tick(self, tick: int, observation: Observation) -> None:
        if self.next_tick is None:
            self._start_syncing(tick)
        self.next_tick = tick + 1
        if observation.command:
            self.apply_command(observation.command)

    def _start_syncing(self, tick: int) -> None:
        self.state = entered(self.state, State.SYNCING)
        if self.delay_line.start(tick) > 0:
            self.election.disable()  # A board that joins late must first win an election (S11).

    def _sense(self, tick: int, observation: Observation) -> None:
        self.view.advance(tick)
        for sensor in self.sensors:
            sensor.sense(tick, observation)

    def _receive(self, tick: int, round_: int, observation: Observation) -> list[ReceivedGossip]:
        """Add the neighbours' body data to the view, and return their votes."""
        arrivals = self.inbox.consume(tick, round_, observation)
        return self.inbox.votes(arrivals) if self.election.due(round_) else []

    def _delayed_sample(self, tick: int) -> BodySample | None:
        """Return the sample from one lumped delay ago, if any, and enter the resulting state."""
        body, self._quality, state = self.delay_line.sample(tick, failed=self.fault is not None)
        if state is not self.state:
            self.state = entered(self.state, state)
        return body

    def _elect(
        self,
        tick: int,
        round_: int,
        urgency: float,
        votes: Sequence[ReceivedGossip],
        observation: Observation,
    ) -> None:
        self.election.board_state = self.state
        try:
            self.voter.vote(round_, urgency, votes, observation)
        except FaultError as fault:
            self._fail(tick, fault)
            self.voter.vote(round_, 0.0, votes, observation)
        if self.state in STOPPED_STATES:
            self.election.disable()

    def _control(
        self, tick: int, controlled: AngleAndRate, body: BodySample, observation: Observation
    ) -> float:
        if self.fault is not None:  # The election rule has just failed.
            return 0.0
        enabled, reference_rad = self.enabled, self.reference_rad
        error = self.error_source.error(tick, controlled, body, reference_rad, enabled=enabled)
        seen = ServoInput(
            tick=tick,
            enabled=enabled,
            reference_rad=reference_rad,
            error_rad=error.rad,
            rate_rad_s=error.rad_s,
            controlled=controlled,
            body=body,
            state=self._quality,
            observation=observation,
            gain_schedule=self._gain_schedule,
        )
        try:
            return self.servo.torque_nm(seen)
        except FaultError as fault:
            self._fail(tick, fault)
            return 0.0

    def _send(
        self, tick: int, torque_nm: float, controlled_rad: float, votes: Sequence[ReceivedGossip]
    ) -> Actuation:
        output = TickOutput(
            gossip=self.election.gossip,
            sent_gossip=self.election.sent,
            bodies=self.writer.bodies(self._quality),
            torque_nm=torque_nm,
            state=self.state,
            enabled=self.enabled,
            controlled_rad=controlled_rad,
        )
        for output_filter in self.output_filters:
            output = output_filter.filter(tick, output, votes)
        links = self.writer.to_neighbours(tick, output)
        counter, count = self.diagnostics.end_tick(tick, self._quality)
        torque = self.writer.to_plant(tick, output, counter=counter, counted=count, payloads=links)
        faults, self._fault_frames = self._fault_frames, ()
        return Actuation(torque=torque, links=links, faults=faults)

    def _idle(
        self, tick: int, round_: int, votes: Sequence[ReceivedGossip], observation: Observation
    ) -> Actuation:
        """End a tick without a sample. A stopped board gives no torque, but forwards votes."""
        if self.state in STOPPED_STATES:
            self._elect(tick, round_, 0.0, votes, observation)
        return self._send(tick, 0.0, 0.0, votes)

    def _fail(self, tick: int, fault: FaultError) -> None:
        """Enter the fault state for good, after custom code has failed."""
        self.fault = fault
        self.state = self._quality = entered(self.state, State.FAULT)
        self._fault_frames = self.writer.fault_frames(tick, fault)
        self.election.relay(self.config)

    # The remaining methods are the interface to the plant and the runtime; see `Firmware`.

    def apply_command(self, payload: bytes) -> None:
        """Apply an encoded command from the plant. An invalid one is counted as malformed."""
        command = decode_board_command(payload)
        match command:
            case None:
                self.rejected[Reason.MALFORMED] += 1
            case ReferenceOrder():
                self.reference_rad = command.reference_rad
            case SegmentOrder():
                self.view.segment = restore_com_forward(command.spec, self.config.link)
            case LinkOrder():
                self.inbox.apply_link_order(command)
            case BusOrder():
                if enclosed := self.inbox.apply_bus_order(command):
                    self.apply_command(enclosed)
            case _:
                assert_never(command)

    def tick(self, observation: Observation) -> Actuation:
        """Run one lockstep tick. Ticks must be consecutive."""
        return self.step(observation.tick, observation.tick, observation)

    def observe(self, payload: bytes) -> int:
        """Store the next observation and return its tick. Raises like `decode_next`."""
        self._observation = self.decode_next(payload)
        return self._observation.tick

    def run_tick(self) -> Actuation:
        """Run the tick of the stored observation."""
        return self.tick(self._observation)

    def receive(self, link: int, payload: bytes) -> int:
        """Buffer a link frame. Return the tick in which it was sent, or `NO_TICK` if invalid."""
        return self.receivers[link].put(payload)

    def awaited_link(self) -> int | None:
        """Return the first link whose frame is still due, or None."""
        return self.missing_link(self._observation)

    def missing_link(self, observation: Observation) -> int | None:
        """Return the first link whose frame of the previous tick is still due, or None."""
        return missing_link(observation, self.receivers)

    def received_frames(self, link: int) -> list[HeardFrame]:
        """Remove and return a link's recent frames, wrapped for forwarding to the plant."""
        recent, sender = self.receivers[link].recent_frames, self.config.neighbours[link]
        forwarded = [HeardFrame(self.run_id, self.incarnation, sender, frame) for frame in recent]
        recent.clear()
        return forwarded

    def count_rejected(self, reason: Reason, *, link: int | None = None, frames: int = 1) -> None:
        """Count rejected frames of a link, or rejected observations if `link` is None."""
        (self.rejected if link is None else self.receivers[link].rejected)[reason] += frames

    def rejection_counts(self, link: int | None = None) -> Mapping[Reason, int]:
        """Return the rejection counts of a link, or of observations if `link` is None."""
        return self.rejected if link is None else self.receivers[link].rejected
