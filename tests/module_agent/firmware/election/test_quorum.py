"""The quorum rule and its lease. `tests/sim/exhaustive.py` covers whole networks."""

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate
from module_agent.firmware.election.epochs import Gossip, ReceivedGossip
from module_agent.firmware.election.lease import LeasedElection, revokes_repeated_y
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.election.quorum import Quorum, decode_votes, encode_votes

PERIOD, ROUNDS = 10, 4


def board_0():
    config = ElectionConfig(PERIOD, ROUNDS, keeps_last=False, voters=3)
    rule = Quorum(NodeConfig(0, 3, (1,), config))
    return LeasedElection(config, rule, neighbours=(1,), always_buffers=True)


def enabled_after(election, rounds, votes=None):
    """Run rounds in which the neighbour reports `votes` for board 0, or nothing."""
    enabled_rounds = []
    for round_ in rounds:
        gossip = Gossip(round_ // PERIOD, 2, Candidate(1.0, 0), (votes,))
        election.tick(round_, 1.0, [] if votes is None else [ReceivedGossip(0, gossip)], [0])
        enabled_rounds += [round_] * election.enabled
    return enabled_rounds


def test_a_lease_lasts_from_the_latch_until_one_round_before_the_next():
    election = board_0()
    assert enabled_after(election, range(10), votes=2.0) == list(range(4, 10))
    assert enabled_after(election, range(10, 20)) == [10, 11, 12]


def test_a_winner_that_wins_again_stays_enabled():
    assert enabled_after(board_0(), range(30), votes=2.0) == list(range(4, 30))


@pytest.mark.parametrize("wakes", [13, 17, 20, 21, 29])
def test_a_winner_that_sleeps_past_its_lease_wakes_up_disabled(wakes):
    election = board_0()
    assert enabled_after(election, range(5), votes=2.0) == [4]
    assert enabled_after(election, range(wakes, 40)) == []


def test_a_board_that_starts_during_an_election_does_not_vote_in_it():
    election = board_0()
    assert enabled_after(election, range(1, 10), votes=6.0) == []
    assert election.sent.payload == ()


@pytest.mark.parametrize("votes", [1.0, 8.0, 2.5, -2.0, 2.0**24 + 2])
def test_own_module_and_invalid_votes_make_no_majority(votes):
    assert enabled_after(board_0(), range(10), votes) == []


def test_a_failed_board_keeps_voting():
    election = board_0()
    enabled_after(election, range(10), votes=2.0)
    election.relay(NodeConfig(0, 3, (1,)))
    assert not election.enabled
    enabled_after(election, range(10, 13))
    assert election.sent.payload == (1.0,)


def test_votes_take_one_number_per_24_boards():
    votes = 1 << 63 | 1 << 24 | 1 << 23
    assert encode_votes(votes, 64) == (2.0**23, 1.0, 2.0**15)
    assert decode_votes(encode_votes(votes, 64)) == votes
    assert encode_votes(5, 24) == (5.0,)


@pytest.mark.parametrize(("arrives", "candidate", "votes"), [(1, 2, 1.0), (2, 2, 7.0), (3, 0, 1.0)])
def test_a_board_keeps_its_vote_and_counts_only_those_for_its_candidate(arrives, candidate, votes):
    election, rival = board_0(), ReceivedGossip(0, Gossip(0, 2, Candidate(2.0, 2), (6.0,)))
    for round_ in range(ROUNDS + 1):
        election.tick(round_, 1.0, [rival] * (round_ == arrives), [0])
        assert bool(election.sent.payload) == (round_ >= ROUNDS // 2)
    assert (election.sent.best.board, election.sent.payload) == (candidate, (votes,))
    assert not election.enabled


def test_only_a_quorum_election_clears_a_repeated_y_at_the_latch():
    config = board_0().config
    assert [tick for tick in range(20) if revokes_repeated_y(config, tick)] == [4, 14]
    assert not revokes_repeated_y(config._replace(voters=0), ROUNDS)
    assert not revokes_repeated_y(None, ROUNDS)


@pytest.mark.parametrize(
    ("boards", "voters", "wins"), [(5, 3, True), (5, 4, False), (5, 0, False), (3, 0, True)]
)
def test_the_majority_is_of_the_voters_and_by_default_of_all_boards(boards, voters, wins):
    config = ElectionConfig(PERIOD, ROUNDS, keeps_last=False, voters=voters)
    rule = Quorum(NodeConfig(0, boards, (1,), config))
    election = LeasedElection(config, rule, neighbours=(1,), always_buffers=True)
    assert enabled_after(election, range(5), votes=2.0) == [4] * wins
