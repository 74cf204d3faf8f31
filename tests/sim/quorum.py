"""The invariants of a quorum election (S26), checked on the boards' torque frames."""

from collections import Counter

from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame
from tests.sim.agreement import Agreement, Said
from tests.sim.broken import law
from tests.sim.observer import Observer


class QuorumAgreement(Agreement):
    """Safety in every tick, and one winner in every undisturbed epoch."""

    def __init__(self, witness: Observer) -> None:
        super().__init__(witness)
        self.vote_round = self.rounds // 2
        self.votes: dict[int, int] = {}
        """The candidate that each board has voted for in this epoch."""

    def check(self, tick: int, said: Said) -> None:
        enabled = [board for board, frame in said.items() if frame.enabled]
        law(len(enabled) <= 1, "S26 at most one board is enabled in every tick", enabled)
        if tick % self.period_ticks == 0:
            self.votes = {}
        super().check(tick, said)

    def _ballot(self, board: int, frame: TorqueFrame, epoch: int, since: int) -> None:
        ballot = self.ballots[board]
        if 0 < since <= self.rounds:
            heard = [one for one in self.witness.heard(board) if one.frame.epoch == epoch]
            if since <= self.vote_round:
                claims = [(one.frame.urgency, one.frame.candidate) for one in heard]
                ballot.best = max([ballot.best, *claims])
            near = self.robot.ticked[board].config.neighbours
            present = {other for other in near if self.robot.rostered[other]}
            ballot.complete &= present <= {sender for sender, _ in heard}
        same = (frame.urgency, frame.candidate) == ballot.best
        law(same, "S26 a board votes once, for the best candidate that it knows", frame)
        if since == self.vote_round:
            self.votes[board] = frame.candidate
        if since == self.rounds:
            self.incomplete_epochs[board, frame.incarnation] += not ballot.complete

    def _constant(self, tick: int, since: int, said: Said) -> None:
        for board, frame in said.items():
            before = self.enabled.get((board, frame.incarnation), 0)
            if frame.enabled > before:
                law(tick >= 0 and since == self.rounds, "S26 a lease starts at a latch", frame)
            elif frame.enabled < before and frame.state != State.SAFE:
                law(since == self.rounds - 1, "S26 a lease ends one round before a latch", frame)
        self.enabled = {(b, frame.incarnation): frame.enabled for b, frame in said.items()}

    def _latch(self, said: Said) -> None:
        self.latched = tuple(board for board, frame in said.items() if frame.enabled)
        voters, tally = len(self.robot.twin.scenario.built_in), Counter(self.votes.values())
        for winner in self.latched:
            law(2 * tally[winner] > voters, "S26 a winner has a majority", (winner, self.votes))
        if self._same_members() and 2 * len(self.electing) > voters and self._s13():
            self.claimed_epochs += 1
            most_urgent = max(self.claims)[1]
            law(self.latched == (most_urgent,), "S26 a connected majority elects", self.latched)
