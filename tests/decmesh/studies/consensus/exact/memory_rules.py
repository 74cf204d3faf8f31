"""Election rules with memory. The tests copy this file to a user's folder."""

from decmesh import Candidate, Vote


class Ballot:
    """Safe: the boards find a favourite, and then each backs it once. A majority wins."""

    def __init__(self, config):
        self.index, self.size = config.index, config.boards
        self.ballot_round = config.election.rounds // 2

    def bid(self, now):
        return now.urgency

    def backs(self, _favourite):
        return True

    def leads(self, _now, elected):
        return elected

    def vote(self, now):
        if now.number == 0:
            self.favourite, self.backers = Candidate(self.bid(now), self.index), 0
        if now.number <= self.ballot_round:
            self.favourite = max([self.favourite, *now.heard])
        if now.number == self.ballot_round and self.backs(self.favourite.board):
            self.backers |= 1 << self.index
        for message in now.messages:
            if message.best.board == self.favourite.board:
                self.backers |= int(message.payload[0])
        elected = self.favourite.board == self.index and self.backers.bit_count() > self.size / 2
        return Vote(self.favourite, now.last and self.leads(now, elected), payload=(self.backers,))


class Bonus(Ballot):
    """Safe: the leader bids a little more."""

    def bid(self, now):
        return now.urgency + 0.035 * now.enabled


class Takeover(Ballot):
    """Unsafe after a lasting cut: a board without messages for some elections enables itself."""

    def __init__(self, config, timeout=3):
        super().__init__(config)
        self.timeout, self.silent = timeout, 0

    def vote(self, now):
        self.silent = 0 if now.messages else self.silent + (now.number == 0)
        return super().vote(now)

    def leads(self, _now, elected):
        return elected or self.silent >= self.timeout


class Incumbent(Ballot):
    """Unsafe after a cut: the leader stays while it is its own favourite."""

    def leads(self, now, elected):
        return elected or (now.epoch > 0 and now.enabled and self.favourite.board == self.index)


class ForgetfulLease(Ballot):
    """Unsafe after a restart: a win and a promise last for two elections, in volatile memory."""

    promise, has_lease = None, False

    def backs(self, favourite):
        self.promise = favourite if self.promise in (None, favourite) else None
        return self.promise is not None

    def leads(self, _now, elected):
        had_lease, self.has_lease = self.has_lease, elected
        return elected or had_lease


class CautiousLease(ForgetfulLease):
    """Safe: a new board assumes that it has promised another one."""

    promise = -1


class LastWord:
    """Unsafe with late frames: it counts the senders that name it, however old their message."""

    def __init__(self, config):
        self.index, self.size = config.index, config.boards

    def vote(self, now):
        known = self.best if now.number else Candidate(now.urgency, self.index)
        self.best = max([known, *now.heard])
        naming = {each.sender for each in now.messages if each.best.board == self.index}
        return Vote(self.best, self.best.board == self.index and len(naming) + 1 > self.size / 2)


class NoGaps:
    """Unsafe with an unplugged board: it trusts an election in which no frame was missed."""

    def __init__(self, config):
        self.index = config.index

    def vote(self, now):
        if now.number == 0:
            self.best, self.gap = Candidate(now.urgency, self.index), False
        self.best = max([self.best, *now.heard])
        self.gap |= not now.complete or any(each.payload[0] for each in now.messages)
        wins = self.best.board == self.index and not self.gap
        return Vote(self.best, wins, payload=(float(self.gap),))


class Baton:
    """Unsafe after a restart: board 0 begins with the token, which goes to the most urgent one."""

    def __init__(self, config):
        self.index, self.handover_round = config.index, config.election.rounds // 2
        self.holds = config.index == 0

    def vote(self, now):
        if now.number == 0:
            self.best, self.recipient = Candidate(now.urgency, self.index), -1.0
        self.best = max([self.best, *now.heard])
        if self.holds and now.number == self.handover_round:
            self.recipient = float(self.best.board)
        self.recipient = max([self.recipient, *(each.payload[0] for each in now.messages)])
        if now.last:
            self.holds = self.recipient == self.index
        return Vote(self.best, self.holds, payload=(self.recipient,))


class Reign:
    """Unsafe after a long cut: the winner of a term leads until it learns of a later term."""

    def __init__(self, config):
        self.index, self.size, self.missed = config.index, config.boards, 0
        self.join(0)

    def join(self, term):
        """Back the owner of a term, which is the term modulo the number of boards."""
        self.term, self.backers = term, 1 << self.index

    def vote(self, now):
        if now.number == 0:
            self.has_leader = False
            if self.missed >= 3:
                self.missed = 0
                self.join((self.term // self.size + 1) * self.size + self.index)
        for term, backers, has_leader in (map(int, each.payload) for each in now.messages):
            if term > self.term:
                self.join(term)
            if term == self.term:
                self.backers |= backers
                self.has_leader |= bool(has_leader)
        owner = self.term % self.size
        leads = owner == self.index and self.backers.bit_count() > self.size / 2
        self.has_leader |= leads
        if now.last:
            self.missed = 0 if self.has_leader else self.missed + 1
        payload = (self.term, self.backers, float(self.has_leader))
        return Vote(Candidate(0.0, owner), leads, payload=payload)


class OneMessageEach(Ballot):
    """Raises an exception if a neighbour is unplugged."""

    def vote(self, now):
        assert now.messages or not (now.number and now.complete)
        return super().vote(now)


class LateOwner(Ballot):
    """Safe if each board has its own class, which it changes only after the first election."""

    owner = None

    def leads(self, now, elected):
        if now.epoch and LateOwner.owner is None:
            LateOwner.owner = self.index
        return elected or LateOwner.owner not in (None, self.index)
