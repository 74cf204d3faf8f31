"""Elections over the air: what a rule is told, and that one board wins."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.election import Election, Gossip, ReceivedGossip
from module_agent.firmware.superposition import Air, Antenna, level
from module_agent.firmware.wireless_consensus import AirElection

pytestmark = pytest.mark.sampling

PERIOD, ROUNDS = 20, 3
CONFIG = ElectionConfig(PERIOD, ROUNDS, keeps_last=False)
URGENCIES = st.sampled_from([0.0, 1e-9, 0.2, 0.2000001, 0.5, 3.0, 1e6])


class Listener:
    """A rule that writes down what it is told."""

    def __init__(self) -> None:
        self.told: list[Round] = []

    def vote(self, now: Round) -> Vote:
        """Claim something."""
        self.told.append(now)
        return Vote(Candidate(1.0, 0), enabled=True)


def told_of(*said: Gossip) -> list[Round]:
    """What a rule is told when its two neighbours say this."""
    listener = Listener()
    antenna = Antenna(Air(), seed=1, receiver=0, senders=(1, 2))
    election = Election(CONFIG, listener, board=0, antenna=antenna)
    election.tick(0, 0.7, [], (0, 1))
    election.tick(1, 0.7, [ReceivedGossip(link, one) for link, one in enumerate(said)], (0, 1))
    return listener.told


def test_a_rule_is_told_the_two_sums_and_nothing_else_of_what_was_said() -> None:
    """Neither who spoke, nor how many, nor whose the largest is, nor who was not heard."""
    strong, silent = Candidate(0.5, 1), Candidate(0.0, 0)
    opening, both = told_of(Gossip(0, 0, strong), Gossip(0, 0, Candidate(0.25, 2)))
    assert (opening.sums, opening.heard) == (None, [])
    assert both.sums is not None
    assert both.heard == ()
    _, one = told_of(Gossip(0, 0, strong), Gossip(0, 0, silent))
    _, lost = told_of(Gossip(0, 0, strong))
    assert one == lost, "who says nothing is not there"
    assert one.sums is not None
    assert one._replace(sums=both.sums) == both
    assert 0 < one.sums.ones < both.sums.ones


@given(st.lists(URGENCIES, min_size=3, max_size=3), st.integers(0, 2**32))
@settings(max_examples=200, deadline=None, derandomize=True)
def test_three_boards_that_all_hear_each_other_elect_one_in_three_rounds(
    urgencies: list[float], seed: int
) -> None:
    """The least may not speak after the first, the second after the second at the latest."""
    boards = [
        Election(
            CONFIG,
            AirElection(Air(), board=board, boards=3),
            board=board,
            antenna=Antenna(
                Air(), seed=seed, receiver=board, senders=[i for i in range(3) if i != board]
            ),
        )
        for board in range(3)
    ]
    for tick in range(ROUNDS + 1):
        said = [board.said for board in boards]
        for i, board in enumerate(boards):
            others = [one for j, one in enumerate(said) if j != i]
            heard = [ReceivedGossip(link, one) for link, one in enumerate(others)]
            board.tick(tick, urgencies[i], heard if tick else [], (0, 1))
    winner = max(range(3), key=lambda board: level(urgencies[board], board))
    assert [board.enabled for board in boards] == [board == winner for board in range(3)]
    assert {board.gossip.best for board in boards} == {boards[winner].gossip.best}
    assert boards[winner].gossip.best.board == winner
