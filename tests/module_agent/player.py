"""A driver that steps one board's election manually, round by round."""

from types import SimpleNamespace

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.max_consensus import MaxConsensus


class ElectionDriver:
    """An `Election` with the built-in rule and an empty roster."""

    def __init__(self, *, board: int, period_ticks: int, rounds: int) -> None:
        rule = MaxConsensus(SimpleNamespace(index=board))
        timing = ElectionConfig(period_ticks, rounds, keeps_last=False)
        self.election = Election(timing, rule, board=board)
        self._tick = 0
        self._received: list[ReceivedGossip] = []

    @property
    def gossip(self) -> Gossip:
        return self.election.gossip

    @property
    def best(self) -> Candidate:
        """The best candidate after the last completed round."""
        return self.gossip.best

    @property
    def elected(self) -> bool:
        """The y that the board has latched in the last round."""
        assert self.gossip.round == self.election.config.rounds
        return self.election.enabled

    def begin(self, tick: int, urgency: float) -> None:
        self._tick = tick
        self.election.tick(tick, urgency, [], [])

    def receive(self, gossip: Gossip) -> None:
        self._received.append(ReceivedGossip(0, gossip))

    def advance(self) -> bool:
        """Complete a round, and return whether it was the last one."""
        before = self.gossip.round
        self._tick += 1
        self.election.tick(self._tick, 0.0, self._received, [])
        self._received.clear()
        return self.gossip.round != before and self.gossip.round == self.election.config.rounds
