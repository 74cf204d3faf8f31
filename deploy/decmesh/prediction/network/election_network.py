"""A model of the candidates that reach each board during an election, given the link faults.

A board wins max-consensus if no more urgent candidate reaches it. The outcome of an epoch therefore
follows from the urgencies and a reachability matrix, which depends only on the links. The matrices
are sampled with the firmware's own link model. A quorum election has a second matrix for the votes.

In lockstep a frame without delay takes one round. In realtime a board sends two frames per round
and reads them one period after their arrival at the latest.
"""

from collections.abc import Mapping
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
lazy from scipy.sparse.csgraph import shortest_path

from decmesh.scenario.timers import timer_spread_ticks
from decmesh.tabular.columns import Floats, Integers
from module_agent.firmware.links.link_model import LinkModel
from protocol.robot.events import PERFECT, LinkParameters
from protocol.robot.link_conditions import burst_share, late_ticks_max, loss_rate
from protocol.robot.quorum import majority
from protocol.robot.scenario import Scenario
from protocol.robot.structure import Adjacency, all_pairs

Booleans = NDArray[np.bool_]
Links = Mapping[tuple[int, int], LinkParameters]
"""Parameters by (sender, receiver). Links that are not listed have no faults."""

BOARDS_MAX = 64
"""The largest robot whose elections are simulated for an analysis."""
EPOCHS_MAX = 2000
FRAMES_MAX = 60_000
"""Delivery statuses drawn for one sample of epochs; each takes a few microseconds."""


