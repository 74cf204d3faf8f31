"""Writes what a board says at the end of a tick: link frames, and the torque to the plant.

Rule 1: always exactly one frame to each neighbour, also without data: the frame is the barrier.
Rule 2: the torque frame carries receipts: what was heard of each link, what was sent, and how long
        ago each neighbour last heard this board (S18, S22).
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from module_agent.firmware.body_view import BodyView
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.dynamics import UNLOADED
from module_agent.firmware.election import Gossip
from module_agent.firmware.kinematics import NOTHING
from module_agent.firmware.link_receiver import LinkEnd
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.robot.states import State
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

NOTHING_SEEN = (0.0, 0.0, *NOTHING, *UNLOADED)


KnownBody = tuple[int, int, tuple[float, ...]]
"""What a board knows of the body on one side of it, for the neighbour on the other: the tick of the
sample (`NO_TICK`: nothing is known), and the fields of a `LinkFrame` that come after it."""


class Statement(NamedTuple):
    """What a board has to say in a tick, to its neighbours and to the plant."""

    gossip: Gossip
    """Its round of the election, as the plant is told of it."""
    said: Gossip
    """And as the neighbours are."""
    bodies: list[KnownBody]
    """To each neighbour what lies on the other side of the board."""
    torque_nm: float
    state: State
    enabled: bool
    controlled_rad: float
    """The controlled variable alpha that the servo used."""


class FrameWriter:
    """Frames of one board, of what it has to say; with `own_time`, in the plant's ticks."""

    def __init__(
        self,
        config: BoardConfig,
        links: Sequence[LinkEnd],
        view: BodyView,
        *,
        run_id: int,
        incarnation: int,
        own_time: SlotTranslator | None = None,
    ) -> None:
        self.run_id = run_id
        self.incarnation = incarnation
        self.view = view
        self._own_time = own_time
        self._links = list(links)
        self._on_bus = config.on_bus
        self._compact = config.compact_frames
        self._decided_round = None
        """The round whose vote is left out: in lockstep, no round is left to consume it."""
        if config.compact_frames and own_time is None and config.election is not None:
            self._decided_round = config.election.rounds
        self._reports_votes = config.python_election
        self._known = [
            _for_nobody
            if neighbour in config.no_cable_to
            else self._for_above
            if neighbour in config.standing
            else self._for_below
            for neighbour in config.neighbours
        ]

    def bodies(self, state: State) -> list[KnownBody]:
        """Return the body state to send to each neighbour."""
        return [known(state) for known in self._known]

    def to_neighbours(self, tick: int, now: Statement) -> tuple[bytes, ...]:
        """Encode one frame for each neighbour."""
        said = now.said
        epoch = NO_EPOCH if said.round == self._decided_round else said.epoch
        vote = epoch, said.round, *said.best
        optional = said.payload, int(said.silent)
        payloads = []
        for link, (sample_tick, felt, values) in zip(self._links, now.bodies, strict=True):
            head = self.run_id, self.incarnation, tick, link.newest_tick
            frame = LinkFrame._make((*head, *vote, sample_tick, felt, *values, *optional))
            if self._own_time is not None:
                frame = self._own_time.said(frame)
            payloads.append(encode_link(frame, compact=self._compact))
        return tuple(payloads)

    def to_plant(
        self, tick: int, now: Statement, *, counter: int, counted: int, payloads: Sequence[bytes]
    ) -> bytes:
        """The torque, what the board is doing, and its receipts for `payloads` and what it used."""
        epoch, round_, (urgency, candidate) = now.gossip[:3]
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
            tick if self._own_time is None else self._own_time.plant_tick(tick),
            now.torque_nm,
            int(now.state),
            int(now.enabled),
            now.controlled_rad,
            epoch,
            round_,
            urgency,
            candidate,
            counter,
            counted,
            tuple(receipts),
            *(_vote_details(now.gossip) if self._reports_votes else ()),
        )
        return encode(frame)

    def of_fault(self, tick: int, code: int, trace: str) -> tuple[bytes, ...]:
        """What has failed: as many frames as the text takes, but not all of a long one."""
        kept = trace[: FAULT_PARTS_MAX * FAULT_TEXT_BYTES_MAX]
        text = "".join(
            char if " " <= char <= "~" or char == "\n" else char.encode("unicode_escape").decode()
            for char in kept
        )
        texts = [
            text[start : start + FAULT_TEXT_BYTES_MAX]
            for start in range(0, len(text), FAULT_TEXT_BYTES_MAX)
        ][:FAULT_PARTS_MAX]
        if self._own_time is not None:
            tick = self._own_time.plant_tick(tick)
        about = self.run_id, self.incarnation, tick, code
        return tuple(
            encode(Fault(*about, part, len(texts), piece)) for part, piece in enumerate(texts)
        )

    def _for_below(self, state: State) -> KnownBody:
        tick, sample = self.view.for_below(state)
        if sample is None:
            return NO_TICK, 0, NOTHING_SEEN
        joint, link, supported, dynamics = sample
        lower = link.rad - joint.rad, link.rad_s - joint.rad_s
        if dynamics is None:
            return tick, 0, (*lower, *supported, *UNLOADED)
        return tick, 1, (*lower, *supported, *dynamics)

    def _for_above(self, _state: State) -> KnownBody:
        tick, link = self.view.for_above()
        return tick, 0, (*link, *NOTHING, *UNLOADED)


def _vote_details(vote: Gossip) -> tuple[Any, ...]:
    """Return the optional torque frame fields, from which a recording restores the vote."""
    estimate = () if vote.estimate is None else (vote.estimate, vote.tolerance)
    return vote.payload, int(vote.silent), *estimate


def _for_nobody(_state: State) -> KnownBody:
    return NO_TICK, 0, NOTHING_SEEN
