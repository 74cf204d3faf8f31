"""One board's part in the election: epochs, rounds and the handling of missing frames.

All boards count rounds from the release of the body. With N rounds per epoch, epoch e opens in
round e N, in which each board enters its own urgency. In each of the next R rounds it consumes
what its neighbours sent in the previous one; after the last it latches y (S10, S11). In lockstep a
round is one tick. In realtime a round can span several ticks, and a board can miss rounds.

Rule 1: a round runs once, in its first tick, on everything received since the previous round.
        Missed rounds run without input.
Rule 2: a board that joins an epoch late, but before its last round, forwards votes and competes
        with w = 0, because its urgency could no longer reach the others. If it joins later still,
        it misses the epoch and keeps its y.
Rule 3: an epoch is complete for a board if, in every round, it received a frame of this epoch from
        every neighbour on the roster. A silent frame counts. Otherwise the board either latches
        its own result (`each-side`) or keeps its y (`keep-last`) (S12).

An `ElectionRule` decides what is sent and which board wins. In a wireless election it receives only
the two sums that the antenna forms.
"""

from collections.abc import Sequence
from typing import NamedTuple

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.consensus import HasIndex, MaxConsensus
from module_agent.firmware.controller import Candidate, ElectionRule, Message, Round, Vote
from module_agent.firmware.superposition import Antenna, level_said
from protocol.wire.frames import NO_EPOCH
from protocol.wire.trace import Mark

NOTHING_MARKED = Mark(0)


class Gossip(NamedTuple):
    """The result of one round, as sent to the neighbours or reported to the plant."""

    epoch: int
    round: int
    best: Candidate
    payload: tuple[float, ...] = ()
    silent: bool = False
    """The board sends no message in this round. Its frame is still the lockstep barrier."""
    estimate: float | None = None
    """See `Vote.estimate`. Like `tolerance`, it is reported to the plant only."""
    tolerance: float = 0.0


SILENCE = Candidate(0.0, 0)
"""Placeholder for `best` in the frame of a silent board."""


class ReceivedGossip(NamedTuple):
    """A neighbour's gossip, and the index of the link on which it arrived."""

    link: int
    gossip: Gossip


