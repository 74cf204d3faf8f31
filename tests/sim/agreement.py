"""The election invariants: which urgencies count, when y may change, and which board is enabled.

A board's vote is recomputed from the frames that it consumed: the largest urgency wins, and the
highest board index breaks ties. At the latch, y is whether the board itself has won, unless the
epoch was incomplete and the policy is `keep-last` (S11, S12).

S13 is asserted for epoch e, with T_e ticks and R rounds, if in all ticks from e T_e to e T_e + R:

    (a) the same incarnations were on the roster and replied,
    (b) the electing boards (those no longer syncing at e T_e) are connected within R hops,
    (c) no board was in the safe state,

and if, in every tick after the first, each electing board consumed the frames that its electing
neighbours sent in the tick before. A syncing board has no epoch and forwards nothing. With
`keep-last` its neighbours then treat the epoch as incomplete (S12), so (b) must hold for all
boards.
"""

from collections import Counter
from collections.abc import Iterator
from math import fabs

from protocol.robot.states import COUNTERS, State
from protocol.wire.frames import NO_EPOCH, TorqueFrame
from tests.sim.broken import invariant
from tests.sim.observer import Observer

TorqueFrames = dict[int, TorqueFrame]
Claim = tuple[float, int]
"""An urgency and the board that it belongs to."""


class Ballot:
    """The expected election state of one board in the current epoch."""

    def __init__(self, own: Claim) -> None:
        self.own = self.best = own
        self.complete = True


