"""The boards that would have filled a gap of `leader_count`, had they not been isolated (S28).

An isolated board votes, but is never enabled. So a connected majority can elect one of its boards
in every epoch, and still have no leader. Isolation alone proves nothing, because the boards may
also be unable to reach each other. The evidence is therefore the outcome of the elections:

1. Only boards that are isolated for over half of the gap count.
2. Such a board has *won* an election of the gap if it is its own candidate at the decision. With a
   quorum, it must also be the candidate of a majority of the voters.
3. If no election is decided within the gap, the former leader counts as the winner.
"""

from collections import Counter
from typing import NamedTuple

import numpy as np

from decmesh.metrics.network.leader_count import leading
from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Integers
from protocol.robot.quorum import majority
from protocol.robot.states import State


class IsolatedBoards(NamedTuple):
    """The boards whose isolation explains a gap."""

    boards: list[int]
    is_majority: bool
    """Whether they are the voters of a quorum. Otherwise they are the winners."""


def isolated_boards(run: Trajectory, epochs: Epochs, gap: range) -> IsolatedBoards | None:
    """Return the boards that isolation kept from leading during a gap; None if there are none."""
    rows = slice(gap.start - run.start_tick, gap.stop - run.start_tick)
    counts = ((part.state == State.ISOLATED.value).sum(axis=0) for part in run.rows(rows).blocks())
    is_isolated = 2 * np.sum([*counts], axis=0) > len(gap)
    if not is_isolated.any():
        return None
    first, end = np.searchsorted(epochs.latch_tick, (gap.start, gap.stop))
    if first == end:
        before = max(rows.start - 1, 0)
        return _winners(is_isolated & leading(run.state[before], run.enabled[before]))
    decided = epochs.latch_tick[first:end] - run.start_tick
    candidates = np.where(run.state[decided] > 0, run.candidate[decided], -1)
    wins = is_isolated & (candidates == np.arange(len(run.joints)))
    if run.scenario.election.active_protocol.needs_majority:
        return _of_quorum(run, candidates, wins, is_isolated)
    return _winners(np.asarray(wins.any(axis=0)))


def _of_quorum(
    run: Trajectory, candidates: Integers, wins: Flags, is_isolated: Flags
) -> IsolatedBoards | None:
    """Prefer the most frequent isolated majority to the winners. The first two are (E, N)."""
    is_voter = ~np.isin(np.arange(len(run.joints)), list(run.scenario.sockets))
    needed = majority(int(is_voter.sum()))
    has_won, majorities = np.zeros_like(is_voter), Counter[tuple[int, ...]]()
    for board in np.flatnonzero(wins.any(axis=0)):
        votes = (candidates[wins[:, board]] == board) & is_voter
        has_won[board] = (votes.sum(axis=1) >= needed).any()
        votes &= is_isolated
        elected = votes[votes.sum(axis=1) >= needed]
        majorities.update(tuple(np.flatnonzero(row).tolist()) for row in elected)
    if majorities:
        return IsolatedBoards([*majorities.most_common(1)[0][0]], is_majority=True)
    return _winners(has_won)


def _winners(has_won: Flags) -> IsolatedBoards | None:
    boards = np.flatnonzero(has_won).tolist()
    return IsolatedBoards(boards, is_majority=False) if boards else None
