"""The firmware of one joint board, in Python.

    board.receive(link, payload)         for each link frame that arrives
    actuation = board.tick(observation)  once per tick

A tick has these steps (S10):

1. Apply the command in the observation.
2. Read the board's sensors.
3. Consume the frames that the neighbours sent in the previous tick.
4. Run a consensus round, and latch y if it was the last one.
5. Run the servo with that y on the sample from one lumped delay ago.
6. Encode a link frame for each neighbour and the torque frame for the plant.

The output depends only on the input bytes and their ticks. `module_agent.assembly` supplies the
parts. A tick is the plant's tick in lockstep, and the board's loop period in realtime.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from math import fabs
from typing import NamedTuple, assert_never

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.control.estimators import TiltEstimate
from module_agent.firmware.control.sideways_balance import SidewaysBalance
from module_agent.firmware.controller import Candidate, Controller, FaultError, ServoInput
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.failsafe.supervisor import Supervisor
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.firmware.links.frame_writer import FrameWriter, TickOutput
from module_agent.firmware.links.link_receiver import LinkEnd, missing_link, without_roster
from module_agent.firmware.links.relay import Relay
from module_agent.firmware.missed_deadline import MissedDeadline
from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample, BodyView
from module_agent.firmware.sensing.readings import Sensing
from protocol.robot.body_changes import SegmentOrder, restore_com_forward
from protocol.robot.bus import BusOrder
from protocol.robot.events import ANY, LinkOrder, ReferenceOrder, decode_board_command
from protocol.robot.scenario import Controls
from protocol.robot.states import COUNTERS, Counters, State, entered
from protocol.wire.ankle_frame import AnkleReport
from protocol.wire.compact import compact_urgency
from protocol.wire.frames import (
    NO_EPOCH,
    LinkFrame,
    Observation,
    Reason,
)
from protocol.wire.trace import HeardFrame

SYNCING, SAFE, FAULT, ISOLATED = State.SYNCING, State.SAFE, State.FAULT, State.ISOLATED
DISABLED_STATES = (SAFE, FAULT, ISOLATED)


class Parts(NamedTuple):
    """The components of a board."""

    receivers: list[LinkEnd]
    """The receiving end of each neighbour's link, in the order of `BoardConfig.neighbours`."""
    sensing: Sensing
    view: BodyView
    writer: FrameWriter
    servo: Controller
    election: Election | None
    """None: the board stays enabled (the original DEC)."""
    missed_deadline: MissedDeadline | None
    """None: the loop never misses a deadline."""
    support: TiltEstimate | None = None
    """The estimated tilt of the foot, used for dead reckoning. None: the foot is assumed level."""
    supervisor: Supervisor | None = None
    """None: the basic failsafe mode."""
    relay: Relay | None = None
    """None: the robot has no spare links."""
    sideways: SidewaysBalance | None = None
    """None: the board is in neither of two legs."""


