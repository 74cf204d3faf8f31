"""Encoding of a board's output at the end of a tick: link frames and the torque frame.

1. Each neighbour gets exactly one frame per tick, even without data, because the frame is the
   lockstep barrier.
2. The torque frame carries a receipt per link: the frames consumed, the frame sent, and the time
   since the neighbour last received a frame from this board (S18, S22).
"""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import FaultError
from module_agent.firmware.election.epochs import SILENCE, Gossip, ReceivedGossip
from module_agent.firmware.links.link_receiver import LinkEnd
from module_agent.firmware.links.relay import Relay
from module_agent.firmware.realtime.translator import SlotTranslator
from module_agent.firmware.sensing.body_view import BodySample, BodyView
from module_agent.firmware.sensing.dynamics import UNLOADED, JointDynamics
from module_agent.firmware.sensing.kinematics import NO_MASS, CarriedMass
from protocol.robot.states import State
from protocol.wire.ankle_frame import PAUSE_REQUEST
from protocol.wire.frames import (
    CRC_BYTES,
    FAULT_PARTS_MAX,
    FAULT_TEXT_BYTES_MAX,
    NO_EPOCH,
    NO_ESTIMATE,
    NO_TICK,
    Fault,
    LinkFrame,
    LinkUse,
    TorqueFrame,
    encode,
    encode_link,
)
from protocol.wire.link_frame import NO_ROLL, Roll

BLANK_FRAME = LinkFrame._make(
    LinkFrame._field_defaults.get(name, 0.0) for name in LinkFrame._fields
)._replace(epoch=NO_EPOCH, round=0, candidate=0, sample_tick=NO_TICK, felt=0)
"""A template without a vote and body data. The first four fields have yet to be set."""
NO_VOTE = Gossip(epoch=NO_EPOCH, round=0, best=SILENCE)
NO_LINK = -1
PAUSE = NO_MASS._replace(mass_kg=PAUSE_REQUEST)


class BodyData(NamedTuple):
    """Body data from one side of a board, for the neighbour on the other side."""

    sample_tick: int
    lower: tuple[float, float]
    """The orientation of the segment below the shared joint, and its rate."""
    supported: CarriedMass = NO_MASS
    dynamics: JointDynamics | None = None


NO_BODY_DATA = BodyData(sample_tick=NO_TICK, lower=(0.0, 0.0))


class TickOutput(NamedTuple):
    """A board's output of one tick, before encoding."""

    gossip: Gossip
    """The latest vote, as reported to the plant."""
    sent_gossip: Gossip
    """The latest vote, as sent to the neighbours."""
    bodies: list[BodyData]
    """For each neighbour, the body data from the other side of the board."""
    torque_nm: float
    state: State
    enabled: bool
    controlled_rad: float
    """The controlled variable alpha that the servo used."""
    rolls: tuple[Roll, ...] = ()
    """For each neighbour, the trunk's roll; empty without sideways balance."""


class OutputFilter(Protocol):
    """A part that changes a board's output before it is encoded."""

    def filter(
        self, tick: int, output: TickOutput, votes: Sequence[ReceivedGossip], /
    ) -> TickOutput:
        """Return the output to send. `votes` are those that the board consumed in this tick."""
        ...


