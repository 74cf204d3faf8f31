"""A series of elections on the same boards, with the faults and the timing of a robot.

1. The first boards are enabled. A restarted board has a new rule, and is disabled (S11).
2. An absent board is not expected, so `Round.complete` stays true, unlike after a cut. It returns
   as a new board.
3. A late frame is consumed in a later round of its election, or else dropped.
4. Elections are as far apart as in `paper`, because a rule can count its timeouts in ticks.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.results import Conditions, LostFrame, Series
from decmesh.studies.consensus.exact.verification import election_frames
from decmesh.studies.consensus.rule_network import Wiring
from module_agent.firmware.controller import ElectionRule, FaultError
from module_agent.firmware.election.epochs import Election, ReceivedGossip
from module_agent.firmware.election.protocols import NodeConfig

PERIOD_TICKS = 100
PAUSE_TICKS = 50
"""The least time between two elections, in which a scenario changes the faults."""


def period_ticks(case: ConsensusCase) -> int:
    """Return the election period of a series."""
    return max(PERIOD_TICKS, case.rounds + PAUSE_TICKS)


class SeriesNetwork:
    """Runs series on the network of one case, with rules from `factory` or else its protocol."""

    def __init__(
        self, case: ConsensusCase, factory: Callable[[NodeConfig], ElectionRule] | None = None
    ) -> None:
        self._factory = factory
        self.case = case._replace(watched_rounds=period_ticks(case) - 1)
        self._wiring = Wiring(self.case)
        frames: dict[tuple[int, int], set[LostFrame]] = defaultdict(set)
        for frame in election_frames(case, self._wiring):
            frames[frame.sender, frame.receiver].add(frame)
        self.frames = {arc: frozenset(frames[arc]) for arc in sorted(frames)}
        """The frames of one election, by sender and receiver. A cut loses all of them."""
        self.elections_run = 0

    def winners(self, elections: Sequence[Conditions]) -> Iterator[tuple[int, ...]]:
        """Run elections on new boards, and yield their winners. Raises `ProtocolFailedError`."""
        boards = {n: self._wiring.election(n, self._factory) for n in range(self.case.boards)}
        for epoch, conditions in enumerate(elections):
            for board in range(self.case.boards):
                if board in conditions.absent:
                    boards.pop(board, None)
                elif board in conditions.restarted or board not in boards:
                    boards[board] = self._wiring.election(board, self._factory)
                    boards[board].disable()
            self.elections_run += 1
            self._elect(boards, epoch, conditions)
            yield tuple(board for board in sorted(boards) if boards[board].enabled)

    def failure(self, elections: Sequence[Conditions]) -> Series | None:
        """Return the elections up to the first with several winners, if there is one."""
        for count, winners in enumerate(self.winners(elections), 1):
            if len(winners) > 1:
                return Series(tuple(elections[:count]), winners)
        return None

    def _elect(self, boards: dict[int, Election], epoch: int, conditions: Conditions) -> None:
        wiring, lost = self._wiring, conditions.lost
        delays = {(sender, receiver): rounds for sender, receiver, rounds in conditions.late}
        due: dict[tuple[int, int], list[ReceivedGossip]] = defaultdict(list)
        for round_ in range(self.case.rounds + 1):
            sent = {board: election.sent for board, election in boards.items()}
            tick, rosters = epoch * self.case.period_ticks + round_, wiring.links(round_)
            for board, election in boards.items():
                senders = wiring.senders[board]
                links = [link for link in rosters[board] if senders[link] in boards]
                for link in links:
                    if round_ and (round_, senders[link], board) not in lost:
                        arrival = round_ + delays.get((senders[link], board), 0)
                        due[arrival, board].append(ReceivedGossip(link, sent[senders[link]]))
                try:
                    election.tick(tick, conditions.urgencies[board], due[round_, board], links)
                except FaultError as fault:
                    raise wiring.failure(fault, board, epoch, round_) from fault
