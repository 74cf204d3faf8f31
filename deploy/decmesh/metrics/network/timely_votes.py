"""The boards that a vote reaches before an election's decision, over links that lose less.

Each member forwards a vote from the tick in which it receives it. A board's own lateness and the
bus are left out, so an election that fails here would also have failed in the run.
"""

from collections.abc import Callable, Mapping
from functools import cached_property
from heapq import heappop, heappush

from decmesh.metrics.injected.intervals import NEVER
from decmesh.prediction.network.vote_flood import vote_repeats
from decmesh.recording.epochs import NOT_KNOWN, Epochs
from protocol.robot.event_text import Pair
from protocol.robot.quorum import majority
from protocol.robot.scenario import Scenario

Informed = Mapping[int, int]
"""For each board that holds a vote by the decision, the tick from which it does."""


def recorded_flood(epochs: Epochs, row: int) -> Informed:
    """Return the members that knew the maximum in an election of the run."""
    known, first_tick = epochs.known_after[row].tolist(), int(epochs.first_tick[row])
    return {board: first_tick + each for board, each in enumerate(known) if each != NOT_KNOWN}


class TimelyVotes:
    """An election in which the vote that a link sends in a tick arrives in the tick `arrival`."""

    def __init__(
        self, scenario: Scenario, epochs: Epochs, row: int, arrival: Callable[[Pair, int], int]
    ) -> None:
        self._scenario, self.arrival, self._repeats = scenario, arrival, vote_repeats(scenario)
        self._first_tick, self.latch_tick = int(epochs.first_tick[row]), int(epochs.latch_tick[row])
        self.members = set(epochs.members[row].nonzero()[0].tolist())
        recorded = recorded_flood(epochs, row)
        self.most_urgent = min(recorded, key=recorded.__getitem__, default=min(self.members))

    @cached_property
    def informed(self) -> Informed:
        """The members that receive the maximum."""
        return self.flood(self.most_urgent, self._first_tick, {})

    @cached_property
    def succeeds(self) -> bool:
        """Whether all agree or, in a quorum, the most urgent board learns of its majority."""
        election = self._scenario.election
        if (vote_round := election.active_protocol.vote_round(election.rounds)) is None:
            return self.members.issubset(self.informed)
        vote_tick = self._first_tick + vote_round
        # A board with its own timer can begin the election late, and so can also vote late.
        last_tick = self.latch_tick if election.has_own_timers else vote_tick
        voters = set(range(len(self._scenario.joints))) - self._scenario.sockets
        votes = sum(
            self.most_urgent in self.flood(board, max(tick, vote_tick), {})
            for board, tick in self.informed.items()
            if board in voters and tick <= last_tick
        )
        return votes >= majority(len(voters))

    def flood(self, source: int, first_tick: int, earlier: Informed) -> Informed:
        """Follow a vote from a board, to the members that do not have it as soon by `earlier`."""
        informed, queue = dict[int, int](), [(first_tick, source)]
        while queue:
            tick, board = heappop(queue)
            if board in informed or tick > self.latch_tick or earlier.get(board, NEVER) <= tick:
                continue
            informed[board] = tick
            for receiver in self.members.intersection(self._scenario.adjacency[board]):
                if receiver not in informed:
                    heappush(queue, (self._first_arrival((board, receiver), tick), receiver))
        return informed

    def sending_ticks(self, informed_tick: int) -> range:
        """Return the ticks in which a board sends a vote that it has just received."""
        return range(informed_tick, int(min(informed_tick + self._repeats, self.latch_tick)))

    def _first_arrival(self, pair: Pair, informed_tick: int) -> int:
        first = NEVER
        for tick in self.sending_ticks(informed_tick):
            if first <= tick + 1:  # No later vote can overtake it.
                break
            first = min(first, self.arrival(pair, tick))
        return first
