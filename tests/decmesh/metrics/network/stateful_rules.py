"""Election rules whose failures outlast a fault by a known number of elections."""

from decmesh import Candidate, Vote


class Plain:
    """Max-consensus, with hooks for the decision and for the reaction to a missing vote."""

    def __init__(self, config, epochs=3):
        self.board, self.boards, self.epochs = config.index, config.boards, epochs
        self.missed_epoch = None

    def vote(self, now):
        if now.number == 0:
            self.best = Candidate(now.urgency, self.board)
        self.best = max([self.best, *now.heard])
        if not now.complete:
            self.missed_epoch = now.epoch
        return Vote(self.best, self.is_enabled(now, self.best.board == self.board))

    def is_enabled(self, _now, has_won):
        return has_won

    def is_wary(self, now):
        return self.missed_epoch is not None and now.epoch <= self.missed_epoch + self.epochs


class Majority(Plain):
    """It moves only if it received every vote, and a majority named it."""

    def vote(self, now):
        if now.number == 0:
            self.votes = 0
        if now.number == 2:
            self.best = max([self.best, *now.heard])
            self.votes = 1 << self.board
        vote = super().vote(now) if now.number < 2 else Vote(self.best, enabled=False)
        for message in now.messages:
            self.votes |= int(message.payload[0]) * (message.best == self.best)
        has_won = self.best.board == self.board and 2 * self.votes.bit_count() > self.boards
        return vote._replace(enabled=has_won, payload=(self.votes,))


class Usurper(Plain):
    """After a missing vote, it moves regardless for `epochs` further elections."""

    def is_enabled(self, now, has_won):
        return has_won or self.is_wary(now)


class Suspicious(Usurper):
    def is_wary(self, _now):
        return self.missed_epoch is not None


class SlowLeader(Plain):
    """It holds for `epochs` further elections after a missing vote, and as long after the start."""

    def is_enabled(self, now, has_won):
        return has_won and not self.is_wary(now) and now.epoch >= self.epochs


class GivesUp(Plain):
    def is_enabled(self, _now, has_won):
        return has_won and self.missed_epoch is None


class LateReaction(Plain):
    """It holds for one election, `epochs` after a missing vote."""

    def is_enabled(self, now, has_won):
        return has_won and self.missed_epoch != now.epoch - self.epochs


class LateUsurper(Plain):
    """It moves regardless in one election, `epochs` after a missing vote."""

    def is_enabled(self, now, has_won):
        return has_won or self.missed_epoch == now.epoch - self.epochs


class SometimesAllMove(Plain):
    def is_enabled(self, now, has_won):
        return has_won or now.epoch % 8 == 7


class TwoLeadersOnce(Plain):
    def is_enabled(self, now, has_won):
        return has_won or now.epoch == self.epochs


class RarelyOneLeader(Plain):
    def is_enabled(self, now, has_won):
        return has_won or now.epoch % 8 > 0


class AllMove(Plain):
    def is_enabled(self, _now, _has_won):
        return True


class NoSuccessor(Plain):
    """It keeps the winner of its first `epochs` elections, and never notices its loss."""

    leader = None

    def vote(self, now):
        vote = super().vote(now)
        if now.last and now.epoch < self.epochs:
            self.leader = vote.best.board
        if self.leader is None:
            return vote
        return Vote(vote.best, enabled=self.leader == self.board, estimate=self.leader)