class FrameWriter:
    """Encoder of one board's frames. In realtime, `translator` converts slots to plant ticks."""

    def __init__(
        self,
        config: BoardConfig,
        links: Sequence[LinkEnd],
        view: BodyView,
        *,
        run_id: int,
        incarnation: int,
        translator: SlotTranslator | None = None,
    ) -> None:
        self.run_id = run_id
        self.incarnation = incarnation
        self.view = view
        self.relay: Relay | None = None
        """The source of the copies that the frames carry on a robot with spare links."""
        self._translator = translator
        self._links = list(links)
        self._on_bus = config.on_bus
        self._compact = config.compact_frames
        self._decided_round = None
        """The round whose vote is omitted, because in lockstep no later round consumes it."""
        if config.compact_frames and translator is None and config.election is not None:
            self._decided_round = config.election.rounds
        self._reports_votes = config.python_election
        other = config.other_ankle
        self.ankle_link = NO_LINK if other is None else config.neighbours.index(other)
        """The position of the link to the other ankle, whose frames contain no vote."""
        self._body_getters = [
            _no_body_data
            if neighbour in (*config.no_cable_to, *config.spare_neighbours, other)
            else self._for_above
            if neighbour in config.standing
            else self._for_below
            for neighbour in config.neighbours
        ]

    def bodies(self, state: State) -> list[BodyData]:
        """Return the body state to send to each neighbour."""
        return [get_body(state) for get_body in self._body_getters]

    def to_neighbours(self, tick: int, output: TickOutput) -> tuple[bytes, ...]:
        """Encode one frame for each neighbour."""
        gossip, bodies = output.sent_gossip, output.bodies
        rolls = output.rolls or (NO_ROLL,) * len(bodies)
        frames = [
            self._frame(tick, link, gossip, body, rolls[link]) for link, body in enumerate(bodies)
        ]
        if self.relay is not None:
            frames = self.relay.with_copies(frames, self._backfill(tick, output))
        return tuple([encode_link(frame, compact=self._compact) for frame in frames])

    def _frame(
        self, tick: int, link: int, gossip: Gossip, body: BodyData, roll: Roll = NO_ROLL
    ) -> LinkFrame:
        vote = NO_VOTE if link == self.ankle_link else gossip
        epoch = NO_EPOCH if vote.round == self._decided_round else vote.epoch
        sample_tick, (lower_rad, lower_rad_s), supported, measured = body
        felt, dynamics = (0, UNLOADED) if measured is None else (1, measured)
        heard_tick = self._links[link].newest_tick
        body_heard_tick = NO_TICK if self.relay is None else self.relay.body_heard_tick(link)
        copies = b""  # The relay adds them when all frames are complete.
        # In the order of the fields: with this many keywords, a tick takes a tenth longer.
        frame = LinkFrame(
            self.run_id,
            self.incarnation,
            tick,
            heard_tick,
            epoch,
            vote.round,
            vote.best.urgency,
            vote.best.board,
            sample_tick,
            felt,
            lower_rad,
            lower_rad_s,
            supported.mass_kg,
            supported.x_m,
            supported.y_m,
            supported.x_m_s,
            supported.y_m_s,
            dynamics.lower_link_rad_s2,
            dynamics.x_m_s2,
            dynamics.y_m_s2,
            dynamics.force_x_n,
            dynamics.force_y_n,
            dynamics.moment_nm,
            vote.payload,
            int(vote.silent),
            body_heard_tick,
            copies,
            roll.tick,
            roll.rad,
            roll.rad_s,
        )
        return frame if self._translator is None else self._translator.outgoing(frame)

    def _backfill(self, tick: int, output: TickOutput) -> tuple[int, LinkFrame] | None:
        """Return the parent's link and a frame with the second sample for it, if there is one."""
        if self._for_below not in self._body_getters:
            return None
        link = self._body_getters.index(self._for_below)
        overtaken = self.view.backfill(sent_tick=output.bodies[link].sample_tick)
        if overtaken is None:
            return None
        sample_tick, sample = overtaken
        return link, self._frame(
            tick, link, output.sent_gossip, self._downward(sample_tick, sample)
        )

    def to_plant(
        self,
        tick: int,
        output: TickOutput,
        *,
        counter: int,
        counted: int,
        payloads: Sequence[bytes],
    ) -> bytes:
        """Encode the torque frame, with the board's state and the receipts for `payloads`."""
        vote = output.gossip
        receipts = [
            LinkUse(
                link.heard_mask,
                int.from_bytes(payload[-CRC_BYTES:], "little"),
                link.unheard_ticks,
                len(payload) if self._on_bus else 0,
            )
            for link, payload in zip(self._links, payloads, strict=True)
        ]
        frame = TorqueFrame(
            run_id=self.run_id,
            incarnation=self.incarnation,
            tick=tick if self._translator is None else self._translator.plant_tick(tick),
            torque_nm=output.torque_nm,
            state=int(output.state),
            enabled=int(output.enabled),
            controlled_rad=output.controlled_rad,
            epoch=vote.epoch,
            round=vote.round,
            urgency=vote.best.urgency,
            candidate=vote.best.board,
            counter=counter,
            counted=counted,
            links=tuple(receipts),
        )
        return encode(_with_vote_details(frame, vote) if self._reports_votes else frame)

    def fault_frames(self, tick: int, fault: FaultError) -> tuple[bytes, ...]:
        """Encode a fault of a local tick."""
        if self._translator is not None:
            tick = self._translator.plant_tick(tick)
        return fault_frames(self.run_id, self.incarnation, tick, fault)

    def _for_below(self, state: State) -> BodyData:
        tick, sample = self.view.for_below(state)
        return self._downward(tick, sample)

    def _downward(self, tick: int, sample: BodySample | None) -> BodyData:
        if sample is None:
            return NO_BODY_DATA
        joint, segment, supported, dynamics = sample
        lower = segment.rad - joint.rad, segment.rad_s - joint.rad_s
        return BodyData(tick, lower, supported, None if self.view.hides_forces else dynamics)

    def _for_above(self, _state: State) -> BodyData:
        tick, segment = self.view.for_above()
        pauses = self.view.requests_pause and tick != NO_TICK
        return BodyData(tick, segment, PAUSE if pauses else NO_MASS)


def fault_frames(run_id: int, incarnation: int, tick: int, fault: FaultError) -> tuple[bytes, ...]:
    """Encode a fault's text in as many frames as it needs, up to `FAULT_PARTS_MAX`."""
    truncated = fault.summary[: FAULT_PARTS_MAX * FAULT_TEXT_BYTES_MAX]
    text = "".join(
        char if " " <= char <= "~" or char == "\n" else char.encode("unicode_escape").decode()
        for char in truncated
    )
    texts = [
        text[start : start + FAULT_TEXT_BYTES_MAX]
        for start in range(0, len(text), FAULT_TEXT_BYTES_MAX)
    ][:FAULT_PARTS_MAX]
    full_disk = int(fault.full_disk)  # Frames have no booleans.
    return tuple(
        encode(Fault(run_id, incarnation, tick, fault.code, part, len(texts), chunk, full_disk))
        for part, chunk in enumerate(texts)
    )


def _with_vote_details(frame: TorqueFrame, vote: Gossip) -> TorqueFrame:
    """Add the optional fields from which a recording restores the vote."""
    return frame._replace(
        payload=vote.payload,
        silent=int(vote.silent),
        estimate=0.0 if vote.estimate is None else vote.estimate,
        tolerance=NO_ESTIMATE if vote.estimate is None else vote.tolerance,
    )


def _no_body_data(_state: State) -> BodyData:
    return NO_BODY_DATA
