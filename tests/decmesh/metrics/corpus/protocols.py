"""Election protocols as users write them, sound ones and ones with a common mistake.

They follow the published descriptions, and know nothing of how decmesh judges them. Timers count
epochs. All but `Majority` and the Raft example assume that every board is a neighbour of every
other, as on a LAN. A docstring that begins with "Mistake" marks a broken protocol.
"""

from random import Random

from decmesh import Candidate, Vote
from deploy.examples.raft import LEASE_EPOCHS, Raft


class Board:
    def __init__(self, config):
        self.me, self.boards = config.index, config.boards
        self.random = Random(f"{config.seed} {config.index}")
        self.leader = None
        self.boot()

    def send(self, *payload):
        """Send the payload, if any. The board is enabled if it takes itself for the leader."""
        return Vote(
            Candidate(0.0, self.me),
            enabled=self.leader == self.me,
            speaks=bool(payload),
            payload=tuple(map(float, payload)),
            estimate=self.leader,
        )


class Majority:
    """Max-consensus for half of the rounds, then one vote per board. It keeps nothing."""

    def __init__(self, config):
        self.me, self.boards, self.half = config.index, config.boards, config.election.rounds // 2

    def vote(self, now):
        if now.number == 0:
            self.best, self.votes = Candidate(now.urgency, self.me), 0
        if now.number <= self.half:
            self.best = max([self.best, *now.heard])
        if now.number == self.half:
            self.votes = 1 << self.me
        for message in now.messages:
            if message.best.board == self.best.board:
                self.votes |= int(message.payload[0])
        return Vote(self.best, self.wins(now), payload=(self.votes,))

    def wins(self, _now):
        return self.best.board == self.me and 2 * self.votes.bit_count() > self.boards


class MajorityWithFallback(Majority):
    """Mistake: after three silent epochs, a board takes the others for dead and moves alone."""

    heard_epoch = None

    def wins(self, now):
        if now.messages or self.heard_epoch is None:
            self.heard_epoch = now.epoch
        return super().wins(now) or now.epoch - self.heard_epoch >= 3


class LeasedRaft(Raft):
    """The shipped example."""


class RaftWithoutRestartWait(Raft):
    """Mistake: a restarted board votes at once, although it has forgotten its promise."""

    def __init__(self, config):
        super().__init__(config)
        self.is_new = False


class RaftWithoutGuard(Raft):
    """Mistake: a promise ends with the lease, which leaves no time for a late leader."""

    def _promise(self, board, now):
        super()._promise(board, now)
        self.promise_end -= 1

    def _restart_timer(self, now):
        self.timeout = now.epoch + LEASE_EPOCHS


class PaperRaft(Board):
    """Section 5.2 of Ongaro and Ousterhout, without a log. It needs stable storage to restart."""

    REQUEST, REPLY, HEARTBEAT = range(3)

    def boot(self):
        self.term, self.voted_for, self.voters = 0, None, set()
        self.restart_timer()

    def restart_timer(self):
        self.epochs_left = self.random.randint(3, 6)

    def adopt(self, term):
        self.term, self.voted_for, self.voters, self.leader = term, None, set(), None

    def vote(self, now):
        if now.number == 0 and self.leader != self.me:
            self.epochs_left -= 1
            if self.epochs_left == 0:
                self.adopt(self.term + 1)
                self.voted_for, self.voters = self.me, {self.me}
                self.restart_timer()
        for message in now.messages:
            self.receive(message.sender, *map(int, message.payload))
        if self.leader == self.me:
            return self.send(self.HEARTBEAT, self.term, self.me)
        if self.voted_for == self.me and self.leader is None:
            return self.send(self.REQUEST, self.term, self.me)
        return self.send(self.REPLY, self.term, -1 if self.voted_for is None else self.voted_for)

    def receive(self, sender, kind, term, board):
        if term > self.term:
            self.adopt(term)
        if term < self.term:
            return
        if kind == self.HEARTBEAT:
            self.leader = sender
            self.restart_timer()
        elif kind == self.REQUEST and self.voted_for is None:
            self.voted_for = sender
            self.restart_timer()
        elif kind == self.REPLY and board == self.me == self.voted_for:
            self.voters.add(sender)
            if 2 * len(self.voters) > self.boards:
                self.leader = self.me


class RaftThatNeverStepsDown(PaperRaft):
    """Mistake: only followers and candidates compare terms."""

    def receive(self, *message):
        if self.leader != self.me:
            super().receive(*message)


class RaftWithFixedTimeout(PaperRaft):
    """Mistake: all boards time out together, so every term has a split vote."""

    def restart_timer(self):
        self.epochs_left = 4


class Vrrp(Board):
    """Section 6.4 of RFC 5798, with preemption. The board's index is its address."""

    ADVERTISEMENT_EPOCHS = 1

    def boot(self):
        self.priority = 100 + 50 * self.me
        self.restart_timer()

    def restart_timer(self):
        skew = (256 - self.priority) / 256
        self.epochs_left = (3 + skew) * self.ADVERTISEMENT_EPOCHS

    def yields_to(self, priority, address):
        return (priority, address) > (self.priority, self.me)

    def vote(self, now):
        if now.number == 0:
            self.epochs_left -= 1
            if self.epochs_left <= 0:  # Master_Down_Timer of a backup, or Adver_Timer of a master.
                self.leader, self.epochs_left = self.me, self.ADVERTISEMENT_EPOCHS
                return self.send(self.priority)
        for message in now.messages:
            (priority,) = message.payload
            if self.leader != self.me:
                self.leader = message.sender
                if priority >= self.priority:
                    self.restart_timer()
            elif self.yields_to(priority, message.sender):
                self.leader = message.sender
                self.restart_timer()
        return self.send()


