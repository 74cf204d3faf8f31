"""An election-only board without a body, for measuring consensus in isolation.

1. The election, link receivers, link faults and frames are those of a normal board. Only the
   urgency differs: it is drawn from the seed.
2. The neighbours can form any graph, not only a chain. The graph can be directed and can change
   from round to round. Frames are still sent in both directions, because they mark the end of a
   tick; a link that is absent from the graph is cut in the link model.
3. There is no plant. The neighbours' frames of the previous tick are the barrier, and each tick is
   one round: epoch e opens in tick e (W + 1), and W rounds follow.

A normal board latches y after R rounds. An elector runs W >= R rounds, so that later agreement is
observed too. Gossip after round R does not change the result of round R.
"""

from dataclasses import dataclass
from typing import NamedTuple

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.links.frame_writer import BLANK_FRAME
from module_agent.firmware.links.inbox import gossip_in
from module_agent.firmware.links.link_model import LinkModel
from module_agent.firmware.links.link_receiver import LinkReceiver
from protocol.robot.events import PERFECT
from protocol.robot.random_hash import draw
from protocol.wire.frames import Neighbour, encode

RIG = "electors"
INCARNATION = 1


@dataclass(frozen=True, slots=True)
class ElectorConfig:
    """Configuration of one election-only board."""

    index: int
    neighbours: tuple[int, ...]
    boards: int
    seed: int
    """Random seed for urgencies and frame loss."""
    loss: float
    """Frame loss probability of every link."""
    rounds: int
    """R: the number of rounds after which a normal board would latch y."""
    watched_rounds: int
    """W: the number of rounds that are run in each epoch."""
    schedule_rounds: int = 1
    """Period of the link schedule, in rounds."""
    deaf_rounds: tuple[tuple[int, ...], ...] = ()
    """For each neighbour, the rounds of the schedule in which its link is cut. Empty: never."""

    @property
    def period_ticks(self) -> int:
        """Length of an epoch in ticks."""
        return self.watched_rounds + 1

    @property
    def senders(self) -> tuple[int, ...]:
        """The neighbours whose link to this board exists in at least one round."""
        cuts = zip(self.neighbours, self.deaf_rounds or [()] * len(self.neighbours), strict=True)
        return tuple(board for board, rounds in cuts if len(rounds) < self.schedule_rounds)


class Ballot(NamedTuple):
    """One board's result of one epoch, after the last watched round."""

    epoch: int
    urgency: float
    """The board's own urgency w."""
    best: Candidate
    """The largest candidate that the board knows."""
    learned_round: int
    """The round in which the board received `best`; 0 if it is the board's own candidate."""
    elected: bool
    """Whether the board considered itself the winner after round R."""


def joint(board: int) -> str:
    """Return the name that replaces the joint name in an elector's Zenoh keys."""
    return f"board{board}"


def urgency(seed: int, board: int, epoch: int) -> float:
    """Draw the urgency w of one board in one epoch, uniformly from [0, 1).

    The draw uses the board's link to itself. That link does not exist, so the result is independent
    of the link faults.
    """
    return (draw(seed, board, board, epoch, 0) >> 11) * 2.0**-53


class Elector:
    """The election of one board, stepped from tick 0. By default it is max-consensus."""

    def __init__(
        self, config: ElectorConfig, *, run_id: int, election: Election | None = None
    ) -> None:
        self.config = config
        self.run_id = run_id
        self.next_tick = 0
        self.urgency = 0.0
        self.learned_round = 0
        self.receivers = [
            LinkReceiver(
                LinkModel(
                    seed=config.seed,
                    sender=sender,
                    receiver=config.index,
                    initial_faults=PERFECT._replace(loss=config.loss),
                ),
                run_id=run_id,
                boards=config.boards,
            )
            for sender in config.neighbours
        ]
        self.election = election or Election(
            ElectionConfig(config.period_ticks, config.watched_rounds, keeps_last=False),
            MaxConsensus(config),
            board=config.index,
        )
        self._elected = False

    @property
    def round(self) -> int:
        """Number of rounds completed in this epoch."""
        return self.election.gossip.round

    def receive(self, link: int, payload: bytes) -> None:
        """Buffer a frame that arrived on the link with index `link`."""
        self.receivers[link].put(payload)

    def missing_link(self) -> int | None:
        """Return the first link whose frame of the previous tick is still due, or None."""
        sent_tick = self.next_tick - 1
        if sent_tick < 0:
            return None
        neighbour = _roster_entry(sent_tick)
        for link, receiver in enumerate(self.receivers):
            if not receiver.has(sent_tick, neighbour):
                return link
        return None

    def tick(self) -> tuple[bytes, ...]:
        """Open an epoch or run a round. Return one frame per neighbour, in their order."""
        tick, config = self.next_tick, self.config
        self.next_tick = tick + 1
        epoch, round_ = divmod(tick, config.period_ticks)
        if round_ == 0:
            self.urgency = urgency(config.seed, config.index, epoch)
        previous_best = self.election.gossip.best
        self.election.tick(tick, self.urgency, self._consume_frames(tick), self._present_links())
        gossip = self.election.gossip
        if round_ == 0 or gossip.best != previous_best:
            self.learned_round = round_
        if round_ == config.rounds:
            self._elected = gossip.best == Candidate(self.urgency, config.index)
        return self._encode_frames(tick, self.election.sent)

    def ballot(self) -> Ballot | None:
        """Return the epoch's result after its last watched round, and None in other ticks."""
        if self.next_tick % self.config.period_ticks != 0 or self.next_tick == 0:
            return None
        gossip = self.election.gossip
        return Ballot(
            epoch=gossip.epoch,
            urgency=self.urgency,
            best=gossip.best,
            learned_round=self.learned_round,
            elected=self._elected,
        )

    def _consume_frames(self, tick: int) -> list[ReceivedGossip]:
        if tick == 0:
            return []
        neighbour = _roster_entry(tick - 1)
        self._apply_schedule()
        return [
            ReceivedGossip(link=link, gossip=gossip_in(frame))
            for link, receiver in enumerate(self.receivers)
            for frame in receiver.take(tick, neighbour)
        ]

    def _present_links(self) -> list[int]:
        """Return the links that exist in the round whose frames were consumed last."""
        return [link for link, end in enumerate(self.receivers) if not end.link.parameters.cut]

    def _apply_schedule(self) -> None:
        """Cut the links that are absent from the graph in the next round."""
        config = self.config
        schedule_round = self.round % config.schedule_rounds + 1
        for receiver, cut_rounds in zip(self.receivers, config.deaf_rounds, strict=False):
            receiver.link.change(
                receiver.link.parameters._replace(cut=schedule_round in cut_rounds)
            )

    def _encode_frames(self, tick: int, gossip: Gossip) -> tuple[bytes, ...]:
        frame = BLANK_FRAME._replace(
            run_id=self.run_id,
            incarnation=INCARNATION,
            tick=tick,
            epoch=gossip.epoch,
            round=gossip.round,
            urgency=gossip.best.urgency,
            candidate=gossip.best.board,
            payload=gossip.payload,
            silent=int(gossip.silent),
        )
        return tuple(
            encode(frame._replace(heard_tick=receiver.newest_tick)) for receiver in self.receivers
        )


def _roster_entry(sent_tick: int) -> Neighbour:
    """Return a neighbour's roster entry. Without a plant, every neighbour is always present."""
    return Neighbour(INCARNATION, sent_tick, 1)
