"""A majority lease that never enables two boards, and nine mutants of it.

1. A board bids if it can move its joint and received from a majority in the previous epoch.
   The holder of the lease outranks all others; otherwise the highest index wins.
2. At the start of an epoch, each board grants the lease to the best bidder of the previous one.
   All boards forward the best bid and all grants, which count only in their own epoch.
3. Grants from a majority enable a board for `lease_epochs`.
4. A grant is a promise to grant to no other board for `promise_epochs`, which outlasts the lease.
5. A restarted board has forgotten its promise, so it grants nothing for that long.

Any two majorities share a board, so two leases never overlap. All boards must count the same
epochs. The grants of up to six boards fit into one number of a compact frame.
"""

from typing import NamedTuple

from decmesh import Candidate, State, Vote

GRANT_BITS = 3  # Per voter: 0 for no grant, or else the recipient's index plus 1.
GRANT_MASK = (1 << GRANT_BITS) - 1


class Bid(NamedTuple):
    rank: int
    board: int


ABSTAINER, CHALLENGER, HOLDER = range(3)
NO_BID = Bid(ABSTAINER, 0)


class Lease:
    """The correct rule."""

    lease_epochs = 3
    promise_epochs = 4  # The extra epoch covers a holder whose loop is late.

    def __init__(self, config):
        self.board, self.voters = config.index, len(config.leg or range(config.boards))
        self.first_epoch = None
        self.present = (1 << self.voters) - 1  # One bit per board.
        self.bids, self.grants = set(), 0
        self.favourite, self.promised_to = NO_BID, None
        self.lease_end = self.promise_end = 0

    def vote(self, now):
        if self.first_epoch is None:
            self.first_epoch = now.epoch
            self.boot(now)
        if now.number == 0:
            self.open_epoch(now)
        for message in now.messages:
            if message.payload:  # A board in the state `fault` sends none.
                self.receive(message, now)
        bid = self.best_bid()
        if now.last:
            self.favourite = bid
            if self.can_move(now) and self.has_won(now):
                self.lease_end = now.epoch + self.lease_epochs
        return Vote(
            Candidate(float(bid.rank), bid.board),
            enabled=self.holds_lease(now),
            payload=(self.stamp(now), self.present, self.grants),
            estimate=bid.board if bid.rank == HOLDER else None,
        )

    def boot(self, now):
        if now.epoch > 0:
            self.promise(None, now)

    def open_epoch(self, now):
        self.bids = set()
        if self.can_move(now) and self.reaches_majority():
            self.bids.add(Bid(HOLDER if self.holds_lease(now) else CHALLENGER, self.board))
        self.present, self.grants = 1 << self.board, 0
        if self.favourite != NO_BID and self.may_grant(self.favourite.board, now):
            self.grants = (self.favourite.board + 1) << (GRANT_BITS * self.board)
            self.promise(self.favourite.board, now)

    def receive(self, message, now):
        stamp, present, grants = map(int, message.payload)
        if stamp != self.stamp(now):
            return
        self.present |= present
        self.grants |= grants
        if message.best.urgency != ABSTAINER:
            self.bids.add(Bid(int(message.best.urgency), message.best.board))

    def stamp(self, now):
        return now.epoch

    def best_bid(self):
        return max(self.bids, default=NO_BID)

    def can_move(self, now):
        return now.state not in (State.ISOLATED, State.SAFE)

    def is_majority(self, count):
        return 2 * count > self.voters

    def reaches_majority(self):
        return self.is_majority(self.present.bit_count())

    def may_grant(self, board, now):
        return board == self.promised_to or now.epoch >= self.promise_end

    def promise(self, board, now):
        self.promised_to, self.promise_end = board, now.epoch + self.promise_epochs

    def supporters(self):
        return sum(
            (self.grants >> (GRANT_BITS * voter)) & GRANT_MASK == self.board + 1
            for voter in range(self.voters)
        )

    def has_won(self, _now):
        return self.is_majority(self.supporters())

    def holds_lease(self, now):
        return now.epoch < self.lease_end


class HalfIsMajority(Lease):
    """Accepts exactly half of the boards as a majority."""

    def is_majority(self, count):
        return 2 * count >= self.voters


class MajorityOfPresent(Lease):
    """Takes the majority of the boards that it receives from, instead of all boards."""

    def is_majority(self, count):
        return 2 * count > self.present.bit_count()


class GrantsAfterRestart(Lease):
    """Grants at once after a restart, although its forgotten promise may still be in force."""

    def boot(self, _now):
        pass


class LeaseOutlastsPromise(Lease):
    """Has a longer lease to bridge lost frames, but the promise was not extended with it."""

    lease_epochs = 5


class RenewsOnContact(Lease):
    """Renews its lease as long as any other board answers, without counting the grants."""

    def has_won(self, now):
        if self.holds_lease(now):
            return self.present.bit_count() > 1
        return super().has_won(now)


class BidsWithoutReceiving(Lease):
    """Bids even if it receives from no majority, and so attracts grants that it cannot use."""

    def reaches_majority(self):
        return True


class StampsUptime(Lease):
    """Stamps and filters votes by the epochs since its own boot, instead of the shared epoch."""

    def stamp(self, now):
        return now.epoch - self.first_epoch


class PromiseNotRenewed(Lease):
    """Starts its promise at the first grant to a board, and does not extend it at later ones."""

    def promise(self, board, now):
        if board is None or board != self.promised_to:
            super().promise(board, now)


class AssumesBid(Lease):
    """Assumes that there is always a bid, and raises an exception if there is none."""

    def best_bid(self):
        return max(self.bids)