class Board(Firmware):
    """A joint board assembled from built-in or custom parts."""

    _observation: Observation

    def __init__(self, config: BoardConfig, parts: Parts, *, run_id: int, incarnation: int) -> None:
        super().__init__(config, run_id=run_id, incarnation=incarnation)
        self.receivers = parts.receivers
        self.sensing = parts.sensing
        self.view = parts.view
        self.writer = parts.writer
        self.servo = parts.servo
        self.election = parts.election
        self.missed_deadline = parts.missed_deadline
        self.support = parts.support
        self.supervisor = parts.supervisor
        self.relay = parts.relay
        self.sideways = parts.sideways
        self._ankle_link = None if parts.supervisor is None else parts.supervisor.ankle_link
        self._voting_links = [
            link for link, other in enumerate(config.neighbours) if other != config.other_ankle
        ]
        self._body_handlers = [self._body_handler(neighbour) for neighbour in config.neighbours]
        self._sockets = [
            (config.neighbours.index(socket), config.standing.index(socket))
            for socket in config.sockets
        ]
        """The link index and the branch index of each socket on this board's segment."""
        self.view.empty_branches.update(branch for _, branch in self._sockets)
        self.reference_rad = config.reference_rad
        self.held_rad: float | None = None
        self._isolated_rad = 0.0
        """The value that the board holds while it is isolated."""
        self._resumes = config.failsafe is not None and config.failsafe.revised
        """Whether y and the held value apply again after an isolation (S28)."""
        self.rejected: Counter[Reason] = Counter()
        self.state_ticks: list[int] = [0] * (max(State) + 1)
        self._sample_state = self.state
        """The state by the quality of the sample alone; `state` is more specific."""
        self._synced_tick = 0
        self._fault_frames: tuple[bytes, ...] = ()

    def _body_handler(self, neighbour: int) -> Callable[[LinkFrame], None]:
        """Return the function that passes a neighbour's body data to the view."""
        children = self.config.standing
        if neighbour in self.config.no_cable_to + self.config.spare_neighbours:
            return _ignore
        if neighbour == self.config.other_ankle:
            return _ignore if self._ankle_link is None else self._ankle_link.receive
        if neighbour not in children:
            return (self.supervisor or self.view).receive_from_below
        if len(children) == 1:
            return self.view.receive_from_above
        return partial(self.view.receive_from_above, branch=children.index(neighbour))

    @property
    def enabled(self) -> bool:
        """The enabling variable y: whether the board moves to its reference or holds."""
        if self.election is not None:
            return self.election.enabled and self.state is not ISOLATED and not self._paused
        return self.state not in DISABLED_STATES and not self._paused

    @property
    def _paused(self) -> bool:
        return self.supervisor is not None and self.supervisor.paused

    @property
    def _holds_posture(self) -> bool:
        return self.supervisor is not None and self.supervisor.holds_posture

    @property
    def counters(self) -> Counters:
        """The current values of all diagnostic counters."""
        return Counters(*[count(self) for count in COUNTER_GETTERS])

    def receive(self, link: int, payload: bytes) -> int:
        """Buffer a link frame. Return the tick in which it was sent, or `NO_TICK` if invalid."""
        return self.receivers[link].put(payload)

    def received_frames(self, link: int) -> list[HeardFrame]:
        """Remove and return a link's recent frames, wrapped for forwarding to the plant.

        The recording needs them if the sender has left the run or is an external program.
        """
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

    def observe(self, payload: bytes) -> int:
        """Store the next observation and return its tick. Raises like `decode_next`."""
        self._observation = self.decode_next(payload)
        return self._observation.tick

    def awaited_link(self) -> int | None:
        """Return the first link whose frame is still due, or None."""
        return self.missing_link(self._observation)

    def run_tick(self) -> Actuation:
        """Run the tick of the stored observation."""
        return self.tick(self._observation)

    def missing_link(self, observation: Observation) -> int | None:
        """Return the first link whose frame of the previous tick is still due, or None."""
        return missing_link(observation, self.receivers)

    def tick(self, observation: Observation) -> Actuation:
        """Run one lockstep tick. Ticks must be consecutive."""
        return self.step(observation.tick, observation.tick, observation)

    def step(self, tick: int, round_: int, observation: Observation) -> Actuation:
        """Run one tick, which lies in election round `round_`.

        `observation` is the latest one. Its `tick` is the sampling time, in the same unit as the
        argument `tick`.
        """
        if self.next_tick is None:
            self._start_syncing(tick)
        self.next_tick = tick + 1
        if observation.command:
            self.apply_command(observation.command)

        self._sense(tick, observation)
        gossip = self._consume_frames(tick, round_, observation)

        body, state = self._delayed_sample(tick)
        self._sample_state = state
        if self.supervisor is not None:
            body, state = self.supervisor.assess(tick, body, state)
        if state is not self.state:
            self.state = entered(self.state, state)
        torque_nm, controlled_rad = 0.0, 0.0
        if body is not None:
            controlled = self._controlled(body)
            controlled_rad = controlled.rad
            urgency = 0.0 if self._holds_posture else fabs(controlled_rad - self.reference_rad)
            self._run_election(tick, round_, urgency, gossip, observation)
            if self.fault is None:
                torque_nm = self._run_servo(tick, controlled, body, observation)
        elif state is not SYNCING:
            self._run_election(tick, round_, 0.0, gossip, observation)
        self.state_ticks[self._sample_state] += 1
        return self._encode_output(tick, torque_nm, controlled_rad, gossip)

    def _sense(self, tick: int, observation: Observation) -> None:
        """Start the view's tick, and add the board's own readings if they are usable."""
        self.view.advance(tick)
        if self.supervisor is not None:
            self.supervisor.advance(tick, self._present(observation))
        if self._sockets:
            self._note_empty_sockets(observation)
        measured = self.sensing.read(observation)
        if self.sideways is not None:
            plausible = self.sensing.imu_plausible
            self.sideways.advance(tick, observation, pitch_plausible=plausible)
        if self.support is not None:
            measured = measured._replace(support=AngleAndRate(*self.support.now))
        if self.sensing.safe:
            self.view.add_measurement(observation.tick, measured)

    def _present(self, observation: Observation) -> list[bool]:
        """Return for each link whether the board takes its neighbour for present."""
        entries = zip(self.receivers, observation.neighbours, strict=True)
        return [receiver.is_present(neighbour) for receiver, neighbour in entries]

    def _note_empty_sockets(self, observation: Observation) -> None:
        """Stop waiting for sockets without a board, until a module sends its first sample."""
        for link, branch in self._sockets:
            if not self.receivers[link].is_present(observation.neighbours[link]):
                self.view.empty_branches.add(branch)

    def _delayed_sample(self, tick: int) -> tuple[BodySample | None, State]:
        """Return the servo's sample for this tick, or None, and the resulting board state."""
        sample_tick = tick - self.config.lumped_delay_ticks
        if self.fault is not None:
            return None, FAULT
        if tick < self._synced_tick:
            return None, SYNCING
        if self._synced_tick > 0 and self.supervisor is not None and self.supervisor.waits_braked:
            return None, SYNCING
        if not self.sensing.safe or not self.view.has_measurement(sample_tick):
            return None, SAFE
        sample, state = self.view.sample_at(sample_tick)
        return None if state is SAFE else sample, state

    def _start_syncing(self, tick: int) -> None:
        self.state = entered(self.state, State.SYNCING)
        self._synced_tick = max(0, tick + self.config.lumped_delay_ticks)
        if self._synced_tick > 0 and self.supervisor is not None:
            self._synced_tick += 1  # A first reading has no predecessor to be checked against.
        if self._synced_tick > 0 and self.election is not None:
            self.election.enabled = False  # Until the board wins an election (S11).

    def apply_command(self, payload: bytes) -> None:
        """Apply an encoded command from the plant. An invalid one is counted as malformed."""
        command = decode_board_command(payload)
        match command:
            case None:
                self.rejected[Reason.MALFORMED] += 1
            case LinkOrder():
                for sender, receiver in zip(self.config.neighbours, self.receivers, strict=True):
                    if command.sender in (sender, ANY):
                        receiver.link.change(command.parameters)
            case ReferenceOrder():
                self.reference_rad = command.reference_rad
            case SegmentOrder():
                self.view.segment = restore_com_forward(command.spec, self.config.link)
            case BusOrder():
                self._apply_bus_order(command)
            case _:
                assert_never(command)

    def _apply_bus_order(self, order: BusOrder) -> None:
        if len(order.delivered) != len(self.receivers):
            self.rejected[Reason.MALFORMED] += 1
            return
        for receiver, mask in zip(self.receivers, order.delivered, strict=True):
            receiver.delivered_mask = mask
        if order.command and isinstance(decode_board_command(order.command), BusOrder):
            self.rejected[Reason.MALFORMED] += 1
        elif order.command:
            self.apply_command(order.command)

    def _consume_frames(
        self, tick: int, round_: int, observation: Observation
    ) -> list[ReceivedGossip]:
        """Consume the frames due in this tick: update the view and return their gossip."""
        received = []
        election_due = self.election is not None and self.election.due(round_)
        if self.relay is not None:
            self.relay.advance(tick, round_)
        for link, neighbour in enumerate(observation.neighbours):
            for frame in self.receivers[link].take(tick, neighbour):
                if self.sideways is not None:
                    self.sideways.receive(tick, link, frame)
                if self.relay is None:
                    self._body_handlers[link](frame)
                else:
                    for origin, body in self.relay.receive(link, frame, self.rejected):
                        self._body_handlers[origin](body)
                if election_due and link in self._voting_links:
                    best = Candidate(frame.urgency, frame.candidate)
                    vote = frame.epoch, frame.round, best, frame.payload, bool(frame.silent)
                    received.append(ReceivedGossip(link, Gossip(*vote)))
        return received

    def _controlled(self, body: BodySample) -> AngleAndRate:
        match self.config.controls:
            case Controls.BODY_SWAY:
                return body.sway
            case Controls.JOINT_ANGLE:
                return body.joint
            case Controls.LINK_ORIENTATION:
                return body.link

    def _run_election(
        self,
        tick: int,
        round_: int,
        urgency: float,
        received: list[ReceivedGossip],
        observation: Observation,
    ) -> None:
        election = self.election
        if election is None:
            return
        if election.due(round_):
            if self.config.compact_frames:
                urgency = compact_urgency(urgency)
            present = self._present(observation)
            present_links = [link for link in self._voting_links if present[link]]
            if self.relay is not None:
                present_links = [link for link in present_links if not self.relay.is_bypassed(link)]
            try:
                election.tick(round_, urgency, received, present_links)
            except FaultError as fault:
                self._fail(tick, fault)
                election.tick(round_, 0.0, received, present_links)
        resumes = self._resumes and self.state is ISOLATED
        if self._paused or (self.state in DISABLED_STATES and not resumes):
            election.enabled = False

    def _run_servo(
        self, tick: int, controlled: AngleAndRate, body: BodySample, observation: Observation
    ) -> float:
        enabled, supervisor = self.enabled, self.supervisor
        if enabled:
            target, goal_rad = controlled, self.reference_rad
            self.held_rad = None
        else:
            target = body.link if self.config.holds_orientation else controlled
            if supervisor is not None and (shared := supervisor.take_shared_body(tick, body)):
                posture = shared.link if self.config.holds_orientation else self._controlled(shared)
                self._isolated_rad = posture.rad - supervisor.sag_rad(shared)
                if self.held_rad is None or not self._resumes:
                    self.held_rad = self._isolated_rad
            elif self.held_rad is None:  # Newly disabled: hold the value of this sample.
                self.held_rad = target.rad
            goal_rad = self._isolated_rad if self._holds_posture else self.held_rad
        error_rad, rate_rad_s = target.rad - goal_rad, target.rad_s
        if self.config.neighbour_timeout_ticks:
            observation = without_roster(observation, self.receivers)
        control_fields = tick, enabled, self.reference_rad, error_rad, rate_rad_s
        servo_input = ServoInput(*control_fields, controlled, body, self._sample_state, observation)
        try:
            if supervisor is not None:
                torque_nm = supervisor.torque_nm(self.servo, servo_input)
            else:
                torque_nm = self.servo.torque_nm(servo_input)
        except FaultError as fault:
            self._fail(tick, fault)
            return 0.0
        if self.sideways is None or getattr(self.servo, "gives_final_torque", False):
            return torque_nm
        return self.sideways.torque_nm(torque_nm, body.joint.rad)

    def _fail(self, tick: int, fault: FaultError) -> None:
        """Enter the fault state. The board still forwards its neighbours' votes."""
        self.fault = fault
        self.state = self._sample_state = entered(self.state, State.FAULT)
        self._fault_frames = self.writer.fault_frames(tick, fault.code, fault.summary)
        if self.election is not None:
            self.election.relay(self.config)

    def _encode_output(
        self,
        tick: int,
        torque_nm: float,
        controlled_rad: float,
        received: Sequence[ReceivedGossip] = (),
    ) -> Actuation:
        bodies, enabled = self.writer.bodies(self._sample_state), self.enabled
        if self._ankle_link is not None:
            report = AnkleReport(tick, torque_nm, self._ankle_link.healthy and self.fault is None)
            bodies[self.writer.ankle_link] = tick, 0, report.body_values
        gossip, sent_gossip = self._gossip()
        rolls = () if self.sideways is None else self.sideways.sent_rolls()
        output = TickOutput(
            gossip, sent_gossip, bodies, torque_nm, self.state, enabled, controlled_rad, rolls
        )
        if self.missed_deadline is not None:
            computed, output = output, self.missed_deadline.output(tick, output, received)
            self.view.output_was_late = output is not computed
        links = self.writer.to_neighbours(tick, output)
        counter = tick % len(COUNTER_GETTERS)
        count = COUNTER_GETTERS[counter](self)
        torque = self.writer.to_plant(tick, output, counter=counter, counted=count, payloads=links)
        faults, self._fault_frames = self._fault_frames, ()
        return Actuation(torque, links, faults)

    def _gossip(self) -> tuple[Gossip, Gossip]:
        """Return the gossip to report to the plant and the gossip to send to the neighbours."""
        if self.election is None:
            placeholder = Gossip(NO_EPOCH, 0, Candidate(0.0, self.config.index))
            return placeholder, placeholder
        return self.election.gossip, self.election.sent


def _ignore(_frame: LinkFrame) -> None:
    """Discard the body data of a neighbour that is neither the parent nor a child."""


def _rejection_getter(reason: Reason) -> Callable[[Board], int]:
    return lambda board: (
        board.rejected[reason] + sum(receiver.rejected[reason] for receiver in board.receivers)
    )


COUNTER_GETTERS: tuple[Callable[[Board], int], ...] = (
    lambda board: board.state_ticks[State.HOLDING],
    lambda board: board.state_ticks[State.EXTRAPOLATING],
    lambda board: board.state_ticks[State.RECKONING],
    lambda board: board.sensing.implausible_samples,
    lambda board: 0 if board.election is None else board.election.incomplete_epochs,
    *map(_rejection_getter, Reason),
    lambda board: board.sensing.inconsistent_samples,
    lambda board: board.sensing.stuck_samples,
)
"""The getter of each diagnostic counter, in the order of `COUNTERS`."""
assert len(COUNTER_GETTERS) == len(COUNTERS)
