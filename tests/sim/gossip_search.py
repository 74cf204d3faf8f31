"""All states of a quorum election with gossip, on a line of three boards.

The transitions run the Python firmware's timer and election, with 4 rounds in a period of 5. In
every tick any frame can be lost. A state holds only relative times, so the search covers runs of
any length, up to the case's last epoch number. A restart takes no time.
"""

from copy import copy
from functools import cache
from itertools import count, product
from types import SimpleNamespace
from typing import NamedTuple

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.election.epochs import ReceivedGossip
from module_agent.firmware.election.promises import PromisedElection
from module_agent.firmware.election.timer import ElectionTimer
from tests.module_agent.robot import config
from tests.sim.quorum_model import Result

ELECTION = ElectionConfig(period_rounds=5, rounds=4, keeps_last=False, voters=3, timer="gossip")
ANY_WINNER = (1.0, 4.0), (2.0,), (1.0, 3.0)
ENDS_WIN = (3.0,), (1.0,), (2.0,)
NO_FRAME = 0


class GossipCase(NamedTuple):
    """The choices of each board, and the faults besides loss."""

    epochs: int
    urgencies: tuple[tuple[float, ...], ...]
    """The values from which each board chooses in each epoch."""
    offsets: tuple[int, ...] = (0,)
    restarts: tuple[int, ...] = (0, 0, 0)
    """The most restarts of each board, in any ticks."""
    slips: tuple[tuple[int, ...], ...] = ((), (), ())
    """The numbers of loop passes that each board can make in one tick of a run."""
    has_stale_frame: bool = False
    """Whether one frame to board 0 can arrive again in any later ticks."""


GOSSIP_CASES = {
    "gossip-offsets": GossipCase(2, ANY_WINNER, offsets=(0, 1, 2, 3, 6)),
    "gossip-drift": GossipCase(2, (*ANY_WINNER[:2], (1.0,)), slips=((0, 2), (0, 2), ())),
    "gossip-restarts": GossipCase(2, ENDS_WIN, restarts=(1, 1, 1)),
    "gossip-stale": GossipCase(3, ENDS_WIN, restarts=(1, 0, 0), has_stale_frame=True),
}


class BoardState(NamedTuple):
    election: PromisedElection
    timer: ElectionTimer
    passes: int = 0
    has_slipped: bool = False

    def copied(self):
        election = copy(self.election)
        election.rule = copy(election.rule)
        election._received, election._voted_links = list(election._received), set()
        return self._replace(election=election, timer=copy(self.timer))

    def key(self):
        """Return everything that can affect the board's future."""
        election, timer, now, has_slipped = self
        rule = election.rule
        return (
            (rule.board, rule._incarnation, has_slipped),
            (timer.round, timer._next_stop, now - timer._zero_passes),
            (election.sent, election.enabled, max(rule.lease_end - now, 0)),
            rule.promise_end > now and (rule.promised, rule.promise_end - now),
            election._epoch_open and (rule._claim, now - rule.adopted, tuple(election._received)),
        )


class GossipSearch:
    """Breadth-first search. Board states and frames are numbered, which keeps its sets small."""

    def __init__(self, case: GossipCase) -> None:
        self.case, self._transitions = case, 0
        self._clock = SimpleNamespace(now=0, passes=lambda _tick: self._clock.now)
        self._states, self._state_numbers = [], {}
        self._frames, self._frame_numbers = [None], {None: NO_FRAME}
        self._sent, self._enabled = [], []
        self._after, self._after_any_loss = cache(self._after), cache(self._after_any_loss)
        self._after_boot = cache(self._after_boot)

    def run(self) -> Result:
        """Search until no state is new, or until a tick has two enabled boards."""
        starts = (
            {each for k in self.case.offsets for each in self._after_boot(board, 1, (), k)}
            for board in range(3)
        )
        level, seen, winners = set(product(*starts, [NO_FRAME])), set(), set()
        for tick in count():
            seen |= level
            flags = {(self._enabled[a], self._enabled[b], self._enabled[c]) for a, b, c, _ in level}
            winners.update(y.index(True) for y in flags if any(y))
            violation = next((f"tick {tick}: y is {y}" for y in flags if sum(y) > 1), "")
            if violation or not (level := self._next_level(level) - seen):
                break
        return Result(len(seen), self._transitions, winners, violation)

    def _next_level(self, level):
        reached, sent, after = set(), self._sent, self._after_any_loss
        for a, b, c, stale in level:
            first = after(a, sent[b]) + (self._after(a, (stale,)) if stale else ())
            kept = (NO_FRAME, sent[b]) if self.case.has_stale_frame and not stale else (stale,)
            reached.update(product(first, after(b, sent[a], sent[c]), after(c, sent[b]), kept))
        return reached

    def _after_any_loss(self, number, *frames):
        patterns = product(*({NO_FRAME, frame} for frame in frames))
        return tuple({each for received in patterns for each in self._after(number, received)})

    def _after(self, number, frames):
        election, timer, passes, has_slipped = self._states[number]
        board, incarnation = election.rule.board, election.rule._incarnation
        found = set()
        for gain in (1,) if has_slipped else (1, *self.case.slips[board]):
            state = BoardState(election, timer, passes + gain, has_slipped or gain != 1)
            found.update(self._steps(state, frames, tick=1))
        if incarnation <= self.case.restarts[board]:
            found.update(self._after_boot(board, incarnation + 1, frames))
        return tuple(found)

    def _after_boot(self, board, incarnation, frames, offset_ticks=0):
        election = PromisedElection(config(board, election=ELECTION), incarnation)
        election._clock = self._clock
        state = BoardState(election, ElectionTimer(ELECTION, self._clock, offset_ticks))
        return tuple(self._steps(state, frames, tick=int(incarnation > 1)))

    def _steps(self, before, frames, tick):
        """Yield the next state for each urgency. `tick` only marks the release, as 0."""
        votes = [ReceivedGossip(link, self._frames[n]) for link, n in enumerate(frames) if n]
        for urgency in self.case.urgencies[before.election.rule.board]:
            state, self._clock.now = before.copied(), before.passes
            state.timer.consume(tick, tick, votes)
            state.election.consume(tick, tick, votes)
            state.election.tick(state.timer.round, urgency, votes, ())
            self._transitions += 1
            if state.timer.round < self.case.epochs * ELECTION.period_rounds:
                yield self._number(state)

    def _number(self, state):
        number = self._state_numbers.setdefault(state.key(), len(self._states))
        if number == len(self._states):
            frame = state.election.sent if state.election.sent.epoch >= 0 else None
            if frame not in self._frame_numbers:
                self._frame_numbers[frame] = len(self._frames)
                self._frames.append(frame)
            self._states.append(state)
            self._sent.append(self._frame_numbers[frame])
            self._enabled.append(state.election.enabled)
        return number
