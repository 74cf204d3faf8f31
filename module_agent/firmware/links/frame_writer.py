"""Encoding of a board's output at the end of a tick: link frames and the torque frame.

1. Each neighbour gets exactly one frame per tick, even without data, because the frame is the
   lockstep barrier.
2. The torque frame carries a receipt per link: the frames consumed, the frame sent, and the time
   since the neighbour last received a frame from this board (S18, S22).
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.election.epochs import Gossip
from module_agent.firmware.links.link_receiver import LinkEnd
from module_agent.firmware.links.relay import Relay
from module_agent.firmware.realtime.translator import SlotTranslator
from module_agent.firmware.sensing.body_view import BodySample, BodyView
from module_agent.firmware.sensing.dynamics import UNLOADED
from module_agent.firmware.sensing.kinematics import NO_MASS
from protocol.robot.states import State
from protocol.wire.ankle_frame import PAUSE_REQUEST
from protocol.wire.frames import (
    CRC_BYTES,
    FAULT_PARTS_MAX,
    FAULT_TEXT_BYTES_MAX,
    NO_EPOCH,
    NO_TICK,
    Fault,
    LinkFrame,
    LinkUse,
    TorqueFrame,
    encode,
    encode_link,
)
from protocol.wire.link_frame import NO_ROLL, Roll

EMPTY_BODY_FIELDS = (0.0, 0.0, *NO_MASS, *UNLOADED)
NO_VOTE = (NO_EPOCH, 0, 0.0, 0)
NO_LINK = -1


BodyData = tuple[int, int, tuple[float, ...]]
"""Body data from one side of a board, for the neighbour on the other side.

It holds the sample's tick (`NO_TICK` if there is none) and the `LinkFrame` fields that follow it.
"""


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
        relay: Relay | None = None,
    ) -> None:
        self.run_id = run_id
        self.incarnation = incarnation
        self.view = view
        self.relay = relay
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
        head = self.run_id, self.incarnation, tick, self._links[link].newest_tick
        epoch = NO_EPOCH if gossip.round == self._decided_round else gossip.epoch
        vote, optional = (epoch, gossip.round, *gossip.best), (gossip.payload, int(gossip.silent))
        if link == self.ankle_link:
            vote, optional = NO_VOTE, ((), 0)
        sample_tick, has_dynamics, values = body
        relayed = NO_TICK if self.relay is None else self.relay.body_heard_tick(link), b""
        frame = LinkFrame._make(
            (*head, *vote, sample_tick, has_dynamics, *values, *optional, *relayed, *roll)
        )
        return frame if self._translator is None else self._translator.outgoing(frame)

    def _backfill(self, tick: int, output: TickOutput) -> tuple[int, LinkFrame] | None:
        """Return the parent's link and a frame with the second sample for it, if there is one."""
        if self._for_below not in self._body_getters:
            return None
        link = self._body_getters.index(self._for_below)
        overtaken = self.view.backfill(sent_tick=output.bodies[link][0])
        if overtaken is None:
            return None
        return link, self._frame(tick, link, output.sent_gossip, self._downward(*overtaken))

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
        epoch, round_, (urgency, candidate) = output.gossip[:3]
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
            self.run_id,
            self.incarnation,
            tick if self._translator is None else self._translator.plant_tick(tick),
            output.torque_nm,
            int(output.state),
            int(output.enabled),
            output.controlled_rad,
            epoch,
            round_,
            urgency,
            candidate,
            counter,
            counted,
            tuple(receipts),
            *(_vote_details(output.gossip) if self._reports_votes else ()),
        )
        return encode(frame)

    def fault_frames(self, tick: int, code: int, trace: str) -> tuple[bytes, ...]:
        """Encode a fault of a local tick."""
        if self._translator is not None:
            tick = self._translator.plant_tick(tick)
        return fault_frames(self.run_id, self.incarnation, tick, code, trace)

    def _for_below(self, state: State) -> BodyData:
        return self._downward(*self.view.for_below(state))

    def _downward(self, tick: int, sample: BodySample | None) -> BodyData:
        if sample is None:
            return NO_TICK, 0, EMPTY_BODY_FIELDS
        joint, link, supported, dynamics = sample
        lower = link.rad - joint.rad, link.rad_s - joint.rad_s
        if dynamics is None or self.view.hides_forces:
            return tick, 0, (*lower, *supported, *UNLOADED)
        return tick, 1, (*lower, *supported, *dynamics)

    def _for_above(self, _state: State) -> BodyData:
        tick, link = self.view.for_above()
        if self.view.requests_pause and tick != NO_TICK:
            return tick, 0, (*link, *NO_MASS._replace(mass_kg=PAUSE_REQUEST), *UNLOADED)
        return tick, 0, (*link, *NO_MASS, *UNLOADED)


def fault_frames(
    run_id: int, incarnation: int, tick: int, code: int, trace: str
) -> tuple[bytes, ...]:
    """Encode a fault's text in as many frames as it needs, up to `FAULT_PARTS_MAX`."""
    truncated = trace[: FAULT_PARTS_MAX * FAULT_TEXT_BYTES_MAX]
    text = "".join(
        char if " " <= char <= "~" or char == "\n" else char.encode("unicode_escape").decode()
        for char in truncated
    )
    texts = [
        text[start : start + FAULT_TEXT_BYTES_MAX]
        for start in range(0, len(text), FAULT_TEXT_BYTES_MAX)
    ][:FAULT_PARTS_MAX]
    header = run_id, incarnation, tick, code
    return tuple(
        encode(Fault(*header, part, len(texts), chunk)) for part, chunk in enumerate(texts)
    )


def _vote_details(vote: Gossip) -> tuple[Any, ...]:
    """Return the optional torque frame fields, from which a recording restores the vote."""
    estimate = () if vote.estimate is None else (vote.estimate, vote.tolerance)
    return vote.payload, int(vote.silent), *estimate


def _no_body_data(_state: State) -> BodyData:
    return NO_TICK, 0, EMPTY_BODY_FIELDS