class Agreement:
    """The checker of the election invariants."""

    def __init__(self, observer: Observer) -> None:
        robot = observer.robot
        election = robot.twin.scenario.election
        self.observer = observer
        self.robot = robot
        self.period_ticks = election.period_ticks
        self.rounds = election.rounds
        self.keeps_last = election.incomplete == "keep-last"
        self.claims: set[Claim] = set()
        """The urgency that each electing board announced at the start of this epoch."""
        self.ballots: dict[int, Ballot] = {}
        self.incomplete_epochs: Counter[tuple[int, int]] = Counter()
        """By board and incarnation."""
        self.window: list[TorqueFrames] = []
        """The torque frames of each tick since the epoch began."""
        self.rosters: set[tuple[int, ...]] = set()
        """The distinct rosters since the epoch began."""
        self.enabled: dict[tuple[int, int], int] = {}
        """The value of y after the last tick, by board and incarnation."""
        self.electing: set[int] = set()
        self.claimed_epochs = 0
        self.latched: tuple[int, ...] = ()
        """Boards enabled at the last latch."""

    def check(self, tick: int, frames: TorqueFrames) -> None:
        """Check one tick of the election."""
        epoch, epoch_tick = divmod(tick, self.period_ticks)
        if tick >= 0:
            if epoch_tick == 0:
                self.electing = {b for b, f in frames.items() if f.state != State.SYNCING}
                self.claims = {(frames[b].urgency, b) for b in self.electing}
                self.ballots = {b: Ballot((frames[b].urgency, b)) for b in self.electing}
                self.window, self.rosters = [], set()
            self.rosters.add(self.robot.rostered)
            self.window.append(frames)
            self.electing &= {
                b for b in frames if frames[b].incarnation == self._first_incarnation(b)
            }
            for board, frame in frames.items():
                self._check_gossip(board, frame, epoch, epoch_tick)
                if board in self.electing:
                    self._check_ballot(board, frame, epoch, epoch_tick)
        if tick >= 0 and epoch_tick == self.rounds:
            self._check_latch(frames)
        self._check_counters(frames)
        self._check_y_changes(tick, epoch_tick, frames)

    def _check_gossip(self, board: int, frame: TorqueFrame, epoch: int, epoch_tick: int) -> None:
        """S11: a board's vote belongs to this epoch and names an urgency that was announced."""
        firmware = self.robot.ticked[board]
        if frame.state == State.SYNCING:
            invariant(frame.epoch == NO_EPOCH, "a syncing board has no epoch", frame)
        if frame.epoch == NO_EPOCH:
            invariant(board not in self.electing, "S11 an electing board has an epoch", frame)
            return
        invariant(frame.epoch == epoch, "S11 gossip belongs to this epoch", frame)
        invariant(frame.round == min(epoch_tick, self.rounds), "S11 one round is one tick", frame)
        claimed = (frame.urgency, frame.candidate) in self.claims
        invariant(claimed, "S11 an urgency is one that a live board announced", frame)
        if epoch_tick == 0:
            error_rad = fabs(frame.controlled_rad - firmware.reference_rad)
            urgency = error_rad if frame.state != State.SAFE else 0.0
            is_own = (frame.urgency, frame.candidate) == (urgency, board)
            invariant(is_own, "S11 w is the error of the board's own sample", frame)

    def _check_ballot(self, board: int, frame: TorqueFrame, epoch: int, epoch_tick: int) -> None:
        """S11, S12: a board's vote follows from the frames it consumed, and y from its vote."""
        ballot = self.ballots[board]
        if 0 < epoch_tick <= self.rounds:
            consumed = [item for item in self.observer.consumed(board) if item.frame.epoch == epoch]
            claims = [(frame.urgency, frame.candidate) for _, frame in consumed]
            ballot.best = max([ballot.best, *claims])
            neighbours = self.robot.ticked[board].config.neighbours
            present = {other for other in neighbours if self.robot.rostered[other]}
            ballot.complete &= present <= {sender for sender, _ in consumed}
        vote = (frame.urgency, frame.candidate)
        invariant(vote == ballot.best, "S11 a board sends the largest urgency it knows", frame)
        if epoch_tick != self.rounds:
            return
        self.incomplete_epochs[board, frame.incarnation] += not ballot.complete
        kept = self.keeps_last and not ballot.complete
        y = self.enabled[board, frame.incarnation] if kept else ballot.best == ballot.own
        y = bool(y) and frame.state != State.SAFE
        invariant(frame.enabled == y, "S12 y is whether the board has won, or is kept", frame)

    def _check_counters(self, frames: TorqueFrames) -> None:
        for board, frame in frames.items():
            if COUNTERS[frame.counter] == "incomplete_epochs":
                same = frame.counted == self.incomplete_epochs[board, frame.incarnation]
                invariant(same, "S12 incomplete epochs are counted", frame)

    def _check_y_changes(self, tick: int, epoch_tick: int, frames: TorqueFrames) -> None:
        """Check that y changes only at a latch, except in the safe state."""
        for board, frame in frames.items():
            before = self.enabled.get((board, frame.incarnation))
            if before is None and tick > 0:
                invariant(not frame.enabled, "S11 a new board starts with y = 0", frame)
            elif before is not None and frame.state != State.SAFE:
                same = frame.enabled == before or (epoch_tick == self.rounds and tick >= 0)
                invariant(same, "S11 y changes at a latch only", frame)
        self.enabled = {(b, frame.incarnation): frame.enabled for b, frame in frames.items()}

    def _check_latch(self, frames: TorqueFrames) -> None:
        """Check S13, and the invariants that need only some of its conditions."""
        enabled = tuple(board for board, frame in frames.items() if frame.enabled)
        self.latched = enabled
        if not self._same_members():
            return
        voters = self.electing
        if voters and not self.keeps_last:
            invariant(bool(enabled), "the most urgent board is enabled", frames)
            best = max((w, b) for w, b in self.claims)[1]
            invariant(best in enabled, "the most urgent board is enabled", best)
        if self._s13_applies():
            self.claimed_epochs += 1
            invariant(len(enabled) == 1, "S13 exactly one is enabled", (enabled, self.claims))

    def _same_members(self) -> bool:
        """Return whether conditions (a) and (c) hold."""
        if len(self.window) != self.rounds + 1 or len(self.rosters) != 1:
            return False
        first = {board: frame.incarnation for board, frame in self.window[0].items()}
        return all(
            {board: frame.incarnation for board, frame in frames.items()} == first
            and not any(frame.state == State.SAFE for frame in frames.values())
            for frames in self.window
        )

    def _first_incarnation(self, board: int) -> int:
        """Return the incarnation with which a board began the epoch, or 0."""
        frame = self.window[0].get(board)
        return 0 if frame is None else frame.incarnation

    def _s13_applies(self) -> bool:
        """Return whether condition (b) holds and every frame was consumed on time."""
        voters = self.electing
        if not voters or any(self._reached(board) != voters for board in voters):
            return False
        if self.keeps_last and len(voters) != len(self.window[0]):
            return False
        return all(mask & 1 for frames in self.window[1:] for mask in self._masks(frames))

    def _reached(self, board: int) -> set[int]:
        """Return the electing boards that a board reaches in R hops through electing boards."""
        reached = {board}
        for _ in range(self.rounds):
            adjacent = {
                other for member in reached for other in self.robot.twin.scenario.adjacency[member]
            }
            reached |= adjacent & self.electing
        return reached

    def _masks(self, frames: TorqueFrames) -> Iterator[int]:
        """Yield the receipt masks of the links between electing boards."""
        for board in self.electing:
            neighbours = self.robot.ticked[board].config.neighbours
            for sender, use in zip(neighbours, frames[board].links, strict=True):
                if sender in self.electing:
                    yield use.heard_mask
