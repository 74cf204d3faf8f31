"""The quorum election on timers that gossip: at most one enabled board without a shared clock.

Such timers jump and restart, so they only schedule the rounds. Safety rests on each board's count
of loop passes, which no frame changes. It goes on during a stall, as a hardware timer does.

1. A vote is a promise to vote for no other board, for `promise_passes` from the time at which the
   voter adopted the claim. A voter that is still bound votes later in the epoch, if at all.
2. A board that knows a majority for its claim is enabled at once. Its lease ends `lease_passes`
   after it made the claim.
3. A plugged board may have forgotten a promise, so it starts with a promise to no board. A board
   that is present at the release has never voted.
4. A vote counts for one claim: an epoch, an urgency and a board. Epoch numbers can repeat after a
   reboot, so the last bits of the urgency identify the boot.

A claim is made before it is adopted (4), and a lease on the slowest clock is shorter than a promise
on the fastest. So a majority is bound to a board for as long as it is enabled (1 to 3). Two
majorities share a voter, and no voter is bound to two boards. A renewal never shortens a promise,
because each claim is adopted later than the one before.
"""

from collections.abc import Sequence

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.election.epochs import Election, ReceivedGossip
from module_agent.firmware.election.max_consensus import HasIndex
from module_agent.firmware.election.quorum import Quorum
from module_agent.firmware.links.inbox import Arrival
from protocol.robot.clocks import Clock
from protocol.robot.quorum import lease_passes, promise_passes
from protocol.wire.compact import tagged_urgency

NO_BOARD = -1


class PromisingQuorum(Quorum):
    """The quorum rule with a promise and a lease. All times are counts of loop passes."""

    def __init__(self, config: BoardConfig, incarnation: int) -> None:
        super().__init__(config)
        assert config.election is not None
        self.promise_passes = promise_passes(config.election.period_rounds, config.election.rounds)
        self.passes = self.adopted = self.promise_end = self.lease_end = 0
        self.promised = NO_BOARD
        self._claim, self._incarnation = self.best, incarnation

    @property
    def has_won(self) -> bool:
        """Whether this board knows of a majority for its claim, and not for a predecessor's."""
        return self.best == self._claim and super().has_won

    def vote(self, now: Round) -> Vote:
        """Run a round of the quorum rule, and take the lease if the claim has won."""
        if now.number == 0:
            now = now._replace(urgency=tagged_urgency(now.urgency, self._incarnation))
            self._claim = Candidate(now.urgency, self.board)
        vote = super().vote(now)
        if self.has_won:
            self.lease_end = self.adopted + lease_passes(self.promise_passes)
        return vote

    def _adopt(self, claim: Candidate) -> None:
        self.best, self.adopted = claim, self.passes

    def _cast_vote(self) -> None:
        if self.promised == self.best.board or self.passes >= self.promise_end:
            self.promised, self.promise_end = self.best.board, self.adopted + self.promise_passes
            super()._cast_vote()

    def _supports_best(self, claim: Candidate) -> bool:
        return claim == self.best


class PromisedElection(Election):
    """An election whose y follows the lease. It is a listener, so that it sees every tick."""

    rule: PromisingQuorum

    def __init__(self, config: BoardConfig, incarnation: int) -> None:
        assert config.election is not None
        rule, board = PromisingQuorum(config, incarnation), config.index
        super().__init__(
            config.election, rule, board=board, neighbours=config.neighbours, always_buffers=True
        )
        self.enabled = self._has_booted = False
        self._clock = Clock(config.clock, seed=config.seed, board=board, tick_s=config.tick_s)

    def consume(self, tick: int, _round: int, _arrivals: Sequence[Arrival]) -> None:
        """Count the loop passes, and end the lease even if no round runs."""
        rule = self.rule
        rule.passes = self._clock.passes(tick)
        if tick > 0 and not self._has_booted:
            rule.promise_end = rule.passes + rule.promise_passes
        self._has_booted = True
        self.enabled &= rule.passes < rule.lease_end

    def tick(
        self,
        round_: int,
        urgency: float,
        received: Sequence[ReceivedGossip],
        present_links: Sequence[int],
    ) -> None:
        """Run the rounds that are due. A new lease sets y before the latch."""
        rule, lease_end = self.rule, self.rule.lease_end
        super().tick(round_, urgency, received, present_links)
        self.enabled |= rule.lease_end != lease_end
        self.enabled &= rule.passes < rule.lease_end

    def relay(self, config: HasIndex) -> None:  # noqa: ARG002 - the rule stays the same
        """Clear y after a fault, but keep voting, so that the others still have a majority."""
        self.enabled = False