class EpochTiming(NamedTuple):
    """Timing of the elections, in plant ticks."""

    frame_ticks: int
    round_ticks: int
    epoch_ticks: int

    def rounds_for(self, late_ticks: float) -> int:
        """Return the rounds that a hop takes if its frame is `late_ticks` late."""
        return -(-(int(late_ticks) + self.frame_ticks) // self.round_ticks)


class VoteDeliveries(NamedTuple):
    """The effect of the links on the votes of e quorum elections with n boards."""

    reached: Booleans
    """Whether board i (second axis) can receive the vote of board j (third), (e, n, n)."""
    linked: Booleans
    """Whether two boards are neighbours, (n, n)."""
    voters: int

    def winners(self, epochs: Integers, choices: Integers) -> Booleans:
        """Return y after k elections, (k, n), given each board's candidate, (k, n).

        A vote is forwarded only by boards that have voted for the same candidate.
        """
        # A value that more than half of the voters share is their median.
        leaders = np.sort(choices[:, : self.voters], axis=1)[:, self.voters // 2]
        supports = choices == leaders[:, None]
        leads = np.arange(choices.shape[1]) == leaders[:, None]
        forwarded = leads & supports
        while (more := (forwarded @ self.linked) & supports & ~forwarded).any():
            forwarded |= more
        votes = (self.reached[epochs, leaders] & forwarded)[:, : self.voters].sum(axis=1)
        won: Booleans = leads & (votes >= majority(self.voters))[:, None]
        return won


class Deliveries(NamedTuple):
    """The effect of the links on a sample of e epochs with n boards."""

    reached: Booleans
    """Whether board i (second axis) can receive the candidate of board j (third), (e, n, n)."""
    decides: Booleans
    """Whether a board latches a new value; `keep-last` skips incomplete epochs, (e, n)."""
    votes: VoteDeliveries | None = None
    """The vote deliveries of a quorum election, in which `reached` ends with the voting round."""

    def enabled(self, epochs: Integers, urgencies: Floats, previous: Booleans) -> Booleans:
        """Return y after k elections, (k, n), given their epochs (k,), urgencies and earlier y."""
        ranks = urgencies.argsort(axis=1, kind="stable").argsort(axis=1)
        best = (self.reached[epochs] * ranks[:, None, :]).max(axis=2)
        if self.votes is not None:
            choices = np.take_along_axis(ranks.argsort(axis=1), best, axis=1)
            return self.votes.winners(epochs, choices)
        return np.where(self.decides[epochs], best == ranks, previous)

    @property
    def may_fail(self) -> Booleans:
        """Whether each epoch lacks a candidate, a latch or a majority, (e,).

        Every other epoch has exactly one winner, whatever the urgencies and the earlier y.
        """
        safe = self.reached.all(axis=(1, 2)) & self.decides.all(axis=1)
        if (votes := self.votes) is not None:
            received = votes.reached[:, :, : votes.voters].sum(axis=2)
            safe &= (received >= majority(votes.voters)).all(axis=1)
        return np.asarray(~safe)


def epoch_timing(scenario: Scenario) -> EpochTiming:
    """Return the timing of a scenario's elections. An epoch is a whole number of rounds."""
    round_ticks = 1 if scenario.realtime is None else scenario.realtime.ticks_per_round
    frame_ticks = max(board.ticks_per_period or 1 for board in scenario.boards)
    epoch_ticks = scenario.election.period_ticks // round_ticks * round_ticks
    return EpochTiming(frame_ticks, round_ticks, epoch_ticks)


def rounds_needed(scenario: Scenario, links: Links, adjacency: Adjacency | None = None) -> int:
    """Return the rounds for all phases of a wired election, if no frame is lost."""
    crossing = crossing_rounds(scenario, links, adjacency)
    is_tree = not (scenario.spare_links or scenario.realtime or scenario.election.air)
    if scenario.election.active_protocol.needs_majority and is_tree:
        # Validation demands one round for each hop of the whole network.
        crossing = min(crossing, max(_majority_rounds(scenario, links), scenario.network.hops, 1))
    if scenario.election.timer == "free":  # The earliest board latches before the latest one does.
        crossing += timer_spread_ticks(scenario)
    return scenario.election.active_protocol.rounds_needed(crossing)


def crossing_rounds(scenario: Scenario, links: Links, adjacency: Adjacency | None = None) -> int:
    """Return the rounds after which every candidate has reached every board, if none is lost.

    For a robot with spare links, `adjacency` can specify the links that a fault leaves.
    """
    if not (rounds := _hop_rounds(scenario, links, adjacency or scenario.adjacency)):
        return 1
    distances = _distances(scenario, rounds)
    return int(distances[np.isfinite(distances)].max())


def _majority_rounds(scenario: Scenario, links: Links) -> int:
    """Return the rounds of the longest way between a board of a tree and its nearest majority.

    A quorum election fails only without a winner, so it need not reach the other boards.
    """
    outward = _distances(scenario, _hop_rounds(scenario, links, scenario.adjacency))
    one_way = np.sort(np.maximum(outward, outward.T), axis=1)
    return int(one_way[:, majority(len(one_way)) - 1].max())


def _hop_rounds(
    scenario: Scenario, links: Links, adjacency: Adjacency
) -> dict[tuple[int, int], int]:
    timing, pairs = epoch_timing(scenario), all_pairs(adjacency)
    return {pair: timing.rounds_for(late_ticks_max(links.get(pair, PERFECT))) for pair in pairs}


def _distances(scenario: Scenario, lengths: Mapping[tuple[int, int], int]) -> Floats:
    """Return the length of the shortest path from each board to each other, (n, n)."""
    distances = np.zeros((len(scenario.boards),) * 2)
    if scenario.election.air is not None:
        for pair, length in lengths.items():
            distances[pair] = length
        return np.asarray(shortest_path(distances, method="D"))
    if scenario.spare_links:  # For so few boards, this is faster than that import.
        return shortest_distances(len(distances), lengths)
    # In a tree, the path between a board and any earlier one leads through its parent.
    for board, parent in enumerate(scenario.structure.parents[1:], start=1):
        distances[board, :board] = lengths[board, parent] + distances[parent, :board]
        distances[:board, board] = distances[:board, parent] + lengths[parent, board]
    return distances


def shortest_distances(boards: int, lengths: Mapping[tuple[int, int], int]) -> Floats:
    """Return the distance from each board to each other (Floyd-Warshall), (n, n); inf if none."""
    distances = np.where(np.eye(boards), 0.0, np.inf)
    for pair, length in lengths.items():
        distances[pair] = length
    for via in range(boards):
        distances = np.minimum(distances, distances[:, via, None] + distances[via])
    return distances


def is_random(links: Links) -> bool:
    """Return whether the links can treat one epoch differently from another."""
    return any(
        loss_rate(link) or late_ticks_max(link) > link.delay_ticks for link in links.values()
    )


def redraw_burst(model: LinkModel, tick: int) -> None:
    """Start a burst in `tick` with its long-run probability, regardless of the earlier ticks."""
    if (link := model.parameters).burst_start:
        model.change(link._replace(burst_start=burst_share(link)))
        model.delivery(tick)
        model.parameters = link


def deliveries(scenario: Scenario, links: Links) -> Deliveries:
    """Sample independent epochs under constant link parameters; only one if none is random."""
    timing, pairs, n = epoch_timing(scenario), all_pairs(scenario.adjacency), len(scenario.boards)
    frames = scenario.election.rounds * timing.round_ticks // timing.frame_ticks * len(pairs)
    rounds = min(scenario.election.rounds, FRAMES_MAX // max(len(pairs), 1))
    affordable = FRAMES_MAX // max(frames, 1)
    epochs = min(EPOCHS_MAX, max(affordable, 1)) if is_random(links) else 1
    newest = {pair: _newest_rounds(scenario, pair, links, epochs, rounds) for pair in pairs}
    decides, shape = np.ones((epochs, n), dtype=bool), (rounds + 1, epochs, n, n)
    if (voting := scenario.election.active_protocol.vote_round(rounds)) is not None:
        collected = informed_by_round(newest, shape, voting, rounds)[rounds]
        linked = np.array([[i in others for i in range(n)] for others in scenario.adjacency])
        votes = VoteDeliveries(collected, linked, len(scenario.built_in))
        return Deliveries(informed_by_round(newest, shape, 0, voting)[voting], decides, votes)
    if scenario.election.incomplete == "keep-last":
        for pair, sent in newest.items():
            if scenario.neighbour_timeout_ticks and links.get(pair, PERFECT).cut:
                continue  # The receiver takes this neighbour for absent (S38).
            received = sent[:, 1:] >= 0
            if scenario.spare_links and (detour := scenario.network.detour(pair)):
                received |= np.all([newest[hop][:, 1:] >= 0 for hop in pairwise(detour)], axis=0)
            decides[:, pair[1]] &= received.all(axis=1)
    return Deliveries(informed_by_round(newest, shape, 0, rounds)[rounds], decides)


def informed_by_round(
    newest: Mapping[tuple[int, int], Integers], shape: tuple[int, ...], first: int, last: int
) -> Booleans:
    """Return whether board j's data of round `first` has reached board i, (rounds + 1, e, n, n).

    Rounds after `last` are not followed. `newest` has the `_newest_rounds` of each link.
    """
    informed, epochs = np.zeros(shape, dtype=bool), np.arange(shape[1])
    informed[first] = np.eye(shape[2], dtype=bool)
    for previous, current in pairwise(range(first, last + 1)):
        informed[current] = informed[previous]
        for (sender, receiver), sent in newest.items():
            arrived = sent[:, current] >= first
            informed[current, :, receiver] |= (
                informed[sent[:, current], epochs, sender] & arrived[:, None]
            )
    return informed


def _newest_rounds(
    scenario: Scenario, pair: tuple[int, int], links: Links, epochs: int, rounds: int
) -> Integers:
    """Return the sending round of the newest arriving frame, by epoch and round; -1 if none."""
    timing, link = epoch_timing(scenario), links.get(pair, PERFECT)
    model = LinkModel(seed=scenario.run.seed, sender=pair[0], receiver=pair[1], initial_faults=link)
    newest = np.full((epochs, rounds + 1), -1)
    for epoch in range(epochs):
        opening_tick = (epoch + 1) * timing.epoch_ticks
        redraw_burst(model, opening_tick - 1)
        for tick in range(0, rounds * timing.round_ticks, timing.frame_ticks):
            for late_ticks in model.delivery(opening_tick + tick).late_ticks:
                arrival = timing.rounds_for(tick + late_ticks)
                if arrival <= rounds:
                    newest[epoch, arrival] = tick // timing.round_ticks
    return newest