class SlowVrrp(Vrrp):
    """VRRP that advertises in every fourth epoch."""

    ADVERTISEMENT_EPOCHS = 4


class VrrpWithoutTieBreak(Vrrp):
    """Mistake: all boards have the default priority, and masters do not compare addresses."""

    def boot(self):
        self.priority = 100
        self.restart_timer()

    def yields_to(self, priority, _address):
        return priority > self.priority


class Bully(Board):
    """Garcia-Molina's algorithm, with a heartbeat as failure detector. It needs reliable links."""

    ELECTION, ANSWER, COORDINATOR, HEARTBEAT = range(4)

    def boot(self):
        self.due, self.is_unanswered, self.silent_epochs = self.ELECTION, False, 0

    def vote(self, now):
        if now.number == 0:
            return self.open_epoch()
        must_answer = False
        for message in now.messages:
            (kind,) = message.payload
            if kind == self.ELECTION and message.sender < self.me:
                must_answer, self.due = True, self.ELECTION
            elif kind == self.ANSWER and message.sender > self.me:
                self.is_unanswered = False
            elif kind == self.COORDINATOR:
                self.leader, self.silent_epochs = message.sender, 0
                self.is_unanswered = False
                self.due = self.ELECTION if message.sender < self.me else None
            elif kind == self.HEARTBEAT and message.sender == self.leader:
                self.silent_epochs = 0
        return self.send(self.ANSWER) if must_answer else self.send()

    def open_epoch(self):
        self.silent_epochs += 1
        if self.is_unanswered:
            self.leader, self.due, self.is_unanswered = self.me, None, False
            return self.send(self.COORDINATOR)
        if self.due == self.ELECTION or (self.leader != self.me and self.silent_epochs > 3):
            self.due, self.is_unanswered, self.silent_epochs = None, True, 0
            return self.send(self.ELECTION)
        return self.send(self.HEARTBEAT) if self.leader == self.me else self.send()


class BullyOverCuts(Bully):
    """Mistake: it is used on links that can be cut. A coordinator announces itself only once."""


class TokenRing(Board):
    """The holder passes the token to the next board that it hears, once per epoch.

    As in IEEE 802.5, a timeout replaces a lost token, and the new token purges older ones.
    """

    def boot(self):
        self.token = (0, 0)  # Its generation and the board that issued it.
        self.silent_epochs = 0

    def vote(self, now):
        if now.number == 0:
            self.holds, self.leader = self.leader == self.me, None
            self.silent_epochs += 1
            if self.is_token_lost():
                self.token, self.holds = (self.token[0] + 1, self.me), True
            return self.send(*self.token, -1)
        if now.number == 1 and self.holds:
            present = [self.me, *(message.sender for message in now.messages)]
            self.leader = min(present, key=lambda board: (board - self.me - 1) % self.boards)
        for message in now.messages:
            generation, issuer, holder = map(int, message.payload)
            if (generation, issuer) > self.token:
                self.token, self.leader = (generation, issuer), None
            if (generation, issuer) == self.token and holder >= 0:
                self.leader = holder
        if self.leader is None:
            return self.send()
        self.silent_epochs = 0
        return self.send(*self.token, self.leader)

    def is_token_lost(self):
        return self.silent_epochs > 2 + self.me


class TokenThatStaysLost(TokenRing):
    """Mistake: the token is issued once, and nothing replaces it."""

    def vote(self, now):
        self.is_start = now.epoch == 0
        return super().vote(now)

    def is_token_lost(self):
        return self.is_start and self.me == 0


class Heartbeats(Board):
    """The lowest board with a recent heartbeat leads. Sequence numbers filter old heartbeats."""

    MODULUS = 256

    def boot(self):
        self.sequence, self.newest, self.silent_epochs = 0, {}, {}

    def vote(self, now):
        if now.number == 0:
            self.silent_epochs = {board: n + 1 for board, n in self.silent_epochs.items() if n < 3}
        for message in now.messages:
            sender, sequence = message.sender, int(message.payload[0])
            if self.is_unknown(sender) or self.is_newer(sequence, self.newest[sender]):
                self.newest[sender], self.silent_epochs[sender] = sequence, 0
        self.leader = min([self.me, *self.silent_epochs])
        if now.number > 0:
            return self.send()
        self.sequence = (self.sequence + 1) % self.MODULUS
        return self.send(self.sequence)

    def is_unknown(self, sender):
        return sender not in self.silent_epochs

    def is_newer(self, sequence, newest):
        return 0 < (sequence - newest) % self.MODULUS < self.MODULUS // 2  # RFC 1982.


class HeartbeatsThatRemember(Heartbeats):
    """Mistake: a sequence number outlives the timeout, so a restarted board is ignored."""

    def is_unknown(self, sender):
        return sender not in self.newest


class HeartbeatsThatWrap(HeartbeatsThatRemember):
    """Mistake: a counter of seven bits is compared as if it never wrapped."""

    MODULUS = 128

    def is_newer(self, sequence, newest):
        return sequence > newest
