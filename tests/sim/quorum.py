"""The invariants of a quorum election (S26), checked on the boards' torque frames."""

from collections import Counter

from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame
from tests.sim.agreement import Agreement, TorqueFrames
from tests.sim.broken import invariant
from tests.sim.observer import Observer


class QuorumAgreement(Agreement):
    """Safety in every tick, and one winner in every undisturbed epoch."""

    def __init__(self, observer: Observer) -> None:
        super().__init__(observer)
        self.vote_round = self.rounds // 2
        self.votes: dict[int, int] = {}
        """The candidate that each board has voted for in this epoch."""

    def check(self, tick: int, frames: TorqueFrames) -> None:
        enabled = [board for board, frame in frames.items() if frame.enabled]
        invariant(len(enabled) <= 1, "S26 at most one board is enabled in every tick", enabled)
        if tick % self.period_ticks == 0:
            self.votes = {}
        super().check(tick, frames)

    def _check_ballot(self, board: int, frame: TorqueFrame, epoch: int, epoch_tick: int) -> None:
        ballot = self.ballots[board]
        if 0 < epoch_tick <= self.rounds:
            consumed = [item for item in self.observer.consumed(board) if item.frame.epoch == epoch]
            if epoch_tick <= self.vote_round:
                claims = [(item.frame.urgency, item.frame.candidate) for item in consumed]
                ballot.best = max([ballot.best, *claims])
            neighbours = self.robot.ticked[board].config.neighbours
            present = {other for other in neighbours if self.robot.rostered[other]}
            ballot.complete &= present <= {sender for sender, _ in consumed}
        same = (frame.urgency, frame.candidate) == ballot.best
        invariant(same, "S26 a board votes once, for the best candidate that it knows", frame)
        if epoch_tick == self.vote_round:
            self.votes[board] = frame.candidate
        if epoch_tick == self.rounds:
            self.incomplete_epochs[board, frame.incarnation] += not ballot.complete

    def _check_y_changes(self, tick: int, epoch_tick: int, frames: TorqueFrames) -> None:
        for board, frame in frames.items():
            before = self.enabled.get((board, frame.incarnation), 0)
            if frame.enabled > before:
                invariant(
                    tick >= 0 and epoch_tick == self.rounds, "S26 a lease starts at a latch", frame
                )
            elif frame.enabled < before and frame.state != State.SAFE:
                invariant(
                    epoch_tick == self.rounds - 1,
                    "S26 a lease ends one round before a latch",
                    frame,
                )
        self.enabled = {(b, frame.incarnation): frame.enabled for b, frame in frames.items()}

    def _check_latch(self, frames: TorqueFrames) -> None:
        self.latched = tuple(board for board, frame in frames.items() if frame.enabled)
        voters, tally = len(self.robot.twin.scenario.built_in), Counter(self.votes.values())
        for winner in self.latched:
            invariant(
                2 * tally[winner] > voters, "S26 a winner has a majority", (winner, self.votes)
            )
        if self._same_members() and 2 * len(self.electing) > voters and self._s13_applies():
            self.claimed_epochs += 1
            most_urgent = max(self.claims)[1]
            invariant(
                self.latched == (most_urgent,), "S26 a connected majority elects", self.latched
            )