class Election:
    """The enabling variable y of one board.

    `neighbours` gives the board index behind each link; by default it equals the link's index.
    With `listens_always` (realtime), gossip that arrives between rounds is kept for the next one.
    """

    def __init__(
        self,
        config: ElectionConfig,
        rule: ElectionRule,
        *,
        board: int,
        neighbours: Sequence[int] = (),
        listens_always: bool = False,
        antenna: Antenna | None = None,
    ) -> None:
        assert 0 < config.rounds < config.period_rounds
        self.config = config
        self.rule = rule
        self.enabled = True
        self.incomplete_epochs = 0
        self.gossip = Gossip(NO_EPOCH, config.rounds, Candidate(0.0, board))
        """The latest vote, as reported to the plant."""
        self.said = self.gossip
        """The part of it that is sent to the neighbours."""
        self.antenna = antenna
        self.marks = NOTHING_MARKED
        """What the last tick meant for the epoch."""
        self._neighbours = neighbours
        self._complete = True
        self._playing = False
        self._played: int | None = None
        self._heard: list[ReceivedGossip] = []
        self._listens_always = listens_always
        self._period_rounds = config.period_rounds

    def due(self, round_: int) -> bool:
        """Whether there is something to play or to listen to; else a tick changes nothing."""
        return self._playing or self._listens_always or round_ % self._period_rounds == 0

    def tick(
        self, now: int, urgency: float, heard: Sequence[ReceivedGossip], rostered: Sequence[int]
    ) -> None:
        """Listen; in the first tick of round `now`, play it, and latch y if it was the last.

        `rostered` are the links at whose other end the plant says that there is a board.
        """
        self.marks = NOTHING_MARKED
        self._heard += heard
        played, first = self._played, now - now % self._period_rounds
        if now == played:
            return
        if played is None and now != first:
            self._played = now  # It has come in the middle: the next epoch is its first (S11).
            return
        self.marks = self._catch_up(played, now, first, urgency, rostered)
        self._played = now
        self._heard = []

    def relay(self, config: HasIndex) -> None:
        """Have no say any more, but pass on what others say: a chain is as wide as ever."""
        self.enabled = False
        if self.antenna is not None:
            return  # Over the air the rule is ours, and does so.
        rule = MaxConsensus(config)
        rule.best = self.gossip.best
        self.rule = rule

    def _catch_up(
        self, played: int | None, now: int, first: int, urgency: float, rostered: Sequence[int]
    ) -> Mark:
        """Play all rounds since the last one; tell what that meant for the epoch."""
        start, marks = now, NOTHING_MARKED
        if played is not None and played >= first:
            start = played + 1
        elif now != first:
            if now - first >= self.config.rounds:
                return Mark.MISSED_EPOCH
            start, urgency, marks = first, 0.0, Mark.MISSED_EPOCH
        else:
            marks = Mark.BEGAN
        playing = self._playing or start == first
        for slept in range(start, now):
            self._play(slept, urgency, (), rostered)
            self._played = slept  # A rule from outside may fail in the middle, and is replaced.
        self._play(now, urgency, self._heard, rostered)
        if playing and now != first and not self._playing:
            marks |= Mark.LATCHED
        return marks

    def _play(
        self, now: int, urgency: float, heard: Sequence[ReceivedGossip], rostered: Sequence[int]
    ) -> None:
        """Open an epoch, or run a round and latch y if it was the last."""
        epoch, number = self.gossip.epoch, self.gossip.round
        spoken: list[ReceivedGossip] = []
        if now % self._period_rounds == 0:
            epoch, number = now // self._period_rounds, 0
            self._complete = True
        elif self._playing:
            number += 1
            current = [one for one in heard if one.gossip.epoch == epoch]
            self._complete = self._complete and {one.link for one in current}.issuperset(rostered)
            spoken = [one for one in current if not one.gossip.silent]
        else:
            return
        last = number == self.config.rounds
        about = now, epoch, number, last, urgency, [one.gossip.best for one in spoken]
        round_ = Round(*about, self._complete, self.enabled, None, self._messages(spoken))
        if self.antenna is not None:
            round_ = _by_sums(self.antenna, round_, heard)
        vote = self.rule.vote(round_)
        self._publish(epoch, number, vote)
        self._playing = not last
        if last:
            self._latch(enabled=vote.enabled)

    def _messages(self, spoken: Sequence[ReceivedGossip]) -> list[Message]:
        """Return one message per link and round; realtime and faulty links repeat frames."""
        distinct = {(gossip.round, link): gossip for link, gossip in spoken}
        return [
            Message(self._neighbours[link] if self._neighbours else link, one.best, one.payload)
            for (_round, link), one in sorted(distinct.items())
        ]

    def _publish(self, epoch: int, number: int, vote: Vote) -> None:
        # On the wireless channel, silence is a level of zero and needs no flag.
        silent = not vote.speaks and self.antenna is None
        best, payload = (vote.best, vote.payload) if vote.speaks else (SILENCE, ())
        self.said = Gossip(epoch, number, best, payload, silent)
        self.gossip = Gossip(
            epoch, number, vote.best, payload, silent, vote.estimate, vote.tolerance
        )

    def _latch(self, *, enabled: bool) -> None:
        if not self._complete:
            self.incomplete_epochs += 1
            if self.config.keeps_last:
                return
        self.enabled = enabled


def _by_sums(antenna: Antenna, told: Round, heard: Sequence[ReceivedGossip]) -> Round:
    """Replace everything that identifies or counts the senders with the two sums."""
    if told.number == 0:
        return told
    said = [(link, level_said(one.best.urgency)) for link, one in heard if one.epoch == told.epoch]
    sums = antenna.receive(told.tick, said)
    return told._replace(heard=(), messages=(), complete=True, sums=sums)
